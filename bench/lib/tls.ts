// One certificate for both ends of every TLS case, created for each run by the authority of the tests.

import { Authority, whyNoCertificates } from "../../test/lab/certificates.ts";
import { scratchDir } from "./process.ts";
import type { Tls } from "./raw-end.ts";

let made: Tls | undefined;

/** Fails without openssl; the TLS cases then report that. */
export function benchTls(): Tls {
  const missing = whyNoCertificates();
  if (missing !== undefined) throw new Error(missing);
  made ??= new Authority(scratchDir(), "bench").tls("both") as unknown as Tls;
  return made;
}

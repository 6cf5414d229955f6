// Fetches an account's JWT from a URL resolver. Source: client-and-auth.md §4.1.

import { withoutFinalDot } from "../../lib/host-name.ts";
import { causeOf } from "../../lib/system-error.ts";
import type { TlsFiles } from "../tls/certificate.ts";
import { checkServerName } from "../tls/context.ts";
import { fileOptions } from "../tls/options.ts";

/** Maximum time of one request, in milliseconds; a login waits no longer than this. Source:
 *  client-and-auth.md §4.1. */
const FETCH_MILLIS = 1_900;
/** Maximum size of a response and of a JWT, in bytes. */
const RESPONSE_BYTES_MAX = 1024 * 1024;

const VERIFIED = { rejectUnauthorized: true, checkServerIdentity: checkServerName };

export interface FetchedAccount {
  readonly jwt: string | null;
  /** Why there is no JWT, as readable text. */
  readonly why: string;
}

/** TLS for requests over HTTPS. */
export interface ResolverTls extends TlsFiles {
  readonly insecure: boolean;
}

/** Requests the JWT at `url` followed by the account's public key. `url` must end with a slash. Never
 *  throws. */
export async function fetchAccount(
  url: string,
  key: string,
  readTls: () => ResolverTls | null,
): Promise<FetchedAccount> {
  try {
    const tls = readTls();
    const checks = tls?.insecure ? { rejectUnauthorized: false } : VERIFIED;
    // Bun would keep a final dot in the server name, which a resolver that is written in Go refuses.
    const { hostname } = new URL(url);
    const name = hostname.endsWith(".") ? { serverName: withoutFinalDot(hostname) } : {};
    const answer = await fetch(`${url}${key}`, {
      signal: AbortSignal.timeout(FETCH_MILLIS),
      tls: { ...(tls && fileOptions(tls)), ...checks, ...name },
      // Like nats-server, ignore HTTP_PROXY and HTTPS_PROXY.
      proxy: false,
    });
    if (!answer.ok) {
      await answer.body?.cancel();
      return { jwt: null, why: `the resolver returned status ${answer.status}` };
    }
    const text = await textOf(answer);
    return text === null
      ? { jwt: null, why: "the response of the resolver is too large" }
      : { jwt: text.trim(), why: "" };
  } catch (error) {
    return { jwt: null, why: `cannot reach the resolver: ${causeOf(error as Error)}` };
  }
}

/** Reads the body of the response; null if it is too long. */
async function textOf(answer: Response): Promise<string | null> {
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of answer.body ?? []) {
    bytes += chunk.length;
    if (bytes > RESPONSE_BYTES_MAX) return null;
    chunks.push(chunk);
  }
  return Buffer.concat(chunks).toString("latin1");
}

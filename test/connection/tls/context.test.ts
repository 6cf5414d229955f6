// Which open connections stay when the authorities of a listener change.

import { expect } from "bun:test";
import { X509Certificate } from "node:crypto";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { TlsContext } from "../../../src/connection/tls/context.ts";
import { Authority, whyNoCertificates } from "../../lab/certificates.ts";
import { testUnless } from "../../lab/skip.ts";
import { tlsOf } from "../net/scripts.ts";

const why = whyNoCertificates();

testUnless(why, "a peer of an intermediate authority stays if an authority is added", async () => {
  const dir = mkdtempSync(join(tmpdir(), "isthmus-authorities-"));
  try {
    const root = new Authority(dir, "root");
    const own = { ...(await tlsOf(root.tls("own"))), verify: true };
    const { cert } = await tlsOf(new Authority(dir, "region", root).tls("peer"));
    const { ca: next } = await tlsOf(new Authority(dir, "next").tls("other"));
    const open = { version: "1.3", cipherSuite: "", peer: new X509Certificate(cert!), authorities: own.ca };
    const refusalWith = (ca: string) => new TlsContext({ ...own, ca }).refusalOfOpen(open);
    expect(refusalWith(`${own.ca}${next}`)).toBeNull();
    expect(refusalWith(next!)).toContain("not trusted");
  } finally {
    rmSync(dir, { recursive: true, force: true });
  }
});

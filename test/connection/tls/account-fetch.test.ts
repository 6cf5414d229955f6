// The certificate of an account resolver.

import { afterAll, expect, spyOn, test } from "bun:test";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fetchAccount } from "../../../src/connection/net/account-fetch.ts";
import { Authority, whyNoCertificates } from "../../lab/certificates.ts";
import { describeUnless } from "../../lab/skip.ts";
import { tlsOf } from "../net/scripts.ts";

const why = whyNoCertificates();

const dir = mkdtempSync(join(tmpdir(), "isthmus-fetch-"));
afterAll(() => rmSync(dir, { recursive: true, force: true }));

describeUnless(why, "the certificate of a resolver", () => {
  test.each([
    ["localhost", "DNS:localhost", true, "jwt"],
    ["127.0.0.1", "IP:127.0.0.1", true, "jwt"],
    ["localhost", "URI:urn:a", true, null],
    ["localhost", "DNS:localhost", false, null],
  ])(
    "only alternative names count for a resolver: %s, %s, trusted: %p",
    async (host, names, isTrusted, jwt) => {
      const files = new Authority(dir, "authority").tls("resolver", { subject: "/CN=localhost", names });
      const [cert, key, ca] = ["cert", "key", "ca"].map((name) =>
        readFileSync(`${files[`${name}_file`]}`, "utf8"),
      );
      const tls = { cert: cert!, key: key! };
      const server = Bun.serve({ hostname: "127.0.0.1", port: 0, tls, fetch: () => new Response("jwt") });
      const own = isTrusted ? { cert: null, key: null, ca: ca!, insecure: false } : null;
      const fetched = await fetchAccount(`https://${host}:${server.port}/`, "KEY", () => own);
      await server.stop(true);
      expect(fetched.jwt).toBe(jwt);
    },
  );

  test("a final dot is not sent as a part of the server name", async () => {
    using sent = spyOn(globalThis, "fetch").mockResolvedValue(new Response("jwt"));
    await fetchAccount("https://resolver.example.com./", "KEY", () => null);
    expect(sent.mock.calls[0]![1]).toMatchObject({ tls: { serverName: "resolver.example.com" } });
  });

  test("a certificate that is signed with SHA-1 is refused", async () => {
    const { cert, key, ca } = await tlsOf(new Authority(dir, "old").tls("resolver", { digest: "sha1" }));
    const tls = { cert: cert!, key: key! };
    await using server = Bun.serve({ hostname: "127.0.0.1", port: 0, tls, fetch: () => new Response("jwt") });
    const own = { cert: null, key: null, ca, insecure: false };
    const fetched = await fetchAccount(`https://127.0.0.1:${server.port}/`, "KEY", () => own);
    expect(fetched).toEqual({ jwt: null, why: expect.stringContaining("insecure signature") });
  });
});

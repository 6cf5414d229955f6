// The host names that a dialed server's certificate covers are those that nats-server accepts.

import { afterAll, expect, test } from "bun:test";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { TlsContext } from "../../../src/connection/tls/context.ts";
import { SYSTEM_TLS } from "../../../src/connection/tls/options.ts";
import { Authority, type Certified, whyNoCertificates } from "../../lab/certificates.ts";
import { describeUnless } from "../../lab/skip.ts";

const dir = mkdtempSync(join(tmpdir(), "isthmus-host-names-"));
afterAll(() => rmSync(dir, { recursive: true }));

const read = (file: unknown): string => readFileSync(String(file), "utf8");

/** Dials `host` at a server with such a certificate. Returns the server's first bytes, or the refusal. */
async function dial(host: string, certified: Certified, isForeign = false): Promise<string> {
  const authority = new Authority(dir, "authority");
  const files = (isForeign ? new Authority(dir, "foreign") : authority).tls("peer", certified);
  using server = Bun.listen({
    hostname: "127.0.0.1",
    port: 0,
    tls: { cert: read(files["cert_file"]), key: read(files["key_file"]) },
    socket: { handshake: (socket) => void socket.write("INFO"), data() {} },
  });
  const context = new TlsContext({ ...SYSTEM_TLS, ca: read(authority.certificate) });
  const { promise, resolve } = Promise.withResolvers<string>();
  using _socket = await Bun.connect({
    hostname: "127.0.0.1",
    port: server.port,
    tls: context.client([host]),
    socket: {
      handshake(socket, success, error) {
        const refusal = context.refusalOfServer(socket, success, error, [host]);
        if (refusal !== null) resolve(refusal);
      },
      data: (_, bytes) => resolve(`${bytes}`),
      close: () => resolve("closed"),
    },
  });
  return await promise;
}

describeUnless(whyNoCertificates(), "the certificate of a dialed server", () => {
  test.each([
    ["*.nats-headless", "nats-0.nats-headless"],
    ["*.Nats-Headless", "NATS-0.nats-headless."],
    ["*.nats-headless.nats", "nats-0.nats-headless.nats"],
    ["nats-0.nats-headless", "nats-0.nats-headless"],
  ])("for %s covers %s", async (name, host) => {
    expect(await dial(host, { names: `DNS:${name}` })).toBe("INFO");
  });

  test.each([
    ["*.nats-headless", "nats-headless"],
    ["*.nats-headless", "nats-0.other"],
    ["*.nats-headless", "a.nats-0.nats-headless"],
    ["nats-*.nats-headless", "nats-0.nats-headless"],
    ["*.*", "nats-0.nats-headless"],
    ["*", "nats"],
  ])("for %s does not cover %s", async (name, host) => {
    expect(await dial(host, { names: `DNS:${name}` })).toContain("altnames");
  });

  test.each(["*.nats-headless", "nats-0.nats-headless"])("for %s must still verify", async (name) => {
    const [host, names] = ["nats-0.nats-headless", `DNS:${name}`];
    expect(await dial(host, { names, days: -1 })).toContain("has expired");
    expect(await dial(host, { names }, true)).toContain("local issuer");
  });
});

// `gateway.name: east/*`: two servers read one file, and each finds itself by its certificate.

import { afterAll, expect, test } from "bun:test";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { loadText } from "../../src/config/load.ts";
import { Authority, whyNoCertificates } from "../lab/certificates.ts";
import { describeUnless } from "../lab/skip.ts";

describeUnless(whyNoCertificates(), "a server named east/*", () => {
  const dir = mkdtempSync(join(tmpdir(), "isthmus-own-server-"));
  afterAll(() => rmSync(dir, { recursive: true }));

  function load(names: string | null, more: object = {}, second = "nats://b.east.test:7002") {
    const urls = ["nats://a.east.test:7001", second];
    const tls = names === null ? undefined : new Authority(dir, "ca").tls("a.east.test", { names });
    const gateway = { name: "east/*", tls, gateways: [{ name: "east", urls }], ...more };
    const text = JSON.stringify({ gateway, leafnodes: { remotes: [{ url: "nats://hub" }] } });
    return loadText(text, "appliance.yaml", { environment: {} }).configuration;
  }

  test.each([
    ["DNS:a.east.test", "east/1", "a.east.test", 7001],
    ["DNS:localhost,DNS:B.east.test", "east/2", "b.east.test", 7002],
    ["IP:2001:db8::3", "east/2", "2001:db8::3", 7003],
  ])("with a certificate for %s is %s", (names, name, host, port) => {
    const configuration = load(names, {}, host.includes(":") ? `nats://[${host}]:${port}` : undefined);
    expect(configuration).toMatchObject({ serverName: name, gateway: { name, advertise: { host, port } } });
  });

  test("keeps an advertised address that is written", () => {
    expect(load("DNS:b.east.test", { advertise: "x.test" }).gateway?.advertise?.host).toBe("x.test");
  });

  test.each([
    ["DNS:*.east.test", "is valid for 2 of the hosts in the entry east"],
    ["DNS:other.test", "is valid for 0 of the hosts in the entry east"],
    [null, "gateway.tls.cert_file has no certificate"],
  ])("with a certificate for %s does not start, and says why", (names, why) => {
    expect(() => load(names)).toThrow(
      new RegExp(`^.* gateway.name: cannot tell which server .*${why}.*$`, "m"),
    );
  });
});

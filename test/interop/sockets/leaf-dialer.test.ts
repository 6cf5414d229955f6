// Isthmus dials a nats-server as its hub: without TLS, with TLS after INFO and before it, and through
// proxies; and the error messages of failed dials.

import { afterAll, afterEach, beforeAll, describe, expect, setDefaultTimeout, spyOn, test } from "bun:test";
import { createHash, X509Certificate } from "node:crypto";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { TlsContext } from "../../../src/connection/tls/context.ts";
import type { TlsOptions } from "../../../src/connection/tls/options.ts";
import type { LeafRemoteOptions } from "../../../src/router/leaf/options.ts";
import { Rig } from "../../connection/net/fake-core.ts";
import { actAsSpoke, dialOf, proxyAt, tlsOf } from "../../connection/net/scripts.ts";
import { Authority, whyNoCertificates } from "../../lab/certificates.ts";
import type { JsonObject } from "../../lab/member.ts";
import { freePort } from "../../lab/ports.ts";
import { guardProcesses } from "../../lab/process.ts";
import { describeUnless } from "../../lab/skip.ts";
import { useWorld } from "../../lab/topology/sides.ts";
import { eventually, until } from "../../lab/wait.ts";
import { HttpProxy, type ProxyRules } from "./http-proxy.ts";
import { expectDownward, expectUpward } from "./leaf-traffic.ts";
import { whyNoNats } from "./nats.ts";

setDefaultTimeout(60_000);
guardProcesses();

let rig: Rig;
const world = useWorld("all");
const ends: (() => void)[] = [];
afterEach(async () => {
  for (const end of ends.splice(0)) end();
  await world.clear();
  await rig.stop();
});

function newRig(hub: TlsOptions | null = null, proxy: TlsOptions | null = null): void {
  rig = new Rig({
    remotes: new Map(hub === null ? [] : [[0, new TlsContext(hub)]]),
    proxies: new Map(proxy === null ? [] : [[0, new TlsContext(proxy)]]),
  });
  rig.core.onDialed = (session) => actAsSpoke(session, "up");
}

async function startHub(leafnodes: JsonObject = {}): Promise<number> {
  const port = freePort();
  await world.run("NATS", "2.15", {
    leafnodes: { listen: `127.0.0.1:${port}`, compression: "off", ...leafnodes },
  });
  return port;
}

async function expectTraffic(): Promise<void> {
  const session = await rig.core.session();
  await session.hears("PONG\r\n");
  const client = await world.client("NATS");
  await expectUpward(client, session);
  await expectDownward(client, session, rig);
  expect(rig.core.failures).toEqual([]);
}

/** A listener that only counts and closes connections. */
function silence(): { port: number; closed: () => number } {
  let closed = 0;
  const listener = Bun.listen({
    hostname: "127.0.0.1",
    port: 0,
    socket: { data() {}, close: () => void closed++ },
  });
  ends.push(() => listener.stop(true));
  return { port: listener.port, closed: () => closed };
}

const noNats = whyNoNats();

describeUnless(noNats, "hubs that we dial in clear", () => {
  function proxied(rules: ProxyRules): HttpProxy {
    const proxy = new HttpProxy(rules);
    ends.push(() => proxy.close());
    return proxy;
  }

  const MANNERS = ["whole", "bytes", "joined"] as const;
  test.each(MANNERS)("a leaf node connects through a proxy whose response arrives %s", async (manner) => {
    newRig();
    const hub = await startHub();
    const proxy = proxied({ authorization: "Basic cHU6cHA=", manner });
    const options = { proxy: proxyAt(proxy.port, { user: "pu", password: "pp" }) };
    rig.driver.dialLeaf(dialOf("nats", hub, options));
    await expectTraffic();
    expect(proxy.requests).toEqual([
      `CONNECT 127.0.0.1:${hub} HTTP/1.1\r\nHost: 127.0.0.1:${hub}\r\nProxy-Authorization: Basic cHU6cHA=\r\n\r\n`,
    ]);
  });

  test("a proxy that refuses, sends nothing, sends invalid data or disconnects fails the dial", async () => {
    newRig();
    const refusing = proxied({ authorization: "Basic cHU6cHA=" });
    rig.driver.dialLeaf(dialOf("nats", 1, { proxy: proxyAt(refusing.port) }));
    expect(await rig.core.failure(1)).toBe("proxy CONNECT failed: 407 Proxy Authentication Required");
    const { port, closed } = silence();
    rig.driver.dialLeaf(dialOf("nats", 1, { proxy: proxyAt(port, { timeoutMillis: 50 }) }));
    expect(await rig.core.failure(2)).toBe(`dial 127.0.0.1:${port}: i/o timeout`);
    await until("the silent one is let go", () => closed() === 1);
    const odd = proxied({ answer: "INFO {}\r\n\r\n" });
    rig.driver.dialLeaf(dialOf("nats", 1, { proxy: proxyAt(odd.port) }));
    expect(await rig.core.failure(3)).toBe("proxy CONNECT failed: response is not HTTP");
    const going = Bun.listen({ hostname: "127.0.0.1", port: 0, socket: { data: (it) => void it.end() } });
    ends.push(() => going.stop(true));
    rig.driver.dialLeaf(dialOf("nats", 1, { proxy: proxyAt(going.port) }));
    expect(await rig.core.failure(4)).toBe("connection closed during the handshake");
    rig.driver.dialLeaf(dialOf("nats", 1, { proxy: proxyAt(1, { url: "socks5://127.0.0.1:1" }) }));
    expect(await rig.core.failure(5)).toMatch(/^proxy url scheme must be http or https/);
    expect(rig.core.sessions).toEqual([]);
  });
});

describe("a failed dial has its reason", () => {
  test("if the server does not answer a TLS handshake before INFO", async () => {
    newRig();
    const { port, closed } = silence();
    const options: Partial<LeafRemoteOptions> = { handshakeFirst: true, dialTimeoutMillis: 50 };
    rig = new Rig({ remotes: new Map([[0, new TlsContext(quick)]]) });
    rig.driver.dialLeaf(dialOf("tls", port, options));
    expect(await rig.core.failure()).toBe(`dial 127.0.0.1:${port}: i/o timeout`);
    await until("it is let go", () => closed() === 1);
  });

  const quick: TlsOptions = {
    cert: null,
    key: null,
    ca: null,
    verify: false,
    insecure: false,
    pinned: [],
    timeoutMillis: 50,
  };

  test("if the server does not answer a TLS handshake after INFO, and the session ends", async () => {
    rig = new Rig({ remotes: new Map([[0, new TlsContext(quick)]]) });
    rig.core.onDialed = (session) => actAsSpoke(session);
    const listener = Bun.listen({
      hostname: "127.0.0.1",
      port: 0,
      socket: { open: (it) => void it.write('INFO {"tls_required":true}\r\n'), data() {} },
    });
    ends.push(() => listener.stop(true));
    rig.driver.dialLeaf(dialOf("nats", listener.port));
    const session = await rig.core.session();
    expect(await session.ends()).toBe("TLS Handshake Failure");
    expect(session.lastError).toBe("TLS handshake error: i/o timeout");
    await eventually(() =>
      expect(rig.core.lines.join("\n")).toContain(
        `${session.name} - TLS leafnode handshake error: i/o timeout`,
      ),
    );
  });
});

const why = noNats ?? whyNoCertificates();

describeUnless(why, "hubs that we dial with TLS", () => {
  let dir: string;
  let hub: JsonObject;
  let own: TlsOptions;
  let foreign: TlsOptions;
  let digest: string;
  beforeAll(async () => {
    dir = mkdtempSync(join(tmpdir(), "isthmus-tls-"));
    const ours = new Authority(dir, "ours");
    hub = ours.tls("hub", { names: "DNS:localhost" });
    own = await tlsOf(ours.tls("spoke"));
    foreign = await tlsOf(new Authority(dir, "theirs").tls("spoke"));
    const certificate = new X509Certificate(await Bun.file(String(hub["cert_file"])).bytes());
    const spki = certificate.publicKey.export({ type: "spki", format: "der" });
    digest = createHash("sha256").update(spki).digest("hex");
  });
  afterAll(() => rmSync(dir, { recursive: true, force: true }));

  test("after the handshake, Bun delivers no copies of the ciphertext", async () => {
    newRig(own);
    rig.driver.dialLeaf(dialOf("nats", await startHub({ tls: hub })));
    await (await rig.core.session()).hears("PONG\r\n");
    using received = spyOn(rig.driver, "received");
    await expectTraffic();
    expect(new Set(received.mock.calls.map(([link]) => link)).size).toBe(1);
  });

  test.each([false, true])(
    "a leaf node uses TLS through a proxy, before INFO: %p",
    async (handshakeFirst) => {
      newRig(own);
      const port = await startHub({ tls: { ...hub, verify: true, handshake_first: handshakeFirst } });
      const proxy = new HttpProxy();
      ends.push(() => proxy.close());
      rig.driver.dialLeaf(dialOf("tls", port, { handshakeFirst, proxy: proxyAt(proxy.port) }));
      await expectTraffic();
      expect(rig.core.sessions[0]!.transport?.secure).toBe(handshakeFirst);
      expect(proxy.requests.length).toBe(1);
    },
  );

  describe("through a proxy with TLS", () => {
    function secureProxy(): HttpProxy {
      const proxy = new HttpProxy({ tls: { cert: own.cert!, key: own.key! } });
      ends.push(() => proxy.close());
      return proxy;
    }

    test("a leaf node connects to a hub without TLS", async () => {
      newRig(null, own);
      const port = await startHub();
      const proxy = secureProxy();
      rig.driver.dialLeaf(
        dialOf("nats", port, { proxy: proxyAt(0, { url: `https://localhost:${proxy.port}` }) }),
      );
      await expectTraffic();
      expect(rig.core.sessions[0]!.transport?.secure).toBe(false);
    });

    test("a hub that requires TLS is rejected with a clear error", async () => {
      newRig(own, own);
      const port = await startHub({ tls: hub });
      const proxy = secureProxy();
      rig.driver.dialLeaf(
        dialOf("tls", port, { proxy: proxyAt(0, { url: `https://localhost:${proxy.port}` }) }),
      );
      const session = await rig.core.session();
      expect(await session.ends()).toBe("TLS Handshake Failure");
      expect(session.lastError).toBe("TLS handshake error: TLS inside TLS is not possible");
    });

    test("the proxy's certificate is verified", async () => {
      newRig();
      const proxy = secureProxy();
      rig.driver.dialLeaf(
        dialOf("nats", 1, { proxy: proxyAt(0, { url: `https://localhost:${proxy.port}` }) }),
      );
      expect(await rig.core.failure()).toMatch(/^TLS handshake error: .*certificate/);
    });
  });

  test.each([false, true])(
    "a hub with a certificate of an unknown authority is rejected, TLS before INFO: %p",
    async (handshakeFirst) => {
      newRig(foreign);
      const port = await startHub({ tls: { ...hub, handshake_first: handshakeFirst } });
      rig.driver.dialLeaf(dialOf("tls", port, { handshakeFirst }));
      if (handshakeFirst) expect(await rig.core.failure()).toMatch(/^TLS handshake error: .*certificate/);
      else {
        const session = await rig.core.session();
        expect(await session.ends()).toBe("TLS Handshake Failure");
        expect(session.lastError).toMatch(/^TLS handshake error: .*certificate/);
      }
    },
  );

  test("with insecure any certificate is accepted, but a pinned one must still match", async () => {
    newRig({ ...foreign, insecure: true });
    const port = await startHub({ tls: hub });
    rig.driver.dialLeaf({ ...dialOf("tls", port), tlsName: "elsewhere" });
    await (await rig.core.session()).hears("PONG\r\n");
    await rig.stop();
    newRig({ ...foreign, insecure: true, pinned: ["00".repeat(32)] });
    rig.driver.dialLeaf(dialOf("tls", port));
    expect(await (await rig.core.session()).ends()).toBe("TLS Handshake Failure");
    expect(rig.core.sessions[0]!.lastError).toBe("TLS handshake error: certificate is not in pinned_certs");
    await rig.stop();
    newRig({ ...own, pinned: [digest] });
    rig.driver.dialLeaf(dialOf("tls", port));
    await (await rig.core.session()).hears("PONG\r\n");
  });
});

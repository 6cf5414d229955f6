// Leaf nodes and clients over WebSocket, accepted and dialed, with a nats-server at the other end.

import { afterAll, afterEach, beforeAll, describe, expect, setDefaultTimeout, test } from "bun:test";
import { createHash, X509Certificate } from "node:crypto";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { WebSocketOptions } from "../../../src/connection/net/websocket-listener.ts";
import { TlsContext } from "../../../src/connection/tls/context.ts";
import type { TlsOptions } from "../../../src/connection/tls/options.ts";
import { Rig } from "../../connection/net/fake-core.ts";
import { actAsHub, actAsSpoke, dialOf, proxyAt, tlsOf } from "../../connection/net/scripts.ts";
import { Authority, whyNoCertificates } from "../../lab/certificates.ts";
import type { JsonObject } from "../../lab/member.ts";
import { freePort } from "../../lab/ports.ts";
import { guardProcesses } from "../../lab/process.ts";
import { describeUnless } from "../../lab/skip.ts";
import { useWorld } from "../../lab/topology/sides.ts";
import { eventually, until } from "../../lab/wait.ts";
import { HttpProxy } from "./http-proxy.ts";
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

const OPEN: WebSocketOptions = {
  host: "127.0.0.1",
  port: 0,
  tls: null,
  compression: false,
  handshakeTimeoutMillis: 2_000,
  sameOrigin: false,
  allowedOrigins: [],
};

function listen(options: Partial<WebSocketOptions> = {}): number {
  rig = new Rig();
  rig.core.onAccept = (session) => actAsHub(session, { interest: "up" });
  rig.core.onClient = (session) => {
    session.says('INFO {"server_id":"X","version":"2.15.2","proto":1,"headers":true,"max_payload":1048576}');
    session.onLine = (line) => line === "PING" && session.says("PONG");
  };
  const staged = rig.driver.listeners.stageWebSocket({ ...OPEN, ...options });
  staged.use();
  return staged.port;
}

/** `tls`: the protocol version that we see; null without TLS, and for dialed connections, because Bun doesn't
 *  report it there. */
async function expectTraffic(tls: string | null = null): Promise<void> {
  const session = await rig.core.session();
  await session.hears("PONG\r\n");
  const client = await world.client("NATS");
  await expectUpward(client, session);
  await expectDownward(client, session, rig);
  expect(rig.core.sessions.length).toBe(1);
  expect(rig.driver.tlsOf(session)?.version ?? null).toBe(tls);
}

const noNats = whyNoNats();
const why = noNats ?? whyNoCertificates();

describeUnless(why, "leafs over WebSocket", () => {
  let dir: string;
  let ours: Authority;
  let hub: JsonObject;
  let own: TlsOptions;
  let foreign: TlsOptions;
  beforeAll(async () => {
    dir = mkdtempSync(join(tmpdir(), "isthmus-tls-"));
    ours = new Authority(dir, "ours");
    hub = ours.tls("hub", { names: "DNS:localhost" });
    own = await tlsOf(ours.tls("own"));
    foreign = await tlsOf(new Authority(dir, "theirs").tls("own"));
  });
  afterAll(() => rmSync(dir, { recursive: true, force: true }));

  describe("a nats-server that connects", () => {
    async function dialledBy(url: string, more: JsonObject = {}): Promise<void> {
      const remote = { url, compression: "off", ...more };
      await world.run("NATS", "2.15", { leafnodes: { reconnect: 1, remotes: [remote] } });
    }

    test("receives the reason when the session ends", async () => {
      const port = listen();
      await dialledBy(`ws://127.0.0.1:${port}`);
      const session = await rig.core.session();
      await session.hears("PONG\r\n");
      session.close("Stale Connection", "Stale Connection");
      rig.flush();
      await eventually(() => expect(world.member("NATS").log).toMatch(/Leafnode Error 'Stale Connection'/));
      expect(session.endedBy).toBe("Stale Connection");
    });

    test("ends the session when it disconnects", async () => {
      const port = listen();
      await dialledBy(`ws://127.0.0.1:${port}`);
      const session = await rig.core.session();
      await session.hears("PONG\r\n");
      await world.member("NATS").process.kill();
      expect(await session.ends()).toBe("Client Closed");
    });
  });

  describe("a nats-server that Isthmus dials", () => {
    function dialler(context: TlsOptions | null = null): void {
      rig = new Rig({ remotes: new Map(context === null ? [] : [[0, new TlsContext(context)]]) });
      rig.core.onDialed = (session) => actAsSpoke(session, "up");
    }

    async function startHub(webSocket: JsonObject = { no_tls: true }): Promise<number> {
      const port = freePort();
      await world.run("NATS", "2.15", {
        leafnodes: { listen: `127.0.0.1:${freePort()}`, compression: "off" },
        websocket: { listen: `127.0.0.1:${port}`, ...webSocket },
      });
      return port;
    }

    test("can be behind a proxy", async () => {
      dialler();
      const port = await startHub();
      const proxy = new HttpProxy({ authorization: "Basic cHU6cHA=" });
      ends.push(() => proxy.close());
      rig.driver.dialLeaf(dialOf("ws", port, { proxy: proxyAt(proxy.port, { user: "pu", password: "pp" }) }));
      await expectTraffic();
      expect(proxy.requests.length).toBe(1);
    });

    test("can use TLS and verify the certificate of Isthmus", async () => {
      dialler(own);
      const { cert_file, key_file, ca_file } = hub as { [key: string]: string };
      const port = await startHub({
        tls: { cert_file: cert_file!, key_file: key_file!, ca_file: ca_file!, verify: true },
      });
      rig.driver.dialLeaf(dialOf("wss", port));
      await expectTraffic();
      expect(rig.core.sessions[0]!.transport?.secure).toBe(true);
    });

    test("is rejected if its certificate has an unknown authority, another name or is not pinned", async () => {
      const port = await startHubWithTls();
      const digest = await digestOf(String(hub["cert_file"]));
      const refused: [TlsOptions, string][] = [
        [foreign, "localhost"],
        [own, "elsewhere"],
        [{ ...own, pinned: [digest] }, "elsewhere"],
        [{ ...own, pinned: ["00".repeat(32)] }, "localhost"],
        [{ ...own, pinned: ["00".repeat(32)], insecure: true }, "localhost"],
        [{ ...foreign, pinned: [digest], insecure: true }, "localhost"],
      ];
      for (const [context, tlsName] of refused) {
        dialler(context);
        rig.driver.dialLeaf({ ...dialOf("wss", port), tlsName });
        expect(await rig.core.failure()).toMatch(/TLS handshake/);
        expect(rig.core.sessions).toEqual([]);
        await rig.stop();
      }
      const taken: [TlsOptions, string][] = [
        [{ ...own, pinned: [digest] }, "localhost"],
        [{ ...foreign, insecure: true }, "elsewhere"],
      ];
      for (const [context, tlsName] of taken) {
        dialler(context);
        rig.driver.dialLeaf({ ...dialOf("wss", port), tlsName });
        await (await rig.core.session()).hears("PONG\r\n");
        await rig.stop();
      }
    });

    test("has its name verified behind a proxy too", async () => {
      const port = await startHubWithTls();
      const proxy = new HttpProxy({});
      ends.push(() => proxy.close());
      const request = dialOf("wss", port, { proxy: proxyAt(proxy.port) });
      dialler(own);
      rig.driver.dialLeaf({ ...request, tlsName: "elsewhere" });
      expect(await rig.core.failure()).toMatch(/TLS handshake/);
      rig.driver.dialLeaf(request);
      await (await rig.core.session()).hears("PONG\r\n");
    });

    async function startHubWithTls(): Promise<number> {
      const { cert_file, key_file } = hub as { [key: string]: string };
      return startHub({ tls: { cert_file: cert_file!, key_file: key_file! } });
    }

    async function digestOf(file: string): Promise<string> {
      const { publicKey } = new X509Certificate(await Bun.file(file).bytes());
      return createHash("sha256")
        .update(publicKey.export({ type: "spki", format: "der" }))
        .digest("hex");
    }

    test("ends the session when it disconnects", async () => {
      dialler();
      const port = await startHub();
      rig.driver.dialLeaf(dialOf("ws", port));
      const session = await rig.core.session();
      await session.hears("PONG\r\n");
      await world.member("NATS").process.kill();
      expect(await session.ends()).toBe("Client Closed");
    });
  });
});

describe("a connection to the WebSocket listener", () => {
  const upgrade = {
    Upgrade: "websocket",
    Connection: "Upgrade",
    "Sec-WebSocket-Version": "13",
    "Sec-WebSocket-Key": "qNrNZDoJNiJ9xdIS0AXrJA==",
  };

  test("is a client connection unless it requests the path for leaf nodes", async () => {
    const port = listen();
    for (const path of ["/", "/nats", "/leafnodes"]) {
      const socket = new WebSocket(`ws://127.0.0.1:${port}${path}`);
      ends.push(() => socket.terminate());
      await until(`${path} is open`, () => socket.readyState === WebSocket.OPEN);
    }
    expect(rig.core.sessions.map(({ of }) => of)).toEqual(["client", "client", "client"]);
  });

  test("can send text messages and split them anywhere", async () => {
    const port = listen();
    const socket = new WebSocket(`ws://127.0.0.1:${port}/`);
    ends.push(() => socket.terminate());
    socket.binaryType = "arraybuffer";
    let heard = "";
    socket.onmessage = ({ data }: MessageEvent<ArrayBuffer>) => {
      heard += Buffer.from(data).toString();
    };
    await until("it is open", () => socket.readyState === WebSocket.OPEN);
    for (const part of ["PI", "N", "G\r", "\n"]) socket.send(part);
    await until("it is answered", () => heard.endsWith("PONG\r\n"));
  });

  test("cannot send large compressed messages before its login", async () => {
    const port = listen({ compression: true });
    const socket = new WebSocket(`ws://127.0.0.1:${port}/`, { perMessageDeflate: true });
    ends.push(() => socket.terminate());
    let isClosed = false;
    socket.onclose = () => {
      isClosed = true;
    };
    await until("it is open", () => socket.readyState === WebSocket.OPEN);
    Object.defineProperty(rig.core.sessions[0], "isUnauthenticated", { value: true });
    socket.send(new Uint8Array(1_000_000));
    await until("it is cut", () => isClosed);
    expect(rig.core.sessions[0]!.heard).toBe("");
    expect(rig.core.sessions[0]!.lastError).toBe("websocket: compressed message is invalid or too long");
  });

  test("without a valid handshake receives the same HTTP status as from nats-server", async () => {
    const port = listen();
    const ask = async (path: string, init: RequestInit): Promise<[number, string]> => {
      const response = await fetch(`http://127.0.0.1:${port}${path}`, init);
      expect(response.headers.get("sec-websocket-version")).toBe("13");
      return [response.status, (await response.text()).trim()];
    };
    expect(await ask("/leafnode", {})).toEqual([400, "Bad Request"]);
    await eventually(() =>
      expect(rig.core.lines.join("\n")).toContain(
        "websocket handshake error: invalid value for header 'Upgrade'",
      ),
    );
    expect(rig.core.lines[0]).toMatch(/^error 127\.0\.0\.1:\d+ - websocket handshake error: /);
    expect(await ask("/leafnode", { method: "POST", body: "x" })).toEqual([405, "Method Not Allowed"]);
    expect(await ask("/mqtt", { headers: upgrade })).toEqual([404, "Not Found"]);
    expect(rig.core.sessions).toEqual([]);
  });

  test("is rejected from another origin, and accepted from an allowed one or without one", async () => {
    const port = listen({ allowedOrigins: ["https://good.example"] });
    const tries = async (headers: Record<string, string>): Promise<string> => {
      const socket = new WebSocket(`ws://127.0.0.1:${port}/`, { headers });
      ends.push(() => socket.terminate());
      return until("it is open or not", () => ["", "open", "", "closed"][socket.readyState] || undefined);
    };
    expect(await tries({ Origin: "https://good.example" })).toBe("open");
    expect(await tries({})).toBe("open");
    expect(await tries({ Origin: "https://evil.example" })).toBe("closed");
    await eventually(() =>
      expect(rig.core.lines.join("\n")).toContain(
        "websocket handshake error: origin not allowed: not in the allowed list",
      ),
    );
    expect(rig.core.sessions.length).toBe(2);
  });

  test("is closed if it does not complete the handshake in time", async () => {
    const port = listen({ handshakeTimeoutMillis: 1_000 });
    let closed = false;
    const socket = await Bun.connect({
      hostname: "127.0.0.1",
      port,
      socket: {
        open: (it) => void it.write("GET /leafnode HTTP/1.1\r\nHost: a\r\n"),
        data() {},
        close: () => {
          closed = true;
        },
      },
    });
    ends.push(() => socket.terminate());
    await until("it is cut", () => closed, 20_000);
  });

  test("data for a peer that does not read stays in the egress, and is sent when it reads", async () => {
    const port = listen();
    let bytes = 0;
    const socket = await Bun.connect({
      hostname: "127.0.0.1",
      port,
      socket: {
        open: (it) => {
          const headers = Object.entries(upgrade).map(([name, value]) => `${name}: ${value}\r\n`);
          it.write(`GET / HTTP/1.1\r\nHost: a\r\n${headers.join("")}\r\n`);
          it.pause();
        },
        data: (_, chunk) => {
          bytes += chunk.length;
        },
      },
    });
    ends.push(() => socket.terminate());
    const session = await rig.core.session();
    const total = 32 * 1024 * 1024;
    session.egress.bytes(new Uint8Array(total));
    rig.flush();
    await until("it is blocked", () => session.link.blockedSince < Number.POSITIVE_INFINITY);
    const held = session.egress.pendingBytes;
    expect(held).toBeGreaterThan(total / 2);
    expect(bytes).toBe(0);
    socket.resume();
    await until("all is gone", () => session.egress.pendingBytes === 0);
    await until("all is here", () => bytes > total);
    expect(session.link.blockedSince).toBe(Number.POSITIVE_INFINITY);
    expect(bytes - total).toBeLessThan(total / 1_000);
  });
});

// Properties of Bun on which Isthmus depends and which Bun's documentation doesn't guarantee. If a new
// version of Bun fails here, the code in src/connection/net must change before that version can be used.

import { afterAll, afterEach, beforeAll, describe, expect, test } from "bun:test";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { ServerWebSocket, Socket, TLSUpgradeOptions } from "bun";
import { Authority, whyNoCertificates } from "../../lab/certificates.ts";
import { describeUnless } from "../../lab/skip.ts";
import { until } from "../../lab/wait.ts";
import { tlsOf } from "./scripts.ts";

const MIB = 1024 * 1024;

const ends: (() => unknown)[] = [];
afterEach(async () => {
  for (const end of ends.splice(0).reverse()) await end();
});

/** Every byte depends on its position, so that a lost or duplicated one is detected. */
const byteAt = (position: number): number => (position * 31 + (position >> 8)) & 0xff;

function patterned(from: number, length: number): Uint8Array<ArrayBuffer> {
  const out = new Uint8Array(length);
  for (let i = 0; i < length; i++) out[i] = byteAt(from + i);
  return out;
}

/** Checks the data of patterned(). */
class Reader {
  bytes = 0;
  firstWrong = -1;

  feed(chunk: Uint8Array): void {
    for (let i = 0; i < chunk.length && this.firstWrong < 0; i++) {
      if (chunk[i] !== byteAt(this.bytes + i)) this.firstWrong = this.bytes + i;
    }
    this.bytes += chunk.length;
  }
}

describe("TCP sockets", () => {
  test("a write to a peer that does not read is partial, drain follows, and no data is lost", async () => {
    const total = 24 * MIB;
    const reader = new Reader();
    const seen = { partial: 0, drains: 0, longest: 0 };
    let sent = 0;
    const push = (socket: Socket): void => {
      while (sent < total) {
        const part = patterned(sent, Math.min(MIB, total - sent));
        const taken = socket.write(part, 0, part.length);
        sent += taken;
        if (taken < part.length) {
          seen.partial++;
          return;
        }
      }
    };
    const listener = Bun.listen({
      hostname: "127.0.0.1",
      port: 0,
      socket: {
        open: push,
        drain: (socket) => {
          seen.drains++;
          push(socket);
        },
        data() {},
      },
    });
    ends.push(() => listener.stop(true));
    const client = await Bun.connect({
      hostname: "127.0.0.1",
      port: listener.port,
      socket: {
        open: (socket) => void socket.pause(),
        data: (_, chunk) => {
          seen.longest = Math.max(seen.longest, chunk.length);
          reader.feed(chunk);
        },
      },
    });
    ends.push(() => client.terminate());
    await until("the socket is full", () => seen.partial > 0);
    client.resume();
    await until("all bytes are here", () => reader.bytes >= total);
    expect([reader.firstWrong, reader.bytes]).toEqual([-1, total]);
    expect(seen.drains).toBeGreaterThan(0);
    expect(seen.longest).toBeLessThanOrEqual(512 * 1024);
  });

  test("a write to a closed socket returns a negative number", async () => {
    let accepted: Socket | undefined;
    const listener = Bun.listen({
      hostname: "127.0.0.1",
      port: 0,
      socket: {
        open(socket) {
          accepted = socket;
        },
        data() {},
      },
    });
    ends.push(() => listener.stop(true));
    const client = await Bun.connect({ hostname: "127.0.0.1", port: listener.port, socket: { data() {} } });
    ends.push(() => client.terminate());
    await until("it is accepted", () => accepted !== undefined);
    accepted!.terminate();
    expect(accepted!.write(new Uint8Array(3), 0, 3)).toBe(-1);
  });

  test("immediates run after all readable sockets have been read", async () => {
    const heard: string[] = [];
    let waiting = 0;
    const listener = Bun.listen({
      hostname: "127.0.0.1",
      port: 0,
      socket: {
        data: (_, chunk) => {
          heard.push(chunk.toString());
          if (waiting++ === 0) setImmediate(() => heard.push("turn"));
        },
      },
    });
    ends.push(() => listener.stop(true));
    const connect = () => Bun.connect({ hostname: "127.0.0.1", port: listener.port, socket: { data() {} } });
    const clients = [await connect(), await connect(), await connect()];
    ends.push(() => clients.map((client) => client.terminate()));
    for (const client of clients) client.write("x");
    await until("the turn is over", () => heard.includes("turn"));
    expect(heard).toEqual(["x", "x", "x", "turn"]);
  });
});

const noCertificates = whyNoCertificates();

describeUnless(noCertificates, "TLS in mid-stream", () => {
  let dir: string;
  let tls: { cert: string; key: string; ca: string };
  beforeAll(async () => {
    dir = mkdtempSync(join(tmpdir(), "isthmus-runtime-"));
    const { cert, key, ca } = await tlsOf(new Authority(dir, "ours").tls("isthmus"));
    tls = { cert: cert!, key: key!, ca: ca! };
  });
  afterAll(() => rmSync(dir, { recursive: true, force: true }));

  interface Side {
    name: string;
    events: string[];
    secure?: Socket<Side>;
    raw?: Socket<Side>;
  }

  /** Upgrades to TLS and records which callbacks are called on which socket. */
  function upgrade(socket: Socket<Side>, isServer: boolean, more: object = {}): void {
    const { events } = socket.data;
    const inner: Side = { name: "inner", events };
    const outer = socket.data;
    const options: TLSUpgradeOptions<Side> & { isServer: boolean } = {
      isServer,
      data: inner,
      tls: { ...tls, ...(isServer ? {} : { serverName: "localhost" }), ...more },
      socket: {
        handshake: (it, success, error) =>
          void events.push(
            `${it.data.name} handshake ${success} ${it.authorized} ${error?.message ?? ""}`.trim(),
          ),
        data: (it, chunk) => void events.push(`${it.data.name} ${chunk}`),
        close: (it) => void events.push(`${it.data.name} close`),
      },
    };
    const [raw, secure] = socket.upgradeTLS<Side>(options);
    outer.raw = raw;
    outer.secure = secure;
    raw.data = { name: "muted", events };
  }

  /** A listener that starts without TLS and then upgrades, and a client that does the same. */
  async function pair(server: object = {}, client: object = {}) {
    const accepted: Side = { name: "outer", events: [] };
    const dialled: Side = { name: "outer", events: [] };
    const outer = {
      data: (it: Socket<Side>, chunk: Buffer) =>
        void it.data.events.push(`${it.data.name} ${chunk.length} bytes`),
      close: (it: Socket<Side>) => void it.data.events.push(`${it.data.name} close`),
    };
    const listener = Bun.listen<Side>({
      hostname: "127.0.0.1",
      port: 0,
      socket: {
        ...outer,
        open: (socket) => {
          socket.data = accepted;
          upgrade(socket, true, server);
          accepted.raw!.write("clear");
        },
      },
    });
    ends.push(() => listener.stop(true));
    await Bun.connect<Side>({
      hostname: "127.0.0.1",
      port: listener.port,
      data: dialled,
      socket: {
        ...outer,
        data: (socket, chunk) => {
          if (socket.data !== dialled) return outer.data(socket, chunk);
          dialled.events.push(`outer ${chunk}`);
          upgrade(socket, false, client);
        },
      },
    });
    ends.push(() => dialled.secure?.terminate());
    await until("both have shaken hands, or one has gone", () => {
      const done = ({ events }: Side) => events.some((event) => / handshake | close/.test(event));
      return done(accepted) && done(dialled);
    });
    return { accepted, dialled };
  }

  const without = (events: string[], name: string): string[] =>
    events.filter((event) => !event.startsWith(name));

  test("accepted and dialed sockets can be upgraded, and can send unencrypted data before the handshake", async () => {
    const { accepted, dialled } = await pair();
    accepted.secure!.write("from the server");
    dialled.secure!.write("from the client");
    await until("both have heard", () =>
      [accepted, dialled].every(({ events }) => events.some((event) => event.includes("from the"))),
    );
    expect(without(accepted.events, "muted").map((event) => event.slice(0, 40).trim())).toEqual([
      "inner handshake true false unable to get",
      "inner from the client",
    ]);
    expect(without(dialled.events, "muted")).toEqual([
      "outer clear",
      "inner handshake true true",
      "inner from the server",
    ]);
  });

  test("the outer socket's handlers still receive ciphertext, with the data given to them", async () => {
    const { accepted, dialled } = await pair();
    for (const { events } of [accepted, dialled]) {
      expect(events.some((event) => /^muted \d+ bytes$/.test(event))).toBe(true);
      expect(events.some((event) => /^outer \d+ bytes$/.test(event))).toBe(false);
    }
  });

  test("closing one end closes both sockets of both ends", async () => {
    const { accepted, dialled } = await pair();
    accepted.secure!.end();
    for (const { events } of [accepted, dialled]) {
      await until("both close", () => events.includes("muted close") && events.includes("inner close"));
    }
  });

  test("a client without a required certificate fails the server's handshake", async () => {
    const demand = { requestCert: true, rejectUnauthorized: true };
    const { accepted } = await pair(demand, { cert: undefined, key: undefined });
    const [handshake] = without(accepted.events, "muted");
    expect(handshake).toMatch(/^inner handshake false false .*PEER_DID_NOT_RETURN_A_CERTIFICATE/);
  });

  test("a server with a certificate of an unknown authority fails the client's handshake", async () => {
    const { dialled } = await pair({}, { ca: undefined });
    expect(without(dialled.events, "muted")[1]).toMatch(/^inner handshake false false /);
  });

  test("with rejectUnauthorized: false a failure is reported, but TLS works", async () => {
    const { accepted, dialled } = await pair({}, { serverName: "elsewhere", rejectUnauthorized: false });
    expect(without(dialled.events, "muted")[1]).toMatch(/^inner handshake false false /);
    expect(dialled.secure!.getCipher().name).toBeString();
    dialled.secure!.write("all the same");
    await until("it arrives", () => accepted.events.includes("inner all the same"));
  });

  test("both ends have the certificate, version and cipher", async () => {
    const { accepted, dialled } = await pair({ requestCert: true, rejectUnauthorized: true });
    for (const { secure } of [accepted, dialled]) {
      expect(secure!.getPeerX509Certificate().subjectAltName).toBe("IP Address:127.0.0.1, DNS:localhost");
      expect(secure!.getTLSVersion()).toBe("TLSv1.3");
      expect(secure!.getCipher().standardName).toMatch(
        /^TLS_(AES_128_GCM_SHA256|AES_256_GCM_SHA384|CHACHA20)/,
      );
      expect(secure!.remoteAddress).toBe("127.0.0.1");
    }
  });

  test("TLS inside TLS is not supported: the upgrade returns undefined", async () => {
    const { dialled } = await pair();
    expect(dialled.secure!.upgradeTLS({ tls, socket: { data() {} } }) as unknown).toBeUndefined();
  });
});

describe("WebSockets", () => {
  const MESSAGE = 65_536;

  /** A server with this `open` callback, and its port. */
  function serve(websocket: Bun.WebSocketHandler<undefined>): number {
    const server = Bun.serve({
      hostname: "127.0.0.1",
      port: 0,
      fetch: (request, it) => (it.upgrade(request) ? undefined : new Response("", { status: 400 })),
      websocket: { backpressureLimit: 0, idleTimeout: 0, ...websocket },
    });
    ends.push(() => server.stop(true));
    return server.port!;
  }

  test("a client's bufferedAmount rises if the server does not read, and falls after it has read", async () => {
    const count = 300;
    const reader = new Reader();
    let accepted: ServerWebSocket<undefined> | undefined;
    const port = serve({
      open(socket) {
        accepted = socket;
      },
      message: (_, message) => reader.feed(message as Buffer),
    });
    const socket = new WebSocket(`ws://127.0.0.1:${port}/`, { perMessageDeflate: false });
    ends.push(() => socket.terminate());
    await until("it is open", () => socket.readyState === WebSocket.OPEN && accepted !== undefined);
    const shared = new Uint8Array(MESSAGE);
    let most = 0;
    // Without a pause, because the server is in the same process and must not read in between.
    for (let i = 0; i < count; i++) {
      shared.set(patterned(i * MESSAGE, MESSAGE));
      socket.send(shared);
      most = Math.max(most, socket.bufferedAmount);
    }
    expect(most).toBeGreaterThan(MESSAGE);
    await until("all bytes are here", () => reader.bytes >= count * MESSAGE);
    expect([reader.firstWrong, reader.bytes]).toEqual([-1, count * MESSAGE]);
    expect(socket.bufferedAmount).toBe(0);
  });

  test.each([false, true])("a client accepts a message of 40 MiB, deflated %p", async (deflate) => {
    const bytes = 40 * MIB;
    const port = serve({
      perMessageDeflate: deflate,
      open: (socket) => void socket.sendBinary(new Uint8Array(bytes), deflate),
      message() {},
    });
    const socket = new WebSocket(`ws://127.0.0.1:${port}/`, { perMessageDeflate: deflate });
    ends.push(() => socket.terminate());
    socket.binaryType = "arraybuffer";
    let heard = -1;
    socket.onmessage = ({ data }: MessageEvent<ArrayBuffer>) => {
      heard = data.byteLength;
    };
    await until("the message is here", () => heard >= 0);
    expect(heard).toBe(bytes);
  });

  test("deflate is negotiated with both no_context_takeover parameters, as nats-server requires", async () => {
    const port = serve({ perMessageDeflate: true, message() {} });
    const socket = new WebSocket(`ws://127.0.0.1:${port}/`, { perMessageDeflate: true });
    ends.push(() => socket.terminate());
    await until("it is open", () => socket.readyState === WebSocket.OPEN);
    expect(socket.extensions).toBe(
      "permessage-deflate; server_no_context_takeover; client_no_context_takeover",
    );
  });
});

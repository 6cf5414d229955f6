// Whatever the transport and the kind of a connection, thousands of messages at once are not read in one
// chunk, nothing is lost or moved, and the end of the connection comes after them. Real core, real sockets.

import { afterAll, afterEach, beforeAll, describe, expect, setDefaultTimeout, spyOn, test } from "bun:test";
import { mkdtempSync, rmSync } from "node:fs";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Duplex } from "node:stream";
import { connect as connectTls } from "node:tls";
import { constants, deflateRawSync } from "node:zlib";
import { InputBudget } from "../../../src/connection/link/input-budget.ts";
import { Driver } from "../../../src/connection/net/driver.ts";
import type { WebSocketOptions } from "../../../src/connection/net/websocket-listener.ts";
import { TlsContext } from "../../../src/connection/tls/context.ts";
import type { TlsSettings } from "../../../src/connection/tls/settings.ts";
import { SystemClock } from "../../../src/lib/clock.ts";
import { Count } from "../../../src/lib/counters.ts";
import { S2Encoder } from "../../../src/protocol/s2/s2-encoder.ts";
import { Authority, whyNoCertificates } from "../../lab/certificates.ts";
import { describeUnless } from "../../lab/skip.ts";
import { until } from "../../lab/wait.ts";
import { heapBytes } from "../../support/heap.ts";
import { connectOf, infoOf, leafInfoOf, TestServer } from "../../support/test-server.ts";
import { ALL_CLEAR } from "./fake-core.ts";
import { dialOf, tlsOf } from "./scripts.ts";

setDefaultTimeout(60_000);

// Only lines count here, whatever the machine's speed. turn-budgets.test.ts covers the time.
const timeLimit = spyOn(InputBudget.prototype, "begin").mockImplementation(() => {});
afterAll(() => timeLimit.mockRestore());

const COUNT = 5_000;
/** The share of a turn, and a little for what belongs to the login. */
const SHARE = 260;

const KINDS = {
  client: { path: "/", hello: ["CONNECT {}", "PING"], message: "PUB flood 4" },
  leaf: { path: "/leafnode", hello: [connectOf("S"), "PING"], message: "LMSG flood 4" },
  gateway: { path: "", hello: ['CONNECT {"gateway":"B"}', infoOf("B"), "PING"], message: "RMSG $G flood 4" },
} as const;
type Kind = keyof typeof KINDS;

const numbers = Array.from({ length: COUNT }, (_, i) => `${1_000 + i}`);
const messagesOf = (kind: Kind): string[] =>
  numbers.map((number) => `${KINDS[kind].message}\r\n${number}\r\n`);

/** How the peer writes lines; each text is one frame or block if there are any. */
type Code = (texts: readonly string[]) => Uint8Array;
const plain: Code = (texts) => Buffer.from(texts.join(""));

/** Masked frames. A mask of zeros changes nothing. */
function frames(isCompressed: boolean): Code {
  return (texts) =>
    Buffer.concat(
      texts.flatMap((text) => {
        const bytes = Buffer.from(text);
        const payload = isCompressed
          ? deflateRawSync(bytes, { finishFlush: constants.Z_SYNC_FLUSH }).subarray(0, -4)
          : bytes;
        const head = Buffer.alloc(14);
        head.set([isCompressed ? 0xc2 : 0x82, 0xff]);
        head.writeUInt32BE(payload.length, 6);
        return [head, payload];
      }),
    );
}

function blocks(): Code {
  const encoder = new S2Encoder("s2_fast");
  return (texts) =>
    Buffer.concat(
      texts.map((text) => {
        const bytes = Buffer.from(text);
        const out = new Uint8Array(encoder.maxBytes(bytes.length));
        return out.slice(0, encoder.encode(bytes, 0, bytes.length, out, 0));
      }),
    );
}

const OPEN: WebSocketOptions = {
  host: "127.0.0.1",
  port: 0,
  tls: null,
  compression: true,
  handshakeTimeoutMillis: 5_000,
  sameOrigin: false,
  allowedOrigins: [],
};

const upgradeAt = (path: string): string =>
  [
    `GET ${path} HTTP/1.1`,
    "Host: a",
    "Upgrade: websocket",
    "Connection: Upgrade",
    "Sec-WebSocket-Key: qNrNZDoJNiJ9xdIS0AXrJA==",
    "Sec-WebSocket-Version: 13",
    "Sec-WebSocket-Extensions: permessage-deflate",
    "\r\n",
  ].join("\r\n");

let driver: Driver;
let isthmus: TestServer;
/** The most messages that were read at once. */
let most = 0;
const read = (): number => isthmus.core.totals().all[Count.InMessages]!;

/** A server that counts what it reads between two calls of the driver. */
function start(tls: TlsSettings = ALL_CLEAR): void {
  const compression = { mode: "s2_fast", rttThresholdsMillis: [10, 50, 100] } as const;
  isthmus = new TestServer({ leaf: { listen: { compression }, remotes: [{}] } });
  driver = new Driver(new SystemClock(), tls);
  driver.core = isthmus.core;
  most = 0;
  let before = 0;
  /** Time limits the deferred input of a turn, not a number of lines. */
  let isInTurn = false;
  const { turn, flushLarge, received } = driver;
  const count = (): void => {
    most = Math.max(most, read() - before);
    before = read();
  };
  driver.flushLarge = (...bytes) => {
    if (!isInTurn) count();
    flushLarge.apply(driver, bytes);
  };
  driver.received = (...came) => {
    count();
    received.apply(driver, came);
  };
  driver.turn = () => {
    isInTurn = true;
    const hasMore = turn.call(driver);
    isInTurn = false;
    before = read();
    return hasMore;
  };
  driver.start();
}
afterEach(() => driver.stop(100));

/** Subscribes to the messages; the returned function waits for all of them. */
function subscriber(): () => Promise<void> {
  const peer = isthmus.client();
  peer.send("SUB flood 1");
  return async () => {
    await until("all messages are read", () => read() >= COUNT);
    peer.resumeReading();
    expect(peer.received().filter((line) => /^\d+$/.test(line))).toEqual(numbers);
    expect(most).toBeGreaterThan(0);
    expect(most).toBeLessThanOrEqual(SHARE);
  };
}

/** Waits until the other end has sent this, or anything. */
async function hears(socket: Duplex, text: string): Promise<void> {
  let heard = "";
  const hear = (chunk: Uint8Array): void => {
    heard += Buffer.from(chunk).toString("latin1");
  };
  socket.on("data", hear);
  await until(`"${text}" comes`, () => heard !== "" && heard.includes(text));
  socket.off("data", hear);
  socket.resume();
}

/** Logs in, sends everything at once, and closes. `isOne`: as one frame or block. */
async function flood(socket: Duplex, kind: Kind, code: Code, isOne = false): Promise<void> {
  const allRead = subscriber();
  socket.write(code([KINDS[kind].hello.map((line) => `${line}\r\n`).join("")]));
  await hears(socket, "");
  const messages = messagesOf(kind);
  socket.end(code(isOne ? [messages.join("")] : messages));
  await allRead();
  await until("the other end closes too", () => socket.destroyed);
}

const noCertificates = whyNoCertificates();

describe.each(["client", "leaf", "gateway"] as const)(
  "a %s that sends thousands of messages at once leaves time for others",
  (kind) => {
    test("without TLS", async () => {
      start();
      const socket = connect(driver.listeners.listen(kind, "127.0.0.1", 0), "127.0.0.1");
      await hears(socket, "INFO ");
      await flood(socket, kind, plain);
    });

    describeUnless(noCertificates, "with TLS", () => {
      let dir: string;
      let context: TlsContext;
      beforeAll(async () => {
        dir = mkdtempSync(join(tmpdir(), "isthmus-tls-"));
        context = new TlsContext(await tlsOf(new Authority(dir, "ours").tls("own")));
      });
      afterAll(() => rmSync(dir, { recursive: true, force: true }));

      // Gateways have TLS from the first byte on, or none.
      const ways = [true, ...(kind === "gateway" ? [] : [false])];
      test.each(ways)("when TLS is required: %p", async (isForAll) => {
        const tls = { context, handshakeFirst: isForAll || 5_000, allowClear: !isForAll };
        start({ ...ALL_CLEAR, clients: tls, gateways: context, leafs: { ...ALL_CLEAR.leafs, ...tls } });
        const port = driver.listeners.listen(kind, "127.0.0.1", 0);
        const socket = connectTls({ port, host: "127.0.0.1", rejectUnauthorized: false });
        await hears(socket, "INFO ");
        await flood(socket, kind, plain);
      });
    });

    if (kind !== "gateway")
      describe("over WebSocket", () => {
        test.each([
          ["in tiny frames", false, false],
          ["in tiny compressed frames", true, false],
          ["in one compressed frame", true, true],
        ])("%s", async (_, isCompressed, isOne) => {
          start();
          const staged = driver.listeners.stageWebSocket(OPEN);
          staged.use();
          const socket = connect(staged.port, "127.0.0.1");
          socket.write(upgradeAt(KINDS[kind].path));
          await hears(socket, "HTTP/1.1 101");
          await flood(socket, kind, frames(isCompressed), isOne);
        });
      });

    if (kind === "leaf")
      describe("with S2", () => {
        test.each([
          ["in tiny blocks", false],
          ["in one block", true],
        ])("%s", async (_, isOne) => {
          start();
          const socket = connect(driver.listeners.listen(kind, "127.0.0.1", 0), "127.0.0.1");
          await hears(socket, "INFO ");
          socket.write('INFO {"compression":"s2_fast"}\r\n');
          await hears(socket, "S2sTwO");
          await flood(socket, kind, blocks(), isOne);
        });
      });
  },
);

test("a WebSocket that is closed within a compressed message frees it while its socket lingers", async () => {
  start();
  const staged = driver.listeners.stageWebSocket(OPEN);
  staged.use();
  const unfinished = frames(true)([`PUB a 1000000\r\n${"x".repeat(1_000_000)}\r\n`.repeat(5)]);
  unfinished[0]! &= 0x7f;
  const before = heapBytes();
  using sockets = new DisposableStack();
  for (let i = 0; i < 8; i++) {
    const socket = connect({ port: staged.port, host: "127.0.0.1", allowHalfOpen: true });
    sockets.defer(() => socket.destroy());
    socket.write(upgradeAt("/"));
    await hears(socket, "HTTP/1.1 101");
    socket.write(frames(false)(["CONNECT {}\r\nPING\r\n"]));
    await hears(socket, "PONG");
    // No message may begin inside another one.
    socket.write(Buffer.concat([unfinished, frames(false)(["PING\r\n"])]));
    await until("the server closes its end", () => socket.readableEnded);
  }
  expect(heapBytes() - before).toBeLessThan(16_000_000);
});

test("a refused WebSocket request is freed while its socket lingers", async () => {
  start();
  const staged = driver.listeners.stageWebSocket(OPEN);
  staged.use();
  const request = Buffer.alloc(500_000, "x");
  const before = heapBytes();
  using sockets = new DisposableStack();
  const refused = Array.from({ length: 100 }, () => {
    const socket = connect({ port: staged.port, host: "127.0.0.1", allowHalfOpen: true });
    sockets.defer(() => socket.destroy());
    socket.write(request);
    return hears(socket, "HTTP/1.1 431");
  });
  await Promise.all(refused);
  expect(heapBytes() - before).toBeLessThan(100 * 50_000);
});

test("a hub that sends thousands of messages over a WebSocket leaves time for others", async () => {
  start();
  const allRead = subscriber();
  const hub = Bun.serve({
    port: 0,
    fetch: (request, server) => (server.upgrade(request) ? undefined : new Response()),
    websocket: {
      open: (socket) => void socket.send(`${leafInfoOf("H")}\r\n`),
      message(socket, said) {
        if (!String(said).startsWith("CONNECT ")) return;
        socket.send(`${leafInfoOf("H", { connect_info: true })}\r\n`);
        socket.cork(() => {
          for (const message of messagesOf("leaf")) socket.send(message);
        });
        socket.close();
      },
    },
  });
  const { url } = dialOf("ws", hub.port!);
  driver.dialLeaf({ ...isthmus.leafDials.shift()!, url });
  await allRead();
  await hub.stop(true);
});

// A peer need not wait for the answer to its login. What it sends meanwhile is neither refused nor lost.

import { expect, test } from "bun:test";
import type { LeafSession } from "../../../src/router/leaf/session.ts";
import { FrameType, openFrame } from "../../../src/wan/frame.ts";
import { S2_IDENTIFIER, s2Bomb } from "../../lab/raw/s2.ts";
import { DEFAULT_LEAF } from "../../support/default-options.ts";
import { connectOf } from "../../support/test-server.ts";
import { DrivenServer, type MemorySocket } from "./driven-server.ts";

const LOGIN = { user: "a", pass: "a" };
const CONNECT = `CONNECT ${JSON.stringify({ verbose: false, ...LOGIN })}\r\n`;

/** A server whose password checks end only when the test says so. */
class HashingServer extends DrivenServer {
  readonly subscriber = this.client("SUB x 1\r\n", LOGIN);
  /** The number of checks that have begun. */
  checks = 0;
  readonly #running: (() => void)[] = [];

  constructor() {
    super({ leaf: { resumable: DEFAULT_LEAF.resumable } });
    const check = (isRight: boolean) => (): Promise<boolean> => {
      this.checks++;
      return new Promise((resolve) => this.#running.push(() => resolve(isRight)));
    };
    Object.assign(this.server.core.environment, {
      passwordMatches: (given: string, wanted: string) => check(given === wanted),
    });
  }

  async finishChecks(): Promise<void> {
    this.settle();
    while (this.#running.length > 0) {
      this.#running.shift()!();
      await Promise.resolve();
      this.settle();
    }
  }

  /** The numbers in the messages that the subscriber has received. */
  received(): number[] {
    return [...this.subscriber.take().matchAll(/^\d{8}/gm)].map(Number);
  }
}

function numbers(count: number): number[] {
  return Array.from({ length: count }, (_, i) => i);
}

function message(verb: string, number: number): string {
  return `${verb} x 1000\r\n${String(number).padStart(8, "0").padEnd(1_000, ".")}\r\n`;
}

/** Sends chunks until the server pauses the socket, and returns the rest. */
function sendUntilPaused<T extends string | Uint8Array>(socket: MemorySocket, chunks: T[]): T[] {
  while (!socket.isPaused && chunks.length > 0) socket.send(chunks.shift()!);
  return chunks;
}

const PEERS = [
  ["a client", (server: DrivenServer) => server.unauthenticated(), CONNECT, "PUB"],
  ["a leaf node", (server: DrivenServer) => server.leaf(), `${connectOf("L", LOGIN)}\r\n`, "LMSG"],
] as const;

test.each(PEERS)("%s is paused during its login, and loses nothing", async (_, open, connect, verb) => {
  const server = new HashingServer();
  const socket = open(server);
  const rest = sendUntilPaused(socket, [connect, ...numbers(200).map((i) => message(verb, i))]);
  server.settle();
  expect([socket.isPaused, socket.session.closing]).toEqual([true, null]);
  expect(rest.length).toBeGreaterThan(150);

  await server.finishChecks();
  expect(socket.isPaused).toBe(false);
  socket.send(...rest);
  server.settle();
  expect(server.received()).toEqual(numbers(200));
});

test.each(PEERS)("%s that closes during its login loses nothing", async (_, open, connect, verb) => {
  const server = new HashingServer();
  for (const count of [10, 300]) {
    const socket = open(server);
    socket.send(connect, ...numbers(count).map((i) => message(verb, i)));
    socket.cut();
    await server.finishChecks();
    expect(server.received()).toEqual(numbers(count));
    expect(socket.session.ended).toBe(true);
  }
});

test("the messages behind a wrong password are not delivered after a close", async () => {
  const server = new HashingServer();
  const socket = server.unauthenticated();
  socket.send(CONNECT.replace('"pass":"a"', '"pass":"b"'), message("PUB", 1));
  socket.cut();
  await server.finishChecks();
  expect([server.received(), socket.session.closing]).toEqual([[], "Authentication Failure"]);
  expect(socket.session.ended).toBe(true);
});

test("a login that its client has given up costs no password check", async () => {
  const server = new HashingServer();
  const sockets = numbers(5).map(() => server.unauthenticated());
  for (const socket of sockets) socket.send(CONNECT, "PING\r\n");
  for (const socket of sockets) socket.cut();
  await server.finishChecks();
  // The first check began before its client closed.
  expect(server.checks).toBe(1);
});

test("a client's login may wait for 10 s, which is longer than the authentication timeout", () => {
  const hashing = new HashingServer();
  const { session } = hashing.unauthenticated();
  expect(session.deadline).toBe(hashing.server.now + 2_000);
  session.receive(Buffer.from(CONNECT), hashing.server.now);
  expect(session.deadline).toBe(hashing.server.now + 10_000);
});

test("a login that has waited for its turn still times out while it waits for its password check", () => {
  const hashing = new HashingServer();
  const socket = hashing.unauthenticated();
  hashing.driver.inputBudget.begin(hashing.subscriber.session, hashing.server.now - 10);
  socket.send(CONNECT, message("PUB", 1));
  expect(socket.link.isLoginQueued).toBe(true);
  socket.cut();
  hashing.settle();
  hashing.driver.tick(hashing.server.now + 10_000);
  expect(socket.session.closing).toBe("Authentication Timeout");
});

test("a resumable link begins with all frames that arrived during the login", async () => {
  const server = new HashingServer();
  const socket = server.leaf();
  const frames = numbers(300).map((i) => {
    const line = Buffer.from(message("LMSG", i));
    return Buffer.concat([Uint8Array.of(FrameType.Plain, line.length >> 8, line.length), line]);
  });
  const opening = openFrame({ id: "1".padStart(32, "0"), exists: false, received: 0 });
  socket.send(`${connectOf("L", { isthmus_link: 1, ...LOGIN })}\r\n`, opening);
  socket.send(...frames.slice(0, 100));
  // Bun reads even a paused socket in some cases.
  socket.send(...frames.slice(100, 200));
  await server.finishChecks();
  expect(socket.isPaused).toBe(false);
  socket.send(...frames.slice(200));
  server.settle();
  expect(server.received()).toEqual(numbers(300));
});

test("compressed input stays compressed while a login waits", () => {
  const server = new HashingServer();
  const socket = server.leaf();
  const session = socket.session as LeafSession;
  socket.send(`${connectOf("L", LOGIN)}\r\n`);
  session.compress(DEFAULT_LEAF.listen!.compression, "s2_fast", 0);
  socket.send(S2_IDENTIFIER, ...Array(2_000).fill(s2Bomb(30_000)));
  server.settle();
  expect([session.closing, socket.isPaused]).toEqual([null, true]);
  expect(session.waiting!.heldBytes).toBeLessThan(100_000);
});

test("one address can fill only half of the 128 MiB for the input of waiting logins", async () => {
  const server = new HashingServer();
  const halfMiB = Buffer.from(CONNECT.padEnd(512 * 1024, " "));
  const flood = (ip: string, count: number): number => {
    const sockets = numbers(count).map(() => server.unauthenticated({ ip, port: 1 }));
    for (const socket of sockets) socket.send(halfMiB);
    server.settle();
    return sockets.filter(({ session }) => session.closing === null).length;
  };
  expect(flood("10.0.0.2", 140)).toBeWithin(120, 131);
  expect(flood("10.0.0.3", 10)).toBe(10);
  const ordinary = server.unauthenticated({ ip: "10.0.0.2", port: 2 });
  ordinary.send(CONNECT, "PING\r\n");
  expect(ordinary.session.closing).toBeNull();

  await server.finishChecks();
  expect(flood("10.0.0.2", 100)).toBe(100);
});

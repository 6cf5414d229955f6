// Work that peers choose is divided into turns. Here the clock advances by the work itself: a millisecond for
// each write of a socket, or for each line that a session reads.

import { expect, spyOn, test } from "bun:test";
import { constants, inflateRawSync } from "node:zlib";
import { AcceptedWebSocket } from "../../../src/connection/websocket/transport.ts";
import { S2Decoder } from "../../../src/protocol/s2/s2-decoder.ts";
import { S2Encoder } from "../../../src/protocol/s2/s2-encoder.ts";
import { LeafSession } from "../../../src/router/leaf/session.ts";
import { acknowledgeFrame, FrameType } from "../../../src/wan/frame.ts";
import { complete, connectOf, start, type TestServerOptions } from "../../support/test-server.ts";
import { DrivenServer, MemorySocket } from "./driven-server.ts";

const PAYLOAD = "0123456789".repeat(100_000);
const PUBLISH = `PUB big ${PAYLOAD.length}\r\n${PAYLOAD}\r\n`;
const RESUMABLE = {
  resumeMillisMax: 30_000,
  unacknowledgedBytesMax: 2 ** 26,
  compression: 1,
  isMetered: false,
};

class SlowServer extends DrivenServer {
  readonly #work = (): void => void this.server.now++;

  constructor(options: TestServerOptions = {}) {
    super({ leaf: { resumable: RESUMABLE }, ...options });
  }

  slowWrites(socket: MemorySocket): MemorySocket {
    socket.take();
    socket.onWrite = this.#work;
    return socket;
  }

  slowLines(socket: MemorySocket): MemorySocket {
    socket.session.observe({ read: this.#work, written() {} });
    return socket;
  }

  webSocket(): MemorySocket {
    const socket = this.slowWrites(this.client("SUB big 1\r\n"));
    socket.link.transport = new AcceptedWebSocket(socket, true);
    return socket;
  }

  /** Runs `act` and all turns that follow. Returns the longest time in which no socket was read. */
  longestTurn(act: () => void): number {
    let [longest, since] = [0, this.server.now];
    act();
    for (let hasMore = true; hasMore; since = this.server.now) {
      hasMore = this.driver.turn();
      longest = Math.max(longest, this.server.now - since);
    }
    return longest;
  }
}

function inflated(frames: readonly Buffer[]): string {
  const payloads = frames.map((frame) => frame.subarray(frame[1] === 126 ? 4 : 2));
  return payloads.map((one) => inflateRawSync(one, { finishFlush: constants.Z_SYNC_FLUSH })).join("");
}

test("compressed WebSockets share the output time of a turn, and get every byte", () => {
  const hub = new SlowServer();
  const [publisher, sockets] = [hub.client(), Array.from({ length: 12 }, () => hub.webSocket())];
  expect(hub.longestTurn(() => publisher.send(PUBLISH))).toBe(4);
  for (const { written } of sockets)
    expect(inflated(written) === `MSG big 1 1000000\r\n${PAYLOAD}\r\n`).toBe(true);
});

test("the fan-out of a short message to over a thousand connections shares the output time of a turn", () => {
  const hub = new SlowServer();
  const sockets = Array.from({ length: 1_100 }, () => hub.slowWrites(hub.client("SUB news 1\r\n")));
  const publisher = hub.client();
  expect(hub.longestTurn(() => publisher.send("PUB news 2\r\nhi\r\n"))).toBe(4);
  expect(new Set(sockets.map((socket) => socket.take()))).toEqual(new Set(["MSG news 1 2\r\nhi\r\n"]));
});

test("slow output continues in a later turn, but the election's heartbeats are never postponed", () => {
  const hub = new SlowServer();
  const sockets = Array.from({ length: 200 }, () => hub.slowWrites(hub.client("SUB news 1\r\n")));
  const [publisher, urgent] = [hub.client(), hub.client()];
  urgent.session.carryHeartbeats();
  publisher.send("PUB news 2\r\nhi\r\n");
  urgent.send("PING\r\n");
  const before = hub.server.now;
  hub.driver.turn();
  expect([hub.server.now - before < 40, urgent.take()]).toEqual([true, "PONG\r\n"]);
  hub.settle();
  expect(new Set(sockets.map((socket) => socket.take()))).toEqual(new Set(["MSG news 1 2\r\nhi\r\n"]));
});

test("resumable links share the output time of a turn", () => {
  const hub = new SlowServer();
  const [publisher, leaf] = [hub.client(), hub.slowWrites(hub.resumable("LS+ big\r\n"))];
  expect(hub.longestTurn(() => publisher.send(PUBLISH, PUBLISH))).toBe(4);
  expect(leaf.session.egress.pendingBytes).toBe(0);
});

test("the greetings of 2,000 unauthenticated gateways do not hold up a connection that has logged in", () => {
  const hub = new SlowServer();
  const client = hub.client();
  const idle = Array.from({ length: 2_000 }, () => hub.slowWrites(hub.gateway()));
  client.send("PING\r\n");
  while (client.take() === "") hub.driver.turn();
  expect(idle.filter(({ written }) => written.length > 0).length).toBeLessThan(10);
  hub.settle();
  expect(idle.every((socket) => socket.take().startsWith("INFO"))).toBe(true);
});

test("S2 compresses a large message in parts, and nothing gets between them", () => {
  const hub = new SlowServer();
  const [publisher, leaf] = [hub.client(), hub.leaf()];
  leaf.send(`${connectOf("S")}\r\nLS+ big\r\n`);
  hub.settle();
  const encoder = Object.assign(new S2Encoder("s2_fast"), { chunkBytes: 128 * 1024 });
  hub.slowWrites(leaf).session.egress.encodeWith(encoder);
  publisher.send(PUBLISH, PUBLISH);
  expect(leaf.written.length).toBe(2);
  hub.server.now += 100;
  leaf.send("PING\r\n");
  hub.settle();
  let text = "";
  new S2Decoder(2 ** 20).feed(Buffer.concat(leaf.written), (plain) => {
    text += Buffer.from(plain);
  });
  expect(text.replaceAll(PAYLOAD, "…")).toBe("LMSG big 1000000\r\n…\r\nPONG\r\nLMSG big 1000000\r\n…\r\n");
});

test("a publisher waits for the compression that it causes, and other clients do not", () => {
  const hub = new SlowServer();
  const [publisher, other] = [hub.client(), hub.client(), hub.webSocket()];
  publisher.send(PUBLISH);
  other.send("PING\r\n");
  hub.driver.turn();
  expect([publisher.isPaused, other.isPaused, other.take()]).toEqual([true, false, "PONG\r\n"]);
  hub.settle();
  expect(publisher.isPaused).toBe(false);
});

test.each([
  ["does not wait for the compression of a slow link, whose queue must get its messages", false, true],
  ["does not wait for the compression of a fast link that is congested", true, false],
  ["waits for the compression of a fast link that has room", true, true],
])("a tunnel's socket %s", (_, isFast, hasRoom) => {
  const hub = new SlowServer();
  const [source, leaf] = [hub.client(), hub.slowWrites(hub.resumable("LS+ big\r\n"))];
  source.session.source.isTunneled = true;
  leaf.session.egress.pendingMax = 20 * PAYLOAD.length;
  if (isFast) leaf.session.egress.fastUntil = hub.server.now + 60_000;
  if (!hasRoom)
    leaf.write = () => {
      hub.server.now += 2;
      return 0;
    };
  const pauses = [PUBLISH, PUBLISH, PUBLISH, PUBLISH].map((message) => {
    source.send(message);
    return source.isPaused;
  });
  expect(pauses).toEqual(Array(4).fill(isFast && hasRoom));
});

test("receivers cannot stop a publisher for long", () => {
  const hub = new SlowServer();
  const [publisher, sockets] = [hub.client(), Array.from({ length: 12 }, () => hub.webSocket())];
  const from = hub.server.now;
  publisher.send(PUBLISH);
  while (publisher.isPaused) hub.driver.turn();
  expect(hub.server.now - from).toBe(42);
  expect(sockets.every(({ session }) => session.egress.pendingBytes > 0)).toBe(true);
});

/** A publisher whose feed goes to leaf nodes with compression. Each call of `publish` sends this many KiB. */
function feedTo(hub: SlowServer, count: number, kib: number) {
  const leafs = Array.from({ length: count }, (_, at) => {
    const leaf = hub.leaf();
    leaf.send(`${connectOf(`S${at}`)}\r\nLS+ feed\r\n`);
    hub.settle();
    leaf.session.egress.encodeWith(Object.assign(new S2Encoder("s2_fast"), { chunkBytes: 16 * 1024 }));
    return hub.slowWrites(leaf);
  });
  const publisher = hub.client();
  const publish = () => publisher.send(`PUB feed 1000\r\n${PAYLOAD.slice(0, 1_000)}\r\n`.repeat(kib));
  return { leafs, publisher, publish };
}

test("output that waits only for the CPU stays out of the fair queue", () => {
  const hub = new SlowServer();
  const { leafs, publish } = feedTo(hub, 24, 100);
  const sorted = leafs.map(({ session }) => spyOn(session.egress.queue!, "add"));
  const from = hub.server.now;
  publish();
  hub.settle();
  expect(hub.server.now - from).toBeGreaterThan(100);
  expect(sorted.flatMap(({ mock }) => mock.calls)).toEqual([]);
});

test.each([
  [1_900, 0.1, false],
  [2_100, 0.1, true],
  [450, 1, false],
  [600, 1, true],
])("after %d ms with %d of a core, postponed output is in the fair queue: %p", (millis, cores, isSorted) => {
  const hub = new SlowServer();
  hub.server.core.cpuMillis = () => cores * hub.server.now;
  const { leafs, publish } = feedTo(hub, 24, 100);
  publish();
  const { egress } = leafs.at(-1)!.session;
  for (const until = hub.server.now + millis; hub.server.now < until; hub.server.now += 10)
    egress.age(hub.server.now, 0);
  expect(egress.queue!.bytes > 0).toBe(isSorted);
});

test("a sorted backlog that waits only for the CPU leaves in large batches, although its rate is low", () => {
  const hub = new SlowServer();
  const { leafs, publish } = feedTo(hub, 24, 300);
  for (const { session } of leafs) session.egress.holdMessages(true);
  publish();
  hub.settle();
  for (const { session } of leafs) session.egress.holdMessages(false);
  hub.settle();
  // The encoder takes up to 16 KiB at a time. Batches of the smallest size would need 100 writes.
  expect(leafs[0]!.written.length).toBeWithin(20, 30);
});

test("output that its socket has refused for 20 ms moves to the fair queue, although the CPU is busy too", () => {
  const hub = new SlowServer();
  const { leafs, publish } = feedTo(hub, 24, 1);
  const { egress } = leafs[10]!.session;
  let refusedAt = Number.POSITIVE_INFINITY;
  leafs[10]!.write = () => {
    refusedAt = Math.min(refusedAt, hub.server.now);
    return 0;
  };
  for (let turn = 0; turn < 400 && egress.queue!.bytes === 0; turn++) {
    publish();
    hub.driver.turn();
    egress.age(hub.server.now, 0);
  }
  expect(hub.server.now - refusedAt).toBeWithin(20, 30);
});

test.each([
  ["many receivers", 40, 0, 30_000],
  ["receivers that already have a backlog", 5, 220_000, 1],
])(
  "a message for %s does not make its sender wait for others' receivers",
  (_, count, backlogBytes, bytes) => {
    const hub = new SlowServer();
    const publish = (subject: string, size: number) =>
      `PUB ${subject} ${size}\r\n${PAYLOAD.slice(0, size)}\r\n`;
    for (let i = 0; i < 100; i++) hub.webSocket();
    for (let i = 0; i < count; i++) hub.client("SUB own 1\r\n").write = () => 0;
    const [sender, other] = [hub.client(), hub.client()];
    sender.send(publish("own", backlogBytes));
    hub.settle();
    other.send(publish("big", 300));
    sender.send(publish("own", bytes));
    hub.driver.turn();
    expect([sender.isPaused, hub.driver.outputBudget.isIdle]).toEqual([false, false]);
  },
);

test("a publisher waits until all of its many receivers have their small shares", () => {
  const hub = new SlowServer();
  const { leafs, publisher, publish } = feedTo(hub, 18, 60);
  const work = (): void => {
    hub.server.now += 0.25;
  };
  for (const leaf of leafs) leaf.onWrite = work;
  publish();
  expect(publisher.isPaused).toBe(true);
  while (publisher.isPaused) hub.driver.turn();
  expect(leafs.map(({ session }) => session.egress.pendingBytes)).toEqual(Array(18).fill(0));
});

test.each([
  [1, 2],
  [10, 10],
  [100, 22],
])("after %d ms of other work, postponed output gets %d ms", (otherMillis, outputMillis) => {
  const hub = new SlowServer();
  feedTo(hub, 24, 100).publish();
  hub.driver.turn();
  hub.server.now += otherMillis;
  const from = hub.server.now;
  hub.driver.outputBudget.turn();
  expect(hub.server.now - from).toBe(outputMillis);
});

test("the time in which a CPU limit holds the server up does not end a publisher's wait", () => {
  const hub = new SlowServer();
  hub.driver.clock.cpuMillis = () => hub.server.now / 10;
  const { leafs, publisher, publish } = feedTo(hub, 24, 100);
  publish();
  while (publisher.isPaused) hub.driver.turn();
  expect(leafs.map(({ session }) => session.egress.pendingBytes)).toEqual(Array(24).fill(0));
});

test("slow lines end a turn early, and arrive whole and in order", () => {
  const hub = new SlowServer();
  const [subscriber, publisher] = [hub.client("SUB a 1\r\n"), hub.slowLines(hub.client())];
  const payloads = Array.from({ length: 300 }, (_, i) => `${i}`.repeat(i % 7 === 0 ? 1_500 : 1));
  const lines = (verb: string): string =>
    payloads.map((one) => `${verb} ${one.length}\r\n${one}\r\n`).join("");
  expect(hub.longestTurn(() => publisher.send(lines("PUB a")))).toBeLessThanOrEqual(10);
  expect(subscriber.take()).toBe(lines("MSG a 1"));
});

test("however many connections have deferred input, each reads one slow line beyond the time of a turn", () => {
  const hub = new SlowServer();
  const other = hub.slowLines(hub.client());
  const clients = Array.from({ length: 110 }, () => hub.slowLines(hub.client()));
  const from = hub.server.now;
  for (const client of clients) client.send("PING\r\n".repeat(300));
  expect(hub.server.now - from).toBe(5 + 109);
  other.send("PING\r\nPING\r\n");
  for (let i = 0; i < 2; i++) hub.driver.turn();
  expect(other.take()).toBe("PONG\r\nPONG\r\n");
});

test("once the time of a turn is spent, the fast path takes only a part of a large read", () => {
  const hub = new SlowServer({ fastPath: true });
  const [subscriber, busy, publisher] = [
    hub.client("SUB a 1\r\n"),
    hub.slowLines(hub.client()),
    hub.client("", { pedantic: false }),
  ];
  const lines = (verb: string): string => `${verb} 1\r\nx\r\n`.repeat(20_000);
  // These messages put the subject into the fast path's cache.
  publisher.send(lines("PUB a"));
  hub.settle();
  subscriber.take();
  // The fast path takes a millisecond for 10 kB.
  const { egress } = subscriber.session;
  hub.driver.clock.now = () => hub.server.now + egress.position / 10_000;
  busy.send("PING\r\n".repeat(10));
  const before = egress.position;
  publisher.send(lines("PUB a"));
  expect(egress.position - before).toBeWithin(1, 64 * 1024);
  hub.settle();
  expect(subscriber.take()).toBe(lines("MSG a 1"));
});

test.each([
  ["one block", 1],
  ["many small blocks", 200],
])("once the time of a turn is spent, an edge server's read of %s is divided too", (_, count) => {
  const hub = new SlowServer({ fastPath: true });
  const [subscriber, busy, edge] = [hub.client("SUB a 1\r\n"), hub.slowLines(hub.client()), hub.leaf()];
  edge.send(`${connectOf("S")}\r\n`);
  hub.settle();
  (edge.session as LeafSession).decoder = new S2Decoder(2 ** 20);
  const encoder = new S2Encoder("s2_fast");
  const blockOf = (messages: number): Uint8Array => {
    const plain = Buffer.from("LMSG a 10\r\n0123456789\r\n".repeat(messages));
    const block = new Uint8Array(encoder.maxBytes(plain.length));
    return block.subarray(0, encoder.encode(plain, 0, plain.length, block, 0));
  };
  // These messages put the subject into the fast path's cache.
  edge.send(blockOf(1_000));
  hub.settle();
  subscriber.take();
  const { egress } = subscriber.session;
  hub.driver.clock.now = () => hub.server.now + egress.position / 10_000;
  busy.send("PING\r\n".repeat(10));
  const before = egress.position;
  edge.send(...Array.from({ length: count }, () => blockOf(40_000 / count)));
  expect(egress.position - before).toBeWithin(1, 128 * 1024);
  hub.settle();
  expect(subscriber.take()).toBe("MSG a 1 10\r\n0123456789\r\n".repeat(40_000));
});

test.each([100, 60_000, 500_000])(
  "a message of %d bytes does not wait behind the floods of others",
  (bytes) => {
    const hub = new SlowServer({ fastPath: true });
    const [subscriber, publisher] = [hub.client("SUB a 1\r\n"), hub.client("", { pedantic: false })];
    const floods = Array.from({ length: 200 }, () => hub.slowLines(hub.client()));
    for (const flood of floods) flood.send("PING\r\n".repeat(1_000));
    const before = subscriber.session.egress.position;
    hub.driver.clock.now = () => (hub.server.now += 0.1);
    publisher.send(`PUB a ${bytes}\r\n${PAYLOAD.slice(0, bytes)}\r\n`);
    expect(subscriber.session.egress.position).toBeGreaterThan(before + bytes);
  },
);

test("a gateway gets about as much time for its input as ten busy clients together", () => {
  const hub = new SlowServer();
  const [gateway, clients] = [hub.inbound("west"), Array.from({ length: 10 }, () => hub.client())];
  for (const socket of [gateway, ...clients]) hub.slowLines(socket).send("PING\r\n".repeat(5_000));
  hub.driver.turn();
  const pongsOf = (sockets: MemorySocket[]) =>
    sockets.flatMap((one) => one.take().match(/PONG/g) ?? []).length;
  pongsOf([gateway, ...clients]);
  for (let i = 0; i < 100; i++) hub.driver.turn();
  expect(pongsOf([gateway]) / pongsOf(clients)).toBeWithin(0.8, 1.4);
});

test("heartbeats that have queued up are read together, although the turn has no time left", () => {
  const hub = new SlowServer();
  const [busy, urgent] = [hub.slowLines(hub.client()), hub.slowLines(hub.client())];
  urgent.session.carryHeartbeats();
  busy.send("PING\r\n".repeat(300));
  urgent.send("PING\r\n".repeat(4));
  expect([busy.isPaused, urgent.isPaused]).toEqual([true, false]);
});

test("logins wait for a turn that has time, and their resumable links miss nothing", () => {
  const hub = new SlowServer();
  const leafs = Array.from({ length: 60 }, () => hub.slowLines(hub.leaf()));
  const subject = "a".repeat(3_000);
  const logIn = (): void => {
    for (const leaf of leafs) leaf.send(hub.resumableLogin(`LS+ ${subject}\r\n`));
  };
  const rows = hub.server.core.store.rows();
  expect(hub.longestTurn(logIn)).toBeLessThanOrEqual(20);
  expect(hub.server.core.store.rows() - rows).toBe(60);
  expect(leafs.filter(({ isPaused }) => isPaused).length).toBe(0);
});

test("a login that arrived in time does not time out while it waits for its turn", () => {
  const hub = new SlowServer();
  const leafs = Array.from({ length: 40 }, () => hub.slowWrites(hub.slowLines(hub.leaf())));
  const chatty = hub.leaf();
  for (const leaf of leafs) leaf.send(hub.resumableLogin("PING\r\n"));
  hub.server.now += 3_000;
  chatty.send("PING\r\n");
  hub.server.core.tick(hub.server.now);
  expect(chatty.session.closing).toBe("Authentication Timeout");
  while (hub.driver.turn()) hub.server.core.tick(hub.server.now);
  expect(leafs.filter(({ session }) => session.closing === null && !session.isUnauthenticated).length).toBe(
    40,
  );
});

test.each([10, 100])("a login with %d kB of messages behind it does not time out on a busy server", (kB) => {
  const hub = new SlowServer();
  const [busy, client] = [hub.slowLines(hub.client()), hub.unauthenticated()];
  busy.send("PING\r\n".repeat(10));
  client.send('CONNECT {"verbose":false}\r\n', "PUB a 0\r\n\r\n".repeat(kB * 91));
  hub.server.now += 3_000;
  hub.server.core.tick(hub.server.now);
  hub.settle();
  expect([client.session.closing, client.session.isUnauthenticated]).toEqual([null, false]);
});

test("a resumable link ends if its peer floods it with acknowledgements that make no progress", () => {
  const leaf = new SlowServer().resumable();
  const repeated = (count: number): Buffer => Buffer.alloc(count * 9, acknowledgeFrame(0));
  for (let i = 0; i < 3; i++) leaf.send(repeated(1_000));
  expect(leaf.session.closing).toBeNull();
  leaf.send(repeated(2_000));
  expect([leaf.session.closing, leaf.written.at(-1)![0]]).toEqual(["Protocol Violation", FrameType.End]);
});

test.each(["plain", "resumable"])("%s leaf nodes with slow permissions log in without a stall", (kind) => {
  const permissions = { publish: { allow: null, deny: ["*.secret"] }, subscribe: { allow: null, deny: [] } };
  const hub = new SlowServer({
    accounts: { users: [{ user: "g", password: "g", account: "$G", permissions }] },
  });
  hub.client(Array.from({ length: 100 }, (_, at) => `SUB a.${at} ${at}\r\n`).join(""));
  const leafs = Array.from({ length: 30 }, () => hub.leaf());
  // Each check takes a millisecond, as it can with thousands of permissions that begin with a wildcard.
  using _ = spyOn(LeafSession.prototype, "maySendInterest").mockImplementation(
    (subject, from) => subject[from] === "a".charCodeAt(0) && ++hub.server.now > 0,
  );
  const logIn = (leaf: MemorySocket, at: number): void =>
    leaf.send(kind === "plain" ? `${connectOf(`edge${at}`)}\r\n` : hub.resumableLogin("PING\r\n"));
  expect(hub.longestTurn(() => leafs.forEach(logIn))).toBeWithin(1, 25);
  expect(leafs.filter(({ session }) => session.closing === null && session.isSnapshotSent).length).toBe(30);
  if (kind === "plain") for (const leaf of leafs) expect(leaf.take().match(/LS\+ a\./g)?.length).toBe(100);
});

test("removing the interest of a closed connection stops when it has taken 2 ms", () => {
  const hub = new SlowServer();
  const leaf = hub.resumable();
  const client = hub.client(Array.from({ length: 50 }, (_, i) => `SUB s.${i} ${i}\r\n`).join(""));
  leaf.session.observe({ read() {}, written: () => void hub.server.now++ });
  const rows = hub.server.core.store.rows();
  expect(hub.longestTurn(() => client.cut())).toBe(4);
  expect(rows - hub.server.core.store.rows()).toBe(50);
});

test.each(["", "workers "])("no fast path is prepared for too many subscriptions: SUB a %s", (group) => {
  const hub = new DrivenServer({ fastPath: true });
  hub.client(Array.from({ length: 300 }, (_, i) => `SUB a ${group}${i}\r\n`).join(""));
  const publisher = hub.client();
  using prefixes = spyOn(Buffer, "concat");
  publisher.send("PUB a 0\r\n\r\n".repeat(10));
  expect(prefixes.mock.calls.length).toBeLessThan(10);
});

test("the interest of a gateway shares the input time of a turn, also where it is read in batches", () => {
  const hub = new SlowServer();
  const region = hub.server.outbound("B");
  region.send(start("B", "ACC"), "RS+ ACC first", complete("B", "ACC"));
  const socket = new MemorySocket(hub.driver, region.session);
  // Each further start walks through the subjects of the account.
  const { store } = hub.server.core;
  const cursor = store.cursor.bind(store);
  const walks = spyOn(store, "cursor").mockImplementation((account) => {
    hub.server.now++;
    return cursor(account);
  });
  const lines = `${start("B", "ACC")}\r\nRS+ ACC a\r\n`.repeat(40);
  expect(hub.longestTurn(() => socket.send(lines, "PING\r\n"))).toBe(10);
  expect([walks.mock.calls.length, socket.take()]).toEqual([40, "PONG\r\n"]);
});

// A resumable link and its connections: a refused login, a thin link, and a peer that breaks the protocol.

import { expect, spyOn, test } from "bun:test";
import * as fc from "fast-check";
import { ZstdEncoder } from "../../../src/wan/compression/zstd.ts";
import {
  acknowledgeFrame,
  End as Ending,
  endFrame,
  FrameType,
  INITIAL_LIMITS,
  openFrame,
} from "../../../src/wan/frame.ts";
import { seededBytes } from "../../lab/seed.ts";
import { Connection, End, pass, Time } from "./resumable-wire.ts";

const REFUSAL = "-ERR 'Authorization Violation'\r\n";

/** Both ends, with an open connection. */
function connected() {
  const time = new Time();
  const [dialer, acceptor] = [new End(time, ""), new End(time, "peer")];
  const first = new Connection(time, acceptor.transport);
  dialer.transport.begin(first.near);
  const move = (...connections: readonly Connection[]): void =>
    pass(time, 200, [dialer, acceptor], () => {
      for (const connection of connections) connection.move();
    });
  move(first);
  return { time, dialer, acceptor, first, move };
}

test("a link keeps its working connection if a renewed login is refused", () => {
  const { time, dialer, acceptor, first, move } = connected();
  const refused = new Connection(time, acceptor.transport, REFUSAL);
  dialer.transport.ask(refused.near);
  dialer.write(Buffer.from("one "));
  acceptor.write(Buffer.from("eins "));
  move(first, refused);
  expect(dialer.events).toEqual(["refused: -ERR 'Authorization Violation'"]);
  expect([first.isClosed, refused.isClosed]).toEqual([false, true]);
  const next = new Connection(time, acceptor.transport);
  dialer.transport.ask(next.near);
  // These arrive over the first connection, after the dialer has said what it has.
  dialer.write(Buffer.from("two "));
  acceptor.write(Buffer.from("zwei "));
  first.move();
  move(first, next);
  expect(dialer.events.slice(1)).toEqual(["resumed"]);
  expect([first.isClosed, next.isClosed]).toEqual([true, false]);
  dialer.write(Buffer.from("three"));
  acceptor.write(Buffer.from("drei"));
  move(next);
  expect(`${acceptor.received}`).toBe("one two three");
  expect(`${dialer.received}`).toBe("eins zwei drei");
});

test("data that arrives during a move to a new connection is acknowledged once it has been resent", () => {
  const { time, dialer, acceptor, first, move } = connected();
  const content = seededBytes(1_000_000);
  let left = acceptor.write(content);
  const next = new Connection(time, acceptor.transport);
  dialer.transport.ask(next.near);
  for (let i = 0; i < 20; i++) {
    left = acceptor.write(left) as typeof left;
    first.move();
  }
  expect(dialer.received.length).toBeGreaterThan(300_000);
  for (let i = 0; i < 20; i++) {
    move(next);
    left = acceptor.write(left) as typeof left;
  }
  expect([dialer.events, acceptor.events]).toEqual([["resumed"], []]);
  expect(dialer.received.equals(content)).toBe(true);
});

test("a link ends if it is aborted while its input is paused", () => {
  const { dialer, acceptor, first, move } = connected();
  dialer.transport.pause();
  acceptor.write(Buffer.from("unread"));
  move(first);
  dialer.transport.terminate();
  first.near.close("Client Closed");
  expect(dialer.events).toEqual(["over: Client Closed: "]);
});

test("after an outage, a refused login is one failed attempt", () => {
  const { time, dialer, acceptor, first, move } = connected();
  first.near.close("Read Error");
  dialer.write(Buffer.from("lost"));
  const refused = new Connection(time, acceptor.transport, REFUSAL);
  dialer.transport.ask(refused.near);
  move(refused);
  expect(dialer.events).toEqual(["paused: Read Error", "paused: -ERR 'Authorization Violation'"]);
  const next = new Connection(time, acceptor.transport);
  dialer.transport.ask(next.near);
  acceptor.write(Buffer.from("here"));
  move(next);
  expect(dialer.events.at(-1)).toBe("resumed");
  expect(`${dialer.received}`).toBe("here");
});

test("a connection on which the peer does not answer is closed after ten seconds", () => {
  const { time, dialer, acceptor, first, move } = connected();
  first.near.close("Read Error");
  const silent = new Connection(time, acceptor.transport);
  dialer.transport.ask(silent.near);
  for (let i = 0; i < 60; i++) move();
  expect(dialer.events).toEqual(["paused: Read Error", "paused: Stale Connection"]);
  expect(silent.isClosed).toBe(true);
});

test("a large chunk arrives even if it takes more than ten seconds on a slow link", () => {
  const time = new Time();
  const [dialer, acceptor] = [new End(time, ""), new End(time, "peer")];
  const thin = new Connection(time, acceptor.transport, null, 4_000);
  dialer.transport.begin(thin.near);
  const content = seededBytes(200_000);
  let left = content;
  pass(time, 60_000, [dialer, acceptor], () => {
    left = dialer.write(left) as typeof left;
    thin.move();
  });
  expect(dialer.events).toEqual([]);
  expect(acceptor.received.equals(content.subarray(0, acceptor.received.length))).toBe(true);
  expect(acceptor.received.length).toBeGreaterThan(120_000);
});

test.each([
  ["keeps up stays at the fast level", 1e9, [1]],
  ["is congested gets a higher level, and the peer follows", 20_000, [1, 9]],
])("a link that %s", (_what, bytesPerSecond, levels) => {
  using encode = spyOn(ZstdEncoder.prototype, "encode");
  const time = new Time();
  const [dialer, acceptor] = [new End(time, "", { compression: "auto" }), new End(time, "peer")];
  const connection = new Connection(time, acceptor.transport, null, bytesPerSecond);
  dialer.transport.begin(connection.near);
  const content = Buffer.from(seededBytes(100_000).toString("hex"));
  let left = content;
  pass(time, 10_000, [dialer, acceptor], () => {
    left = dialer.write(left) as typeof left;
    connection.move();
  });
  expect([...new Set(encode.mock.calls.map(([, level]) => level))]).toEqual(levels);
  expect(acceptor.received.equals(content)).toBe(true);
});

test("a connection is closed after ten seconds of silence while an acknowledgement is due", () => {
  const { dialer, first, move } = connected();
  dialer.write(Buffer.from("x"));
  for (let i = 0; i < 60; i++) move();
  expect(dialer.events).toEqual(["paused: Stale Connection"]);
  expect(first.isClosed).toBe(true);
});

test("input of a connection that was closed just before it is read does not end the link", () => {
  const { time, dialer, acceptor, first, move } = connected();
  const read = spyOn(first.far, "data").mockImplementation(() => {});
  dialer.write(Buffer.from("late"));
  first.move();
  const input = read.mock.calls.map(([bytes]) => bytes);
  read.mockRestore();
  // A process that was stalled checks its deadlines between the read and the handling of the input.
  first.far.close("Stale Connection");
  for (const bytes of input) first.far.data(bytes);
  const next = new Connection(time, acceptor.transport);
  dialer.transport.ask(next.near);
  move(next);
  expect([input.length, acceptor.events]).toEqual([1, ["paused: Stale Connection", "resumed"]]);
  expect(`${acceptor.received}`).toBe("late");
});

test("a peer does not count as silent while our input is paused", () => {
  const { dialer, move } = connected();
  dialer.write(Buffer.from("x"));
  dialer.transport.pause();
  for (let i = 0; i < 60; i++) move();
  expect(dialer.events).toEqual([]);
});

test("a peer that has paused its input for backpressure does not count as silent", () => {
  const { dialer, acceptor, first, move } = connected();
  acceptor.transport.pause();
  dialer.write(Buffer.from("x"));
  for (let i = 0; i < 60; i++) move(first);
  acceptor.transport.resume();
  expect([dialer.events, acceptor.received.toString()]).toEqual([[], "x"]);
});

test("a link that resumes again and again without progress ends like one that does not resume", () => {
  const { time, dialer, acceptor } = connected();
  dialer.write(Buffer.alloc(4_000));
  for (let connections = 0; connections < 9; connections++) {
    const lost = dialer.transport.connection!;
    while (!lost.isClosed) pass(time, 100, [dialer], () => {});
    if (dialer.events.at(-1)?.startsWith("over")) break;
    const next = new Connection(time, acceptor.transport);
    dialer.transport.ask(next.near);
    // Only the small frames of the handshake pass.
    next.move();
    expect(dialer.transport.isStuck).toBe(true);
  }
  expect(dialer.events.filter((event) => event === "resumed")).toHaveLength(3);
  expect(dialer.events.at(-1)).toBe("over: Not Resumed: resumed, but nothing was acknowledged within 30 s");
});

test("a link survives repeated disconnects if it makes progress between them", () => {
  const { time, dialer, acceptor } = connected();
  for (let connections = 0; connections < 9; connections++) {
    dialer.write(Buffer.from("x"));
    pass(time, 11_000, [dialer], () => {});
    const next = new Connection(time, acceptor.transport);
    dialer.transport.ask(next.near);
    pass(time, 1_500, [dialer, acceptor], () => next.move());
    expect(dialer.transport.isStuck).toBe(false);
  }
  expect(`${acceptor.received}`).toBe("xxxxxxxxx");
});

test("a protocol violation ends the link, and the peer receives the reason", () => {
  const { dialer, first } = connected();
  const said: number[] = [];
  first.far.divert("Frames", (bytes) => void said.push(...bytes));
  dialer.write(Buffer.from("kept"));
  first.near.data(acknowledgeFrame(99));
  first.move();
  expect(dialer.events).toEqual([
    "over: Protocol Violation: the peer acknowledged bytes that were not sent, or fewer than before",
  ]);
  expect(said.slice(-2)).toEqual([FrameType.End, Ending.Violation]);
  expect(dialer.transport.unconfirmedBytes).toBe(7);
});

test("bytes that were sent before an orderly close are not counted as lost", () => {
  const { dialer, acceptor, first, move } = connected();
  dialer.write(Buffer.from("last words"));
  dialer.transport.end();
  move(first);
  first.near.close("Client Closed");
  expect(`${acceptor.received}`).toBe("last words");
  expect(dialer.events).toEqual(["over: Client Closed: "]);
  expect(acceptor.events).toEqual(["over: Client Closed: "]);
  expect([dialer.transport.unconfirmedBytes, acceptor.transport.unconfirmedBytes]).toEqual([0, 0]);
});

const FRAME = fc.oneof(
  fc.uint8Array({ maxLength: 40 }),
  fc.nat(300).map((count) => acknowledgeFrame(count)),
  fc.nat(3).map((reason) => endFrame(reason)),
  fc.boolean().map((exists) => openFrame({ id: "0".repeat(32), exists, received: 0 })),
  fc
    .tuple(fc.constantFrom(...Object.values(FrameType)), fc.uint8Array({ maxLength: 300 }))
    .map(([frame, chunk]) =>
      Buffer.concat([Uint8Array.of(frame, chunk.length >> 8, chunk.length & 255), chunk]),
    ),
);

test("whatever a peer sends, in whatever chunks, is read or ends the link", async () => {
  const endings = new Set<string>();
  await fc.assert(
    fc.property(fc.array(FRAME, { maxLength: 12 }), fc.integer({ min: 1, max: 400 }), (frames, size) => {
      const { dialer, first } = connected();
      dialer.write(Buffer.from("kept"));
      const sent = Buffer.concat(frames);
      for (let at = 0; at < sent.length && dialer.events.length === 0; at += size)
        first.near.data(sent.subarray(at, at + size));
      expect(dialer.events.length).toBeLessThanOrEqual(1);
      expect(dialer.received.length).toBeLessThanOrEqual(sent.length * 32);
      endings.add(dialer.events[0]?.split(":", 2).join(":") ?? "goes on");
    }),
    // The seed is fixed, because the runs must reach each ending below.
    { seed: 1, numRuns: 2_000 },
  );
  expect([...endings].toSorted()).toEqual([
    "goes on",
    "over: Client Closed",
    "over: Not Resumed",
    "over: Protocol Violation",
  ]);
});

const chunkFrame = (type: number, body: readonly number[]): Uint8Array =>
  Uint8Array.of(type, 0, body.length, ...body);

/** A fragment of `length` bytes. Unless `size` is 0, it begins a message of that size. */
const FRAGMENT = fc
  .tuple(fc.nat(2), fc.constantFrom(0, 2, 2, 4), fc.constantFrom(2, 2, 2, 1, 0))
  .map(([channel, size, length]) =>
    Buffer.concat([
      chunkFrame(FrameType.Fragment, size === 0 ? [channel] : [channel, 0, 0, 0, 0, 0, 0, 0, size]),
      chunkFrame(FrameType.Plain, Array(length).fill(1)),
    ]),
  );

test("no fragments or acknowledgements break an invariant, even between pauses and resumptions", async () => {
  // Our Limits frame and each of our chunks have 12 bytes, so many of these positions are valid.
  const position = fc.constantFrom(0, 12, 12, 24, 24, 36, 48, 13, 2 ** 60);
  const ours = fc.constantFrom("write" as const, "pause" as const, "resume" as const);
  const step = fc.oneof(FRAGMENT, FRAGMENT, position.map(acknowledgeFrame), position, ours, ours);
  const reached = new Set<string>();
  const steps = fc.array(step, { maxLength: 20, size: "max" });
  const property = fc.property(steps, fc.nat(16), (all, cut) => {
    const time = new Time();
    const acceptor = new End(time, "peer", {}, { unfinishedBytesMax: 6, contextsMax: 1 });
    const { transport, events } = acceptor;
    const dial = (received: number) => transport.accepted(new Connection(time, transport).far, received);
    dial(0);
    for (const each of all) {
      if (each === "write") acceptor.write(Buffer.alloc(9));
      else if (typeof each === "string") transport[each]();
      else if (typeof each === "number") reached.add(dial(each) ? "resumed" : "refused");
      else for (const part of [each.subarray(0, cut), each.subarray(cut)]) transport.connection!.data(part);
    }
    expect(events.length).toBeLessThanOrEqual(1);
    if (acceptor.received.length > 0) reached.add("delivered");
    if (events.length > 0) reached.add("ended");
  });
  await fc.assert(property, { numRuns: 300 });
  expect(reached).toEqual(new Set(["resumed", "refused", "delivered", "ended"]));
});

test("the chunks of many accounts go to the socket in one write, each in a context that the peer holds", () => {
  const time = new Time();
  const dialer = new End(time, "", { compression: 1 }, INITIAL_LIMITS, () => false);
  const acceptor = new End(time, "peer", {}, { unfinishedBytesMax: 0, contextsMax: 50 });
  const connection = new Connection(time, acceptor.transport);
  dialer.transport.begin(connection.near);
  connection.move();
  using write = spyOn(connection.near, "write");
  using encode = spyOn(ZstdEncoder.prototype, "encode");
  const lines = Array.from({ length: 60 }, (_, i) => `RMSG A${i} a 40\r\n${"x".repeat(40)}\r\n`).join("");
  dialer.write(Buffer.from(lines));
  expect([write.mock.calls.length, new Set(encode.mock.contexts).size]).toEqual([1, 50]);
  connection.move();
  expect(`${acceptor.received}`).toBe(lines);
});

test.each([
  ["a tunnel discards", true, ""],
  ["any other link reads", false, "last"],
])("after a pause, %s the input of a socket that was reset", (_, isTunnel, received) => {
  const { time, dialer, acceptor, first } = connected();
  acceptor.transport.keepsSilentSocket = isTunnel;
  dialer.write(Buffer.from("last"));
  Object.assign(first.far.transport, { fd: 9 });
  Object.assign(first.far, { tcp: { isReset: true } });
  time.now += 3_000;
  // A pause in the middle of a turn uses up that turn's time, so the input is deferred for a moment.
  acceptor.transport.pause();
  acceptor.transport.resume();
  first.move();
  expect(`${acceptor.received}`).toBe(received);
});

// The resumable stream alone: whatever happens to its connections, the bytes arrive once and in order.

import { expect, test } from "bun:test";
import { acknowledgeFrame, Frame, OPEN_BYTES, openFrame } from "../../../src/net/resumable/frame.ts";
import { ResumableStream } from "../../../src/net/resumable/resumable-link.ts";
import { ID, KEPT_MAX, Pair, runSeed } from "./pair.ts";

test("nothing is lost or doubled when the connection is cut at any byte", () => {
  for (let cutAt = 0; cutAt < 120; cutAt++) {
    const pair = new Pair();
    pair.connect();
    pair.dialer.write(40);
    pair.acceptor.write(30);
    for (let i = 0; i < cutAt; i++) {
      for (const end of [pair.dialer, pair.acceptor]) pair.send(end, 1);
      for (const end of [pair.dialer, pair.acceptor]) pair.arrive(end, 1);
    }
    // Before the acceptor knows the stream there is nothing to resume; the dialer begins a new one then.
    if (cutAt < OPEN_BYTES) continue;
    pair.cut(cutAt % 2 === 0);
    pair.connectAgain();
    pair.settle();
  }
});

test("nothing is lost or doubled by any order of writes, cuts and resumptions", () => {
  for (let seed = 1; seed <= 300; seed++) runSeed(seed);
});

const ignore = (): boolean => true;

/** A dialing end that has sent two pieces of 100 bytes, of which the peer has one. */
function sender(): ResumableStream {
  const stream = new ResumableStream(ID, KEPT_MAX);
  stream.dialed();
  for (let i = 0; i < 2; i++) stream.write(Frame.Plain, new Uint8Array(100));
  for (let head = stream.head(); head !== null; head = stream.head()) stream.consumed(head.length);
  expect(stream.feed(acknowledgeFrame(103), ignore)).toBeNull();
  expect(stream.keptBytes).toBe(103);
  return stream;
}

/** The peer answers on another connection. */
function askAgain(stream: ResumableStream): void {
  stream.ask();
  stream.answered();
}

test("a peer that is wrong about what it received ends the stream", () => {
  for (const count of [0, 102, 104, 205, 207, 2 ** 53, 2 ** 64]) {
    expect([count, sender().feed(acknowledgeFrame(count), ignore)]).toEqual([count, "count"]);
    expect([count, sender().accepted(count)]).toEqual([count, false]);
    const stream = sender();
    stream.disconnected();
    askAgain(stream);
    expect([count, stream.feed(acknowledgeFrame(count), ignore)]).toEqual([count, "count"]);
  }
  expect(sender().feed(acknowledgeFrame(206), ignore)).toBeNull();
});

test("an unknown frame, a second Open and a piece before the answer end the connection", () => {
  const asking = sender();
  asking.disconnected();
  askAgain(asking);
  const piece = Uint8Array.of(Frame.Plain, 0, 1, 65);
  expect(asking.feed(piece, ignore)).toBe("frame");
  const opening = openFrame({ id: ID, exists: true, received: 0 });
  for (const frame of [opening, Uint8Array.of(0), Uint8Array.of(9), Buffer.from("-ERR")])
    expect(sender().feed(frame, ignore)).toBe("frame");
  expect(sender().feed(piece, () => false)).toBe("piece");
});

test("a stream is full while the peer has not acknowledged as much as it may keep", () => {
  const stream = new ResumableStream(ID, 200);
  stream.dialed();
  for (let i = 0; i < 2; i++) stream.write(Frame.Plain, new Uint8Array(100));
  expect(stream.isFull).toBe(true);
  for (let head = stream.head(); head !== null; head = stream.head()) stream.consumed(head.length);
  stream.feed(acknowledgeFrame(103), ignore);
  expect(stream.isFull).toBe(false);
});

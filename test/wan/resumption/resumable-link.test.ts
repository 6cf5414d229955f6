// The resumable link alone: whatever happens to its connections, the bytes arrive once and in order.

import { expect, test } from "bun:test";
import { acknowledgeFrame, FrameType, OPEN_BYTES, openFrame } from "../../../src/wan/frame.ts";
import { ResumableLink } from "../../../src/wan/resumption/resumable-link.ts";
import { ID, KEPT_MAX, Pair, runSeed } from "./pair.ts";

test("nothing is lost or duplicated when the connection is interrupted at any byte", () => {
  for (let cutAt = 0; cutAt < 120; cutAt++) {
    const pair = new Pair();
    pair.connect();
    pair.dialer.write(40);
    pair.acceptor.write(30);
    for (let i = 0; i < cutAt; i++) {
      for (const end of [pair.dialer, pair.acceptor]) pair.send(end, 1);
      for (const end of [pair.dialer, pair.acceptor]) pair.arrive(end, 1);
    }
    // Before the acceptor knows the link there is nothing to resume; the dialer begins a new one then.
    if (cutAt < OPEN_BYTES) continue;
    pair.cut(cutAt % 2 === 0);
    pair.connectAgain();
    pair.settle();
  }
});

test("nothing is lost or duplicated by any order of writes, disconnects and resumptions", () => {
  for (let seed = 1; seed <= 300; seed++) runSeed(seed);
});

const ignore = (): null => null;

/** A dialing end that has sent two chunks of 100 bytes, of which the peer has one. */
function sender(): ResumableLink {
  const resumable = new ResumableLink(ID, KEPT_MAX);
  resumable.dialed();
  for (let i = 0; i < 2; i++) resumable.write(FrameType.Plain, new Uint8Array(100));
  for (let head = resumable.head(); head !== null; head = resumable.head()) resumable.consumed(head.length);
  expect(resumable.feed(acknowledgeFrame(103), ignore)).toBeNull();
  expect(resumable.unacknowledgedBytes).toBe(103);
  return resumable;
}

/** The peer answers on another connection. */
function askAgain(resumable: ResumableLink): void {
  resumable.ask();
  resumable.answered();
}

test("a peer that is wrong about what it received ends the link", () => {
  for (const count of [0, 102, 104, 205, 207, 2 ** 53, 2 ** 64]) {
    expect([count, sender().feed(acknowledgeFrame(count), ignore)]).toEqual([count, "count"]);
    expect([count, sender().accepted(count)]).toEqual([count, false]);
    const resumable = sender();
    resumable.disconnected();
    askAgain(resumable);
    expect([count, resumable.feed(acknowledgeFrame(count), ignore)]).toEqual([count, "count"]);
  }
  expect(sender().feed(acknowledgeFrame(206), ignore)).toBeNull();
});

test("a peer that asks for bytes again and acknowledges them before they are sent ends the link", () => {
  const resumable = sender();
  expect(resumable.accepted(103)).toBe(true);
  const ending = resumable.feed(acknowledgeFrame(206), ignore);
  resumable.consumed(resumable.head()!.length);
  expect(() => resumable.head()).not.toThrow();
  expect(ending).toBe("count");
});

test("an unknown frame, a second Open and a chunk before the answer end the connection", () => {
  const asking = sender();
  asking.disconnected();
  askAgain(asking);
  const chunk = Uint8Array.of(FrameType.Plain, 0, 1, 65);
  expect(asking.feed(chunk, ignore)).toBe("frame");
  const opening = openFrame({ id: ID, exists: true, received: 0 });
  for (const frame of [opening, Uint8Array.of(0), Uint8Array.of(9), Buffer.from("-ERR")])
    expect(sender().feed(frame, ignore)).toBe("frame");
  expect(sender().feed(chunk, () => "chunk")).toBe("chunk");
});

test("a link is full while its unacknowledged bytes are at the limit", () => {
  const resumable = new ResumableLink(ID, 200);
  resumable.dialed();
  for (let i = 0; i < 2; i++) resumable.write(FrameType.Plain, new Uint8Array(100));
  expect(resumable.isFull).toBe(true);
  for (let head = resumable.head(); head !== null; head = resumable.head()) resumable.consumed(head.length);
  resumable.feed(acknowledgeFrame(103), ignore);
  expect(resumable.isFull).toBe(false);
});

// Large messages that cross a resumable link in fragments.

import { expect, test } from "bun:test";
import { FrameType, fragmentBody, limitsBody } from "../../../src/wan/frame.ts";
import { CHANNELS_MAX } from "../../../src/wan/queueing/fragment.ts";
import { seededBytes } from "../../lab/seed.ts";
import { Connection, End, pass, Time } from "./resumable-wire.ts";

const LIMITS = { unfinishedBytesMax: 200_000, contextsMax: 1 };
const FRAGMENT_BYTES = 30_000;

function connected() {
  const time = new Time();
  const [dialer, acceptor] = [new End(time, "", { compression: 1 }), new End(time, "peer", {}, LIMITS)];
  const wire = { connection: new Connection(time, acceptor.transport) };
  dialer.transport.begin(wire.connection.near);
  const limitAtFirst = dialer.transport.unfinishedBytesMax;
  const move = (): void => pass(time, 200, [dialer, acceptor], () => wire.connection.move());
  const send = (channel: number, message: Uint8Array, index: number): void => {
    expect(dialer.transport.isReady()).toBe(true);
    const from = index * FRAGMENT_BYTES;
    dialer.transport.writeFragment({
      channel,
      message,
      from,
      to: Math.min(message.length, from + FRAGMENT_BYTES),
    });
    move();
  };
  const reconnect = (): void => {
    wire.connection.near.close("Read Error");
    wire.connection = new Connection(time, acceptor.transport);
    dialer.transport.ask(wire.connection.near);
    move();
  };
  move();
  return { dialer, acceptor, wire, limitAtFirst, move, send, reconnect };
}

test("fragments are sent only to a peer that has announced room for them", () => {
  const { dialer, acceptor, limitAtFirst } = connected();
  const limits = [dialer, acceptor].map(({ transport }) => transport.unfinishedBytesMax);
  expect([limitAtFirst, ...limits]).toEqual([0, 200_000, 0]);
});

test("a message is delivered and its buffer freed at its last fragment, even across a resumption", () => {
  const { dialer, acceptor, send, reconnect } = connected();
  const [one, other] = [seededBytes(80_000), Buffer.alloc(50_000, "other")];
  for (let round = 0; round < 3; round++) {
    acceptor.received = Buffer.alloc(0);
    send(0, one, 0);
    send(CHANNELS_MAX - 1, other, 0);
    dialer.write(Buffer.from("PING\r\n"));
    reconnect();
    send(0, one, 1);
    const held = acceptor.transport.heldBytes;
    send(CHANNELS_MAX - 1, other, 1);
    send(0, one, 2);
    expect(acceptor.received.equals(Buffer.concat([Buffer.from("PING\r\n"), other, one]))).toBe(true);
    expect(held - acceptor.transport.heldBytes).toBe(130_000);
  }
});

test("a session that pauses in the middle of a message gets the rest before any later input", () => {
  const { dialer, acceptor, move, send, reconnect } = connected();
  const message = seededBytes(150_000);
  acceptor.onData = () => acceptor.received.length > 0 && acceptor.transport.pause();
  for (let index = 0; index < 5; index++) send(0, message, index);
  expect(acceptor.received.length).toBeLessThan(65_000);
  reconnect();
  dialer.write(Buffer.from("next"));
  move();
  for (let i = 0; i < 3; i++) acceptor.transport.resume();
  expect(acceptor.received.equals(Buffer.concat([message, Buffer.from("next")]))).toBe(true);
});

test("an unfinished message of a link that ends is not delivered", () => {
  const { dialer, acceptor, move, send } = connected();
  send(0, seededBytes(80_000), 0);
  dialer.transport.end();
  move();
  expect([acceptor.received.length, acceptor.events]).toEqual([0, ["over: Client Closed: "]]);
});

const frame = (kind: number, body: Uint8Array) => Uint8Array.of(kind, 0, body.length, ...body);
const fragment = (channel: number, size = 0) =>
  frame(
    FrameType.Fragment,
    fragmentBody({ channel, message: new Uint8Array(size), from: size > 0 ? 0 : 1, to: 1 }),
  );
const chunk = (length: number) => frame(FrameType.Plain, new Uint8Array(length));
const limits = frame(FrameType.Limits, limitsBody(LIMITS));

test.each([
  ["an unknown channel", [fragment(1), chunk(1)], "had not begun"],
  ["a channel that is begun twice", [fragment(1, 9), chunk(1), fragment(1, 9)], "two on one channel"],
  ["more bytes than declared", [fragment(1, 9), chunk(5), fragment(1), chunk(5)], "more bytes"],
  ["an empty fragment", [fragment(1, 9), chunk(0)], "empty fragment"],
  ["a fragment without a chunk", [fragment(1, 9), fragment(2, 9)], "unexpected frame"],
  ["messages over the limit", [fragment(1, 200_000), chunk(1), fragment(2, 1)], "too many fragmented"],
  ["a second announcement of limits", [limits, limits], "unexpected frame"],
])("%s ends the link", (_what, frames, why) => {
  const { acceptor, wire } = connected();
  wire.connection.far.data(Buffer.concat(frames));
  expect(acceptor.events).toEqual([expect.stringMatching(new RegExp(`^over: Protocol Violation: .*${why}`))]);
  expect(acceptor.received.length).toBe(0);
});

// WebSocket frames split at any position, invalid frames, and the size limit of compressed messages.

import { heapStats } from "bun:jsc";
import { expect, test } from "bun:test";
import { constants, deflateRawSync } from "node:zlib";
import {
  closeFrame,
  FrameReader,
  messageFrame,
  pongFrame,
} from "../../../src/connection/websocket/frames.ts";
import { latin } from "../../support/bytes.ts";

const COMPRESSED = 0x40;

/** A frame as a client writes it. `first` is the first byte. */
function masked(first: number, payload: Uint8Array): Buffer {
  const { length } = payload;
  const mask = [0x12, 0x34, 0x56, 0x78];
  const head = Buffer.alloc(length < 126 ? 2 : length < 65_536 ? 4 : 10);
  head[0] = first;
  head[1] = 0x80 | (length < 126 ? length : length < 65_536 ? 126 : 127);
  if (head.length === 4) head.writeUInt16BE(length, 2);
  if (head.length === 10) head.writeBigUInt64BE(BigInt(length), 2);
  return Buffer.concat([head, Buffer.from(mask), payload.map((byte, i) => byte ^ mask[i % 4]!)]);
}

/** The beginning of a frame with a length of 8 bytes. */
function longFrame(first: number, length: bigint): Buffer {
  const bytes = Buffer.alloc(20);
  bytes[0] = first;
  bytes[1] = 0xff;
  bytes.writeBigUInt64BE(length, 2);
  return bytes;
}

const text = (value: string): Uint8Array => Buffer.from(value);

function compressed(plain: Uint8Array): Uint8Array {
  return deflateRawSync(plain, { finishFlush: constants.Z_SYNC_FLUSH }).subarray(0, -4);
}

/** The result of these bytes, in chunks of `cut` bytes. */
function read(bytes: Uint8Array, cut: number, max = 1_000_000) {
  const heard: Buffer[] = [];
  const said: string[] = [];
  const reader = new FrameReader(true, {
    data: (chunk) => void heard.push(Buffer.from(chunk)),
    ping: (payload) => void said.push(`ping ${latin(payload, 0, payload.length)}`),
    close: () => void said.push("close"),
    messageBytesMax: () => max,
    mayContinue: () => true,
  });
  for (let at = 0; at < bytes.length; at += cut) {
    const fault = reader.feed(Buffer.from(bytes.subarray(at, at + cut)));
    if (fault !== null) return { fault, said, stream: "" };
  }
  return { fault: null, said, stream: Buffer.concat(heard).toString("latin1") };
}

test("a stream is read the same however its messages and frames are split", () => {
  const long = "abcdefg".repeat(20_000);
  const bytes = Buffer.concat([
    masked(0x82, text("CONNECT {}\r\n")),
    masked(0x02, text("PI")),
    masked(0x89, text("are you there")),
    masked(0x00, text("")),
    masked(0x80, text("NG\r\n")),
    masked(0x82 | COMPRESSED, compressed(text("SUB a 1\r\n"))),
    masked(0x02 | COMPRESSED, compressed(text(long)).subarray(0, 100)),
    masked(0x80, compressed(text(long)).subarray(100)),
    masked(0x81, text(long)),
    masked(0x82, text("")),
    masked(0x88, Uint8Array.of(3, 232)),
  ]);
  const stream = `CONNECT {}\r\nPING\r\nSUB a 1\r\n${long}${long}`;
  for (const cut of [1, 2, 3, 7, 1_000, 4_097, bytes.length]) {
    const got = read(bytes, cut);
    expect(got.fault).toBeNull();
    expect(got.stream === stream).toBe(true);
    expect(got.said).toEqual(["ping are you there", "close"]);
  }
});

test("invalid frames are reported with the reason", () => {
  const open = masked(0x02, text("a"));
  const broken: [string, Uint8Array][] = [
    ["reserved bits are set in a frame", masked(0xa2, text("a"))],
    ["frame is not masked", Uint8Array.of(0x82, 1, 65)],
    ["unexpected compressed frame", masked(0x89 | COMPRESSED, text("a"))],
    ["control frame is too long, fragmented or of an unknown type", masked(0x89, new Uint8Array(126))],
    ["control frame is too long, fragmented or of an unknown type", masked(0x09, text("a"))],
    ["control frame is too long, fragmented or of an unknown type", masked(0x8b, text("a"))],
    ["unknown frame type", masked(0x83, text("a"))],
    ["invalid frame length", longFrame(0x82, 2n ** 64n - 1n)],
    ["invalid frame length", longFrame(0x82, 2n ** 63n)],
    ["invalid frame length", longFrame(0x89, 2n ** 64n - 1n)],
    ["new message before the end of the previous one", Buffer.concat([open, open])],
    ["new message before the end of the previous one", masked(0x80, text("a"))],
    ["compressed message is invalid or too long", masked(0x82 | COMPRESSED, text("no deflate"))],
  ];
  for (const [fault, bytes] of broken) expect(read(bytes, 5).fault).toBe(fault);
});

test("a compressed message has a maximum size before and after decompression", () => {
  const bomb = masked(0x82 | COMPRESSED, compressed(new Uint8Array(64 * 1024 * 1024)));
  expect(read(bomb, 65_536, 32_768).fault).toBe("compressed message is too long");
  const small = masked(0x82 | COMPRESSED, compressed(new Uint8Array(40_000)));
  expect(read(small, 65_536, 32_768).fault).toBe("compressed message is invalid or too long");
  expect(read(small, 65_536, 40_000).stream).toHaveLength(40_000);
  const endless = Buffer.concat(
    Array.from({ length: 40 }, (_, i) => masked(i === 0 ? 0x42 : 0, new Uint8Array(1_000))),
  );
  expect(read(endless, 65_536, 32_768).fault).toBe("compressed message is too long");
});

test("written frames are read by the other end", () => {
  expect([...closeFrame(1_000)]).toEqual([0x88, 2, 3, 232]);
  expect([...pongFrame(text("a"))]).toEqual([0x8a, 1, 97]);
  expect(messageFrame(new Uint8Array(200), false).subarray(0, 4)).toEqual(Uint8Array.of(0x82, 126, 0, 200));
  const large = messageFrame(new Uint8Array(70_000), false);
  expect([...large.subarray(0, 10)]).toEqual([0x82, 127, 0, 0, 0, 0, 0, 1, 0x11, 0x70]);
  const packed = messageFrame(new Uint8Array(70_000), true);
  expect(packed[0]).toBe(0xc2);
  expect(packed.length).toBeLessThan(1_000);
});

test("empty frames of a compressed message use no memory", () => {
  const events = { data() {}, ping() {}, close() {}, messageBytesMax: () => 1_000, mayContinue: () => true };
  const reader = new FrameReader(true, events);
  reader.feed(Uint8Array.of(0x42, 0x80, 0, 0, 0, 0));
  const empty = Buffer.alloc(6 * 100_000, Uint8Array.of(0, 0x80, 0, 0, 0, 0));
  Bun.gc(true);
  const before = heapStats().objectCount;
  expect(reader.feed(empty)).toBeNull();
  Bun.gc(true);
  expect(heapStats().objectCount - before).toBeLessThan(10_000);
});

test("a large compressed message is inflated in steps, between which the reader can stop", () => {
  const plain = Buffer.alloc(30_000_000, "0123456789");
  const steps: Buffer[] = [];
  const data = (chunk: Uint8Array) => void steps.push(Buffer.from(chunk));
  const events = { data, ping() {}, close() {}, messageBytesMax: () => 2 ** 26, mayContinue: () => false };
  const reader = new FrameReader(true, events);
  for (let rest = masked(0xc2, compressed(plain)); rest.length > 0;) {
    const before = steps.length;
    expect(reader.feed(rest)).toBeNull();
    expect(Buffer.concat(steps.slice(before)).length).toBeLessThan(9_000_000);
    rest = rest.subarray(rest.length - reader.unread);
  }
  expect(Buffer.concat(steps).equals(plain)).toBe(true);
});

test("large compressed messages may end with a final block, but not be cut off, damaged or too long", () => {
  const plain = Buffer.from(Array.from({ length: 5_000 }, (_, i) => Math.sin(i)).join());
  const both = Buffer.concat([masked(0xc2, deflateRawSync(plain)), masked(0xc2, compressed(plain))]);
  for (const cut of [999, both.length]) expect(read(both, cut, 2 ** 26).stream).toBe(`${plain}${plain}`);
  const invalid = [
    compressed(plain).subarray(0, 20_000),
    Buffer.alloc(9_000, 0xff),
    compressed(Buffer.alloc(2 ** 23 + 1)),
  ];
  for (const payload of invalid)
    expect(read(masked(0xc2, payload), 999, 2 ** 23).fault).toBe("compressed message is invalid or too long");
});

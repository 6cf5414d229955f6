// The compression of resumable links: what is worth it, what comes out again, and what a peer cannot do with
// it.

import { expect, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { constants, createZstdCompress } from "node:zlib";
import { Compression, type LinkState } from "../../../src/net/resumable/compression.ts";
import { Frame } from "../../../src/net/resumable/frame.ts";
import { PLAIN_BYTES_MAX, ZstdDecoder, ZstdEncoder } from "../../../src/net/resumable/zstd.ts";

const FAR: LinkState = { setting: "auto", rttMillis: 80, isMetered: false };

const compressionOf = (now: () => number) => new Compression({ now });

function messageOf(number: number): Buffer {
  const body = JSON.stringify({ device: `d${number % 40}`, temperature: Math.sin(number), state: "running" });
  return Buffer.from(`RMSG ACC sensors.${number % 40} ${body.length}\r\n${body}\r\n`);
}

test("single messages become several times smaller, since those before are known", () => {
  const compression = compressionOf(() => 0);
  const decoder = new ZstdDecoder();
  let [plain, sent] = [0, 0];
  for (let i = 0; i < 300; i++) {
    const message = messageOf(i);
    const [frame, chunk] = compression.encode(message, FAR);
    expect(frame).toBe(i === 0 ? Frame.CompressedAnew : Frame.Compressed);
    expect(Buffer.from(decoder.decode(chunk)!).equals(message)).toBe(true);
    plain += message.length;
    sent += chunk.length;
  }
  expect(sent / plain).toBeLessThan(0.4);
});

test("random data is sent as it is, apart from an attempt now and then", () => {
  const compression = compressionOf(() => 0);
  compression.encode(messageOf(0), FAR);
  const frames = Array.from({ length: 100 }, () => compression.encode(randomBytes(5_000), FAR)[0]);
  expect(frames.filter((frame) => frame !== Frame.Plain).length).toBeLessThan(6);
});

test("auto leaves near links alone, and a setting applies to every link", () => {
  const frameFor = (more: Partial<LinkState>): number =>
    compressionOf(() => 0).encode(messageOf(1), { ...FAR, ...more })[0];
  expect(frameFor({ rttMillis: 0.3 })).toBe(Frame.Plain);
  expect(frameFor({ rttMillis: 0.3, isMetered: true })).toBe(Frame.CompressedAnew);
  expect(frameFor({ setting: "off" })).toBe(Frame.Plain);
  expect(frameFor({ setting: 3, rttMillis: 0.3 })).toBe(Frame.CompressedAnew);
});

test("a level that takes too much of the thread's time is lowered, and raised again later", () => {
  let now = 0;
  let cost = 100;
  const compression = compressionOf(() => {
    now += cost;
    return now;
  });
  const levels = Array.from({ length: 150 }, () => {
    compression.encode(messageOf(1), { ...FAR, setting: 19 });
    return compression.level;
  });
  expect([...new Set(levels)]).toEqual([19, 9, 1, 0]);
  cost = 0;
  for (let i = 0; i < 2; i++) {
    now += 60_000;
    compression.encode(messageOf(1), { ...FAR, setting: 5 });
  }
  expect(compression.level).toBe(5);
});

test("much that is sent at once keeps its level, such as the interest of a new connection", () => {
  let now = 0;
  const compression = compressionOf(() => {
    now += 5;
    return now;
  });
  const levels = Array.from({ length: 100 }, () => {
    compression.encode(messageOf(1), FAR);
    return compression.level;
  });
  expect([...new Set(levels)]).toEqual([9]);
});

test("a connection that compresses takes a few megabytes", () => {
  const before = process.memoryUsage().rss;
  const encoders = Array.from({ length: 40 }, () => new ZstdEncoder(9));
  for (const encoder of encoders) encoder.encode(messageOf(1));
  const each = (process.memoryUsage().rss - before) / encoders.length;
  for (const encoder of encoders) encoder.close();
  expect(each / 2 ** 20).toBeLessThan(5);
});

test("a chunk that is damaged, or becomes larger than any of ours, is refused", () => {
  expect(new ZstdDecoder().decode(Buffer.from("these bytes are not compressed"))).toBeNull();
  const bomb = (bytes: number, windowLog: number): Uint8Array | null => {
    const params = { [constants.ZSTD_c_windowLog]: windowLog };
    const encoder = createZstdCompress({ params }) as unknown as {
      _processChunk(input: Buffer, flush: number): Buffer;
    };
    return new ZstdDecoder().decode(encoder._processChunk(Buffer.alloc(bytes), constants.ZSTD_e_flush));
  };
  expect(bomb(PLAIN_BYTES_MAX, 20)?.length).toBe(PLAIN_BYTES_MAX);
  expect(bomb(PLAIN_BYTES_MAX + 1, 20)).toBeNull();
  expect(bomb(50_000_000, 20)).toBeNull();
  expect(bomb(100, 24)).toBeNull();
});

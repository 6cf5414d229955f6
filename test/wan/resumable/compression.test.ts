// The compression of resumable links: what is worth it, what comes out again, and what a peer cannot do with
// it.

import { expect, test } from "bun:test";
import { constants, createZstdCompress } from "node:zlib";
import { Compression } from "../../../src/wan/resumable/compression.ts";
import { Frame } from "../../../src/wan/resumable/frame.ts";
import { PLAIN_BYTES_MAX, ZstdDecoder, ZstdEncoder } from "../../../src/wan/resumable/zstd.ts";
import { seededBytes } from "../../lab/seed.ts";

function messageOf(number: number): Buffer {
  const body = JSON.stringify({ device: `d${number % 40}`, temperature: Math.sin(number), state: "running" });
  return Buffer.from(`RMSG ACC sensors.${number % 40} ${body.length}\r\n${body}\r\n`);
}

test("single messages become several times smaller, since those before are known", () => {
  const compression = new Compression();
  const decoder = new ZstdDecoder();
  let [plain, sent] = [0, 0];
  for (let i = 0; i < 300; i++) {
    const message = messageOf(i);
    const [frame, chunk] = compression.encode(message, 1);
    expect(frame).toBe(i === 0 ? Frame.CompressedAnew : Frame.Compressed);
    expect(Buffer.from(decoder.decode(chunk)!).equals(message)).toBe(true);
    plain += message.length;
    sent += chunk.length;
  }
  expect(sent / plain).toBeLessThan(0.4);
});

test("random data is sent as it is, apart from an attempt now and then", () => {
  const compression = new Compression();
  compression.encode(messageOf(0), 1);
  const frames = Array.from({ length: 100 }, () => compression.encode(seededBytes(5_000), 1)[0]);
  expect(frames.filter((frame) => frame !== Frame.Plain).length).toBeLessThan(6);
});

test("another level begins a new context, and a pause of the compression does not", () => {
  const compression = new Compression();
  const frames = [1, 0, 1, 9, 9].map((level) => compression.encode(Buffer.alloc(500, "some text"), level)[0]);
  const { Plain, Compressed, CompressedAnew } = Frame;
  expect(frames).toEqual([CompressedAnew, Plain, Compressed, CompressedAnew, Compressed]);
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

// The compression of resumable links: what is worth it, what comes out again, and what a peer cannot do with
// it.

import { expect, test } from "bun:test";
import { createHash, randomBytes } from "node:crypto";
import { constants, createZstdCompress } from "node:zlib";
import { below, SeededRandom } from "../../../src/lib/random.ts";
import { Predictors } from "../../../src/net/resumable/compiled/predictor.ts";
import { PLAIN_BYTES } from "../../../src/net/resumable/compiled/predictor-layout.ts";
import { Compression, type LinkState } from "../../../src/net/resumable/compression.ts";
import { Frame } from "../../../src/net/resumable/frame.ts";
import { PLAIN_BYTES_MAX, ZstdDecoder, ZstdEncoder } from "../../../src/net/resumable/zstd.ts";

const FAR: LinkState = { setting: "auto", rttMillis: 80, isMetered: false };

const predictors = new Predictors();
const compressionOf = (now: () => number, version: number) => new Compression({ now, predictors }, version);

function messageOf(number: number): Buffer {
  const body = JSON.stringify({ device: `d${number % 40}`, temperature: Math.sin(number), state: "running" });
  return Buffer.from(`RMSG ACC sensors.${number % 40} ${body.length}\r\n${body}\r\n`);
}

test("single messages become many times smaller, since those before are known", () => {
  const compression = compressionOf(() => 0, 2);
  const predictor = predictors.open()!;
  let [plain, sent] = [0, 0];
  for (let i = 0; i < 300; i++) {
    const message = messageOf(i);
    const [frame, chunk] = compression.encode(message, FAR);
    expect(frame).toBe(Frame.Predicted);
    expect(Buffer.from(predictor.decode(chunk)!).equals(message)).toBe(true);
    plain += message.length;
    sent += chunk.length;
  }
  expect(sent / plain).toBeLessThan(0.25);
});

test("large chunks, and those over the limit of a second, are left to zstd", () => {
  let now = 0;
  const compression = compressionOf(() => now, 2);
  const frameOf = (size: number) => compression.encode(Buffer.alloc(size, "some text"), FAR)[0];
  expect(frameOf(PLAIN_BYTES)).toBe(Frame.Predicted);
  expect(frameOf(PLAIN_BYTES + 1)).toBe(Frame.CompressedAnew);
  const frames = Array.from({ length: 100 }, () => frameOf(PLAIN_BYTES));
  expect(new Set(frames)).toEqual(new Set([Frame.Predicted, Frame.Compressed]));
  now += 1_000;
  expect(frameOf(PLAIN_BYTES)).toBe(Frame.Predicted);
});

/** Text, numbers, random bytes and repetitions, in chunks of all sizes. */
function anyChunks(count: number): Buffer[] {
  const random = new SeededRandom(5);
  const chunk = (i: number): Buffer => {
    const size = 1 + below(random, below(random, 2) === 0 ? 60 : PLAIN_BYTES);
    const kind = below(random, 4);
    if (kind === 0) return Buffer.from(Array.from({ length: size }, () => below(random, 256)));
    return kind === 1 ? Buffer.alloc(size, below(random, 256)) : messageOf(i);
  };
  return Array.from({ length: count }, (_, i) => chunk(i));
}

test("any short chunk comes out as it went in, and its code stays as other releases know it", () => {
  const [encoder, decoder] = [predictors.open()!, predictors.open()!];
  const codes = createHash("sha256");
  for (const chunk of anyChunks(400)) {
    const code = encoder.encode(chunk);
    codes.update(code);
    expect(Buffer.from(decoder.decode(code)!).equals(chunk)).toBe(true);
  }
  expect(codes.digest("hex").slice(0, 16)).toBe("2bbb06bdc74b5a1f");
});

test("a predictor knows nothing of its neighbours, or of the one that had its memory before", () => {
  const own = new Predictors();
  const [before, beside] = [own.open()!, own.open()!];
  const chunks = anyChunks(200);
  const codes = chunks.map((chunk) => before.encode(chunk).toHex());
  before.close();
  for (const next of [own.open()!, beside])
    expect(chunks.map((chunk) => next.encode(chunk).toHex())).toEqual(codes);
});

test("a short chunk that is damaged becomes no larger than any of ours", () => {
  const decoder = predictors.open()!;
  const zeros = predictors.open()!.encode(Buffer.alloc(PLAIN_BYTES));
  expect(predictors.open()!.decode(zeros)).toHaveLength(PLAIN_BYTES);
  expect(predictors.open()!.decode(zeros.subarray(0, -1))).toBeNull();
  for (const chunk of [...anyChunks(200), Buffer.alloc(65_535, 255), Buffer.alloc(0)])
    expect(decoder.decode(chunk)?.length ?? 0).toBeLessThanOrEqual(PLAIN_BYTES);
});

test("with a peer that knows no predictions, single messages become several times smaller too", () => {
  const compression = compressionOf(() => 0, 1);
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
  const compression = compressionOf(() => 0, 2);
  compression.encode(messageOf(0), FAR);
  const frames = Array.from({ length: 100 }, () => compression.encode(randomBytes(5_000), FAR)[0]);
  expect(frames.filter((frame) => frame !== Frame.Plain).length).toBeLessThan(6);
});

test("auto leaves near links alone, and a setting applies to every link", () => {
  const frameFor = (more: Partial<LinkState>): number =>
    compressionOf(() => 0, 1).encode(messageOf(1), { ...FAR, ...more })[0];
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
  }, 1);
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
  }, 1);
  const levels = Array.from({ length: 100 }, () => {
    compression.encode(messageOf(1), FAR);
    return compression.level;
  });
  expect([...new Set(levels)]).toEqual([9]);
});

test("a connection that compresses takes a few megabytes", () => {
  const before = process.memoryUsage().rss;
  const encoders = Array.from({ length: 40 }, () => [new ZstdEncoder(9), predictors.open()!] as const);
  for (const both of encoders) for (const encoder of both) encoder.encode(messageOf(1));
  const each = (process.memoryUsage().rss - before) / encoders.length;
  for (const [encoder] of encoders) encoder.close();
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

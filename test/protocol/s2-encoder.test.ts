// The decoder reads what the encoder writes, at every level, and the output never exceeds its maximum size.

import { expect, spyOn, test } from "bun:test";
import * as fc from "fast-check";
import { S2_BLOCK_BYTES } from "../../src/lib/limits.ts";
import { maskedCrc32c } from "../../src/protocol/s2/crc32c.ts";
import { S2Compressor } from "../../src/protocol/s2/s2-compressor.ts";
import { S2Decoder } from "../../src/protocol/s2/s2-decoder.ts";
import type { S2Level } from "../../src/protocol/s2/s2-encoder.ts";
import { S2Encoder } from "../../src/protocol/s2/s2-encoder.ts";
import { snappy } from "../../src/protocol/s2/snappy.ts";
import { WordBuffer } from "../../src/protocol/s2/word-buffer.ts";
import { joined } from "../support/bytes.ts";
import { chunksOf, decodeAll, naiveBlock, vector } from "./s2-support.ts";

const LEVELS: readonly S2Level[] = ["s2_uncompressed", "s2_fast", "s2_better", "s2_best"];
const MARGIN = 16;
const UNTOUCHED = 0xa5;

/** The output for one flush; checks that nothing outside the allowed space is written. */
function encoded(encoder: S2Encoder, plain: Uint8Array): Uint8Array {
  const room = encoder.maxBytes(plain.length);
  const target = new Uint8Array(MARGIN + room + MARGIN).fill(UNTOUCHED);
  const source = joined([new Uint8Array(5).fill(0x2e), plain, new Uint8Array(9).fill(0x2e)]);
  const end = encoder.encode(source, 5, 5 + plain.length, target, MARGIN);
  const outside = [...target.subarray(0, MARGIN), ...target.subarray(MARGIN + room)];
  expect(outside.every((byte) => byte === UNTOUCHED)).toBe(true);
  expect(end).toBeLessThanOrEqual(MARGIN + room);
  return target.slice(MARGIN, end);
}

function decoded(...streams: Uint8Array[]): Uint8Array {
  const { plain, reason } = decodeAll(new S2Decoder(S2_BLOCK_BYTES), [joined(streams)]);
  expect(reason).toBeNull();
  return plain;
}

function plainOf(name: string): Uint8Array {
  return decodeAll(new S2Decoder(1 << 22), [vector(name).stream]).plain;
}

/** Bytes with repetitions at any distance and of any length. */
const repetitive = fc
  .array(fc.tuple(fc.uint8Array({ maxLength: 40 }), fc.nat(400), fc.nat(300), fc.nat(20)), { maxLength: 30 })
  .map((parts) => {
    const out: number[] = [];
    for (const [fresh, back, length, times] of parts) {
      out.push(...fresh);
      for (let i = 0; i < length * (times === 0 ? 20 : 1) && out.length > back; i++) {
        out.push(out[out.length - 1 - back]!);
      }
    }
    return Uint8Array.from(out);
  });

for (const level of LEVELS) {
  test(`at ${level} flushes of any size are decoded to the original`, async () => {
    const flush = fc.oneof(repetitive, fc.uint8Array({ maxLength: 300 }));
    await fc.assert(
      fc.property(fc.array(flush, { maxLength: 4 }), (flushes) => {
        const encoder = new S2Encoder(level);
        const streams = flushes.map((plain) => encoded(encoder, plain));
        expect(Buffer.compare(decoded(...streams), joined(flushes))).toBe(0);
        const inBytes = joined(flushes).length;
        expect([encoder.inBytes, encoder.outBytes]).toEqual([inBytes, joined(streams).length]);
      }),
      { numRuns: 500 },
    );
  });

  test(`at ${level} large flushes are decoded to the original`, () => {
    for (const plain of [
      plainOf("best-4m"),
      plainOf("random"),
      plainOf("fast-repeats"),
      plainOf("best-1m"),
    ]) {
      expect(Buffer.compare(decoded(encoded(new S2Encoder(level), plain)), plain)).toBe(0);
    }
  });
}

test("the naive decoder decodes the blocks of each level", () => {
  const plain = plainOf("flushes");
  for (const level of LEVELS.slice(1)) {
    const chunks = [...chunksOf(encoded(new S2Encoder(level), plain))];
    expect(chunks.map(({ type }) => type)).toEqual([0xff, 0x00]);
    expect(Buffer.compare(naiveBlock(chunks[1]!.body.subarray(4))!, plain)).toBe(0);
  }
});

test("the stream identifier is written once at the start, also before an empty flush", () => {
  const encoder = new S2Encoder("s2_fast");
  expect(Buffer.from(encoded(encoder, new Uint8Array(0))).toString("latin1")).toBe("\xff\x06\0\0S2sTwO");
  for (const text of ["PING\r\n", "PONG\r\n"]) {
    const types = [...chunksOf(encoded(encoder, Buffer.from(text)))].map(({ type }) => type);
    expect(types).toEqual([0x01]);
  }
  expect(encoded(encoder, new Uint8Array(0)).length).toBe(0);
});

test("blocks contain at most 1 MiB", () => {
  const plain = plainOf("fast-repeats").subarray(0, 2.5 * S2_BLOCK_BYTES);
  for (const level of LEVELS) {
    const chunks = [...chunksOf(encoded(new S2Encoder(level), plain))];
    expect(chunks.length).toBe(4);
    const sizes = chunks.slice(1).map((one) => decoded(streamOf(one)).length);
    expect(sizes).toEqual([S2_BLOCK_BYTES, S2_BLOCK_BYTES, S2_BLOCK_BYTES / 2]);
  }
});

function streamOf({ type, body }: { type: number; body: Uint8Array }): Uint8Array {
  const head = Buffer.from("\xff\x06\0\0S2sTwO", "latin1");
  const size = [body.length & 0xff, (body.length >>> 8) & 0xff, body.length >>> 16];
  return joined([head, Uint8Array.of(type, ...size), body]);
}

test("incompressible data is stored, and s2_uncompressed stores everything", () => {
  const random = plainOf("random");
  const text = plainOf("fast-4k");
  for (const [level, plain] of [
    ["s2_uncompressed", text],
    ["s2_fast", random],
    ["s2_better", random],
    ["s2_best", random],
  ] as const) {
    const chunks = [...chunksOf(encoded(new S2Encoder(level), plain))];
    expect(chunks.map(({ type, body }) => [type, body.length])).toEqual([
      [0xff, 6],
      [0x01, 4 + plain.length],
    ]);
  }
});

test("the level may change between two flushes", () => {
  const encoder = new S2Encoder("s2_uncompressed");
  const plain = plainOf("flushes").subarray(0, 5_000);
  const streams = LEVELS.map((level) => {
    encoder.level = level;
    return encoded(encoder, plain);
  });
  expect(Buffer.compare(decoded(...streams), joined(LEVELS.map(() => plain)))).toBe(0);
  expect(streams[3]!.length).toBeLessThan(streams[0]!.length / 2);
});

test("encoders that share a compressor write what each would write alone", async () => {
  const writes = fc.array(fc.tuple(fc.nat(LEVELS.length - 1), fc.nat(5), fc.nat(2)), { maxLength: 40 });
  await fc.assert(
    fc.property(fc.array(repetitive, { minLength: 6, maxLength: 6 }), writes, (blocks, order) => {
      const compressor = new S2Compressor();
      const pairs = LEVELS.map((level) => [new S2Encoder(level, compressor), new S2Encoder(level)] as const);
      for (const [connection, block, cutBytes] of order) {
        const plain = blocks[block]!.subarray(0, -cutBytes || undefined);
        const [sharing, alone] = pairs[connection]!.map((encoder) => encoded(encoder, plain));
        expect(sharing).toEqual(alone!);
        if (plain.length > 0)
          expect(decoded(encoded(new S2Encoder("s2_fast", compressor), plain))).toEqual(plain);
      }
    }),
    { numRuns: 30 },
  );
});

test("output of several blocks is compressed once for all connections", () => {
  const compressor = new S2Compressor();
  const output = () =>
    ["a", "b", "c"].map((letter) => compressor.blockOf(Buffer.alloc(500, letter)).compressed);
  const [first, second] = [output(), output()];
  expect(first).not.toContain(null);
  for (const at of first.keys()) expect(second[at]).toBe(first[at]!);
});

test("a compressed block is freed when it is no longer remembered", () => {
  const compressor = new S2Compressor();
  const blocks = [..."abcdef"].map((letter) => compressor.blockOf(Buffer.alloc(500, letter)).compressed!);
  expect(blocks.map(({ length }) => length > 0)).toEqual([false, false, true, true, true, true]);
});

test("the native module is not called for a small block without repetitions", () => {
  using compress = spyOn(require("@napi-rs/snappy"), "compressSync");
  const compressor = new S2Compressor();
  const line = (seq: number) => `LMSG _INBOX.k3Vq8ZpT1mXw 27\r\n{"stream":"ORDERS","seq":${seq}}\r\n`;
  for (const seq of [1, 2]) expect(compressor.blockOf(Buffer.from(line(seq))).compressed).toBeNull();
  expect(compress).not.toHaveBeenCalled();
  expect(compressor.blockOf(Buffer.from(line(1) + line(2))).compressed).not.toBeNull();
  expect(compress).toHaveBeenCalledTimes(1);
});

test("a small block is at most a few bytes longer than Snappy would make it", async () => {
  const compress = snappy();
  if (compress instanceof Error) throw compress;
  const traffic = plainOf("flushes");
  const compressor = new S2Compressor();
  await fc.assert(
    fc.property(fc.nat(traffic.length - 300), fc.integer({ min: 1, max: 300 }), (from, length) => {
      const plain = traffic.subarray(from, from + length);
      const sent = compressor.blockOf(plain).compressed ?? plain;
      expect(sent.length - compress(plain).length).toBeLessThanOrEqual(16);
    }),
    { numRuns: 2_000 },
  );
});

test("a block with the same length and checksum as the previous one is not mistaken for it", () => {
  const [one, other] = [Buffer.alloc(500, "a"), Buffer.alloc(500, "a")];
  // Adding the CRC-32C polynomial to any bytes leaves their checksum unchanged.
  for (const [at, byte] of [0xf1, 0x76, 0xec, 0x05, 0x01].entries()) other[400 + at]! ^= byte;
  expect(maskedCrc32c(new WordBuffer(other), 0, 500)).toBe(maskedCrc32c(new WordBuffer(one), 0, 500));
  const compressor = new S2Compressor();
  for (const plain of [one, other])
    expect(Buffer.compare(decoded(encoded(new S2Encoder("s2_fast", compressor), plain)), plain)).toBe(0);
});

test("a block is not reused after its buffer has been overwritten", () => {
  const encoder = new S2Encoder("s2_fast");
  const [source, target] = [Buffer.alloc(500, "a"), new Uint8Array(2_000)];
  const middle = encoder.encode(source, 0, 500, target, 0);
  const end = encoder.encode(source.fill("b"), 0, 500, target, middle);
  expect(Buffer.from(decoded(target.subarray(0, end))).toString()).toBe("a".repeat(500) + "b".repeat(500));
});

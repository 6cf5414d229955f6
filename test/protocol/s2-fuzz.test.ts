// Damaged S2 streams: the decoder always returns a result, and never wrong data.

import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { S2_BLOCK_BYTES_MAX } from "../../src/lib/limits.ts";
import { decodeBlock, decodedLength } from "../../src/protocol/s2/s2-block.ts";
import { S2Decoder } from "../../src/protocol/s2/s2-decoder.ts";
import { WordBuffer } from "../../src/protocol/s2/word-buffer.ts";
import { anyCuts, cutAt } from "../support/bytes.ts";
import { chunksOf, decodeAll, naiveBlock, vector } from "./s2-support.ts";

const NAMES = [
  "fast-4k",
  "better-4k",
  "best-4k",
  "best-repeats",
  "index",
  "flushes",
  "uncompressed-4k",
] as const;

/** The uncompressed data, split at the ends of its blocks. */
function partsOf(stream: Uint8Array): Uint8Array[] {
  const parts: Uint8Array[] = [];
  new S2Decoder(S2_BLOCK_BYTES_MAX).feed(stream, (part) => parts.push(part.slice()));
  return parts;
}

const originals = NAMES.map((name) => {
  const { stream } = vector(name);
  return { name, stream, parts: partsOf(stream) };
});

/** Bits to flip, as positions relative to the length of the stream; most are near the start, where the heads
 *  are. */
const flips = fc.array(fc.tuple(fc.double({ min: 0, max: 1, noNaN: true }), fc.nat(7), fc.boolean()), {
  minLength: 1,
  maxLength: 6,
});

function flipped(stream: Uint8Array, bits: readonly (readonly [number, number, boolean])[]): Uint8Array {
  const out = stream.slice();
  for (const [share, bit, isNear] of bits) {
    out[Math.min(out.length - 1, Math.floor(share * (isNear ? 60 : out.length)))]! ^= 1 << bit;
  }
  return out;
}

test("a stream with flipped bits gives only blocks that it contained", async () => {
  let broken = 0;
  await fc.assert(
    fc.property(fc.constantFrom(...originals), flips, anyCuts(20_000), ({ stream, parts }, bits, cuts) => {
      const known = new Set(parts.map((part) => Bun.hash(part)));
      const decoder = new S2Decoder(S2_BLOCK_BYTES_MAX);
      for (const chunk of cutAt(flipped(stream, bits), cuts)) {
        const reason = decoder.feed(chunk, (part) => expect(known.has(Bun.hash(part))).toBe(true));
        if (reason === null) continue;
        broken++;
        break;
      }
      expect(decoder.heldBytes).toBeLessThan(2 * (S2_BLOCK_BYTES_MAX + S2_BLOCK_BYTES_MAX / 6 + 64));
    }),
    { numRuns: 3_000 },
  );
  expect(broken).toBeGreaterThan(1_000);
});

test("a flipped bit in a block or checksum is detected, and earlier blocks are correct", () => {
  for (const { stream, parts } of originals.filter(({ name }) => name.endsWith("-4k"))) {
    let at = 0;
    let block = 0;
    for (const { type, body } of chunksOf(stream)) {
      if (type <= 0x01) {
        for (let i = 0; i < body.length; i += 1 + Math.floor(body.length / 200)) {
          const damaged = stream.slice();
          damaged[at + 4 + i]! ^= 1 << (i % 8);
          const { plain, reason } = decodeAll(new S2Decoder(S2_BLOCK_BYTES_MAX), [damaged]);
          expect(reason).not.toBeNull();
          expect(Buffer.compare(plain, Buffer.concat(parts.slice(0, block)))).toBe(0);
        }
        block++;
      }
      at += 4 + body.length;
    }
    expect(block).toBe(parts.length);
  }
});

test("random input after an identifier never throws", async () => {
  const identifier = Buffer.from("\xff\x06\0\0S2sTwO", "latin1");
  const body = fc.uint8Array({ maxLength: 60 });
  const chunk = fc.tuple(fc.constantFrom(0x00, 0x00, 0x01, 0xfe, 0xff, 0x40), fc.nat(70), body);
  await fc.assert(
    fc.property(fc.array(chunk, { maxLength: 5 }), anyCuts(300), (chunks, cuts) => {
      const parts = chunks.map(([type, size, bytes]) => Buffer.from([type, size, 0, 0, ...bytes]));
      const { plain } = decodeAll(new S2Decoder(1_000), cutAt(Buffer.concat([identifier, ...parts]), cuts));
      expect(plain.length).toBeLessThanOrEqual(5_000);
    }),
    { numRuns: 3_000 },
  );
});

test("the decoder and a naive one accept the same blocks and give the same output", async () => {
  const blocks = originals.flatMap(({ stream }) =>
    [...chunksOf(stream)].filter(({ type }) => type === 0).map(({ body }) => body.subarray(4)),
  );
  const cuts = fc.tuple(fc.nat(20), fc.nat(20));
  let refused = 0;
  await fc.assert(
    fc.property(
      fc.constantFrom(...blocks),
      flips,
      cuts,
      fc.nat(1),
      fc.nat(100),
      (block, bits, [ahead, behind], isFlipped, roomBytes) => {
        const to = block.length - behind;
        const damaged = isFlipped === 1 ? flipped(block, bits) : block;
        const from = Math.min(ahead, to);
        const length = decodedLength(damaged, from, to);
        if (length < 0 || length > S2_BLOCK_BYTES_MAX) return;
        const expected = naiveBlock(damaged.subarray(from, to));
        const out = new Uint8Array(length + roomBytes).fill(0xa5);
        const plain = decodeBlock(new WordBuffer(damaged), from, to, new WordBuffer(out), length)
          ? out.subarray(0, length)
          : null;
        expect(plain === null).toBe(expected === null);
        if (plain !== null) expect(Buffer.compare(plain, expected!)).toBe(0);
        else refused++;
      },
    ),
    { numRuns: 5_000 },
  );
  expect(refused).toBeGreaterThan(1_000);
});

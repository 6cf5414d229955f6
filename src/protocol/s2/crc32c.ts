// Computes CRC-32C (Castagnoli), the checksum of S2 chunks, because the runtime offers only the IEEE
// polynomial. Each step feeds four words into four independent checksums, with three table lookups per word.
// No lookup waits for the previous word, so this takes half the time of the usual slicing-by-8 algorithm.
// Source: leafnode.md §9.3.

import type { WordBuffer } from "./word-buffer.ts";

/** The polynomial 0x1EDC6F41 with its bits reversed. */
const POLYNOMIAL = 0x82f63b78;
const MASK_DELTA = 0xa282ead8;

const STEP_BYTES = 16;
const LOW_BITS = 11;
const LOW_MASK = (1 << LOW_BITS) - 1;
const HIGH_SHIFT = 2 * LOW_BITS;

/** Effect of a byte on the checksum one byte later. */
const BYTE_TABLE = makeTable(8, 1);
/** Effect of the low, middle and high bits of a word on the checksum STEP_BYTES later. */
const STEP_LOW = makeTable(LOW_BITS, STEP_BYTES);
const STEP_MIDDLE = makeTable(LOW_BITS, STEP_BYTES, LOW_BITS);
const STEP_HIGH = makeTable(32 - HIGH_SHIFT, STEP_BYTES, HIGH_SHIFT);

/** @hot Returns the checksum of buf[from, to), 0 … 2^32 - 1. */
export function crc32c(buf: WordBuffer, from: number, to: number): number {
  const { bytes, words: view } = buf;
  let crc = -1;
  let i = from;
  if (to - from >= 2 * STEP_BYTES) {
    let first = crc;
    let second = 0;
    let third = 0;
    let fourth = 0;
    for (const last = to - 2 * STEP_BYTES; i <= last; i += STEP_BYTES) {
      first = stepped(first ^ view.getInt32(i, true));
      second = stepped(second ^ view.getInt32(i + 4, true));
      third = stepped(third ^ view.getInt32(i + 8, true));
      fourth = stepped(fourth ^ view.getInt32(i + 12, true));
    }
    // The last step merges the four checksums into one, by XORing each into the word that it would read next.
    crc = word(first ^ view.getInt32(i, true));
    crc = word(crc ^ second ^ view.getInt32(i + 4, true));
    crc = word(crc ^ third ^ view.getInt32(i + 8, true));
    crc = word(crc ^ fourth ^ view.getInt32(i + 12, true));
    i += STEP_BYTES;
  }
  for (; i < to; i++) crc = (crc >>> 8) ^ BYTE_TABLE[(crc ^ bytes[i]!) & 0xff]!;
  return ~crc >>> 0;
}

/** @hot Returns the checksum as a chunk stores it: rotated and with a constant added, so that checksums of
 *  data that contains checksums stay useful. */
export function maskedCrc32c(buf: WordBuffer, from: number, to: number): number {
  const crc = crc32c(buf, from, to);
  return (((crc >>> 15) | (crc << 17)) + MASK_DELTA) >>> 0;
}

function stepped(bits: number): number {
  return (
    STEP_LOW[bits & LOW_MASK]! ^
    STEP_MIDDLE[(bits >>> LOW_BITS) & LOW_MASK]! ^
    STEP_HIGH[bits >>> HIGH_SHIFT]!
  );
}

function word(bits: number): number {
  let crc = bits;
  for (let byte = 0; byte < 4; byte++) crc = (crc >>> 8) ^ BYTE_TABLE[crc & 0xff]!;
  return crc;
}

/** Returns a lookup table with one entry for each value of `bits` bits. The entry is the checksum of the
 *  value shifted left by `shift` bits and padded with zeros to `bytes` bytes. A CRC is linear, so each entry
 *  can be computed by XORing the entries for the value's single bits. */
function makeTable(bits: number, bytes: number, shift = 0): Int32Array {
  const table = new Int32Array(1 << bits);
  for (let value = 1; value < table.length; value++) {
    const rest = value & (value - 1);
    table[value] = rest === 0 ? appendZeros(value << shift, bytes) : table[rest]! ^ table[value ^ rest]!;
  }
  return table;
}

function appendZeros(start: number, bytes: number): number {
  let crc = start;
  for (let bit = 0; bit < 8 * bytes; bit++) crc = (crc >>> 1) ^ (crc & 1 ? POLYNOMIAL : 0);
  return crc;
}

// Decoder for one S2 block: literals, copies and repeats. Snappy blocks are S2 blocks without repeats.
// Source: leafnode.md §9.4.

import { copyBytes } from "../../lib/bytes.ts";
import type { WordBuffer } from "./word-buffer.ts";

const VARINT_BYTES_MAX = 5;
const UINT32_MAX = 0xffffffff;

const TAG_MASK = 3;
const TAG_LITERAL = 0;
const TAG_COPY_1 = 1;
const TAG_COPY_2 = 2;

/** The tag contains the length of a literal up to this many bytes. */
const SHORT_LITERAL_MAX = 60;
/** Below this many bytes a loop is faster than a call into the runtime. */
const LOOP_BYTES = 32;
const WORD_BYTES = 4;
/** While both buffers have more than this many bytes left, a short literal or copy cannot overrun either,
 *  even when it is copied word by word. */
const MARGIN_BYTES = 72;

const COPY_LENGTH_MAX = 64;

/** The length of a repeat: a code up to 4 in the tag gives the length itself. A larger code means that the
 *  length follows the tag in one to three bytes. */
const REPEAT_SHORT_MAX = 4;
const REPEAT_SHORT_BASE = 4;
const REPEAT_1_BASE = 8;
const REPEAT_2_BASE = 260;
const REPEAT_3_BASE = 65_540;

/** Returns the declared decoded length, or -1 when it is incomplete, too long or over 32 bits. */
export function decodedLength(block: Uint8Array, from: number, to: number): number {
  let length = 0;
  let scale = 1;
  const end = Math.min(to, from + VARINT_BYTES_MAX);
  for (let i = from; i < end; i++) {
    const byte = block[i]!;
    length += (byte & 0x7f) * scale;
    if (byte < 0x80) return length <= UINT32_MAX ? length : -1;
    scale *= 0x80;
  }
  return -1;
}

/**
 * @hot Decodes the block input[from, to) to output[0, length), and may overwrite the bytes after that.
 * `length` is the result of decodedLength, and the output must have room for it. Returns false when the block
 * is invalid: an element is incomplete, reaches before the start or past the length, or the total differs
 * from the length. The contents of the output are then undefined.
 */
export function decodeBlock(
  input: WordBuffer,
  from: number,
  to: number,
  output: WordBuffer,
  length: number,
): boolean {
  const { bytes: block, words: src } = input;
  const { bytes: out, words: dst } = output;
  let s = from;
  while (block[s]! >= 0x80) s++;
  s++;
  let d = 0;
  let offset = 0;
  const lastIn = block.length - MARGIN_BYTES;
  const lastOut = out.length - MARGIN_BYTES;
  while (s < to) {
    const isInside = s < lastIn && d < lastOut;
    const tag = block[s]!;
    const kind = tag & TAG_MASK;
    let size = (tag >>> 2) + 1;
    if (kind === TAG_LITERAL) {
      s++;
      const isShort = isInside && size <= SHORT_LITERAL_MAX;
      if (size > SHORT_LITERAL_MAX) {
        const more = size - SHORT_LITERAL_MAX;
        if (s + more > to) return false;
        size = littleEndian(block, s, more) + 1;
        s += more;
      }
      if (size > to - s || size > length - d) return false;
      if (isShort) {
        for (let i = 0; i < size; i += WORD_BYTES) dst.setInt32(d + i, src.getInt32(s + i, true), true);
      } else copyBytes(block, s, s + size, out, d);
      s += size;
      d += size;
      continue;
    }
    if (kind === TAG_COPY_1) {
      if (s + 2 > to) return false;
      const shortOffset = ((tag & 0xe0) << 3) | block[s + 1]!;
      const code = (tag >>> 2) & 7;
      s += 2;
      size = code + REPEAT_SHORT_BASE;
      if (shortOffset !== 0) {
        offset = shortOffset;
      } else if (code > REPEAT_SHORT_MAX) {
        const more = code - REPEAT_SHORT_MAX;
        if (s + more > to) return false;
        size = littleEndian(block, s, more) + repeatBase(more);
        s += more;
      }
    } else if (kind === TAG_COPY_2) {
      if (s + 3 > to) return false;
      offset = src.getUint16(s + 1, true);
      s += 3;
    } else {
      if (s + 5 > to) return false;
      offset = src.getUint32(s + 1, true);
      s += 5;
    }
    if (offset === 0 || offset > d || size > length - d) return false;
    if (isInside && size <= COPY_LENGTH_MAX && offset >= WORD_BYTES) copyWords(dst, d, offset, size);
    else copyBack(out, d, offset, size);
    d += size;
  }
  return d === length;
}

/** Reads one to four bytes in little-endian order; 0 … 2^32 - 1. */
function littleEndian(buf: Uint8Array, at: number, bytes: number): number {
  let value = buf[at]!;
  if (bytes > 1) value |= buf[at + 1]! << 8;
  if (bytes > 2) value |= buf[at + 2]! << 16;
  if (bytes > 3) value |= buf[at + 3]! << 24;
  return value >>> 0;
}

function repeatBase(bytes: number): number {
  if (bytes === 1) return REPEAT_1_BASE;
  return bytes === 2 ? REPEAT_2_BASE : REPEAT_3_BASE;
}

/** Like copyBack(), but copies word by word, and always at least four words. It may overwrite bytes after the
 *  end of the copy, so these must not hold output yet. `offset` must be at least one word. */
function copyWords(out: DataView, at: number, offset: number, size: number): void {
  const from = at - offset;
  out.setInt32(at, out.getInt32(from, true), true);
  out.setInt32(at + 4, out.getInt32(from + 4, true), true);
  out.setInt32(at + 8, out.getInt32(from + 8, true), true);
  out.setInt32(at + 12, out.getInt32(from + 12, true), true);
  for (let i = 16; i < size; i += WORD_BYTES) out.setInt32(at + i, out.getInt32(from + i, true), true);
}

/** Copies `size` bytes from position `at - offset` to `at`. If the ranges overlap, the first `offset` bytes
 *  repeat, and each round of the loop copies twice as much as the one before. */
function copyBack(out: Uint8Array, at: number, offset: number, size: number): void {
  const from = at - offset;
  const end = at + size;
  if (size <= LOOP_BYTES) {
    for (let i = from, to = at; to < end; i++, to++) out[to] = out[i]!;
    return;
  }
  for (let to = at; to < end;) {
    const part = Math.min(to - from, end - to);
    out.copyWithin(to, from, from + part);
    to += part;
  }
}

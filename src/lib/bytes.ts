// Functions on byte arrays: text conversion, comparison and copying.

import { KEPT_TEXT_MAX } from "./limits.ts";

const encoder = new TextEncoder();
/** Keeps a byte order mark in the text. If it were stripped, two different names could decode to the same
 *  string. */
const decoder = new TextDecoder("utf-8", { fatal: false, ignoreBOM: true });

/** Twice as fast as a TextDecoder, and correct for ASCII. */
const latin1Of = (Buffer.prototype as unknown as { latin1Slice: (from: number, to: number) => string })
  .latin1Slice;

/** Returns the UTF-8 bytes of a string. */
export function bytesOf(text: string): Uint8Array {
  return encoder.encode(text);
}

/** Decodes a byte range as UTF-8. Invalid bytes become U+FFFD. Not for the data path. */
export function textOf(buf: Uint8Array, from = 0, to = buf.length): string {
  for (let i = from; i < to; i++) if (buf[i]! >= 0x80) return decoder.decode(buf.subarray(from, to));
  return latin1Of.call(buf, from, to);
}

/** Decodes one character per byte, so that different bytes always give different texts. */
export function latin1TextOf(buf: Uint8Array, from: number, to: number): string {
  return latin1Of.call(buf, from, to);
}

/** Truncates a peer's text for storage in monitoring, and marks the truncation with "…". The result is a
 *  copy, because a slice would keep the whole original in memory. */
export function truncatedText(text: string): string {
  return text.length <= KEPT_TEXT_MAX ? text : `${textOf(bytesOf(text.slice(0, KEPT_TEXT_MAX)))}…`;
}

/** Reports whether the range equals `expected`. */
export function rangeEquals(buf: Uint8Array, from: number, to: number, expected: Uint8Array): boolean {
  const length = expected.length;
  if (to - from !== length) return false;
  for (let i = 0; i < length; i++) if (buf[from + i] !== expected[i]) return false;
  return true;
}

/** @hot Reports whether the range begins with `prefix`. */
export function startsWith(buf: Uint8Array, from: number, to: number, prefix: Uint8Array): boolean {
  if (to - from < prefix.length) return false;
  for (let i = 0; i < prefix.length; i++) if (buf[from + i] !== prefix[i]) return false;
  return true;
}

/** Works for any Uint8Array. Unlike set(), it needs no view of the source, which would double the cost of a
 *  small message. */
const copyRange: Buffer["copy"] = Buffer.prototype.copy;

/** Up to this many bytes a loop is faster than a call into the runtime. */
const LOOP_BYTES = 24;

/** @hot Copies source[from, to) to target[at, …) and returns the new end. Both may be the same buffer. */
export function copyBytes(
  source: Uint8Array,
  from: number,
  to: number,
  target: Uint8Array,
  at: number,
): number {
  const length = to - from;
  if (length <= LOOP_BYTES) {
    for (let i = 0; i < length; i++) target[at + i] = source[from + i]!;
  } else if (source === target) {
    target.copyWithin(at, from, to);
  } else {
    copyRange.call(source, target, at, from, to);
  }
  return at + length;
}

/** Frees the whole buffer behind `bytes` now; every view of it becomes empty. The garbage collector would
 *  free it too late: while a backlog drains, the buffers already sent would take twice as much memory as the
 *  buffers still pending. */
export function freeBytes(bytes: Uint8Array): void {
  (bytes.buffer as ArrayBuffer).transfer(0);
}

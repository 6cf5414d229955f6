// Functions on byte arrays: text conversion, comparison and copying.
//
// Subjects, queue groups, sids and account names are bytes, which need not be UTF-8. This is the only file
// that converts them to text and back, and no conversion here changes them.

import { KEPT_TEXT_MAX } from "./limits.ts";

const encoder = new TextEncoder();
/** Keeps a byte order mark in the text. If it were stripped, two different names could decode to the same
 *  string. */
const decoder = new TextDecoder("utf-8", { fatal: false, ignoreBOM: true });

/** Twice as fast as a TextDecoder, and correct for ASCII. */
const latin1Of = (Buffer.prototype as unknown as { latin1Slice: (from: number, to: number) => string })
  .latin1Slice;

/** textOf() represents a byte that is not UTF-8 as the lone surrogate ESCAPE_BASE + byte. */
const ESCAPE_BASE = 0xdc00;
const NON_ASCII = 0x80;

/** Returns the UTF-8 bytes of a string. It is the inverse of textOf(). */
export function bytesOf(text: string): Uint8Array {
  const bytes = encoder.encode(text);
  if (text.isWellFormed()) return bytes;
  // The encoder has written U+FFFD for each lone surrogate. Put the escaped bytes in their place.
  let end = 0;
  for (let i = 0, at = 0; i < text.length; i++) {
    const code = text.codePointAt(i)!;
    const next = at + utf8Length(code);
    if (code >= ESCAPE_BASE + NON_ASCII && code <= ESCAPE_BASE + 0xff) bytes[end++] = code - ESCAPE_BASE;
    else end = copyBytes(bytes, at, next, bytes, end);
    if (code > 0xffff) i++;
    at = next;
  }
  return bytes.slice(0, end);
}

/** Decodes a byte range as UTF-8, without loss: different bytes give different texts, and bytesOf() restores
 *  them. Each invalid byte becomes a lone surrogate, as with Python's `surrogateescape` (PEP 383). Not for
 *  the data path. */
export function textOf(buf: Uint8Array, from = 0, to = buf.length): string {
  let at = from;
  while (at < to && buf[at]! < NON_ASCII) at++;
  if (at >= to) return latin1Of.call(buf, from, to);
  const bytes = buf.subarray(from, to);
  const text = decoder.decode(bytes);
  return text.includes("\ufffd") ? escapedTextOf(bytes) : text;
}

function escapedTextOf(bytes: Uint8Array): string {
  const units = new Uint16Array(bytes.length);
  let count = 0;
  for (let at = 0; at < bytes.length;) {
    const code = codePointAt(bytes, at);
    if (code > 0xffff) {
      units[count++] = 0xd800 + ((code - 0x10000) >> 10);
      units[count++] = 0xdc00 + (code & 0x3ff);
    } else units[count++] = code < 0 ? ESCAPE_BASE + bytes[at]! : code;
    at += code < 0 ? 1 : utf8Length(code);
  }
  return Buffer.from(units.buffer, 0, 2 * count).toString("utf16le");
}

/** Returns the code point whose UTF-8 begins at `at`, or -1 if no valid sequence does. Source: RFC 3629. */
function codePointAt(bytes: Uint8Array, at: number): number {
  const first = bytes[at]!;
  if (first < NON_ASCII) return first;
  const length = Math.clz32(~first << 24);
  if (length < 2 || length > 4 || at + length > bytes.length) return -1;
  let code = first & (0x7f >> length);
  for (let i = at + 1; i < at + length; i++) {
    if ((bytes[i]! & 0xc0) !== 0x80) return -1;
    code = (code << 6) | (bytes[i]! & 0x3f);
  }
  const isSurrogate = code >= 0xd800 && code <= 0xdfff;
  return isSurrogate || code > 0x10ffff || utf8Length(code) !== length ? -1 : code;
}

function utf8Length(code: number): number {
  return code < NON_ASCII ? 1 : code < 0x800 ? 2 : code < 0x10000 ? 3 : 4;
}

/** Decodes one character per byte, for a key that is made often, or where positions must count bytes. The
 *  result must never reach bytesOf() or be compared with a configured name. Its inverse is
 *  `Buffer.from(text, "latin1")`. */
export function latin1TextOf(buf: Uint8Array, from: number, to: number): string {
  return latin1Of.call(buf, from, to);
}

/** Truncates a peer's text for storage in monitoring, and marks the truncation with "…". The result is a
 *  copy, because a slice would keep the whole original in memory. */
export function truncatedText(text: string): string {
  return text.length <= KEPT_TEXT_MAX ? text : `${textOf(bytesOf(text.slice(0, KEPT_TEXT_MAX)))}…`;
}

/** Returns a copy of the fields in which each text is truncated. */
export function truncatedTexts<Fields extends Record<string, string>>(fields: Fields): Fields {
  const entries = Object.entries(fields).map(([name, text]) => [name, truncatedText(text)]);
  return Object.fromEntries(entries) as Fields;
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

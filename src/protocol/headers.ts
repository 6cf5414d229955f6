// Reads and changes a message's header block. Here only CRLF ends a line. Other parsers also accept a lone CR
// or LF, so we take care that they read a changed block as we do. A peer controls the number of lines, so no
// function except headerLines() allocates per line.

import { CASE_BIT, CR, LF, SP } from "../lib/ascii.ts";
import { bytesOf, copyBytes, textOf } from "../lib/bytes.ts";

const VERSION_LINE = bytesOf("NATS/1.0\r\n");
const COLON = 0x3a;
const NO_BREAK_SPACE = 0xa0;
const UPPER_A = 0x41;
const UPPER_Z = 0x5a;

/** The fields of a Frame that locate its header block. */
interface HeaderRange {
  readonly buf: Uint8Array;
  readonly payloadFrom: number;
  readonly headerBytes: number;
}

/** Returns a view of the message's header block, which is empty if it has none. */
export function headerBlockOf({ buf, payloadFrom, headerBytes }: HeaderRange): Uint8Array {
  return buf.subarray(payloadFrom, payloadFrom + Math.max(0, headerBytes));
}

/** Returns the lines of buf[from, to), starting with the version line and omitting blank lines.
 *  The caller must limit the size. */
export function headerLines(buf: Uint8Array, from: number, to: number): string[] {
  return textOf(buf, from, to)
    .split("\r\n")
    .filter((line) => line !== "");
}

/**
 * Returns the value of the first header with this name as UTF-8, or undefined. The name is case-sensitive.
 */
export function headerValue(headers: Uint8Array, name: string): string | undefined {
  const block = Buffer.from(headers.buffer, headers.byteOffset, headers.length);
  const lead = `\r\n${name}:`;
  const at = block.indexOf(lead);
  if (at < 0) return undefined;
  const from = at + lead.length;
  return textOf(block, from, headerLineEnd(block, from, block.length)).trim();
}

/** @hot Returns the position of the first CRLF in buf[from, to), or `to` if there is none. */
export function headerLineEnd(buf: Uint8Array, from: number, to: number): number {
  for (let at = from; at + 1 < to; at++) if (buf[at] === CR && buf[at + 1] === LF) return at;
  return to;
}

/** @hot Reports whether buf[from, to) begins with `name`, ignoring case. `name` must be in lower case. */
export function beginsWithName(buf: Uint8Array, from: number, to: number, name: Uint8Array): boolean {
  if (to - from < name.length) return false;
  for (let i = 0; i < name.length; i++) {
    const byte = buf[from + i]!;
    if ((byte >= UPPER_A && byte <= UPPER_Z ? byte | CASE_BIT : byte) !== name[i]) return false;
  }
  return true;
}

/** Returns the header block buf[from, to) with the header `name` set to `value`. Drops every line in which
 *  some parser could find the same name. Builds a new block when from = to. */
export function withHeader(
  buf: Uint8Array,
  from: number,
  to: number,
  name: string,
  value: string,
): Uint8Array {
  const wanted = bytesOf(name.toLowerCase());
  const last = bytesOf(`${name}: ${value}\r\n\r\n`);
  const block = new Uint8Array(VERSION_LINE.length + to - from + 2 + last.length);
  let at = 0;
  for (let line = from, end = from; line < to; line = end + 2) {
    end = headerLineEnd(buf, line, to);
    if (end === line) continue;
    if (!hasName(buf, line, end, wanted)) {
      at = copyBytes(buf, line, end, block, at);
      block[at++] = CR;
      block[at++] = LF;
      // The name can also hide in the version line, after a lone CR or LF. Replace that with a clean one.
    } else if (at === 0) at = copyBytes(VERSION_LINE, 0, VERSION_LINE.length, block, 0);
  }
  if (at === 0) at = copyBytes(VERSION_LINE, 0, VERSION_LINE.length, block, 0);
  return block.subarray(0, copyBytes(last, 0, last.length, block, at));
}

/** Reports whether the header name occurs at the start of the line or after a lone CR or LF, ignoring blanks
 *  around it. */
function hasName(buf: Uint8Array, from: number, to: number, name: Uint8Array): boolean {
  for (let at = from; at < to; at++) {
    while (at < to && isBlank(buf[at]!)) at++;
    if (beginsWithName(buf, at, to, name)) {
      at += name.length;
      while (at < to && isBlank(buf[at]!)) at++;
      if (at === to || buf[at] === COLON || buf[at] === CR || buf[at] === LF) return true;
    }
    while (at < to && buf[at] !== CR && buf[at] !== LF) at++;
  }
  return false;
}

function isBlank(byte: number): boolean {
  return byte <= SP ? byte !== CR && byte !== LF : byte === NO_BREAK_SPACE;
}

// Reads and changes a message's header block. Here only CRLF ends a line. Other parsers also accept a lone CR
// or LF, so we take care that they read a changed block as we do. A peer controls the number of lines, so no
// function except headerLines() allocates per line.

import { CASE_BIT, CR, isBlank, LF } from "../lib/ascii.ts";
import { bytesOf, copyBytes, startsWith, textOf } from "../lib/bytes.ts";

const VERSION_LINE = bytesOf("NATS/1.0\r\n");
const BLOCK_END = "\r\n\r\n";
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

/** Reports whether the name occurs anywhere in the block, in any case. That includes the version line, other
 *  names and values, because nats-servers search the whole block, and some stop at the first match. */
export function mentions(headers: Uint8Array, name: string): boolean {
  return indexOfName(headers, 0, headers.length, bytesOf(name.toLowerCase())) >= 0;
}

/** Reports whether the block has one header of this name that all parsers find, read and remove alike. The
 *  name occurs only once, in its exact case, between a CRLF and a colon. The value is a single line, and the
 *  block's only blank line is its last. */
export function hasSoleHeader(headers: Uint8Array, name: string): boolean {
  const block = Buffer.from(headers.buffer, headers.byteOffset, headers.length);
  const wanted = bytesOf(name.toLowerCase());
  const at = indexOfName(block, 0, block.length, wanted);
  if (at < 2 || !startsWith(block, at - 2, block.length, bytesOf(`\r\n${name}:`))) return false;
  if (indexOfName(block, at + 1, block.length, wanted) >= 0) return false;
  if (block.indexOf(BLOCK_END) !== block.length - BLOCK_END.length) return false;
  const end = block.indexOf(CR, at);
  const value = textOf(block, at + name.length + 1, end);
  // Parsers differ in the white space that they trim, apart from spaces and tabs.
  if (/[^ \t]/.test(value.replace(value.trim(), ""))) return false;
  return block.indexOf(LF, at) === end + 1 && !isBlank(block[end + 2]);
}

/** Returns the header block buf[from, to) with the header `name` set to `value`, after removing the name as
 *  withoutHeader() does. Builds a new block when from = to. */
export function withHeader(
  buf: Uint8Array,
  from: number,
  to: number,
  name: string,
  value: string,
): Uint8Array {
  return otherLines(buf, from, to, name, bytesOf(`${name}: ${value}\r\n\r\n`));
}

/** Returns a copy of the block without the lines that mention the name, and without the lines that continue
 *  them. The copy ends with a blank line, and has no other. */
export function withoutHeader(headers: Uint8Array, name: string): Uint8Array {
  return otherLines(headers, 0, headers.length, name, bytesOf("\r\n"));
}

/** Copies the lines that withoutHeader() keeps, and appends `last`. */
function otherLines(buf: Uint8Array, from: number, to: number, name: string, last: Uint8Array): Uint8Array {
  const wanted = bytesOf(name.toLowerCase());
  const block = new Uint8Array(VERSION_LINE.length + to - from + 2 + last.length);
  let at = 0;
  let isDropped = false;
  for (let line = from, end = from; line < to || at === 0; line = end + 2) {
    end = headerLineEnd(buf, line, to);
    isDropped = end === line || (isDropped && isBlank(buf[line])) || indexOfName(buf, line, end, wanted) >= 0;
    if (!isDropped) {
      at = copyBytes(buf, line, end, block, at);
      block[at++] = CR;
      block[at++] = LF;
      // A header must not take the place of the version line, where nats-server would not remove it.
    } else if (at === 0) at = copyBytes(VERSION_LINE, 0, VERSION_LINE.length, block, 0);
  }
  return block.subarray(0, copyBytes(last, 0, last.length, block, at));
}

/** Returns where `name` first occurs in buf[from, to) in any case, or -1. `name` must be in lower case. */
function indexOfName(buf: Uint8Array, from: number, to: number, name: Uint8Array): number {
  for (let at = from; at + name.length <= to; at++)
    if ((buf[at]! | CASE_BIT) === name[0] && beginsWithName(buf, at, to, name)) return at;
  return -1;
}

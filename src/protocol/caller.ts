// Reads the `Nats-Request-Info` header, which a nats-server adds to every call to an imported service,
// including the JetStream API. Such a call travels in the exporting account, and only this header names the
// caller's account. Source: processServiceImport in client.go of nats-server.

import { BACKSLASH, CR, LF, QUOTE } from "../lib/ascii.ts";
import { bytesOf, startsWith, textOf } from "../lib/bytes.ts";
import { parseJson } from "../lib/json.ts";

interface Word {
  readonly bytes: Uint8Array;
  /** For each byte, how far a search may advance if that byte is where the word would end. */
  readonly shifts: Uint8Array;
}

const NAME = wordOf("Nats-Request-Info");
const LINE_START = bytesOf("\r\nNats-Request-Info: {");
/** This text cannot occur inside another field's value, because JSON escapes the quotes within a string. */
const FIELD = wordOf('"acc":"');
/** At most this many bytes of the account field are read. */
const NAME_BYTES_MAX = 1_024;

export interface Caller {
  /** The caller's account. It is "" if the headers do not mention `Nats-Request-Info`, and null if they are
   *  ambiguous. */
  readonly name: string | null;
  /** Whether another header follows `Nats-Request-Info`. A nats-server writes this header last, unless it
   *  then adds a header for message tracing. If another header follows, the name may have been written by a
   *  client. */
  readonly isFollowed: boolean;
}

const NO_CALLER: Caller = { name: "", isFollowed: false };
const AMBIGUOUS: Caller = { name: null, isFollowed: false };

/**
 * Returns the account that the headers buf[from, to) name as the caller. It takes time in proportion to their
 * size. Any client can write this header, so the name alone proves nothing.
 *
 * A nats-server removes the client's own header of this name and appends a new one, but malformed headers can
 * defeat both steps. The server may miss the client's header if the name also occurs earlier in the block.
 * And if the client's last line has no CRLF, the server's header joins that line, and may later be removed
 * with it. So we accept a caller only if the name first occurs at the start of a line, and no second account
 * field follows. Source: setHeader and getHeaderKeyIndex in client.go of nats-server.
 */
export function callerOf(buf: Uint8Array, from: number, to: number): Caller {
  const nameAt = find(buf, from, to, NAME);
  if (nameAt < 0) return NO_CALLER;
  const lineAt = nameAt - "\r\n".length;
  if (lineAt < from || !startsWith(buf, lineAt, to, LINE_START)) return AMBIGUOUS;
  const fieldAt = find(buf, lineAt, to, FIELD);
  if (fieldAt < 0 || find(buf, fieldAt + 1, to, FIELD) >= 0) return AMBIGUOUS;
  let lineEnd = lineAt + LINE_START.length;
  while (lineEnd < to && buf[lineEnd] !== CR && buf[lineEnd] !== LF) lineEnd++;
  if (fieldAt > lineEnd) return AMBIGUOUS;
  const valueAt = fieldAt + FIELD.bytes.length;
  const valueEnd = stringEnd(buf, valueAt, Math.min(lineEnd, fieldAt + NAME_BYTES_MAX));
  const quoted = valueEnd < 0 ? "null" : textOf(buf, valueAt - 1, valueEnd);
  try {
    return { name: parseJson(quoted) as string | null, isFollowed: to - lineEnd > "\r\n\r\n".length };
  } catch {
    return AMBIGUOUS;
  }
}

/** Returns the offset after the quote that ends a JSON string whose content begins at `from`, or -1. */
function stringEnd(buf: Uint8Array, from: number, to: number): number {
  for (let at = from; at < to; at += buf[at] === BACKSLASH ? 2 : 1) if (buf[at] === QUOTE) return at + 1;
  return -1;
}

function wordOf(text: string): Word {
  const bytes = bytesOf(text);
  const shiftOf = (_: unknown, byte: number): number => bytes.length - 1 - bytes.lastIndexOf(byte, -2);
  return { bytes, shifts: Uint8Array.from({ length: 256 }, shiftOf) };
}

/** @hot Returns where `word` first occurs in buf[from, to), or -1. Source: Horspool, "Practical fast
 *  searching in strings", 1980. */
function find(buf: Uint8Array, from: number, to: number, { bytes, shifts }: Word): number {
  for (let at = from; at <= to - bytes.length; at += shifts[buf[at + bytes.length - 1]!]!)
    if (startsWith(buf, at, to, bytes)) return at;
  return -1;
}

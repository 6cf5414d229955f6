// Reads the `Nats-Request-Info` header, which a nats-server adds to every call to an imported service,
// including the JetStream API. Such a call travels in the exporting account, and only this header names the
// caller's account. Source: processServiceImport in client.go of nats-server.

import { CR, LF } from "../lib/ascii.ts";
import { bytesOf, startsWith, textOf } from "../lib/bytes.ts";
import { parseJson } from "../lib/json.ts";

const NAME = bytesOf("Nats-Request-Info");
/** For each byte, how far the search for NAME may advance if that byte is where the name would end. Source:
 *  Horspool, "Practical fast searching in strings", 1980. */
const NAME_SHIFTS = Uint8Array.from(
  { length: 256 },
  (_, byte) => NAME.length - 1 - NAME.lastIndexOf(byte, -2),
);
const LINE_START = bytesOf("\r\nNats-Request-Info: {");
/** This text cannot occur inside another field's value, because JSON escapes the quotes within a string. */
const FIELD = bytesOf('"acc":"');
const FIELD_VALUE = /^"acc":("(?:[^"\\]|\\.)*")/;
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
  const nameAt = findName(buf, from, to);
  if (nameAt < 0) return NO_CALLER;
  const lineAt = nameAt - "\r\n".length;
  if (lineAt < from || !startsWith(buf, lineAt, to, LINE_START)) return AMBIGUOUS;
  const fieldAt = find(buf, lineAt, to, FIELD);
  if (fieldAt < 0 || find(buf, fieldAt + 1, to, FIELD) >= 0) return AMBIGUOUS;
  let lineEnd = lineAt + LINE_START.length;
  while (lineEnd < to && buf[lineEnd] !== CR && buf[lineEnd] !== LF) lineEnd++;
  if (fieldAt > lineEnd) return AMBIGUOUS;
  const field = textOf(buf, fieldAt, Math.min(lineEnd, fieldAt + NAME_BYTES_MAX));
  const [, quoted = "null"] = FIELD_VALUE.exec(field) ?? [];
  try {
    return { name: parseJson(quoted) as string | null, isFollowed: to - lineEnd > "\r\n\r\n".length };
  } catch {
    return AMBIGUOUS;
  }
}

/** @hot A faster find() for NAME, because every message's headers are searched for it. */
function findName(buf: Uint8Array, from: number, to: number): number {
  for (let at = from; at <= to - NAME.length; at += NAME_SHIFTS[buf[at + NAME.length - 1]!]!)
    if (startsWith(buf, at, to, NAME)) return at;
  return -1;
}

/** Returns where `word` first occurs in buf[from, to), or -1. */
function find(buf: Uint8Array, from: number, to: number, word: Uint8Array): number {
  const first = word[0];
  for (let at = from; at <= to - word.length; at++)
    if (buf[at] === first && startsWith(buf, at, to, word)) return at;
  return -1;
}

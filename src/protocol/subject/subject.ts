// Checks the syntax of subjects, given as byte ranges. `*` and `>` are wildcards only as whole tokens.

import { CR, DOT, GREATER, LF, SP, STAR, TAB } from "../../lib/ascii.ts";
import { textOf } from "../../lib/bytes.ts";
import { PATTERN_BYTES_MAX } from "../../lib/limits.ts";

const FORM_FEED = 0x0c;
const NON_ASCII = 0x80;

/** Reports whether a nats-server would accept a subscription to buf[from, to), which is one word of a SUB,
 *  RS+ or LS+ line. It must have no empty token, and `>` only as its last token. Any byte may occur, even a
 *  form feed. The length limit is our own. Source: Sublist.Insert of nats-server. */
export function isSubscribable(buf: Uint8Array, from: number, to: number): boolean {
  if (to - from > PATTERN_BYTES_MAX) return false;
  let start = from;
  for (let i = from; i <= to; i++) {
    const byte = i < to ? buf[i]! : DOT;
    if (byte === DOT) {
      if (i === start) return false;
      if (i < to && i - start === 1 && buf[start] === GREATER) return false;
      start = i + 1;
    }
  }
  return true;
}

/** Reports whether buf[from, to) is a valid subject or pattern in a configuration, a request or a header,
 *  where white space is refused too. Source: IsValidSubject of nats-server. */
export function isValidSubject(buf: Uint8Array, from: number, to: number): boolean {
  for (let i = from; i < to; i++) if (buf[i]! <= SP && isSpace(buf[i]!)) return false;
  return isSubscribable(buf, from, to);
}

function isSpace(byte: number): boolean {
  return byte === SP || byte === TAB || byte === LF || byte === CR || byte === FORM_FEED;
}

/** Reports whether buf[from, to) contains any Unicode white space. A nats-server accepts most such characters
 *  in names, but treats them as separators when it sends its stored interest to a new route: `a<U+00A0>b`
 *  becomes the queue group `b` of the subject `a`. Source: sendSubsToRoute of nats-server 2.10 to 2.15. */
export function hasWhiteSpace(buf: Uint8Array, from: number, to: number): boolean {
  for (let i = from; i < to; i++)
    if (buf[i]! <= SP || buf[i]! >= NON_ASCII) return /\p{White_Space}/u.test(textOf(buf, i, to));
  return false;
}

/** Reports whether any token is `*` or `>`. */
export function hasWildcard(buf: Uint8Array, from: number, to: number): boolean {
  for (let i = from; i < to; i++) {
    const byte = buf[i];
    if (byte !== STAR && byte !== GREATER) continue;
    if ((i === from || buf[i - 1] === DOT) && (i + 1 === to || buf[i + 1] === DOT)) return true;
  }
  return false;
}

/** Reports whether the subject has no wildcards. It may still be invalid: see `isValidSubject`. */
export function isLiteral(buf: Uint8Array, from: number, to: number): boolean {
  return !hasWildcard(buf, from, to);
}

/** Reports whether messages can be published to the subject. */
export function isPublishable(buf: Uint8Array, from: number, to: number): boolean {
  return isValidSubject(buf, from, to) && isLiteral(buf, from, to);
}

/** Returns the number of tokens; 0 only for an empty range. */
export function tokenCount(buf: Uint8Array, from: number, to: number): number {
  if (from >= to) return 0;
  let count = 1;
  for (let i = from; i < to; i++) if (buf[i] === DOT) count++;
  return count;
}

// Parses PUB, HPUB, RMSG, LMSG and HMSG lines into records. It stops at the first line that needs the slow
// path, whose own parser is src/protocol/line-reader.ts.

import { hash, isSame } from "./cache-table";
import { copy, MARK_BYTES, PIPE, PLUS } from "./deliver";
import {
  CHECKS_REPLY,
  HAS_GROUPS,
  KEY,
  KEY_BYTES_MAX,
  LINE_BYTES,
  LINE_END,
  LINE_FLAGS,
  LINE_HASH,
  LINE_HEADER_BYTES,
  LINE_NAMES_BYTES,
  LINE_SIZE,
  LINE_SIZES,
  LINE_SUBJECT,
  LINE_SUBJECT_BYTES,
  LINE_TAIL,
  LINES,
  PREFIX,
  REFUSES_HEADERS,
  REFUSES_REPLY,
  REFUSES_SERVER_REPLY,
} from "./layout";

const SP: u32 = 0x20;
const DOLLAR: u32 = 0x24;
const UNDERSCORE: u32 = 0x5f;
const I: u32 = 0x49;
const H: u32 = 0x48;
const PUB: u32 = 0x20425550;
const CRLF: u32 = 0x0a0d;
const DIGITS_MAX: u32 = 8;
const ALL_SIZES: u32 = 2;
/** In a cache key, ` | ` separates the subject from the queue group names. */
const BAR: u32 = 0x207c20;
const BAR_BYTES: u32 = 3;

/** Parses the complete messages from `at` on, and writes a record for each, from LINES up to the address
 *  `full`. Returns the end of the records. `seed` is the seed for hashing this sender's cache keys. The other
 *  parameters are described at run() in fast-path.as. */
export function readLines(
  full: u32,
  at: u32,
  end: u32,
  prefix: u32,
  seed: u64,
  headers: u32,
  sizeMax: u32,
  lineMax: u32,
): u32 {
  let line = LINES;
  for (; line < full && at + prefix + 8 < end; line += LINE_BYTES) {
    // The verb.
    let p = at;
    let flags: u32 = 0;
    const first = <u32>load<u8>(p);
    if (first == H) {
      if (headers != 1) break;
      flags |= REFUSES_HEADERS;
      if (prefix == 0) p++;
    } else if (prefix != 0 && first != <u32>load<u8>(PREFIX)) break;
    if (prefix == 0) {
      if (load<u32>(p) != PUB) break;
      p += 4;
    } else {
      if (!isSame(p + 1, PREFIX + 1, prefix - 1)) break;
      p += prefix;
    }
    // The subject.
    const subject = p;
    p = wordEnd(p, end);
    const length = p - subject;
    if (load<u8>(p++) != SP || length - 1 >= KEY_BYTES_MAX) break;
    store<u32>(line, subject, LINE_SUBJECT);
    store<u32>(line, length, LINE_SUBJECT_BYTES);
    store<u32>(line, 0, LINE_NAMES_BYTES);
    store<u64>(line, hash(seed, subject, length), LINE_HASH);
    // The optional reply and queue groups.
    if (<u32>load<u8>(p) - 0x30 > 9) {
      const mark = prefix == 0 ? 0 : <u32>load<u16>(p);
      if (mark != PIPE) flags |= replyFlags(mark == PLUS ? p + MARK_BYTES : p);
      p = mark == PIPE || mark == PLUS ? readNames(line, p, seed) : replyEnd(p);
      if (p == 0) break;
    }
    // The sizes.
    store<u32>(line, p, LINE_SIZES);
    store<u32>(line, p, LINE_TAIL);
    let size: u32 = 0;
    let digits = p;
    let byte = <u32>load<u8>(p);
    while (byte - 0x30 <= 9) {
      size = size * 10 + byte - 0x30;
      byte = <u32>load<u8>(++p);
    }
    if (p - digits - 1 >= DIGITS_MAX) break;
    if (first == H || headers == ALL_SIZES) {
      if (byte != SP) break;
      const header = size;
      digits = ++p;
      byte = <u32>load<u8>(p);
      size = 0;
      while (byte - 0x30 <= 9) {
        size = size * 10 + byte - 0x30;
        byte = <u32>load<u8>(++p);
      }
      if (p - digits - 1 >= DIGITS_MAX || header > size || (first == H && header == 0)) break;
      store<u32>(line, header, LINE_HEADER_BYTES);
      // A message with a header size of 0 is forwarded as a message without headers.
      if (header == 0) store<u32>(line, digits, LINE_TAIL);
      flags |= header == 0 ? HAS_GROUPS : REFUSES_HEADERS;
    }
    if (load<u16>(p) != CRLF || p + 1 - at > lineMax) break;
    at = p + 4 + size;
    if (size > sizeMax || at > end || load<u16>(at - 2) != CRLF) break;
    store<u32>(line, at, LINE_END);
    store<u32>(line, size, LINE_SIZE);
    store<u32>(line, flags, LINE_FLAGS);
  }
  return line;
}

/** Returns the position of the first space or control character at or after `p`. If there is none before
 *  `end`, the result is at least `end`. */
// @ts-ignore: decorator
@inline
function wordEnd(p: u32, end: u32): u32 {
  do {
    const mask = i8x16.bitmask(i8x16.le_u(v128.load(p), i8x16.splat(<i8>SP)));
    if (mask != 0) return p + ctz(mask);
    p += 16;
  } while (p < end);
  return p;
}

/** Returns the flags of a line whose reply is at `p`. A reply counts as server-generated if it begins with
 *  `$` or `_`, except for inboxes, which begin with `_I`. */
// @ts-ignore: decorator
@inline
function replyFlags(p: u32): u32 {
  const byte = <u32>load<u8>(p);
  const isOfServers = byte == DOLLAR || (byte == UNDERSCORE && <u32>load<u8>(p + 1) != I);
  return REFUSES_REPLY | CHECKS_REPLY | (isOfServers ? REFUSES_SERVER_REPLY : 0);
}

/** Returns the position after the reply at `p` and its space, or 0 if the reply needs the slow path's
 *  parser. */
// @ts-ignore: decorator
@inline
function replyEnd(p: u32): u32 {
  let byte = <u32>load<u8>(p);
  if (byte < 0x41 && byte != DOLLAR) return 0;
  do {
    byte = <u32>load<u8>(++p);
  } while (byte > SP);
  return byte == SP ? p + 1 : 0;
}

/** Reads `| names` or `+ reply names` at `p` into the record. Returns the start of the sizes, which is the
 *  first word that begins with a digit, or 0 when the line needs the slow path. */
export function readNames(line: u32, p: u32, seed: u64): u32 {
  const names = load<u16>(p) == PLUS ? replyEnd(p + MARK_BYTES) : p + MARK_BYTES;
  if (names == 0) return 0;
  for (p = names; <u32>load<u8>(p) - 0x30 > 9; ) {
    const name = p;
    while (<u32>load<u8>(p) > SP) p++;
    if (p == name || load<u8>(p++) != SP) return 0;
  }
  if (p == names || load<u32>(line, LINE_SUBJECT_BYTES) + BAR_BYTES + p - names - 1 > KEY_BYTES_MAX) return 0;
  store<u32>(line, p, LINE_SIZES);
  store<u32>(line, p - names, LINE_NAMES_BYTES);
  store<u64>(line, hash(seed, KEY, writeKey(line)), LINE_HASH);
  return p;
}

/** Writes the cache key of a line that names queue groups to KEY, and returns the key's length. */
export function writeKey(line: u32): u32 {
  const length = load<u32>(line, LINE_SUBJECT_BYTES);
  const namesBytes = load<u32>(line, LINE_NAMES_BYTES);
  copy(KEY, load<u32>(line, LINE_SUBJECT), length);
  store<u32>(KEY + length, BAR);
  copy(KEY + length + BAR_BYTES, load<u32>(line, LINE_SIZES) - namesBytes, namesBytes - 1);
  return length + BAR_BYTES + namesBytes - 1;
}

// Reads the part of a message line before its sizes: the subject, the reply, and the queue groups that a
// server names. src/protocol/line-reader.ts does the same for the slow path.

import { copy, MARK_BYTES, PLUS } from "./deliver";
import { KEY, KEY_BYTES_MAX } from "./layout";

const SP: u32 = 0x20;
/** ` | ` separates the subject from the names of the groups in the key of an entry. */
const BAR: u32 = 0x207c20;
const BAR_BYTES: u32 = 3;

/** Returns the position of the first space or control character from `p` on; at least `end` if there is
 *  none before. */
// @ts-ignore: decorator
@inline
export function wordEnd(p: u32, end: u32): u32 {
  do {
    const mask = i8x16.bitmask(i8x16.le_u(v128.load(p), i8x16.splat(<i8>SP)));
    if (mask != 0) return p + ctz(mask);
    p += 16;
  } while (p < end);
  return p;
}

/** Returns the position after the reply at `p` and its space. Returns 0 for a reply that is reserved for
 *  servers or begins with an unusual character. */
// @ts-ignore: decorator
@inline
export function replyEnd(p: u32): u32 {
  let byte = <u32>load<u8>(p);
  if (byte < 0x41 || (byte == 0x5f && load<u8>(p + 1) != 0x49)) return 0;
  do {
    byte = <u32>load<u8>(++p);
  } while (byte > SP);
  return byte == SP ? p + 1 : 0;
}

/** Result of readNames: length of the reply before the names with its space, and length of the key at KEY. */
export let replyBytes: u32 = 0;
export let keyBytes: u32 = 0;

/** Parses `| names` or `+ reply names` at `p` and writes subject and names to KEY. Returns the start of the
 *  sizes, which is the first word that begins with a digit, or 0 when the line needs the slow path. */
export function readNames(subject: u32, length: u32, p: u32): u32 {
  const hasReply = load<u16>(p) == PLUS;
  const reply = (p += MARK_BYTES);
  if (hasReply) p = replyEnd(p);
  if (p == 0) return 0;
  replyBytes = p - reply;
  const names = p;
  while (<u32>load<u8>(p) - 0x30 > 9) {
    while (<u32>load<u8>(p) > SP) p++;
    if (load<u8>(p++) != SP) return 0;
  }
  keyBytes = length + BAR_BYTES + p - names - 1;
  if (p == names || keyBytes > KEY_BYTES_MAX) return 0;
  copy(KEY, subject, length);
  store<u32>(KEY + length, BAR);
  copy(KEY + length + BAR_BYTES, names, p - names - 1);
  return p;
}

// The fast path: reads PUB, HPUB, RMSG, LMSG and HMSG lines from the receive buffer of a connection and
// writes MSG, RMSG or LMSG lines to the output buffers of all receivers, if these are cached. It stops at
// the first line that is not usual, and the slow path reads that line again from its first byte.
// src/routing/fast-path/fast-path.ts calls `run`. Compiled by `bun run compile`.

import { find, findShared, hash, isSame, seedOf } from "./cache-table";
import { deliver, deliverToOne, deliverWhole, MARK_BYTES, PIPE, PLUS } from "./deliver";
import {
  HAS_GROUPS,
  KEY,
  KEY_BYTES_MAX,
  PLAN_FLAGS,
  PLAN_TARGETS,
  PREFIX,
  REFUSES_ECHO,
  REFUSES_HEADERS,
  REFUSES_RECENT_REPLY,
  REFUSES_REPLY,
  RUN_MESSAGES,
  RUN_NEEDS_FLUSH,
  RUN_PAYLOAD_BYTES,
} from "./layout";
import { isLarge, lookAhead } from "./look-ahead";
import { keyBytes, readNames, replyBytes, replyEnd, wordEnd } from "./queue-list";

export * from "./layout";
export { sight } from "./cache-table";
/** Exported only to keep the compiler from inlining them into the main loop, which it does with every
 *  function that has one caller. Few messages need them, and inlined they would slow down all. */
export { findShared } from "./cache-table";
export { deliver, deliverWhole } from "./deliver";
export { lookAhead } from "./look-ahead";
export { readNames } from "./queue-list";

const SP: u32 = 0x20;
const H: u32 = 0x48;
const PUB: u32 = 0x20425550;
const CRLF: u32 = 0x0a0d;
const LF: u32 = 0x0a;
/** Length of `NATS/1.0` with its line end, and `Nats-Trace-Dest:` as two words. */
const FIRST_LINE_BYTES: u32 = 10;
const NATS_TRA: u64 = 0x6172542d7374614e;
const CE_DEST: u64 = 0x3a747365442d6563;
const DIGITS_MAX: u32 = 8;
const ALL_SIZES: u32 = 2;
/**
 * After copying this many bytes, run() stops so that the output buffers can be flushed. The bytes are then
 * still in the processor's cache, and their blocks become free again. But it first reads at least SEND_BYTES,
 * so that each receiver gets enough to be worth a system call.
 */
const FLUSH_BYTES: u32 = 1 << 20;
const SEND_BYTES: u32 = 1 << 14;

/** Reports whether a header requests a trace. Traced messages take the slow path. */
// @ts-ignore: decorator
@inline
function isTraced(from: u32, end: u32): bool {
  let at = from + FIRST_LINE_BYTES;
  while (at + 16 <= end) {
    if (load<u64>(at) == NATS_TRA && load<u64>(at + 8) == CE_DEST) return true;
    while (at < end && load<u8>(at) != LF) at++;
    at++;
  }
  return false;
}

/**
 * Forwards messages from `at` for as long as possible and returns the start of the next one.
 * prefix: length of the prefix at PREFIX with which each line begins (R… or L…); 0 for PUB and HPUB.
 * scope: the source scope, which is part of the cache key.
 * except: the output buffer of a session that must not receive its own messages; 0 for none.
 * keepsReplies: 1 when no reply has to become a routed reply, and no response may come back.
 * headers: 1 when lines of the source may have headers, which then begin with H; ALL_SIZES when each line has
 * the size of its headers, which may be 0.
 */
export function run(
  at: u32,
  end: u32,
  prefix: u32,
  scope: u32,
  except: u32,
  keepsReplies: u32,
  headers: u32,
  sizeMax: u32,
  lineMax: u32,
): u32 {
  const prefixFirst = <u32>load<u8>(PREFIX);
  const seed = seedOf(scope);
  const start = at;
  let messages: u32 = 0;
  let bytes: f64 = 0;
  let copied: u32 = 0;
  // Not for the first line: many runs end there.
  let looked = isLarge() ? at : end;
  while (at + prefix + 8 < end) {
    if (at > looked) looked = lookAhead(at, end, prefix, seed);
    // The verb.
    let p = at;
    let hasHeader: u32 = 0;
    const first = <u32>load<u8>(p);
    if (first == H) {
      if (headers != 1) break;
      hasHeader = 1;
    }
    if (prefix == 0) {
      p += hasHeader;
      if (load<u32>(p) != PUB) break;
      p += 4;
    } else {
      if ((hasHeader == 0 && first != prefixFirst) || !isSame(p + 1, PREFIX + 1, prefix - 1)) break;
      p += prefix;
    }
    // The subject.
    const subject = p;
    p = wordEnd(p, end);
    let key = subject;
    let length = p - subject;
    if (load<u8>(p) != SP || length - 1 >= KEY_BYTES_MAX) break;
    let sum = hash(seed, key, length);
    const rest = ++p;
    // The reply, or the queue groups that the message names, and the reply.
    const hasReply: u32 = <u32>load<u8>(p) - 0x30 > 9 ? 1 : 0;
    if (hasReply) {
      const mark = <u32>load<u16>(p);
      if (prefix != 0 && (mark == PIPE || mark == PLUS)) {
        p = readNames(subject, length, p);
        if (p == 0) break;
        key = KEY;
        length = keyBytes;
        sum = hash(seed, key, length);
      } else {
        p = replyEnd(p);
        if (p == 0) break;
      }
    }
    // The sizes.
    let size: u32 = 0;
    let header: u32 = 0;
    const sizes = p;
    let tail = p;
    let digits = p;
    let byte = <u32>load<u8>(p);
    while (byte - 0x30 <= 9) {
      size = size * 10 + byte - 0x30;
      byte = <u32>load<u8>(++p);
    }
    if (p - digits - 1 >= DIGITS_MAX) break;
    if (hasHeader || headers == ALL_SIZES) {
      if (byte != SP) break;
      header = size;
      digits = ++p;
      byte = <u32>load<u8>(p);
      size = 0;
      while (byte - 0x30 <= 9) {
        size = size * 10 + byte - 0x30;
        byte = <u32>load<u8>(++p);
      }
      // An empty header block is sent on as a message without one.
      if (p - digits - 1 >= DIGITS_MAX || header > size || (hasHeader && header == 0)) break;
      if (header == 0) tail = digits;
      else hasHeader = 1;
    }
    if (load<u16>(p) != CRLF || p + 1 - at > lineMax) break;
    const next = p + 4 + size;
    if (size > sizeMax || next > end || load<u16>(next - 2) != CRLF) break;
    if (hasHeader && isTraced(p + 2, p + 2 + header)) break;
    // The receivers.
    let plan = find(sum, scope, key, length);
    if (plan == 0) {
      if (key != KEY) plan = findShared(sum, subject, length);
      if (plan == 0) break;
    }
    const flags = load<u32>(plan, PLAN_FLAGS);
    if (flags != 0) {
      if (hasHeader && (flags & REFUSES_HEADERS)) break;
      if (keepsReplies == 0 && flags & REFUSES_ECHO) break;
      if (hasReply && (flags & REFUSES_REPLY || (keepsReplies == 0 && flags & REFUSES_RECENT_REPLY))) break;
    }
    const targets = <u32>load<u16>(plan, PLAN_TARGETS);
    if ((flags & HAS_GROUPS) != 0 || tail != sizes) {
      const reply = key == KEY ? rest + MARK_BYTES : rest;
      const replied = key == KEY ? replyBytes : sizes - rest;
      if (!deliver(plan, subject, rest - subject, reply, replied, tail, next, size, hasHeader, except)) break;
    } else if (targets == 1) {
      if (!deliverToOne(plan, subject, rest, next, size, hasHeader, except)) break;
    } else if (!deliverWhole(plan, subject, rest, next, size, hasHeader, except)) break;
    messages++;
    bytes += <f64>size;
    at = next;
    if (targets > 1) {
      copied += (next - sizes) * targets;
      if (copied > FLUSH_BYTES && at - start > SEND_BYTES) break;
    }
  }
  store<u32>(RUN_NEEDS_FLUSH, copied > FLUSH_BYTES ? 1 : 0);
  store<u32>(RUN_MESSAGES, messages);
  store<f64>(RUN_PAYLOAD_BYTES, bytes);
  return at;
}

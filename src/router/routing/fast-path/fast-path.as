// The fast path's entry point. It reads a batch of messages from a connection's receive buffer and, if their
// receivers are cached, writes MSG, RMSG or LMSG lines to the receivers' output buffers. It stops at the
// first line that it cannot handle, and the slow path reads that line again from its first byte.
//
// fast-path.ts calls run(), and `bun run compile` builds the module.

import { find, findShared, seedOf } from "./cache-table";
import { deliver, deliverToOne, deliverWhole, MARK_BYTES } from "./deliver";
import {
  CHECKS_REPLY,
  HAS_GROUPS,
  HAS_SUBJECT,
  IS_METERED,
  IS_NEVER_SAMPLED,
  KEY,
  LINE_BYTES,
  LINE_COUNT,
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
  PLAN_FLAGS,
  PLAN_TARGETS,
  REFUSES_HEADERS,
  REFUSES_REPLY,
  REFUSES_SERVER_REPLY,
  RUN_MESSAGES,
  RUN_NEEDS_FLUSH,
  RUN_PAYLOAD_BYTES,
  SAMPLES_PER_BYTE,
} from "./layout";
import { readLines, writeKey } from "./lines";
import { lookAhead } from "./look-ahead";

export * from "./layout";
export { sight } from "./cache-table";
/** These functions are exported only to keep the compiler from inlining them, as it does with every function
 *  that has one caller. The loops are faster as separate functions, and without the code for rare cases. */
export { findShared } from "./cache-table";
export { deliver, deliverWhole } from "./deliver";
export { readLines, readNames, writeKey } from "./lines";
export { lookAhead } from "./look-ahead";

/** Returns 0 if the slow path would change the reply at the addresses [from, to), or would drop the message
 *  because of that reply. */
@external("host", "keepsReply")
declare function keepsReply(from: u32, to: u32): u32;

/** Reports the message in the line record `line` to the traffic meter, which counts it as `weight`
 *  messages. */
@external("host", "metered")
declare function metered(plan: u32, line: u32, reply: u32, replyBytes: u32, weight: f64): void;

const REFUSALS = REFUSES_REPLY | REFUSES_SERVER_REPLY | REFUSES_HEADERS;
/** The CR LF CR LF that ends a header block. */
const BLOCK_END: u32 = 0x0a0d0a0d;
/** `nats-tra`, `nats-sch`, `nats-con`, `nats-rol`, `nats-exp` and `nats-req` (the first eight bytes of header names) as
 *  64-bit words. CASE_BITS converts such a word to lower case. */
const NATS_TRA: u64 = 0x6172742d7374616e;
const NATS_SCH: u64 = 0x6863732d7374616e;
const NATS_CON: u64 = 0x6e6f632d7374616e;
const NATS_ROL: u64 = 0x6c6f722d7374616e;
const NATS_EXP: u64 = 0x7078652d7374616e;
const NATS_REQ: u64 = 0x7165722d7374616e;
const CASE_BITS: u64 = 0x2020202020202020;
/** The factor by which each batch of lines is larger than the previous batch. Batches start small because
 *  many runs stop at one of their first lines, which wastes the parsing of the rest of that batch. */
const GROWTH: u32 = 4;
/** run() stops after copying FLUSH_BYTES, provided that it has read at least SEND_BYTES of input. Stopping
 *  lets the output be flushed while it is still in the processor's cache, and frees its blocks for reuse. The
 *  minimum input ensures that each receiver gets enough to be worth a system call. */
const FLUSH_BYTES: u32 = 1 << 20;
const SEND_BYTES: u32 = 1 << 14;

/** Totals of the current run: bytes copied for messages with several receivers, and payload bytes. */
let copied: u32 = 0;
let payloadBytes: u32 = 0;
/** The state of the random generator that chooses samples, which is Knuth's MMIX linear congruential
 *  generator. */
let sampler: u64 = 1;
/** Countdown to the next sample. Each message subtracts its probability of being sampled. */
let untilSample: f64 = 1;

/** Many publishers send `Nats-Expected-…` headers, but only two of these need the slow path. They are
 *  recognized by the byte at these offsets: the `M` of `…-Last-Msg-Id`, and the last `-` of
 *  `…-Last-Subject-Sequence-Subject`. */
const LAST_ID_AT: u32 = 19;
const QUERY_AT: u32 = 35;
const LOWER_M: u32 = 0x6d;
const LOWER_N: u32 = 0x6e;
const HYPHEN: u32 = 0x2d;

/** Reports whether a header may act on other subjects, or for another account. Such messages take the slow
 *  path. It must return true for every header that src/protocol/subject-headers.ts counts, for the name of a
 *  trusted header anywhere in the block, and for every unterminated header block. */
// @ts-ignore: decorator
@inline
function mayNameSubject(line: u32): bool {
  const from = load<u32>(line, LINE_END) - 2 - load<u32>(line, LINE_SIZE);
  const end = from + load<u32>(line, LINE_HEADER_BYTES);
  if (end - from < 4 || load<u32>(end - 4) != BLOCK_END) return true;
  for (let at = from; at + 8 < end; at += 16) {
    // Finds each `n` with a hyphen four bytes later, as in `Nats-`.
    const letters = i8x16.eq(v128.or(v128.load(at), i8x16.splat(0x20)), i8x16.splat(<i8>LOWER_N));
    const hyphens = i8x16.eq(v128.load(at, 4), i8x16.splat(<i8>HYPHEN));
    for (let starts = <u32>i8x16.bitmask(v128.and(letters, hyphens)); starts != 0; starts &= starts - 1) {
      const name = at + ctz(starts);
      if (name + 8 > end) return false;
      const word = load<u64>(name) | CASE_BITS;
      if (word == NATS_TRA || word == NATS_SCH || word == NATS_CON || word == NATS_ROL) return true;
      if (word == NATS_REQ) return true;
      if (word != NATS_EXP) continue;
      if (name + LAST_ID_AT < end && (<u32>load<u8>(name + LAST_ID_AT) | 0x20) == LOWER_M) return true;
      if (name + QUERY_AT < end && <u32>load<u8>(name + QUERY_AT) == HYPHEN) return true;
    }
  }
  return false;
}

/** Forwards messages from `at` for as long as possible, and returns the position of the first message that it
 *  did not forward. One such call is a *run*.
 *
 *    - `prefix` is the length of the text at PREFIX with which each line begins, or 0 for PUB and HPUB.
 *    - `scope` is the source scope, which is part of the cache key.
 *    - `except` is the output buffer of a session that must not receive its own messages, or 0.
 *    - `headers` is 0 if the sender's messages have no headers, and 1 if they may, in which case the line
 *      begins with H. It is ALL_SIZES if every line includes a header size, which may be 0.
 *    - `sizeMax` and `lineMax` limit the size of a message and of its protocol line, in bytes. */
export function run(
  at: u32,
  end: u32,
  prefix: u32,
  scope: u32,
  except: u32,
  headers: u32,
  sizeMax: u32,
  lineMax: u32,
): u32 {
  const seed = seedOf(scope);
  const flushFrom = at + SEND_BYTES;
  let messages: u32 = 0;
  copied = payloadBytes = 0;
  for (let count: u32 = 1; ; count = min(count * GROWTH, LINE_COUNT)) {
    const full = LINES + count * LINE_BYTES;
    const last = readLines(full, at, end, prefix, seed, headers, sizeMax, lineMax);
    lookAhead(last);
    const done = deliverLines(last, scope, except, flushFrom);
    messages += (done - LINES) / LINE_BYTES;
    if (done > LINES) at = load<u32>(done - LINE_BYTES, LINE_END);
    if (done < full) break;
  }
  store<u32>(RUN_NEEDS_FLUSH, copied > FLUSH_BYTES ? 1 : 0);
  store<u32>(RUN_MESSAGES, messages);
  store<f64>(RUN_PAYLOAD_BYTES, <f64>payloadBytes);
  return at;
}

/** Delivers the messages of the line records from LINES to `last`, and returns the first record that it did
 *  not deliver. Exported only to prevent inlining. */
export function deliverLines(last: u32, scope: u32, except: u32, flushFrom: u32): u32 {
  let line = LINES;
  for (; line < last; line += LINE_BYTES) {
    const subject = load<u32>(line, LINE_SUBJECT);
    if (copied > FLUSH_BYTES && subject > flushFrom) break;
    const length = load<u32>(line, LINE_SUBJECT_BYTES);
    const namesBytes = load<u32>(line, LINE_NAMES_BYTES);
    const hasHeader = <u32>((load<u32>(line, LINE_FLAGS) & REFUSES_HEADERS) != 0);
    if (hasHeader && mayNameSubject(line)) break;
    const sum = load<u64>(line, LINE_HASH);
    const key = namesBytes == 0 ? subject : KEY;
    const keyBytes = namesBytes == 0 ? length : writeKey(line);
    let plan = find(sum, scope, key, keyBytes);
    if (plan == 0) {
      plan = findShared(sum, subject, length, key, keyBytes);
      if (plan == 0) break;
    }
    const planFlags = load<u32>(plan, PLAN_FLAGS);
    const flags = load<u32>(line, LINE_FLAGS);
    if (planFlags & flags & REFUSALS) break;
    const rest = subject + length + 1;
    const reply = namesBytes == 0 ? rest : rest + MARK_BYTES;
    const replyBytes = load<u32>(line, LINE_SIZES) - namesBytes - reply;
    const isChecked = flags & (REFUSES_SERVER_REPLY | (planFlags & CHECKS_REPLY));
    if (isChecked && !keepsReply(reply, reply + replyBytes - 1)) break;
    const targets = <u32>load<u16>(plan, PLAN_TARGETS);
    const next = load<u32>(line, LINE_END);
    const size = load<u32>(line, LINE_SIZE);
    if ((planFlags | flags) & HAS_GROUPS) {
      const copies = planFlags & HAS_SUBJECT ? 0 : length + 1;
      const tail = load<u32>(line, LINE_TAIL);
      if (!deliver(plan, subject, copies, reply, replyBytes, tail, next, size, hasHeader, except)) break;
    } else if (targets == 1) {
      if (!deliverToOne(plan, subject, rest, next, size, hasHeader, except)) break;
    } else if (!deliverWhole(plan, subject, rest, next, size, hasHeader, except)) break;
    if (planFlags & IS_METERED) meter(plan, planFlags, line, reply, replyBytes);
    payloadBytes += size;
    if (targets > 1) copied += (next - load<u32>(line, LINE_SIZES)) * targets;
  }
  return line;
}

/** Decides whether to report a message to the traffic meter. The probability is proportional to the message's
 *  size, and a reported message is weighted by the inverse of that probability. Source: Duffield, Lund and
 *  Thorup, "Learn More, Sample Less", IEEE Transactions on Information Theory, 2005 (threshold sampling). */
// @ts-ignore: decorator
@inline
function meter(plan: u32, planFlags: u32, line: u32, reply: u32, replyBytes: u32): void {
  const bytes = <i32>(load<u32>(line, LINE_SIZE) + load<u32>(line, LINE_SUBJECT_BYTES));
  const chance = <f64>bytes * load<f64>(SAMPLES_PER_BYTE);
  if (chance >= 1 || (planFlags & IS_NEVER_SAMPLED) != 0) {
    metered(plan, line, reply, replyBytes, 1);
    return;
  }
  untilSample -= chance;
  if (untilSample >= 0) return;
  let samples: f64 = 0;
  // The distance between samples is random, so that samples do not fall in step with a publisher that repeats
  // a sequence of messages.
  for (; untilSample < 0; samples++) {
    sampler = sampler * 6364136223846793005 + 1442695040888963407;
    untilSample += 0.5 + <f64>(<i32>(sampler >> 33)) / 2147483648.0;
  }
  metered(plan, line, reply, replyBytes, samples / chance);
}

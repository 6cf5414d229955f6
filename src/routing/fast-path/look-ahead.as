// Loads what the next messages need into the processor's cache. With many subjects, a message waits for its
// slot, then for its entry, then for its plan. Here the waits of several messages overlap. Nothing depends on
// the result: for a line that it misreads, it only loads the wrong memory.

import { hash, slotOf, slotsOf } from "./cache-table";
import { PIPE, PLUS } from "./deliver";
import {
  AHEAD,
  AHEAD_COUNT,
  ENTRY_KEY,
  ENTRY_LENGTH,
  ENTRY_PLAN,
  ENTRY_SUBJECT_COUNTER,
  HEAP_USED,
  KEY,
  RECENT,
  RECENT_COUNT,
  SLOT_ENTRY,
  TOUCHED,
} from "./layout";
import { keyBytes, readNames, wordEnd } from "./queue-list";

const H: u32 = 0x48;
const CR: i8 = 0x0d;
const PUB_BYTES: u32 = 4;
const CACHE_LINE: u32 = 64;
/** A heap up to this size stays in the processor's cache. */
const SMALL_BYTES: u32 = 1 << 16;
/** If this many of the subjects were recent, they are in the processor's cache, and the look-ahead skips
 *  PAUSE_BYTES of the input. */
const RECENT_MIN: u32 = 24;
const PAUSE_BYTES: u32 = 1 << 14;
/** It stops at a longer line, so that no input makes it slow. */
const LINE_BYTES_MAX: u32 = 512;
/** Larger sizes have more digits than the fast path reads. */
const SCALE_MAX: u32 = 10_000_000;

/** Reports whether looking ahead is worth its time. */
// @ts-ignore: decorator
@inline
export function isLarge(): bool {
  return load<u32>(HEAP_USED) > SMALL_BYTES;
}

/** Looks at the next lines from `at`, with `end` and `prefix` as in `run`. Returns the position after which
 *  to look again. */
export function lookAhead(at: u32, end: u32, prefix: u32, seed: u64): u32 {
  let last = AHEAD;
  while (last < AHEAD + AHEAD_COUNT * 8 && at + prefix + PUB_BYTES < end) {
    const subject = at + (prefix != 0 ? prefix : PUB_BYTES + <u32>(load<u8>(at) == H));
    const limit = min(end, subject + LINE_BYTES_MAX);
    const after = wordEnd(subject, limit);
    const lineEnd = lineEndFrom(after, limit);
    if (lineEnd >= limit) break;
    // Only within the line: readNames has no limit of its own.
    const mark = after < lineEnd ? <u32>load<u16>(after + 1) : 0;
    const isNamed = (mark == PIPE || mark == PLUS) && readNames(subject, after - subject, after + 1) != 0;
    store<u64>(last, isNamed ? hash(seed, KEY, keyBytes) : hash(seed, subject, after - subject));
    last += 8;
    at = lineEnd + sizeBefore(lineEnd) + 4;
  }
  if (countRecent(last) >= RECENT_MIN) return at + PAUSE_BYTES;
  touch(last);
  return at - 1;
}

/** Returns the position of the first CR from `p` on; at least `end` if there is none before. */
// @ts-ignore: decorator
@inline
function lineEndFrom(p: u32, end: u32): u32 {
  for (; p < end; p += 16) {
    const mask = i8x16.bitmask(i8x16.eq(v128.load(p), i8x16.splat(CR)));
    if (mask != 0) return p + ctz(mask);
  }
  return p;
}

/** Marks the hashes from AHEAD to `last` as recent. Returns how many of them were so already. */
// @ts-ignore: decorator
@inline
function countRecent(last: u32): u32 {
  let recent: u32 = 0;
  for (let at = AHEAD; at < last; at += 8) {
    const seen = RECENT + (load<u32>(at) & (RECENT_COUNT - 1)) * 2;
    recent += <u32>(load<u16>(seen) == load<u16>(at, 4));
    store<u16>(seen, load<u16>(at, 4));
  }
  return recent;
}

/** Returns the number that ends at `p`. In every kind of message line, the last word is the size. */
// @ts-ignore: decorator
@inline
function sizeBefore(p: u32): u32 {
  let size: u32 = 0;
  for (let at = p - 1, scale: u32 = 1; scale <= SCALE_MAX; at--, scale *= 10) {
    const digit = <u32>load<u8>(at) - 0x30;
    if (digit > 9) break;
    size += digit * scale;
  }
  return size;
}

/** Loads slots, entries and plans for the hashes from AHEAD to `last`. Each loop must be short, or the
 *  processor cannot begin the next load while one waits. */
// @ts-ignore: decorator
@inline
function touch(last: u32): void {
  let any: u32 = 0;
  for (let at = AHEAD; at < last; at += 8) any |= load<u32>(slotsOf(load<u64>(at)));
  let entries = AHEAD;
  for (let at = AHEAD; at < last; at += 8) {
    const slot = slotOf(load<u64>(at));
    const entry = slot == 0 ? 0 : load<u32>(slot, SLOT_ENTRY);
    store<u32>(entries, entry);
    entries += entry == 0 ? 0 : 4;
  }
  for (let at = AHEAD; at < entries; at += 4) {
    const entry = load<u32>(at);
    const plan = load<u32>(entry, ENTRY_PLAN);
    const keyEnd = entry + ENTRY_KEY + load<u32>(entry, ENTRY_LENGTH);
    any |= load<u32>(plan) | load<u32>(plan + CACHE_LINE) | <u32>load<u8>(keyEnd - 1);
    any |= load<u32>(load<u32>(entry, ENTRY_SUBJECT_COUNTER));
  }
  store<u32>(TOUCHED, any);
}

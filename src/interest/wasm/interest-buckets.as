// A hash table from 32-bit hashes to addresses, which uses linear hashing. An insert splits at most one
// bucket and a removal merges at most two, so the table resizes gradually and never pauses to rehash. The
// entries are called nodes here, but the same code also indexes groups and cost counters.
//
// With millions of entries, most memory accesses miss the CPU cache. A bucket is therefore one cache line
// that holds both the hashes and the addresses. A lookup reads only the bucket and the matching node, and a
// split reads no nodes at all.

import { free, get, set, take } from "./interest-pages";

/** A bucket is a chain of blocks. Each block holds ENTRIES hashes, the same number of node addresses, the
 *  address of the next (overflow) block, and the number of entries in use. */
const ENTRIES: u32 = 7;
const OVERFLOW: u32 = 14;
const COUNT: u32 = 15;
const BLOCK_LOG: u32 = 4;
const BLOCK_WORDS: u32 = 1 << BLOCK_LOG;

/** Buckets are allocated in sections of SECTION_BUCKETS. Each section is one slot from the allocator. */
const SECTION_LOG: u32 = 10;
const SECTION_BUCKETS: u32 = 1 << SECTION_LOG;
const SECTION_MASK: u32 = SECTION_BUCKETS - 1;

/** Byte offsets in a table: the number of buckets, the number of nodes, the hash mask at the start of the
 *  current round of splits (a power of two minus one), and the addresses of the sections. */
const BUCKETS: u32 = 0;
const NODES: u32 = 4;
const MASK: u32 = 8;
const SECTIONS: u32 = 16;

/** The minimum number of buckets. It must be a power of two, and at most SECTION_BUCKETS. */
const BUCKETS_MIN: u32 = 16;
/** A bucket is split when the average number of nodes per bucket exceeds LOAD_TWICE / 2. The value comes from
 *  the store's benchmark: a higher one costs time in overflow blocks, and a lower one costs memory. */
const LOAD_TWICE: u32 = 9;

export function openTable(table: u32): void {
  store<u32>(table, BUCKETS_MIN, BUCKETS);
  store<u32>(table, BUCKETS_MIN - 1, MASK);
  for (let bucket: u32 = 0; bucket < BUCKETS_MIN; bucket++) openBucket(table, bucket);
}

/** Prefetches a hash's bucket into the CPU cache by reading from it. The result has no meaning. */
// @ts-ignore: decorator
@inline
export function touch(table: u32, hash: u32): u32 {
  return get(blockFor(table, hash));
}

/** The position at which nextNode() continues. */
let block: u32 = 0;
let entry: u32 = 0;

/** Returns the first node with this hash, or 0. Several nodes may have the same hash. */
// @ts-ignore: decorator
@inline
export function firstNode(table: u32, hash: u32): u32 {
  block = blockFor(table, hash);
  entry = 0;
  return nextNode(hash);
}

/** Returns the next node with the hash of the last firstNode() call, or 0. */
export function nextNode(hash: u32): u32 {
  let at = block;
  let i = entry;
  while (at != 0) {
    const count = get(at + COUNT);
    for (; i < count; i++) {
      if (get(at + i) != hash) continue;
      block = at;
      entry = i + 1;
      return get(at + i + ENTRIES);
    }
    at = get(at + OVERFLOW);
    i = 0;
  }
  return 0;
}

export function insertNode(table: u32, hash: u32, node: u32): void {
  put(blockFor(table, hash), hash, node);
  const nodes = load<u32>(table, NODES) + 1;
  store<u32>(table, nodes, NODES);
  if (nodes * 2 > load<u32>(table, BUCKETS) * LOAD_TWICE) split(table);
}

/** Removes a node, which must be in the table. */
export function removeNode(table: u32, hash: u32, node: u32): void {
  let before: u32 = 0;
  let at = blockFor(table, hash);
  let i = placeIn(at, node);
  while (i == ENTRIES) {
    before = at;
    at = get(at + OVERFLOW);
    i = placeIn(at, node);
  }
  const last = get(at + COUNT) - 1;
  set(at + i, get(at + last));
  set(at + i + ENTRIES, get(at + last + ENTRIES));
  set(at + COUNT, last);
  if (last == 0 && before != 0) {
    set(before + OVERFLOW, get(at + OVERFLOW));
    free(at);
  }
  const nodes = load<u32>(table, NODES) - 1;
  store<u32>(table, nodes, NODES);
  const buckets = load<u32>(table, BUCKETS);
  if (nodes * 4 < buckets * LOAD_TWICE && buckets > BUCKETS_MIN) join(table);
}

/** Returns the index of a node in a block, or ENTRIES when it is not there. */
function placeIn(at: u32, node: u32): u32 {
  const count = get(at + COUNT);
  for (let i: u32 = 0; i < count; i++) if (get(at + i + ENTRIES) == node) return i;
  return ENTRIES;
}

// @ts-ignore: decorator
@inline
function blockFor(table: u32, hash: u32): u32 {
  const mask = load<u32>(table, MASK);
  const bucket = hash & (mask * 2 + 1);
  return blockOf(table, bucket < load<u32>(table, BUCKETS) ? bucket : bucket & mask);
}

// @ts-ignore: decorator
@inline
function blockOf(table: u32, bucket: u32): u32 {
  const section = load<u32>(table + ((bucket >> SECTION_LOG) << 2), SECTIONS);
  return section + ((bucket & SECTION_MASK) << BLOCK_LOG);
}

function put(first: u32, hash: u32, node: u32): void {
  let at = first;
  let count = get(at + COUNT);
  while (count == ENTRIES) {
    let next = get(at + OVERFLOW);
    if (next == 0) {
      next = take(BLOCK_WORDS);
      set(at + OVERFLOW, next);
      empty(next);
    }
    at = next;
    count = get(at + COUNT);
  }
  set(at + count, hash);
  set(at + count + ENTRIES, node);
  set(at + COUNT, count + 1);
}

/** Splits the next bucket of this round. Entries whose hash has the next higher bit set move to a new bucket,
 *  and the remaining entries are compacted. */
function split(table: u32): void {
  const added = load<u32>(table, BUCKETS);
  const bit = load<u32>(table, MASK) + 1;
  const parent = blockOf(table, added - bit);
  const fresh = openBucket(table, added);
  let to = parent;
  let kept: u32 = 0;
  for (let at = parent; at != 0; at = get(at + OVERFLOW)) {
    const count = get(at + COUNT);
    for (let i: u32 = 0; i < count; i++) {
      const hash = get(at + i);
      const node = get(at + i + ENTRIES);
      if ((hash & bit) != 0) {
        put(fresh, hash, node);
        continue;
      }
      if (kept == ENTRIES) {
        set(to + COUNT, kept);
        to = get(to + OVERFLOW);
        kept = 0;
      }
      set(to + kept, hash);
      set(to + kept + ENTRIES, node);
      kept++;
    }
  }
  set(to + COUNT, kept);
  freeBehind(to);
  store<u32>(table, added + 1, BUCKETS);
  if (added + 1 == bit * 2) store<u32>(table, bit * 2 - 1, MASK);
}

/** Reverts the last split. */
function join(table: u32): void {
  const last = load<u32>(table, BUCKETS) - 1;
  if (last == load<u32>(table, MASK)) store<u32>(table, last >> 1, MASK);
  store<u32>(table, last, BUCKETS);
  const parent = blockOf(table, last - load<u32>(table, MASK) - 1);
  const gone = blockOf(table, last);
  for (let at = gone; at != 0; at = get(at + OVERFLOW)) {
    const count = get(at + COUNT);
    for (let i: u32 = 0; i < count; i++) put(parent, get(at + i), get(at + i + ENTRIES));
  }
  freeBehind(gone);
  if ((last & SECTION_MASK) == 0) free(gone);
}

/** Adds an empty bucket, allocating its section if necessary, and returns its address. */
function openBucket(table: u32, bucket: u32): u32 {
  if ((bucket & SECTION_MASK) == 0) {
    store<u32>(table + ((bucket >> SECTION_LOG) << 2), take(SECTION_BUCKETS * BLOCK_WORDS), SECTIONS);
  }
  const at = blockOf(table, bucket);
  empty(at);
  return at;
}

function empty(at: u32): void {
  set(at + OVERFLOW, 0);
  set(at + COUNT, 0);
}

/** Frees the overflow blocks after this block. */
function freeBehind(first: u32): void {
  let at = get(first + OVERFLOW);
  set(first + OVERFLOW, 0);
  while (at != 0) {
    const next = get(at + OVERFLOW);
    free(at);
    at = next;
  }
}

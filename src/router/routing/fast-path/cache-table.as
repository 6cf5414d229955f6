// Looks up the cached receivers of a subject. A hash table slot holds a tag (32 bits of the subject's hash)
// and the address of an entry. The entry points to a plan, which many subjects may share.
//
// The first message to a subject stores only the tag, preferably in a slot that has no entry, so subjects
// that never repeat do not evict cached subjects. cache-table.ts adds the entries.

import {
  CACHED,
  ENTRY_ACCOUNT_COUNTER,
  ENTRY_KEY,
  ENTRY_LENGTH,
  ENTRY_PLAN,
  ENTRY_SCOPE,
  ENTRY_SUBJECT_COUNTER,
  ENTRY_VERSION,
  GENERATIONS,
  SEED,
  SLOT_BYTES,
  SLOT_ENTRY,
  TABLE,
  TABLE_SLOTS,
  UNSEEN,
  WAYS,
} from "./layout";

/** Returns the plan that this subject can share with other subjects that have the same receivers, or 0 if the
 *  slow path is needed. The key is the subject followed by any queue groups. `slot` is the key's slot in the
 *  table, or 0 if it has none yet. */
@external("host", "share")
declare function share(subject: u32, subjectBytes: u32, key: u32, keyBytes: u32, slot: u32): u32;

/** The index within a bucket at which mark() starts to search for a slot to replace. It rotates. */
let turn: u32 = 0;

const MIX: u64 = 0x9e3779b97f4a7c15;

// @ts-ignore: decorator
@inline
function mixed(hash: u64, word: u64): u64 {
  const product = (hash ^ word) * MIX;
  return product ^ (product >> 29);
}

// @ts-ignore: decorator
@inline
function tailOf(at: u32, left: u32): u64 {
  return load<u64>(at) & ((<u64>1 << (left << 3)) - 1);
}

/** Returns the hash seed for a scope, which is the number in a cache key that stands for the sender. See
 *  SourceScope in fast-path.ts. */
// @ts-ignore: decorator
@inline
export function seedOf(scope: u32): u64 {
  return (<u64>scope + load<u64>(SEED)) * MIX;
}

/** Hashes a cache key eight bytes at a time. The last word may overlap the previous one. */
// @ts-ignore: decorator
@inline
export function hash(seed: u64, from: u32, length: u32): u64 {
  let sum = seed;
  if (length < 8) sum = mixed(sum, tailOf(from, length));
  else {
    const last = from + length - 8;
    for (let at = from; at < last; at += 8) sum = mixed(sum, load<u64>(at));
    sum = mixed(sum, load<u64>(last));
  }
  // Without this multiplication, the last two bytes of a word would change only three bits of the bucket's
  // number.
  sum = (sum + length) * MIX;
  return sum ^ (sum >> 32);
}

/** Returns the first slot of the hash's bucket. */
// @ts-ignore: decorator
@inline
export function slotsOf(sum: u64): u32 {
  return TABLE + (<u32>sum & (TABLE_SLOTS / WAYS - 1)) * (WAYS * SLOT_BYTES);
}

/** Returns the slot that holds the hash's tag, or 0. A bucket has each tag at most once. */
// @ts-ignore: decorator
@inline
export function slotOf(sum: u64): u32 {
  let slot = slotsOf(sum);
  const end = slot + WAYS * SLOT_BYTES;
  do {
    if (load<u32>(slot) == <u32>(sum >> 32)) return slot;
    slot += SLOT_BYTES;
  } while (slot < end);
  return 0;
}

/** Reports whether the receivers in the entry are up to date. src/interest/generation.ts has the same rule
 *  and explains it. */
// @ts-ignore: decorator
@inline
function isCurrent(entry: u32): bool {
  const version =
    load<u32>(GENERATIONS) +
    load<u32>(load<u32>(entry, ENTRY_ACCOUNT_COUNTER)) +
    load<u32>(load<u32>(entry, ENTRY_SUBJECT_COUNTER));
  return version == load<u32>(entry, ENTRY_VERSION);
}

/** Reports whether the entry belongs to this subject and is up to date. */
// @ts-ignore: decorator
@inline
function isFor(entry: u32, scope: u32, from: u32, length: u32): bool {
  if (load<u32>(entry, ENTRY_SCOPE) != scope) return false;
  if (load<u32>(entry, ENTRY_LENGTH) != length) return false;
  if (!isCurrent(entry)) return false;
  return isSame(entry + ENTRY_KEY, from, length);
}

/** Reports whether two strings of `length` bytes are equal. */
// @ts-ignore: decorator
@inline
export function isSame(one: u32, other: u32, length: u32): bool {
  for (let at: u32 = 0; ; at += 16) {
    const differs = i8x16.bitmask(i8x16.ne(v128.load(one + at), v128.load(other + at)));
    if (differs != 0) return at + ctz(differs) >= length;
    if (at + 16 >= length) break;
  }
  return true;
}

/** Returns the plan of a subject whose entry is up to date, or 0. */
// @ts-ignore: decorator
@inline
export function find(sum: u64, scope: u32, from: u32, length: u32): u32 {
  const slot = slotOf(sum);
  if (slot == 0) return 0;
  const entry = load<u32>(slot, SLOT_ENTRY);
  return entry != 0 && isFor(entry, scope, from, length) ? load<u32>(entry, ENTRY_PLAN) : 0;
}

/** For a subject that is not cached, returns the plan of other subjects with the same receivers, or 0 if
 *  there is none. Sharing plans matters because a subscriber to `orders.>` may receive a million subjects,
 *  and because each request has its own reply subject. */
export function findShared(sum: u64, subject: u32, subjectBytes: u32, key: u32, keyBytes: u32): u32 {
  const slot = slotOf(sum);
  const plan = share(subject, subjectBytes, key, keyBytes, slot);
  if (plan != 0 && slot == 0) mark(sum);
  return plan;
}

/** Records that the slow path has seen a message with this key. Returns UNSEEN the first time, and CACHED if
 *  the key's entry is up to date. Otherwise it returns the slot in which the caller may store an entry. */
export function sight(scope: u32, from: u32, length: u32): u32 {
  const sum = hash(seedOf(scope), from, length);
  const slot = slotOf(sum);
  if (slot != 0) return find(sum, scope, from, length) == 0 ? slot : CACHED;
  mark(sum);
  return UNSEEN;
}

/** Stores a new subject's tag in the first empty slot, or else in a slot without an entry. If all slots in
 *  the bucket have entries, one entry is evicted. Later new subjects then reuse its slot, and evict no
 *  further entries. */
function mark(sum: u64): void {
  const first = slotsOf(sum);
  let slot = first;
  // Slots are filled in order and never emptied singly, so the bucket has an empty slot if its last one is
  // empty.
  if (load<u64>(first + (WAYS - 1) * SLOT_BYTES) == 0) {
    while (load<u64>(slot) != 0) slot += SLOT_BYTES;
  } else {
    turn++;
    for (let i: u32 = 0; i < WAYS; i++) {
      slot = first + ((turn + i) & (WAYS - 1)) * SLOT_BYTES;
      if (load<u32>(slot, SLOT_ENTRY) == 0) break;
    }
  }
  store<u64>(slot, sum >> 32);
}

// Caches the receivers of each subject, so that most messages need no match against the interest store. The
// table has a fixed size and is two-way set-associative: a subject's hash selects a set of two slots, and a
// new entry replaces an older entry in that set.
//
// Lookups reuse the hash that the protocol scanner computed, and compare the whole subject before reporting a
// hit. Entries are not removed when interest changes; generation.ts explains how they become outdated.

import { rangeEquals } from "../lib/bytes.ts";
import { CACHED_GROUPS_MAX } from "../lib/limits.ts";
import type { Generations } from "./generation.ts";

/** Subjects up to this length are stored in the table itself. Longer subjects are copied to separate
 *  arrays. */
const INLINE_BYTES = 64;
/** Subjects longer than this may use only the first LONG_SLOTS slots, which bounds the memory for their
 *  copies. */
const LONG_BYTES = 512;
const LONG_SLOTS = 256;
const WAYS = 2;
/** Each slot has SLOT_WORDS words in #meta, at the following offsets. */
const SLOT_WORDS = 6;
const HASH = 0;
const KEY = 1;
const LENGTH = 2;
const VERSION = 3;
const COUNTER = 4;
const WEIGHT = 5;
/** The length of an emptied slot, which no lookup matches. */
const NO_SUBJECT = -1;
/** An entry's key is the account id, followed by this many bits for the kind of connection that the message
 *  came from. */
const SOURCE_BITS = 2;
/** How many slots releaseOutdated() examines before it yields. */
const SLOTS_AT_ONCE = 4_096;

/** Maps an account, a source and a subject to a value of type T. The source is the kind of connection that
 *  the message came from, as a number from 0 to 3. */
export class InterestCache<T> {
  readonly #meta: Int32Array;
  readonly #subjects: Uint8Array;
  readonly #long: (Uint8Array | undefined)[];
  readonly #values: (T | undefined)[];
  readonly #mask: number;
  readonly #longMask: number;
  /** Which slot of a full set is overwritten next. */
  #nextWay = 0;
  /** The total weight of all values, and the slot that eviction examined last. */
  #weight = 0;
  #evicted = 0;

  /** `slots` must be a power of two. */
  constructor(
    slots: number,
    private readonly generations: Generations,
  ) {
    this.#meta = new Int32Array(slots * SLOT_WORDS);
    this.#subjects = new Uint8Array(slots * INLINE_BYTES);
    this.#long = new Array<Uint8Array | undefined>(slots).fill(undefined);
    this.#values = new Array<T | undefined>(slots).fill(undefined);
    this.#mask = slots / WAYS - 1;
    this.#longMask = Math.min(slots, LONG_SLOTS) / WAYS - 1;
  }

  /** @hot Returns the value for the subject buf[from, to), or undefined if it is missing or outdated. */
  find(
    account: number,
    source: number,
    hash: number,
    buf: Uint8Array,
    from: number,
    to: number,
  ): T | undefined {
    const meta = this.#meta;
    const key = (account << SOURCE_BITS) | source;
    const first = this.#first(hash, to - from);
    for (let slot = first; slot < first + WAYS; slot++) {
      const at = slot * SLOT_WORDS;
      if (meta[at + HASH] !== hash || meta[at + KEY] !== key || meta[at + LENGTH] !== to - from) continue;
      if (this.#isCurrent(at) && this.#holds(slot, buf, from, to)) return this.#values[slot];
    }
    return undefined;
  }

  /** Stores a value, and copies the subject's bytes. `weight` measures the size of an unusually large value,
   *  and is 0 for all others. Large values are evicted while their total weight exceeds CACHED_GROUPS_MAX. */
  put(
    account: number,
    source: number,
    hash: number,
    buf: Uint8Array,
    from: number,
    to: number,
    value: T,
    weight = 0,
  ): void {
    const key = (account << SOURCE_BITS) | source;
    const slot = this.#victim(this.#first(hash, to - from));
    const meta = this.#meta;
    const at = slot * SLOT_WORDS;
    meta[at + HASH] = hash;
    meta[at + KEY] = key;
    meta[at + LENGTH] = to - from;
    meta[at + COUNTER] = this.generations.counterOf(account, hash, buf, from, to);
    meta[at + VERSION] = this.generations.ofSubject(account, meta[at + COUNTER]!);
    this.#values[slot] = value;
    // Allocates only for a long subject.
    this.#long[slot] = to - from > INLINE_BYTES ? buf.slice(from, to) : undefined;
    if (to - from <= INLINE_BYTES)
      for (let i = from; i < to; i++) this.#subjects[slot * INLINE_BYTES + (i - from)] = buf[i]!;
    this.#weight += weight - meta[at + WEIGHT]!;
    meta[at + WEIGHT] = weight;
    while (this.#weight > CACHED_GROUPS_MAX) this.#evictNext();
  }

  /** Advances to the next slot, and empties it if it holds a large value (one whose weight is above 0). */
  #evictNext(): void {
    this.#evicted = (this.#evicted + 1) % this.#values.length;
    if (this.#meta[this.#evicted * SLOT_WORDS + WEIGHT] !== 0) this.#evict(this.#evicted);
  }

  #evict(slot: number): void {
    const at = slot * SLOT_WORDS;
    this.#weight -= this.#meta[at + WEIGHT]!;
    this.#meta[at + WEIGHT] = 0;
    this.#meta[at + LENGTH] = NO_SUBJECT;
    this.#values[slot] = this.#long[slot] = undefined;
  }

  /** Empties the slots whose values are outdated, so that they can be garbage collected. It yields regularly
   *  to let other work run. */
  *releaseOutdated(): Generator<void, void> {
    for (let first = 0; first < this.#values.length; first += SLOTS_AT_ONCE) {
      this.#releaseOutdated(first, Math.min(first + SLOTS_AT_ONCE, this.#values.length));
      yield;
    }
  }

  #releaseOutdated(first: number, end: number): void {
    for (let slot = first; slot < end; slot++)
      if (this.#values[slot] !== undefined && !this.#isCurrent(slot * SLOT_WORDS)) this.#evict(slot);
  }

  /** The total weight of the values, including outdated ones. */
  get weight(): number {
    return this.#weight;
  }

  /** The number of values, including outdated ones. */
  get count(): number {
    return this.#values.reduce((count, value) => count + (value === undefined ? 0 : 1), 0);
  }

  /** @hot Returns the first slot of the set for a subject with this hash and length. */
  #first(hash: number, length: number): number {
    return (mix(hash) & (length > LONG_BYTES ? this.#longMask : this.#mask)) * WAYS;
  }

  /** Chooses the slot to overwrite in a set. An empty or outdated slot is preferred; otherwise the two slots
   *  take turns. */
  #victim(first: number): number {
    for (let slot = first; slot < first + WAYS; slot++) {
      if (this.#values[slot] === undefined || !this.#isCurrent(slot * SLOT_WORDS)) return slot;
    }
    this.#nextWay = (this.#nextWay + 1) % WAYS;
    return first + this.#nextWay;
  }

  /** @hot */
  #isCurrent(at: number): boolean {
    const meta = this.#meta;
    return (
      meta[at + VERSION] === this.generations.ofSubject(meta[at + KEY]! >>> SOURCE_BITS, meta[at + COUNTER]!)
    );
  }

  /** @hot */
  #holds(slot: number, buf: Uint8Array, from: number, to: number): boolean {
    if (to - from > INLINE_BYTES) return rangeEquals(buf, from, to, this.#long[slot]!);
    const subjects = this.#subjects;
    let at = slot * INLINE_BYTES;
    for (let i = from; i < to; i++) if (subjects[at++] !== buf[i]) return false;
    return true;
  }
}

/** Folds the high bits into the low bits, which on their own depend little on the subject's last bytes. */
function mix(hash: number): number {
  return hash ^ (hash >>> 15);
}

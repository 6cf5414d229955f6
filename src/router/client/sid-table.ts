// Looks up one client's subscriptions by their sid. Clients subscribe and unsubscribe often, so a short sid
// is stored as two integers, which needs no allocation for text or bytes.

import { rangeEquals } from "../../lib/bytes.ts";
import { keyedHash } from "../../lib/keyed-hash.ts";
import type { ClientSession } from "./session.ts";
import { Subscription, type SubscriptionTable } from "./subscriptions.ts";

/** Longer sids are kept as bytes. */
const PACKED_BYTES = 8;
const SLOTS_MIN = 8;
/** values() sorts at most this many ids. Sorting more would delay messages by milliseconds. */
const SORTED_MAX = 20_000;

/** A hash table with linear probing: a subscription is in the slot of its hash or in a later one, with no
 *  empty slot in between. */
export class SidTable {
  size = 0;
  /** How often takeAll() has been called. The subscriptions of earlier epochs have ended. */
  epoch = 0;
  /** The hash of the sid that was last passed to find(), and its last eight bytes in two words. */
  #hash = 0;
  #high = 0;
  #low = 0;
  /** Two words for each slot: the hash of a sid, and the id of its subscription or 0. */
  #slots = new Int32Array(SLOTS_MIN * 2);

  /** `seed` is the key of the hash. Clients do not know it, and so cannot choose sids that collide. */
  constructor(
    private readonly all: SubscriptionTable,
    private readonly seed: number,
  ) {}

  /** @hot Returns the subscription with the sid buf[from, to), which is not empty. */
  find(buf: Uint8Array, from: number, to: number): Subscription | undefined {
    const hash = keyedHash(this.seed, ~this.seed, buf, from, to);
    let high = 0;
    let low = 0;
    for (let i = Math.max(from, to - PACKED_BYTES); i < to; i++) {
      high = (high << 8) | (low >>> 24);
      low = (low << 8) | buf[i]!;
    }
    this.#hash = hash;
    this.#high = high;
    this.#low = low;
    const slots = this.#slots;
    const mask = slots.length - 1;
    for (let at = (hash << 1) & mask; slots[at + 1] !== 0; at = (at + 2) & mask) {
      if (slots[at] !== hash) continue;
      const found = this.all.get(slots[at + 1]!)!;
      if (found.sidHigh !== high || found.sidLow !== low || found.sidLength !== to - from) continue;
      if (found.longSid === null || rangeEquals(buf, from, to, found.longSid)) return found;
    }
    return undefined;
  }

  /** Makes a subscription, without adding it to the table. Call it right after find() has returned nothing
   *  for the same sid: it reuses the hash and the words that find() computed. */
  make(session: ClientSession, buf: Uint8Array, from: number, to: number, queue: number): Subscription {
    const bytes = to - from > PACKED_BYTES ? buf.slice(from, to) : null;
    return new Subscription(session, this.#hash, to - from, this.#high, this.#low, bytes, queue, this.epoch);
  }

  /** Adds a subscription whose id is already assigned. Its sid must not be in the table yet. */
  add({ sidHash, id }: Subscription): void {
    if (++this.size * 4 > this.#slots.length) this.#grow();
    put(this.#slots, sidHash, id);
  }

  /** Removes a subscription. Returns false if it is not in the table. */
  delete(subscription: Subscription): boolean {
    const slots = this.#slots;
    const mask = slots.length - 1;
    let gap = this.#slotOf(subscription);
    if (gap < 0) return false;
    for (let at = (gap + 2) & mask; slots[at + 1] !== 0; at = (at + 2) & mask) {
      // Move later entries into the gap, but never to a slot before the slot of their hash.
      if (((at - (slots[at]! << 1)) & mask) < ((at - gap) & mask)) continue;
      slots[gap] = slots[at]!;
      slots[gap + 1] = slots[at + 1]!;
      gap = at;
    }
    slots[gap + 1] = 0;
    if (--this.size === 0 && slots.length > SLOTS_MIN * 2) this.clear();
    return true;
  }

  /** Yields the subscriptions that are in the table when the iteration starts, except those removed
   *  meanwhile. The oldest come first unless ids were reused. With more than SORTED_MAX, the order is
   *  arbitrary. */
  *values(): Generator<Subscription> {
    const ids = this.#ids();
    if (ids.length <= SORTED_MAX) ids.sort();
    for (const id of ids) {
      const subscription = this.all.get(id);
      // The id of a removed subscription may belong to another client by now.
      if (subscription !== undefined && this.#slotOf(subscription) >= 0) yield subscription;
    }
  }

  /** Returns the position of the subscription's slot, or -1 if it is not in the table. */
  #slotOf({ sidHash, id }: Subscription): number {
    const slots = this.#slots;
    const mask = slots.length - 1;
    let at = (sidHash << 1) & mask;
    for (; slots[at + 1] !== id; at = (at + 2) & mask) if (slots[at + 1] === 0) return -1;
    return at;
  }

  #ids(): Int32Array {
    const slots = this.#slots;
    const ids = new Int32Array(this.size);
    let count = 0;
    for (let at = 1; at < slots.length; at += 2) if (slots[at] !== 0) ids[count++] = slots[at]!;
    return ids;
  }

  /** Empties the table immediately, and returns an iterator over its former slots. An empty slot yields
   *  undefined. */
  takeAll(): Iterator<Subscription | undefined> {
    const slots = this.#slots;
    this.clear();
    this.epoch++;
    return this.#in(slots);
  }

  *#in(slots: Int32Array): Generator<Subscription | undefined> {
    for (let at = 1; at < slots.length; at += 2) yield this.all.get(slots[at]!);
  }

  clear(): void {
    this.size = 0;
    this.#slots = new Int32Array(SLOTS_MIN * 2);
  }

  #grow(): void {
    const old = this.#slots;
    this.#slots = new Int32Array(old.length * 2);
    for (let at = 0; at < old.length; at += 2)
      if (old[at + 1] !== 0) put(this.#slots, old[at]!, old[at + 1]!);
  }
}

function put(slots: Int32Array, hash: number, id: number): void {
  const mask = slots.length - 1;
  let at = (hash << 1) & mask;
  while (slots[at + 1] !== 0) at = (at + 2) & mask;
  slots[at] = hash;
  slots[at + 1] = id;
}

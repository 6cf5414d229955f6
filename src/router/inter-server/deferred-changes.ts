// The changes of one account's interest that a peer has not been sent yet. Only the net change of each
// subscription is kept, so the memory does not depend on how often the subscriptions change.
//
// The changes are taken in *batches*. A batch is the difference between the interest at two moments, and its
// additions come before its withdrawals. So if one subscription replaces another that overlaps it, the peer
// never has neither.

import type { NameTable } from "../../lib/intern.ts";

/** Estimated memory in bytes of a change and its entry in a map, without its text. */
const CHANGE_BYTES = 200;

/** What a peer counts as one subscription. */
export interface ChangedInterest {
  /** A Latin-1 string, with one character per byte. */
  readonly pattern: string;
  /** 0 for plain interest. */
  readonly queue: number;
  /** The leaf nodes' cluster on a route, and otherwise null. */
  readonly origin: string | null;
}

export interface DeferredChange extends ChangedInterest {
  /** Whether the interest existed before the first of the changes that this one combines. */
  readonly didExist: boolean;
  /** Whether any of those changes ended the interest. */
  didEnd: boolean;
  /** The latest weight; 0 withdraws the interest. */
  weight: number;
}

class Batch {
  readonly additions = new Map<string, DeferredChange>();
  readonly withdrawals = new Map<string, DeferredChange>();

  get size(): number {
    return this.additions.size + this.withdrawals.size;
  }

  get(key: string): DeferredChange | undefined {
    return this.additions.get(key) ?? this.withdrawals.get(key);
  }

  delete(key: string): void {
    if (!this.additions.delete(key)) this.withdrawals.delete(key);
  }

  *entries(): Generator<[string, DeferredChange], undefined> {
    yield* this.additions;
    yield* this.withdrawals;
  }
}

export class DeferredChanges {
  /** Estimated memory in bytes. */
  heldBytes = 0;
  /** The batch that is being taken, and the batch that collects new changes meanwhile. */
  #current = new Batch();
  #next = new Batch();
  #untaken = this.#current.entries();

  /** Each change holds the id of its queue group in `queues`, so that no other name gets that id. */
  constructor(private readonly queues: Pick<NameTable, "hold" | "release">) {}

  /** The part of `heldBytes` that writing the changes as lines would save. */
  get overheadBytes(): number {
    return (this.#current.size + this.#next.size) * CHANGE_BYTES;
  }

  /** Records a new weight. `didExist` says whether the weight was above 0 before. */
  add(interest: ChangedInterest, didExist: boolean, weight: number): void {
    const key = keyOf(interest);
    const batch = this.#next;
    let change = batch.get(key);
    if (change === undefined) {
      // A substring shares the memory of its string, so the pattern is stored only once.
      const pattern = key.slice(0, interest.pattern.length);
      change = { pattern, queue: interest.queue, origin: interest.origin, didExist, didEnd: false, weight };
      this.heldBytes += bytesOfChange(key);
      if (change.queue !== 0) this.queues.hold(change.queue);
    }
    change.weight = weight;
    change.didEnd ||= weight === 0;
    batch.delete(key);
    if (weight > 0) batch.additions.set(key, change);
    else if (change.didExist) batch.withdrawals.set(key, change);
    else this.#release(key, change);
  }

  /** Whether the interest existed before its deferred changes. Returns undefined if it has none. */
  didExist(interest: ChangedInterest): boolean | undefined {
    const key = keyOf(interest);
    return (this.#current.get(key) ?? this.#next.get(key))?.didExist;
  }

  /** Removes the next change and passes it to `use`. Returns false if there is none. */
  take(use: (change: DeferredChange) => void): boolean {
    const entry = this.#untaken.next().value ?? this.#beginBatch();
    if (entry === undefined) return false;
    const [key, change] = entry;
    this.#current.delete(key);
    use(change);
    this.#release(key, change);
    return true;
  }

  clear(): void {
    while (this.take(() => {}));
  }

  /** Returns the first entry of the next batch. */
  #beginBatch(): [string, DeferredChange] | undefined {
    [this.#current, this.#next] = [this.#next, this.#current];
    this.#untaken = this.#current.entries();
    return this.#untaken.next().value;
  }

  #release(key: string, { queue }: DeferredChange): void {
    this.heldBytes -= bytesOfChange(key);
    if (queue !== 0) this.queues.release(queue);
  }
}

/** A pattern has no spaces, so different subscriptions have different keys. */
function keyOf({ pattern, queue, origin }: ChangedInterest): string {
  return origin === null ? `${pattern} ${queue}` : `${pattern} ${queue} ${origin}`;
}

function bytesOfChange(key: string): number {
  return CHANGE_BYTES + key.length;
}

// Defines a client's subscription, and the table that holds the subscriptions of all clients.

import type { InterestStore } from "../../interest/store.ts";
import { copyBytes, textOf } from "../../lib/bytes.ts";
import type { ClientSession } from "./session.ts";

export class Subscription {
  /** The index in the subscription table, which is also the tag of its interest row. It is 0 until added. */
  id = 0;
  /** Its interest row; 0 after it is removed. */
  row = 0;
  /** The number of deliveries after which the subscription ends, or 0 for no limit. */
  max = 0;
  delivered = 0;
  /** True if the fast path delivers to this subscription. The fast path keeps its own count of those
   *  deliveries, separately from `delivered`. */
  onFastPath = false;

  constructor(
    readonly session: ClientSession,
    /** The sid's hash, its length in bytes, and its last eight bytes in two words. */
    readonly sidHash: number,
    readonly sidLength: number,
    readonly sidHigh: number,
    readonly sidLow: number,
    /** The whole sid if it is longer than eight bytes; otherwise null. */
    readonly longSid: Uint8Array | null,
    /** The id of its queue group; 0 for none. */
    readonly queue: number,
    /** The epoch of its client's SidTable in which it began. */
    readonly epoch: number,
  ) {}

  /** @hot Whether it has received its maximum number of messages. */
  get isUsedUp(): boolean {
    return this.max > 0 && this.delivered >= this.max;
  }

  /** @hot Writes the sid as the client wrote it, and returns the position after it. */
  copySid(target: Uint8Array, at: number): number {
    const { sidLength, sidHigh, sidLow, longSid } = this;
    if (longSid !== null) return copyBytes(longSid, 0, sidLength, target, at);
    for (let left = sidLength - 1; left >= 0; left--)
      target[at++] = (left < 4 ? sidLow : sidHigh) >> (8 * (left & 3));
    return at;
  }

  /** The sid in a new array. */
  get sidBytes(): Uint8Array {
    const bytes = new Uint8Array(this.sidLength);
    this.copySid(bytes, 0);
    return bytes;
  }

  /** The sid as text. */
  get name(): string {
    return textOf(this.sidBytes);
  }
}

/** Returns the words that name the queue group in an -ERR about a denied subscription; "" without a group. */
export function inQueue(queue: Uint8Array | null): string {
  return queue === null ? "" : ` using queue "${textOf(queue)}"`;
}

/** All subscriptions of the server by id, so that an interest row can refer to one by an integer. */
export class SubscriptionTable {
  readonly #all: (Subscription | undefined)[] = [undefined];
  readonly #free: number[] = [];

  constructor(private readonly store: InterestStore) {}

  add(subscription: Subscription): void {
    subscription.id = this.#free.pop() ?? this.#all.length;
    this.#all[subscription.id] = subscription;
  }

  remove(subscription: Subscription): void {
    this.#all[subscription.id] = undefined;
    this.#free.push(subscription.id);
    subscription.row = 0;
  }

  get(id: number): Subscription | undefined {
    return this.#all[id];
  }

  /** Returns the subject, which is stored in the interest row; empty if the row has been removed. */
  subject({ row }: Subscription): Uint8Array {
    const { store } = this;
    if (row === 0) return new Uint8Array(0);
    const node = store.groupNode(store.rowGroup(row));
    const subject = new Uint8Array(store.subjectLength(node));
    store.copySubject(node, subject, 0);
    return subject;
  }
}

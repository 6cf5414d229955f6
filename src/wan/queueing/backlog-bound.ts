// Enforces `max_backlog`, the limit on the memory of all queued messages in the process, and divides it among
// the links.

import type { Millis } from "../../lib/clock.ts";
import { BACKLOG_BYTES_MAX } from "../../lib/limits.ts";
import { FREE_MULTIPLE, LINK_BYTES_MIN, SMALL_FRACTION } from "./constants.ts";

/** The memory that a queued message needs in addition to its bytes: its size, sequence number and arrival
 *  time, in ring buffers that are half full. */
const MESSAGE_OVERHEAD_BYTES = 40;

/** @hot Returns the memory that `max_backlog` counts for this many messages with this total size. */
export function memoryOf(bytes: number, messages: number): number {
  return bytes + messages * MESSAGE_OVERHEAD_BYTES;
}

/** Estimated bytes of memory for a queue's bookkeeping. `backlog` is for one account in one traffic class,
 *  and `flow` for an additional flow with its first buffer. `entry` is for one entry in any of the queue's
 *  maps, such as a tracked subject or a recorded delivery. */
export const TABLE_BYTES = { backlog: 4_096, flow: 1_536, entry: 128 } as const;

/** The total memory of one queue's bookkeeping. */
export interface Tables {
  bytes: number;
  /** Whether it may grow for the sake of fairness alone. */
  hasRoom(): boolean;
}

/** How long we remember which queue is largest. Searching for it at every drop would be too slow with a
 *  thousand congested links. */
const LARGEST_MILLIS: Millis = 10;

interface BoundQueue {
  readonly heldBytes: number;
  readonly accounts: ReadonlyMap<string, { readonly bytes: number }>;
  /** Whether the queue has just kept a source paused. It then shrinks without losing anything. */
  readonly pausePolicy: { readonly isPausing: boolean };
  shorten(isNeeded: () => boolean): boolean;
}

export class BacklogBound {
  /** The memory of all queued messages and their bookkeeping. */
  usedBytes = 0;
  /** The queues in which messages wait. */
  readonly queues = new Set<BoundQueue>();
  #largest: BoundQueue | null = null;
  #largestAt: Millis = Number.NEGATIVE_INFINITY;

  constructor(private readonly core: { readonly options: { readonly backlogBytesMax?: number } }) {}

  get bytesMax(): number {
    return this.core.options.backlogBytesMax ?? BACKLOG_BYTES_MAX;
  }

  /** What a link may hold even if `max_backlog` is used up. It is reduced if these amounts would add up to
   *  more than half of `max_backlog`. */
  get #linkBytesMin(): number {
    return Math.min(LINK_BYTES_MIN, this.bytesMax / (2 * this.queues.size));
  }

  /** Returns one link's share of `max_backlog` in bytes, assuming that `moreBytes` are added to
   *  `usedBytes`. */
  linkBytesMax(moreBytes = 0): number {
    return Math.max(this.#linkBytesMin, FREE_MULTIPLE * (this.bytesMax - this.usedBytes - moreBytes));
  }

  /** Returns the size at which the queue would exactly reach its share, given what the others hold now.
   *  linkBytesMax() differs from this, because it falls while the queue itself grows. */
  shareOf({ heldBytes }: BoundQueue): number {
    const availableBytes = this.bytesMax - this.usedBytes + heldBytes;
    return Math.max(this.#linkBytesMin, (availableBytes * FREE_MULTIPLE) / (FREE_MULTIPLE + 1));
  }

  /** Whether the account's messages on all links together take more than a small part of `max_backlog`. */
  hasLargeBacklog(account: string): boolean {
    const smallBytes = this.bytesMax * SMALL_FRACTION;
    if (this.usedBytes <= smallBytes) return false;
    let bytes = 0;
    for (const { accounts } of this.queues) bytes += accounts.get(account)?.bytes ?? 0;
    return bytes > smallBytes;
  }

  /** Must be called before a message is dropped from a queue that exceeds its share. If another queue is more
   *  than twice as large, messages are dropped from that one first. Otherwise, links that filled up earlier
   *  and hardly drain would leave no room for the others. A queue that pauses a source is spared, because
   *  the source would go on after the gap, and an upload would be stored without its middle. That holds only
   *  while the other queue has a fair amount of room, so that slow receivers cannot take all of it. */
  makeRoomFor(queue: BoundQueue, now: Millis): void {
    if (now - this.#largestAt >= LARGEST_MILLIS || !this.queues.has(this.#largest!)) {
      [this.#largest] = largestOf(this.queues, ({ heldBytes }) => heldBytes);
      this.#largestAt = now;
    }
    const largest = this.#largest!;
    if (largest.pausePolicy.isPausing && queue.heldBytes > this.bytesMax * SMALL_FRACTION) return;
    const isNeeded = (): boolean =>
      queue.heldBytes > this.linkBytesMax() && largest.heldBytes > 2 * queue.heldBytes;
    if (!isNeeded()) return;
    while (isNeeded() && largest.shorten(isNeeded));
    this.#largestAt = Number.NEGATIVE_INFINITY;
  }
}

/** Returns the largest item and the size of the second largest. `items` must not be empty. */
export function largestOf<T>(items: Iterable<T>, sizeOf: (item: T) => number): [largest: T, second: number] {
  let [largest, most, second]: [T | null, number, number] = [null, -1, 0];
  for (const item of items) {
    const size = sizeOf(item);
    second = Math.max(second, Math.min(size, most));
    if (size > most) [largest, most] = [item, size];
  }
  return [largest!, second];
}

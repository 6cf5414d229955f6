// The one bound on what waits for all links of the process: `max_backlog`.

import type { Millis } from "../../lib/clock.ts";
import { BACKLOG_BYTES_MAX } from "../../lib/limits.ts";
import { FREE_MULTIPLE, LINK_BYTES_MIN } from "./constants.ts";
import { largestOf } from "./traffic-class.ts";

/** Memory for a waiting message beside its bytes: size, number and time, in rings that are half used. */
const MESSAGE_OVERHEAD_BYTES = 40;

/** @hot Returns the memory that `max_backlog` counts for this many messages with this total size. */
export function memoryOf(bytes: number, messages: number): number {
  return bytes + messages * MESSAGE_OVERHEAD_BYTES;
}

/** Memory for the entries of the queue's tables: an account's backlog in one traffic class, a further flow
 *  with its first buffer, and a tracked subject, a claim, or a flow that another one follows. */
export const TABLE_BYTES = { backlog: 4_096, flow: 1_536, entry: 128 } as const;

/** The memory of the tables of one queue. */
export interface Tables {
  bytes: number;
}

/** For this time the largest queue is not searched again: a thousand congested links may each drop every
 *  message. */
const LARGEST_MILLIS: Millis = 10;

interface BoundQueue {
  readonly heldBytes: number;
  shorten(isNeeded: () => boolean): boolean;
}

export class BacklogBound {
  /** Memory of all waiting messages, and of the tables that sort them. */
  usedBytes = 0;
  /** The queues in which messages wait. */
  readonly queues = new Set<BoundQueue>();
  #largest: BoundQueue | null = null;
  #largestAt: Millis = Number.NEGATIVE_INFINITY;

  constructor(private readonly host: { readonly options: { readonly backlogBytesMax?: number } }) {}

  get bytesMax(): number {
    return this.host.options.backlogBytesMax ?? BACKLOG_BYTES_MAX;
  }

  /** How much memory the messages of one link may take, once `moreBytes` are used too. */
  linkBytesMax(moreBytes = 0): number {
    return Math.max(LINK_BYTES_MIN, FREE_MULTIPLE * (this.bytesMax - this.usedBytes - moreBytes));
  }

  /** Call it before a message is dropped from a queue that is over its part. Links that filled up earlier and
   *  hardly drain would otherwise leave nothing to the others, so one that holds twice as much loses
   *  first. */
  makeRoomFor(queue: BoundQueue, now: Millis): void {
    if (now - this.#largestAt >= LARGEST_MILLIS || !this.queues.has(this.#largest!)) {
      [this.#largest] = largestOf(this.queues, ({ heldBytes }) => heldBytes);
      this.#largestAt = now;
    }
    const largest = this.#largest!;
    const isNeeded = (): boolean =>
      queue.heldBytes > this.linkBytesMax() && largest.heldBytes > 2 * queue.heldBytes;
    if (!isNeeded()) return;
    while (isNeeded() && largest.shorten(isNeeded));
    this.#largestAt = Number.NEGATIVE_INFINITY;
  }
}

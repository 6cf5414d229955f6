// Enforces `max_backlog`, the limit on the memory of all queued messages in the process, and divides it among
// the links. All leaf node connections of an account have one share together, because the tenant chooses how
// many there are.

import type { Millis } from "../../lib/clock.ts";
import { BACKLOG_BYTES_MAX } from "../../lib/limits.ts";
import { Shares } from "../../lib/shares.ts";
import { FREE_MULTIPLE, LINK_BYTES_MIN, SIBLING_FRACTION, SMALL_FRACTION } from "./constants.ts";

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
}

/** How long we remember which queue or holder is largest. Searching for it at every drop would be too slow
 *  with a thousand congested links. */
const LARGEST_MILLIS: Millis = 10;

interface BoundQueue {
  readonly heldBytes: number;
  /** The id of a leaf node connection's account, or 0 for a gateway or route. */
  readonly leafAccount: number;
  /** BacklogBound sets this while messages wait in the queue. */
  holder: Holder | null;
  readonly accounts: ReadonlyMap<string, { readonly bytes: number }>;
  /** Whether the queue has just kept a source paused. It then shrinks without losing anything. */
  readonly pausePolicy: { readonly isPausing: boolean };
  shorten(isNeeded: () => boolean): boolean;
}

/** A set that remembers its largest member for LARGEST_MILLIS. */
class Ranking<Member extends { readonly heldBytes: number }> extends Set<Member> {
  #largest: Member | null = null;
  #largestAt: Millis = Number.NEGATIVE_INFINITY;

  /** The set must not be empty. */
  largest(now: Millis): Member {
    if (now - this.#largestAt >= LARGEST_MILLIS || !this.has(this.#largest!)) {
      [this.#largest] = largestOf(this, ({ heldBytes }) => heldBytes);
      this.#largestAt = now;
    }
    return this.#largest!;
  }

  forget(): void {
    this.#largest = null;
  }
}

/** What gets one share of `max_backlog`: either all leaf node connections of an account, or one link that
 *  carries several accounts. */
export interface Holder {
  readonly account: number;
  heldBytes: number;
  readonly queues: Ranking<BoundQueue>;
}

export class BacklogBound {
  /** The memory of all queued messages and their bookkeeping. */
  usedBytes = 0;
  readonly #senderFlows = new Shares<string>(0);
  /** The holders for which messages wait. */
  readonly #holders = new Ranking<Holder>();
  readonly #ofAccounts = new Map<number, Holder>();

  constructor(private readonly core: { readonly options: { readonly backlogBytesMax?: number } }) {}

  get bytesMax(): number {
    return this.core.options.backlogBytesMax ?? BACKLOG_BYTES_MAX;
  }

  /** The memory of the senders' own flows on all links, by account. Dropping messages does not free it at
   *  once, so many connections with one empty message each could otherwise use up `max_backlog`. */
  get senderFlows(): Shares<string> {
    this.#senderFlows.capacity = this.bytesMax * SMALL_FRACTION;
    return this.#senderFlows;
  }

  /** Must be called when the first message enters a queue. */
  add(queue: BoundQueue): void {
    if (queue.holder !== null) return;
    const account = queue.leafAccount;
    const holder = this.#ofAccounts.get(account) ?? { account, heldBytes: 0, queues: new Ranking() };
    if (account !== 0) this.#ofAccounts.set(account, holder);
    this.#holders.add(holder);
    holder.queues.add(queue);
    holder.heldBytes += queue.heldBytes;
    queue.holder = holder;
  }

  /** Must be called when the last message has left a queue. */
  delete(queue: BoundQueue): void {
    const { holder } = queue;
    if (holder === null) return;
    queue.holder = null;
    holder.heldBytes -= queue.heldBytes;
    holder.queues.delete(queue);
    if (holder.queues.size > 0) return;
    this.#holders.delete(holder);
    this.#ofAccounts.delete(holder.account);
  }

  /** @hot Must be called whenever a queue's `heldBytes` changes. */
  hold({ holder }: BoundQueue, bytes: number): void {
    this.usedBytes += bytes;
    if (holder !== null) holder.heldBytes += bytes;
  }

  /** What a link may hold even if `max_backlog` is used up. It is reduced if these amounts would add up to
   *  more than half of `max_backlog`, which the holders divide equally. */
  #linkBytesMin({ holder }: BoundQueue): number {
    return Math.min(LINK_BYTES_MIN, this.bytesMax / (2 * this.#holders.size * (holder?.queues.size ?? 1)));
  }

  /** Returns the link's share of `max_backlog` in bytes, assuming that `moreBytes` are added to
   *  `usedBytes`. */
  linkBytesMax(queue: BoundQueue, moreBytes = 0): number {
    const freeBytes = this.bytesMax - this.usedBytes - moreBytes;
    return Math.max(this.#linkBytesMin(queue), FREE_MULTIPLE * freeBytes - siblingChargeOf(queue));
  }

  /** Returns the size at which the queue would exactly reach its share, given what the others hold now.
   *  linkBytesMax() differs from this, because it falls while the queue itself grows. */
  shareOf(queue: BoundQueue): number {
    const availableBytes = this.bytesMax - this.usedBytes + queue.heldBytes;
    const shareBytes = (availableBytes * FREE_MULTIPLE - siblingChargeOf(queue)) / (FREE_MULTIPLE + 1);
    return Math.max(this.#linkBytesMin(queue), shareBytes);
  }

  /** Whether the account's messages on all links together take more than a small part of `max_backlog`. */
  hasLargeBacklog(account: string): boolean {
    const smallBytes = this.bytesMax * SMALL_FRACTION;
    if (this.usedBytes <= smallBytes) return false;
    let bytes = 0;
    for (const { queues } of this.#holders)
      for (const { accounts } of queues) bytes += accounts.get(account)?.bytes ?? 0;
    return bytes > smallBytes;
  }

  /** Must be called before a message is dropped from a queue that exceeds its share. If another holder has
   *  more than twice as much as the queue's, messages are dropped from that one first, and then from links of
   *  the same account that are more than twice as large. Otherwise, links that filled up earlier and hardly
   *  drain would leave no room for the others. */
  makeRoomFor(queue: BoundQueue, now: Millis): void {
    const { holder } = queue;
    if (holder === null) return;
    const isOver = (): boolean => queue.heldBytes > this.linkBytesMax(queue);
    const other = this.#holders.largest(now);
    const isOtherDue = (): boolean => isOver() && other.heldBytes > 2 * holder.heldBytes;
    while (isOtherDue() && this.#shorten(other, holder, now, isOtherDue));
    const isSiblingDue = (sibling: BoundQueue): boolean =>
      isOver() && sibling.heldBytes > 2 * queue.heldBytes;
    while (this.#shorten(holder, queue, now, isSiblingDue));
  }

  /** Drops messages from the holder's largest queue while `isDue`, and returns whether it has dropped any. A
   *  queue that pauses a source is spared, because the source would go on after the gap, and an upload would
   *  be stored without its middle. That holds only while `needy` has a fair amount of room, so that slow
   *  receivers cannot take all of it, and while several links do not keep from another holder what a single
   *  one would leave to it. */
  #shorten(
    holder: Holder,
    needy: Holder | BoundQueue,
    now: Millis,
    isDue: (largest: BoundQueue) => boolean,
  ): boolean {
    const { queues } = holder;
    const largest = queues.largest(now);
    const hasRoom = needy.heldBytes > this.bytesMax * SMALL_FRACTION;
    const oneLinkBytes = (this.bytesMax * FREE_MULTIPLE) / (FREE_MULTIPLE + 1);
    const isGreedy = "queues" in needy && queues.size > 1 && holder.heldBytes > oneLinkBytes;
    if (largest.pausePolicy.isPausing && hasRoom && !isGreedy) return false;
    const { heldBytes } = largest;
    const isNeeded = (): boolean => largest.holder !== null && isDue(largest);
    while (isNeeded() && largest.shorten(isNeeded));
    if (largest.heldBytes === heldBytes) return false;
    queues.forget();
    this.#holders.forget();
    return true;
  }
}

/** Returns the bytes by which the other links of the same account reduce a link's share. */
function siblingChargeOf({ holder, heldBytes }: BoundQueue): number {
  return holder === null ? 0 : SIBLING_FRACTION * (holder.heldBytes - heldBytes);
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

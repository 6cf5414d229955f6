// Enforces `max_backlog`, the limit on the memory of all queued messages in the process, and divides it among
// the links. All leaf node connections of an account have one share together, because the tenant chooses how
// many there are.

import type { Millis } from "../../lib/clock.ts";
import { BACKLOG_BYTES_MAX } from "../../lib/limits.ts";
import { Shares } from "../../lib/shares.ts";
import {
  FREE_MULTIPLE,
  LINK_BYTES_MIN,
  SIBLING_FRACTION,
  SMALL_BYTES,
  SMALL_FRACTION,
  SURPLUS_FRACTION,
} from "./constants.ts";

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

interface Ranks<Member> {
  readonly largest: Member | null;
  /** The member that holds the most outside the queues that pause a source. */
  readonly largestUnpaused: Member | null;
  /** What all members hold in queues that pause a source. */
  readonly pausedBytes: number;
}

/** A set that remembers its largest members for LARGEST_MILLIS. */
class Ranking<Member extends { readonly heldBytes: number }> extends Set<Member> {
  #ranks: Ranks<Member> = { largest: null, largestUnpaused: null, pausedBytes: 0 };
  #rankedAt: Millis = Number.NEGATIVE_INFINITY;

  constructor(private readonly pausedBytesOf: (member: Member, now: Millis) => number) {
    super();
  }

  ranks(now: Millis): Ranks<Member> {
    if (now - this.#rankedAt < LARGEST_MILLIS) return this.#ranks;
    const unpausedBytesOf = (member: Member): number => member.heldBytes - this.pausedBytesOf(member, now);
    const unpaused = this.values().filter((member) => unpausedBytesOf(member) > 0);
    this.#rankedAt = now;
    this.#ranks = {
      largest: largestOf(this, ({ heldBytes }) => heldBytes)[0],
      largestUnpaused: largestOf(unpaused, unpausedBytesOf)[0],
      pausedBytes: this.values().reduce((sum, member) => sum + this.pausedBytesOf(member, now), 0),
    };
    return this.#ranks;
  }

  override delete(member: Member): boolean {
    if (member === this.#ranks.largest || member === this.#ranks.largestUnpaused) this.forget();
    return super.delete(member);
  }

  forget(): void {
    this.#rankedAt = Number.NEGATIVE_INFINITY;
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
  readonly #holders = new Ranking<Holder>(({ queues }, now) => queues.ranks(now).pausedBytes);
  readonly #ofAccounts = new Map<number, Holder>();

  constructor(private readonly core: { readonly options: { readonly backlogBytesMax?: number } }) {}

  get bytesMax(): number {
    return this.core.options.backlogBytesMax ?? BACKLOG_BYTES_MAX;
  }

  /** Whether so much more than `max_backlog` is used that no sender may be spared any longer. */
  get isExhausted(): boolean {
    return this.usedBytes > this.bytesMax * (1 + SURPLUS_FRACTION);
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
    const holder = this.#ofAccounts.get(account) ?? newHolder(account);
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
    return Math.max(this.#linkBytesMin(queue), shareOfAvailable(availableBytes, siblingChargeOf(queue)));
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

  /** Must be called before a message is dropped from a queue that exceeds its share. Messages are first
   *  dropped from other holders that have more than twice as much as the queue's, and then from links of the
   *  same account that are more than twice as large. Otherwise, links that filled up earlier and hardly drain
   *  would leave no room for the others. A queue that pauses a source comes last and is usually spared,
   *  because the source would go on after the gap, and an upload would be stored without its middle. */
  makeRoomFor(queue: BoundQueue, now: Millis): void {
    const { holder } = queue;
    if (holder === null) return;
    const isOver = (): boolean => queue.heldBytes > this.linkBytesMax(queue);
    while (isOver() && this.#shortenOther(holder, isOver, now));
    while (isOver() && this.#shortenSibling(queue, isOver, now));
  }

  /** Another holder's paused queues do not count, unless `needy` has hardly any room, or that holder's links
   *  together keep more than a single one could. Returns whether any message was dropped. */
  #shortenOther(needy: Holder, isOver: () => boolean, now: Millis): boolean {
    const isDue = (bytes: number): boolean => isOver() && bytes > 2 * needy.heldBytes;
    const { largest, largestUnpaused: flooded } = this.#holders.ranks(now);
    if (flooded !== null) {
      const { pausedBytes } = flooded.queues.ranks(now);
      const isFloodDue = (queue: BoundQueue): boolean =>
        !queue.pausePolicy.isPausing && isDue(flooded.heldBytes - pausedBytes);
      if (this.#shorten(flooded, isFloodDue, now)) return true;
    }
    const other = largest!;
    const isGreedy = (): boolean =>
      other.queues.size > 1 && other.heldBytes > shareOfAvailable(this.bytesMax);
    return this.#shorten(other, () => isDue(other.heldBytes) && (this.#isStarved(needy) || isGreedy()), now);
  }

  /** A paused sibling is spared unless `needy` has hardly any room. Returns whether any message was
   *  dropped. */
  #shortenSibling(needy: BoundQueue, isOver: () => boolean, now: Millis): boolean {
    const isDue = ({ heldBytes, pausePolicy }: BoundQueue): boolean =>
      isOver() && heldBytes > 2 * needy.heldBytes && (!pausePolicy.isPausing || this.#isStarved(needy));
    return this.#shorten(needy.holder!, isDue, now);
  }

  #isStarved({ heldBytes }: Holder | BoundQueue): boolean {
    return heldBytes <= this.bytesMax * SMALL_FRACTION;
  }

  /** Drops messages from one of the holder's queues while `isDue`, and returns whether it has dropped any. It
   *  tries the largest queue that pauses no source, unless that is too small to be a flood, and then the
   *  largest of all. */
  #shorten({ queues }: Holder, isDue: (queue: BoundQueue) => boolean, now: Millis): boolean {
    const { largestUnpaused, largest } = queues.ranks(now);
    for (const queue of [largestUnpaused, largest]) {
      if (queue === null || (queue !== largest && queue.heldBytes <= SMALL_BYTES)) continue;
      const { heldBytes } = queue;
      const isNeeded = (): boolean => queue.holder !== null && isDue(queue);
      while (isNeeded() && queue.shorten(isNeeded));
      if (queue.heldBytes === heldBytes) continue;
      queues.forget();
      this.#holders.forget();
      return true;
    }
    return false;
  }
}

function newHolder(account: number): Holder {
  const queues = new Ranking<BoundQueue>((queue) => (queue.pausePolicy.isPausing ? queue.heldBytes : 0));
  return { account, heldBytes: 0, queues };
}

/** Returns the size at which a link reaches its share, if the other links leave it `availableBytes`. Without
 *  a charge for its siblings, that is four fifths. */
function shareOfAvailable(availableBytes: number, chargeBytes = 0): number {
  return (availableBytes * FREE_MULTIPLE - chargeBytes) / (FREE_MULTIPLE + 1);
}

/** Returns the bytes by which the other links of the same account reduce a link's share. */
function siblingChargeOf({ holder, heldBytes }: BoundQueue): number {
  return holder === null ? 0 : SIBLING_FRACTION * (holder.heldBytes - heldBytes);
}

/** Returns the largest item and the size of the second largest. The item is null if `items` is empty. */
export function largestOf<T>(items: Iterable<T>, sizeOf: (item: T) => number): [largest: T, second: number] {
  let [largest, most, second]: [T | null, number, number] = [null, -1, 0];
  for (const item of items) {
    const size = sizeOf(item);
    second = Math.max(second, Math.min(size, most));
    if (size > most) [largest, most] = [item, size];
  }
  return [largest!, second];
}

// Holds the messages that must be sorted into flows again after a reload or a failover. A backlog can hold
// millions of messages, so the queue takes them from here in slices, in their order of arrival. New messages
// wait behind them.

import { type Millis, NEVER } from "../../lib/clock.ts";
import { WaitingMessages } from "./waiting-messages.ts";

/** Whether a new rule denies the message that begins at buf[at]. */
export type IsDenied = (buf: Uint8Array, at: number) => boolean;

export interface UnsortedList extends WaitingMessages {
  /** Set if this server's own clients and edge servers have published the messages. It is the account whose
   *  share they use. */
  readonly sendersAccount?: string | null;
}

/** Receives the list's oldest message, which begins at buf[at]. Its bytes are valid only during the call. */
export type Visit = (list: UnsortedList, buf: Uint8Array, at: number, isDenied: boolean) => void;

/** Lists of messages that were numbered in one sequence, so that they can be merged in order of arrival. */
interface Batch {
  /** A binary heap, ordered by the sequence number of each list's oldest message. */
  readonly heap: UnsortedList[];
  /** The rule changes against which these messages have not been checked yet. */
  readonly checks: IsDenied[];
}

export class UnsortedMessages {
  count = 0;
  /** The oldest first. */
  readonly #batches: Batch[] = [];
  /** The messages that have arrived since the last batch, by their `sendersAccount`. */
  readonly #newest = new Map<string | null, UnsortedList>();
  #lastNumber = 0;

  /** The lists in which messages wait. */
  get all(): WaitingMessages[] {
    return [...this.#batches.flatMap(({ heap }) => heap), ...this.#newest.values()];
  }

  /** The oldest message's arrival time, or NEVER if there is none. */
  get oldestSince(): Millis {
    return this.all.reduce((least, { nextSince }) => Math.min(least, nextSince), NEVER);
  }

  /** Takes over lists of messages that are older than all the messages here. */
  prepend(lists: readonly UnsortedList[]): void {
    const heap = lists.filter(({ count }) => count > 0).sort((a, b) => a.nextNumber - b.nextNumber);
    if (heap.length > 0) this.#batches.unshift({ heap, checks: [] });
    for (const { count } of heap) this.count += count;
  }

  /** Records a new message, and returns the list to which the caller must copy its bytes. */
  append(size: number, since: Millis, sendersAccount: string | null): WaitingMessages {
    const list = this.#newest.get(sendersAccount) ?? Object.assign(new WaitingMessages(), { sendersAccount });
    this.#newest.set(sendersAccount, list);
    this.count++;
    list.note(size, ++this.#lastNumber, since);
    return list;
  }

  /** Applies a rule change to the messages that are here now. Later messages have already passed the new
   *  rules. */
  deny(isDenied: IsDenied): void {
    this.#closeNewest();
    for (const { checks } of this.#batches) checks.push(isDenied);
  }

  #closeNewest(): void {
    if (this.#newest.size === 0) return;
    this.#batches.push({ heap: [...this.#newest.values()], checks: [] });
    this.#newest.clear();
  }

  /** Passes the oldest message to `visit`, removes it, and returns its size. `count` must be above 0. */
  shift(visit: Visit): number {
    if (this.#batches.length === 0) this.#closeNewest();
    const { heap, checks } = this.#batches[0]!;
    const oldest = heap[0]!;
    const { nextBytes } = oldest;
    const { buf, at } = oldest.locate("oldest");
    const isDenied = checks.some((check) => check(buf, at));
    visit(oldest, buf, at, isDenied);
    oldest.dropOldest();
    this.count--;
    if (oldest.count === 0) {
      heap[0] = heap.at(-1)!;
      heap.pop();
    }
    if (heap.length === 0) this.#batches.shift();
    else siftDown(heap);
    return nextBytes;
  }
}

/** Moves the first list down to its place in the heap. */
function siftDown(heap: WaitingMessages[]): void {
  const moved = heap[0]!;
  let at = 0;
  for (let child = 1; child < heap.length; child = 2 * at + 1) {
    if (child + 1 < heap.length && heap[child + 1]!.nextNumber < heap[child]!.nextNumber) child++;
    if (moved.nextNumber <= heap[child]!.nextNumber) break;
    heap[at] = heap[child]!;
    at = child;
  }
  heap[at] = moved;
}

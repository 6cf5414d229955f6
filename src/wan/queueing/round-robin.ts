// Deficit round robin, in which newly active members go first. The scheduler uses it on three levels: between
// live and catch-up traffic, between accounts, and between an account's flows. Source: RFC 8290 §4.2.

import { QUANTUM_BYTES } from "./constants.ts";

interface Place<T> {
  readonly member: T;
  readonly quantumBytes: number;
  /** The bytes that the member may still send in this round. It is negative if the last message overdrew
   *  it. */
  creditBytes: number;
}

export class RoundRobin<T> {
  readonly #places = new Map<T, Place<T>>();
  /** `#recent` holds the members that have just become active, and is served first. `#old` holds all others.
   *  The RFC calls these the new and the old list. */
  readonly #recent: Place<T>[] = [];
  readonly #old: Place<T>[] = [];

  /** `isEmpty` says whether a member has nothing to send. `onLeft` is called when next() removes an empty
   *  member. */
  constructor(
    private readonly isEmpty: (member: T) => boolean,
    private readonly onLeft: (member: T) => void = () => {},
  ) {}

  has(member: T): boolean {
    return this.#places.has(member);
  }

  /** Must be called when an empty member gets a message. A member that has not left yet keeps its place. */
  join(member: T, weight = 1): void {
    if (this.#places.has(member)) return;
    const place = { member, quantumBytes: QUANTUM_BYTES * weight, creditBytes: QUANTUM_BYTES * weight };
    this.#places.set(member, place);
    this.#recent.push(place);
  }

  /** @hot Returns the member that may send next. At least one member must have something to send. An empty
   *  member stays until its turn comes in `#old` and its credit is positive. If it left at once, a member
   *  that queues one message at a time would always rejoin as new, and go first. */
  next(): T {
    for (;;) {
      const list = this.#recent.length > 0 ? this.#recent : this.#old;
      const place = list[0]!;
      const hasCredit = place.creditBytes > 0;
      if (hasCredit && !this.isEmpty(place.member)) return place.member;
      list.shift();
      if (!hasCredit) place.creditBytes += place.quantumBytes;
      if (!hasCredit || list === this.#recent) this.#old.push(place);
      else {
        this.#places.delete(place.member);
        this.onLeft(place.member);
      }
    }
  }

  /** @hot */
  charge(member: T, bytes: number): void {
    const place = this.#places.get(member);
    if (place !== undefined) place.creditBytes -= bytes;
  }

  /** Bytes that the member has sent beyond its share. */
  debtOf(member: T): number {
    return Math.max(0, -(this.#places.get(member)?.creditBytes ?? 0));
  }
}

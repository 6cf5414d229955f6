// Deficit round robin, in which newly active members go first. The scheduler uses it on all three levels:
// between bands, between accounts, and between an account's flows. Source: RFC 8290 §4.2.

import { QUANTUM_BYTES } from "./constants.ts";

interface Place<T> {
  readonly member: T;
  readonly quantumBytes: number;
  /** The bytes that the member may still send in this round. It is negative after a message that exceeded
   *  them. */
  creditBytes: number;
}

export class RoundRobin<T> {
  readonly #places = new Map<T, Place<T>>();
  /** Members that have not used up their first quantum (the RFC's new list), and all others. */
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
   *  member is removed only from the old list, and only once it has no debt. Otherwise a member that never
   *  has two messages queued would always go first. */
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

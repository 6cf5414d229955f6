// Divides long work into slices, so that messages are forwarded in between. A slice that runs in a read or a
// flush is charged to the turn's budget with it, so the slices of further connections wait for later turns.
// See docs/develop/decisions/0027-connections-share-the-time-of-a-turn.md.

import type { Clock, Millis } from "./clock.ts";

/** The usual length of a slice. It equals a turn's time for input. */
export const SLICE_MILLIS: Millis = 5;
/** The length of a slice for work that does harm if it is divided. It is generous, so that ordinary work fits
 *  even on a busy host. */
export const AT_ONCE_MILLIS: Millis = 50;

/** A slice ends after a number of work units, which its owner defines, or after its time. The units divide
 *  ordinary work in the same way on every host. The time covers steps that a peer has made slow. */
export class TimeSlice {
  #leftUnits: number;
  #leftMillis: Millis;

  constructor(
    private readonly clock: Pick<Clock, "now">,
    private readonly units: number,
    private readonly millis = SLICE_MILLIS,
  ) {
    this.#leftUnits = units;
    this.#leftMillis = millis;
  }

  get isOver(): boolean {
    return this.#leftUnits <= 0 || this.#leftMillis <= 0;
  }

  /** Begins the next slice. Until then, all calls of run() share the current one. */
  renew(millis = this.millis): void {
    this.#leftUnits = this.units;
    this.#leftMillis = millis;
  }

  spend(units: number): void {
    this.#leftUnits -= units;
  }

  /** Calls `step` until it returns null, and then returns true. Returns false if the slice ends first. `step`
   *  otherwise returns the units that it has used. */
  run(step: () => number | null): boolean {
    const until = this.clock.now() + this.#leftMillis;
    while (!this.isOver) {
      const units = step();
      this.#leftMillis = until - this.clock.now();
      if (units === null) return true;
      this.spend(units);
    }
    return false;
  }
}

// Finds the longest time between two arrivals.

import type { Gap } from "./report.ts";

/** All times are in milliseconds from the start of the step. */
export class Gaps {
  #lastArrival: number | null = null;
  #longest: Gap = { millis: 0, atSeconds: 0, isUnfinished: false };

  /** The wait for the first arrival is the path's latency, and not a gap. */
  arrive(at: number): void {
    if (this.#lastArrival !== null) this.#extend(at, false);
    this.#lastArrival = at;
  }

  /** Returns the longest gap. If the last messages are missing, the time until `end` is a gap too. */
  finish(end: number, isMissing: boolean): Gap {
    if (isMissing) this.#extend(end, true);
    return this.#longest;
  }

  #extend(until: number, isUnfinished: boolean): void {
    const since = this.#lastArrival ?? 0;
    if (until - since > this.#longest.millis)
      this.#longest = { millis: until - since, atSeconds: since / 1000, isUnfinished };
  }
}

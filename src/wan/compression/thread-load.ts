// Measures the fraction of the last few seconds in which this thread had work to do. Time spent waiting for a
// core counts as work, so the load also reaches 1 on a shared core or under a CPU limit.

import type { Millis } from "../../lib/clock.ts";

const SAMPLE_MILLIS: Millis = 1_000;

export class ThreadLoad {
  #load = 0;
  #busyMillis: Millis = 0;

  constructor(private sampledAt: Millis) {}

  /** Returns the load, from 0 to 1. `busyMillis` is the total so far; see Ticker.busyMillis. The last second
   *  has a weight of one half, so a short burst does not look like an overload. */
  at(now: Millis, busyMillis: Millis): number {
    if (now - this.sampledAt < SAMPLE_MILLIS) return this.#load;
    this.#load = (this.#load + Math.min(1, (busyMillis - this.#busyMillis) / (now - this.sampledAt))) / 2;
    this.sampledAt = now;
    this.#busyMillis = busyMillis;
    return this.#load;
  }
}

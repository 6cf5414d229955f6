// The share of a core that this thread has used in the last few seconds. Time in which it waited for a core
// does not count.

import type { Clock, Millis } from "../../lib/clock.ts";

const SAMPLE_MILLIS: Millis = 1_000;

export class ThreadLoad {
  #load = 0;
  #sampledAt: Millis;
  #cpuMillis: Millis;

  constructor(private readonly clock: Clock) {
    this.#sampledAt = clock.now();
    this.#cpuMillis = clock.cpuMillis?.() ?? 0;
  }

  /** Returns the load, from 0 to 1. The last second has a weight of one half, so a short burst does not look
   *  like an overload. */
  at(now: Millis): number {
    if (now - this.#sampledAt < SAMPLE_MILLIS) return this.#load;
    const cpuMillis = this.clock.cpuMillis?.() ?? 0;
    this.#load = (this.#load + (cpuMillis - this.#cpuMillis) / (now - this.#sampledAt)) / 2;
    this.#sampledAt = now;
    this.#cpuMillis = cpuMillis;
    return this.#load;
  }
}

// Measures the rate at which a link sends one backlog.

import type { Millis } from "../../lib/clock.ts";
import { DRAIN_AVERAGE_MILLIS, DRAIN_MEASURED_MILLIS_MIN, STALL_MILLIS } from "./constants.ts";

export class DrainRate {
  /** Decaying sums, in which older samples count less. */
  #bytes = 0;
  #millis: Millis = 0;
  #lastAt: Millis = Number.NEGATIVE_INFINITY;

  /** @hot */
  sent(bytes: number, now: Millis): void {
    const millis = now - this.#lastAt;
    this.#lastAt = now;
    if (millis > STALL_MILLIS) return;
    const decay = 1 - millis / DRAIN_AVERAGE_MILLIS;
    this.#bytes = this.#bytes * decay + bytes;
    this.#millis = this.#millis * decay + millis;
  }

  /** Returns how many bytes the link usually sends in `millis`, or Infinity until it has been measured for
   *  long enough. Outages and stalls are left out, so that they do not make a fast link look slow. */
  bytesIn(millis: Millis): number {
    if (this.#millis < DRAIN_MEASURED_MILLIS_MIN) return Number.POSITIVE_INFINITY;
    return (this.#bytes / this.#millis) * millis;
  }
}

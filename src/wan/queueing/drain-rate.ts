// Measures the rate at which a link sends one backlog.

import type { Millis } from "../../lib/clock.ts";
import {
  DRAIN_AVERAGE_MILLIS,
  DRAIN_MEASURED_MILLIS_MIN,
  FAST_WINDOW_BYTES,
  FAST_WINDOW_MILLIS,
  STALL_MILLIS,
} from "./constants.ts";

export class DrainRate {
  /** Decaying sums, in which older samples count less. */
  #bytes = 0;
  #millis: Millis = 0;
  #lastAt: Millis = Number.NEGATIVE_INFINITY;
  #windowFrom: Millis;
  #windowBytes = 0;
  /** When the link last completed a window at full speed. */
  #fastAt: Millis = Number.NEGATIVE_INFINITY;

  /** `since` is when the backlog began. */
  constructor(readonly since: Millis) {
    this.#windowFrom = since;
  }

  /** @hot */
  sent(bytes: number, now: Millis): void {
    this.#countInWindow(bytes, now);
    const millis = now - this.#lastAt;
    this.#lastAt = now;
    if (millis > STALL_MILLIS) return;
    const decay = 1 - millis / DRAIN_AVERAGE_MILLIS;
    this.#bytes = this.#bytes * decay + bytes;
    this.#millis = this.#millis * decay + millis;
  }

  /** @hot */
  #countInWindow(bytes: number, now: Millis): void {
    if (now - this.#windowFrom >= FAST_WINDOW_MILLIS) {
      this.#windowFrom = now;
      this.#windowBytes = 0;
    }
    this.#windowBytes += bytes;
    if (this.#windowBytes < FAST_WINDOW_BYTES) return;
    this.#windowFrom = this.#fastAt = now;
    this.#windowBytes = 0;
  }

  /** Whether the link is fast at this moment. Stalls count, so a receiver cannot appear fast by reading in
   *  short bursts. */
  isFast(now: Millis): boolean {
    return now - this.#fastAt < FAST_WINDOW_MILLIS;
  }

  /** Whether a new backlog, in which `waitingBytes` wait, may still prove to be a burst on a fast link. It
   *  gets as long as a fast link would need for all its bytes, and at most one window. With more time, a
   *  receiver whose share is small could throttle its sources by starting one backlog after another. */
  mayBeBurst(waitingBytes: number, now: Millis): boolean {
    const windows = Math.min(1, (this.#windowBytes + waitingBytes) / FAST_WINDOW_BYTES);
    return now - this.since < windows * FAST_WINDOW_MILLIS;
  }

  /** Returns how many bytes the link usually sends in `millis`, or Infinity until it has been measured for
   *  long enough. Outages and stalls are left out, so that they do not make a fast link look slow. */
  bytesIn(millis: Millis): number {
    if (this.#millis < DRAIN_MEASURED_MILLIS_MIN) return Number.POSITIVE_INFINITY;
    return (this.#bytes / this.#millis) * millis;
  }
}

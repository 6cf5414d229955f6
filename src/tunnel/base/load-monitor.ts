// Detects when the tunnel process itself delays messages, because it is short of CPU time or was frozen.
// Without this evidence, monitoring would blame the delay on the WAN or on a nats-server.

import type { Millis } from "../../lib/clock.ts";
import { SILENT_MILLIS, WINDOW_MILLIS } from "./round-trips.ts";

/** The event loop's utilization is averaged over about this time, so that a short spike is ignored. */
const AVERAGED_MILLIS: Millis = 4_000;
const SAMPLE_MILLIS: Millis = 500;
const SATURATED_SHARE = 0.7;
/** At this utilization the tunnel has almost no throughput to spare, even if messages are not late yet. */
const CAPACITY_SHARE = 0.9;

/** A gap of this length between two ticks can make requests time out. A single such stall is tolerated, but a
 *  second one within WINDOW_MILLIS is reported as a freeze. */
const STALL_MILLIS: Millis = 2_500;

export class LoadMonitor {
  /** When the event loop was last found to be saturated, or to have stalled. */
  overloadedAt: Millis = Number.NEGATIVE_INFINITY;
  /** The duration and end of the last freeze, or null if there has been none. */
  freeze: { readonly millis: Millis; readonly endedAt: Millis } | null = null;
  #share = 0;
  #stalledAt: Millis = Number.NEGATIVE_INFINITY;
  #tickedAt: Millis | null = null;
  #sample: { readonly at: Millis; readonly busyMillis: Millis } | null = null;

  get isAtCapacity(): boolean {
    return this.#share >= CAPACITY_SHARE;
  }

  /** Takes a sample. Call it at least once per second. `busyMillis` is the event loop's total busy time; see
   *  Ticker.busyMillis. */
  tick(now: Millis, busyMillis: Millis): void {
    const gapMillis = now - (this.#tickedAt ?? now);
    this.#tickedAt = now;
    if (gapMillis >= STALL_MILLIS) {
      const isRepeated = now - this.#stalledAt < WINDOW_MILLIS;
      if (isRepeated || gapMillis >= SILENT_MILLIS) this.freeze = { millis: gapMillis, endedAt: now };
      // PONGs that arrived during the stall are read late, and the nats-server must not be blamed for that.
      this.#stalledAt = this.overloadedAt = now;
    }
    this.#sample ??= { at: now, busyMillis };
    const millis = now - this.#sample.at;
    if (millis < SAMPLE_MILLIS) return;
    const share = Math.min(1, (busyMillis - this.#sample.busyMillis) / millis);
    this.#share += (share - this.#share) * (1 - Math.exp(-millis / AVERAGED_MILLIS));
    if (this.#share >= SATURATED_SHARE) this.overloadedAt = now;
    this.#sample = { at: now, busyMillis };
  }
}

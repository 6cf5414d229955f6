// Whether this tunnel delays messages itself: it lacks processor time, or was frozen.

import type { Millis } from "../../lib/clock.ts";
import { SILENT_MILLIS, WINDOW_MILLIS } from "./round-trips.ts";

/** The busy share of the event loop is averaged over about this time, so that one hiccup does not count. */
const AVERAGED_MILLIS: Millis = 4_000;
const SAMPLE_MILLIS: Millis = 500;
const SATURATED_SHARE = 0.7;
/** From this share on, the tunnel can pass hardly any more messages, whether or not they are late yet. */
const CAPACITY_SHARE = 0.9;

/** A gap between two ticks that is long enough for requests to time out. One is a hiccup, but a second one
 *  within WINDOW_MILLIS counts as a freeze. */
const STALL_MILLIS: Millis = 2_500;

export class LoadMonitor {
  /** When the event loop was last found saturated, or had just stalled. */
  overloadedAt: Millis = Number.NEGATIVE_INFINITY;
  /** The last freeze that was more than a hiccup; null if there was none. */
  freeze: { readonly millis: Millis; readonly endedAt: Millis } | null = null;
  #share = 0;
  #stalledAt: Millis = Number.NEGATIVE_INFINITY;
  #tickedAt: Millis | null = null;
  #sample: { readonly at: Millis; readonly busyMillis: Millis } | null = null;

  get isAtCapacity(): boolean {
    return this.#share >= CAPACITY_SHARE;
  }

  /** Call it at least once a second. `busyMillis`: see Ticker.busyMillis. */
  tick(now: Millis, busyMillis: Millis): void {
    const gapMillis = now - (this.#tickedAt ?? now);
    this.#tickedAt = now;
    if (gapMillis >= STALL_MILLIS) {
      const isRepeated = now - this.#stalledAt < WINDOW_MILLIS;
      if (isRepeated || gapMillis >= SILENT_MILLIS) this.freeze = { millis: gapMillis, endedAt: now };
      // The PONGs that arrived meanwhile are read late, which must not be blamed on the nats-server.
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

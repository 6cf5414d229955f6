// Whether this tunnel delays messages itself: it lacks processor time, or was frozen.

import type { Millis } from "../../lib/clock.ts";
import { SILENT_MILLIS } from "./round-trips.ts";

/** The busy share of the event loop is averaged over about this time, so that one hiccup does not count. */
const AVERAGED_MILLIS: Millis = 4_000;
const SAMPLE_MILLIS: Millis = 500;
const SATURATED_SHARE = 0.7;

export class OwnLoad {
  /** When the event loop was last found saturated. */
  overloadedAt: Millis = Number.NEGATIVE_INFINITY;
  /** The last freeze that was more than a hiccup; null if there was none. */
  freeze: { readonly millis: Millis; readonly endedAt: Millis } | null = null;
  #share = 0;
  #tickedAt: Millis | null = null;
  #sample: { readonly at: Millis; readonly busyMillis: Millis } | null = null;

  /** Call it at least once a second. `busyMillis`: see Ticker.busyMillis. */
  tick(now: Millis, busyMillis: Millis): void {
    const gapMillis = now - (this.#tickedAt ?? now);
    this.#tickedAt = now;
    if (gapMillis >= SILENT_MILLIS) this.freeze = { millis: gapMillis, endedAt: now };
    this.#sample ??= { at: now, busyMillis };
    const millis = now - this.#sample.at;
    if (millis < SAMPLE_MILLIS) return;
    const share = Math.min(1, (busyMillis - this.#sample.busyMillis) / millis);
    this.#share += (share - this.#share) * (1 - Math.exp(-millis / AVERAGED_MILLIS));
    if (this.#share >= SATURATED_SHARE) this.overloadedAt = now;
    this.#sample = { at: now, busyMillis };
  }
}

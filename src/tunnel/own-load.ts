// Whether this tunnel delays messages itself: it lacks processor time, or was frozen.

import type { Millis } from "../lib/clock.ts";
import { SILENT_MILLIS } from "./round-trips.ts";

/** At rest, ticks are a second apart. A longer gap than this is a freeze. */
const GAP_MILLIS: Millis = 1_800;

/** The event loop is saturated if it was busy for this share of a sample. */
const SATURATED_SHARE = 0.8;
const SAMPLE_MILLIS: Millis = 1_000;

export class OwnLoad {
  /** When the event loop was last found saturated, or to have been frozen. */
  overloadedAt: Millis = Number.NEGATIVE_INFINITY;
  /** The last freeze that was more than a hiccup; null if there was none. */
  freeze: { readonly millis: Millis; readonly endedAt: Millis } | null = null;
  #tickedAt: Millis | null = null;
  #sample: { readonly at: Millis; readonly busyMillis: Millis } | null = null;

  /** `busyMillis`: see Ticker.busyMillis. */
  tick(now: Millis, busyMillis: Millis): void {
    const gapMillis = now - (this.#tickedAt ?? now);
    this.#tickedAt = now;
    if (gapMillis >= GAP_MILLIS) this.overloadedAt = now;
    if (gapMillis >= SILENT_MILLIS) this.freeze = { millis: gapMillis, endedAt: now };
    this.#sample ??= { at: now, busyMillis };
    const sample = this.#sample;
    if (now - sample.at < SAMPLE_MILLIS) return;
    if (busyMillis - sample.busyMillis >= SATURATED_SHARE * (now - sample.at)) this.overloadedAt = now;
    this.#sample = { at: now, busyMillis };
  }
}

// The round trips of the PINGs to one socket. One PING is timed at a time, so that a single hiccup delays
// only one sample.

import { type Millis, NEVER } from "../../lib/clock.ts";

/** How long a sample, or another sign of a delay, is remembered. */
export const WINDOW_MILLIS: Millis = 15_000;

/** A silence of this length is more than the hiccup of a loaded machine. */
export const SILENT_MILLIS: Millis = 5_000;

/** Shorter samples are not kept, which also bounds their number. */
const KEPT_MILLIS: Millis = 500;

const FRESH_MILLIS: Millis = 3_500;

export class RoundTrips {
  /** The last sample and the shortest one; NEVER before the first. */
  lastMillis: Millis = NEVER;
  shortestMillis: Millis = NEVER;
  /** When the last PONG came; null before the first. */
  answeredAt: Millis | null = null;
  #timed: { readonly number: number; readonly at: Millis } | null = null;
  #long: { readonly millis: Millis; readonly endedAt: Millis }[] = [];

  /** `number` counts the PINGs of the socket. */
  sent(number: number, now: Millis): void {
    this.#timed ??= { number, at: now };
  }

  answered(number: number, now: Millis): void {
    this.answeredAt = now;
    if (number !== this.#timed?.number) return;
    const millis = now - this.#timed.at;
    this.#timed = null;
    this.lastMillis = millis;
    this.shortestMillis = Math.min(this.shortestMillis, millis);
    if (millis >= KEPT_MILLIS) this.#long = [...this.#recent(now), { millis, endedAt: now }];
  }

  /** How long the timed PING has been unanswered; 0 without one. */
  pendingMillis(now: Millis): Millis {
    return now - (this.#timed?.at ?? now);
  }

  /** The same, or the time of a PING that has just been answered. While a delay grows, the next one needs
   *  some seconds to show it again. */
  latestMillis(now: Millis): Millis {
    const last = this.#long.at(-1);
    const isFresh =
      last !== undefined && now - last.endedAt < FRESH_MILLIS && last.millis === this.lastMillis;
    return Math.max(this.pendingMillis(now), isFresh ? last.millis : 0);
  }

  /** The longest time that two PINGs of the window have taken, the pending one included; 0 if it is short. */
  repeatedMillis(now: Millis): Millis {
    const all = [...this.#recent(now).map(({ millis }) => millis), this.pendingMillis(now)];
    return all.sort((a, b) => b - a)[1] ?? 0;
  }

  #recent(now: Millis) {
    return this.#long.filter(({ endedAt }) => now - endedAt < WINDOW_MILLIS);
  }
}

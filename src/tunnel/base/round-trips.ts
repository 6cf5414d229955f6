// Measures the round-trip times of the PINGs on one socket, from which monitoring judges whether messages are
// late. Only one PING is timed at a time, so a single stall affects only one sample.

import { type Millis, NEVER } from "../../lib/clock.ts";

/** How long a slow sample, or any other evidence of a delay, is remembered. */
export const WINDOW_MILLIS: Millis = 15_000;

/** A peer that is silent for this long has a real problem, rather than the brief stall of a busy machine. */
export const SILENT_MILLIS: Millis = 5_000;

/** A round trip counts as slow from this length on. Only slow samples are kept, so there are few of them. */
const KEPT_MILLIS: Millis = 500;

/** How long a slow sample still counts as the current delay. */
const FRESH_MILLIS: Millis = 3_500;

export class RoundTrips {
  /** The latest and the shortest round-trip time. Both are NEVER until the first sample. */
  lastMillis: Millis = NEVER;
  shortestMillis: Millis = NEVER;
  /** When the last PONG arrived, or null if none has. */
  answeredAt: Millis | null = null;
  #timed: { readonly number: number; readonly at: Millis } | null = null;
  #long: { readonly millis: Millis; readonly endedAt: Millis }[] = [];

  /** Records that a PING was sent. `number` is its sequence number on this socket. */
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

  /** Returns how long the PING that is being timed has been unanswered, or 0 if there is none. */
  pendingMillis(now: Millis): Millis {
    return now - (this.#timed?.at ?? now);
  }

  /** Returns the current delay: the age of the unanswered PING, or the latest sample if that was slow and is
   *  still fresh. The sample is included because the next PING needs several seconds to reveal the same
   *  delay. */
  latestMillis(now: Millis): Millis {
    const last = this.#long.at(-1);
    const isFresh =
      last !== undefined && now - last.endedAt < FRESH_MILLIS && last.millis === this.lastMillis;
    return Math.max(this.pendingMillis(now), isFresh ? last.millis : 0);
  }

  /** Returns the second longest delay within WINDOW_MILLIS, so that a single slow PING is ignored. The
   *  unanswered PING counts as a sample. Returns 0 if there is no slow sample. */
  repeatedMillis(now: Millis): Millis {
    const all = [...this.#recent(now).map(({ millis }) => millis), this.pendingMillis(now)];
    return all.sort((a, b) => b - a)[1] ?? 0;
  }

  #recent(now: Millis) {
    return this.#long.filter(({ endedAt }) => now - endedAt < WINDOW_MILLIS);
  }
}

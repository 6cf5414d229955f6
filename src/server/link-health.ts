// The one measure of health for every link between servers: the share of the last minute in which the link
// was logged in and answering, and the reason for its last interruption. Decision 75 has the reasons.

import type { LinkFault } from "../connection/session/close.ts";
import { type Millis, NEVER } from "../lib/clock.ts";

export const HEALTH_MILLIS: Millis = 60_000;

/** A link is unstable after this many interruptions in a minute, however short they were. A rolling restart
 *  of the other end causes fewer, because the link does not move to each server just before it restarts. */
const FREQUENT_COUNT = 6;

/** Fewer interruptions are enough if they leave the link up for less than this share of the minute. */
const REPEATED_COUNT = 3;
const SHARE_MIN = 2 / 3;

/** A link that has stayed up for this long has recovered. One that has stayed down is simply down. */
const STEADY_MILLIS: Millis = 20_000;

/** The oldest interruptions are forgotten beyond this number. */
const INTERRUPTIONS_MAX = 60;

export class HealthRecord {
  /** Why the link was last interrupted; undefined if it never was. */
  fault: LinkFault | undefined;
  /** Oldest first. `to` is NEVER while the last one goes on. */
  #interruptions: { readonly from: Millis; to: Millis }[] = [];

  /** Records that the link is logged in and answers. */
  up(now: Millis): void {
    if (this.downSince !== NEVER) this.#interruptions.at(-1)!.to = now;
  }

  /** Records that the link has closed or does not answer. An interruption that has begun keeps its start. */
  down(fault: LinkFault, now: Millis): void {
    this.fault = fault;
    if (this.downSince !== NEVER) return;
    this.#interruptions = [...this.#recent(now), { from: now, to: NEVER }].slice(-INTERRUPTIONS_MAX);
  }

  /** When the present interruption began; NEVER while the link is up. */
  get downSince(): Millis {
    const last = this.#interruptions.at(-1);
    return last?.to === NEVER ? last.from : NEVER;
  }

  /** The share of the last minute in which the link was up, from 0 to 1. */
  share(now: Millis): number {
    let downMillis = 0;
    for (const { from, to } of this.#recent(now))
      downMillis += Math.min(to, now) - Math.max(from, now - HEALTH_MILLIS);
    return 1 - downMillis / HEALTH_MILLIS;
  }

  /** The number of interruptions in the last minute. */
  interruptions(now: Millis): number {
    return this.#recent(now).length;
  }

  /** Whether the link keeps failing and returning. */
  isUnstable(now: Millis): boolean {
    const last = this.#interruptions.at(-1);
    if (last === undefined || now - (last.to === NEVER ? last.from : last.to) >= STEADY_MILLIS) return false;
    const count = this.interruptions(now);
    return count >= FREQUENT_COUNT || (count >= REPEATED_COUNT && this.share(now) < SHARE_MIN);
  }

  #recent(now: Millis) {
    return this.#interruptions.filter(({ to }) => to > now - HEALTH_MILLIS);
  }
}

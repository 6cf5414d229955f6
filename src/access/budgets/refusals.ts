// Remembers what a limit has refused recently, so that the list of problems can name the peer, and the
// configuration key to change.

import { AgedMap } from "../../lib/aged-map.ts";
import type { Millis } from "../../lib/clock.ts";

/** A refusal is listed for this long after its last repetition. */
export const REFUSAL_MILLIS: Millis = 60_000;

/** The maximum number of distinct refusals to remember. Beyond it, the oldest is forgotten. */
const REFUSALS_MAX = 1_000;

/** Refusals with equal fields are counted as one. No field contains text that a peer has chosen. */
export interface BudgetRefusal {
  /** The region's name in `gateway.gateways`. It is "*" for unlisted regions, and "" if the limit applies to
   *  an account. */
  readonly region: string;
  /** One of this server's accounts, or "" if the limit applies to a whole region. */
  readonly account: string;
  /** What was refused, as a plural noun such as "subscriptions". */
  readonly what: string;
  /** The configuration key that sets the limit, or the name of a fixed limit. */
  readonly key: string;
}

export interface RecentRefusal extends BudgetRefusal {
  count: number;
  at: Millis;
}

export class Refusals {
  readonly #recent = new AgedMap<string, RecentRefusal>(REFUSALS_MAX, () => 0);

  /** Counts one refused message or subscription. */
  add(refusal: BudgetRefusal, now: Millis): void {
    const id = `${refusal.key} ${refusal.what} ${refusal.region} ${refusal.account}`;
    const recent = this.#recent;
    recent.dropWhile(({ at }) => now - at >= REFUSAL_MILLIS);
    const entry = recent.get(id) ?? { ...refusal, count: 0, at: now };
    entry.count++;
    entry.at = now;
    recent.set(id, entry);
    recent.dropWhile(() => recent.size > REFUSALS_MAX);
  }

  /** Returns the refusals that occurred within the last REFUSAL_MILLIS, oldest first. */
  recent(now: Millis): RecentRefusal[] {
    return [...this.#recent.values()].filter(({ at }) => now - at < REFUSAL_MILLIS);
  }
}

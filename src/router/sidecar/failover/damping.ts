// Slows down repeated failovers. The active server *yields* its role to a standby that is better connected.
// But some faults follow the active role: for example, a region may refuse whichever server is active.
// Without a growing pause between yields, the two servers would then swap roles without end.
//
// Each cause has its own pause, so that one account or region cannot delay a yield that another needs.

import type { Millis } from "../../../lib/clock.ts";
import { DAMPING_FORGET_MILLIS, DAMPING_MILLIS_MAX, DAMPING_MILLIS_MIN } from "./times.ts";

/** Maximum number of causes that are remembered, which bounds the size of a heartbeat. Beyond it, the cause
 *  with the oldest yield is forgotten. */
const CAUSES_MAX = 32;

/** If more accounts than this are down, they count as a single cause. */
const NAMED_ACCOUNTS_MAX = 8;

/** An entry in a heartbeat: a cause, its number of yields, and the time of the last yield on the sender's
 *  clock. */
export type DampedCause = readonly [cause: string, count: number, at: Millis];

/** Names what the active server is missing, such as `region "west"`. */
export function causesOf(regions: readonly string[], accounts: readonly string[]): string[] {
  const named =
    accounts.length > NAMED_ACCOUNTS_MAX ? ["many accounts"] : accounts.map((name) => `account "${name}"`);
  return [...regions.map((name) => `region "${name}"`), ...new Set(named)];
}

export class Damping {
  /** The number of yields and the time of the last one, by cause. The oldest entry comes first. */
  readonly #yields = new Map<string, { readonly count: number; readonly at: Millis }>();

  /** Counts a yield. Call it when the yield begins, so that a failed yield is not repeated at once either. */
  count(cause: string, now: Millis): void {
    this.#set(cause, this.#countOf(cause, now) + 1, now);
  }

  /** How long a yield for this cause must still wait; 0 if it may begin. The first two never wait. */
  pauseMillis(cause: string, now: Millis): Millis {
    const count = this.#countOf(cause, now);
    if (count < 2) return 0;
    const pause = Math.min(DAMPING_MILLIS_MIN * 2 ** (count - 2), DAMPING_MILLIS_MAX);
    return Math.max(0, this.#yields.get(cause)!.at + pause - now);
  }

  report(now: Millis): DampedCause[] {
    const all = [...this.#yields].filter(([cause]) => this.#countOf(cause, now) > 0);
    return all.map(([cause, { count, at }]) => [cause, count, at]);
  }

  /** Adopts the peer's yield counts where they are higher than ours. `theirTime` is when the peer wrote the
   *  report, on its clock. `ourTime` is the earliest that this can have been on our clock. Converting with
   *  the earliest time never makes a yield look newer than it is, so the two servers cannot keep an entry
   *  alive by reporting it to each other. */
  merge(report: readonly DampedCause[], theirTime: Millis, ourTime: Millis): void {
    for (const [cause, count, at] of report)
      if (count > this.#countOf(cause, ourTime))
        this.#set(cause, count, ourTime - Math.max(0, theirTime - at));
  }

  #countOf(cause: string, now: Millis): number {
    const last = this.#yields.get(cause);
    return last !== undefined && now - last.at < DAMPING_FORGET_MILLIS ? last.count : 0;
  }

  #set(cause: string, count: number, at: Millis): void {
    const yields = this.#yields;
    yields.delete(cause);
    yields.set(cause, { count, at });
    if (yields.size > CAUSES_MAX) yields.delete(yields.keys().next().value!);
  }
}

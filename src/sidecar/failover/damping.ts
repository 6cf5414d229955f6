// Spaces the switchovers to a better standby that repeat for one cause. A region that refuses whichever
// server is active, or an account that is closed there, would otherwise change the roles without end.
//
// Each cause has its own pause, so that one account or region cannot delay a switchover that another needs.

import type { Millis } from "../../lib/clock.ts";
import { DAMPING_FORGET_MILLIS, DAMPING_MILLIS_MAX, DAMPING_MILLIS_MIN } from "./times.ts";

/** Bounds the size of a heartbeat. Over it, the cause with the oldest switchover is forgotten. */
const CAUSES_MAX = 32;

/** If more accounts are down, they are one cause together. */
const NAMED_ACCOUNTS_MAX = 8;

/** In a heartbeat: the number of switchovers for a cause, and the time of the last on the author's clock. */
export type DampedCause = readonly [cause: string, count: number, at: Millis];

/** Names what the active server is missing, such as `region "west"`. */
export function causesOf(regions: readonly string[], accounts: readonly string[]): string[] {
  const named =
    accounts.length > NAMED_ACCOUNTS_MAX ? ["many accounts"] : accounts.map((name) => `account "${name}"`);
  return [...regions.map((name) => `region "${name}"`), ...new Set(named)];
}

export class Damping {
  /** By cause, oldest first. */
  readonly #switchovers = new Map<string, { readonly count: number; readonly at: Millis }>();

  /** Counts a switchover when it begins, so one that fails is not repeated at once either. */
  count(cause: string, now: Millis): void {
    this.#set(cause, this.#countOf(cause, now) + 1, now);
  }

  /** How long a switchover for this cause must still wait; 0 if it may begin. The first two never wait. */
  pauseMillis(cause: string, now: Millis): Millis {
    const count = this.#countOf(cause, now);
    if (count < 2) return 0;
    const pause = Math.min(DAMPING_MILLIS_MIN * 2 ** (count - 2), DAMPING_MILLIS_MAX);
    return Math.max(0, this.#switchovers.get(cause)!.at + pause - now);
  }

  report(now: Millis): DampedCause[] {
    const all = [...this.#switchovers].filter(([cause]) => this.#countOf(cause, now) > 0);
    return all.map(([cause, { count, at }]) => [cause, count, at]);
  }

  /** Takes the higher counts from a peer's report, written at `theirTime` of its clock and after `ourTime` of
   *  ours. So a switchover never looks newer than it is, and two servers cannot keep an entry alive. */
  merge(report: readonly DampedCause[], theirTime: Millis, ourTime: Millis): void {
    for (const [cause, count, at] of report)
      if (count > this.#countOf(cause, ourTime))
        this.#set(cause, count, ourTime - Math.max(0, theirTime - at));
  }

  #countOf(cause: string, now: Millis): number {
    const last = this.#switchovers.get(cause);
    return last !== undefined && now - last.at < DAMPING_FORGET_MILLIS ? last.count : 0;
  }

  #set(cause: string, count: number, at: Millis): void {
    const switchovers = this.#switchovers;
    switchovers.delete(cause);
    switchovers.set(cause, { count, at });
    if (switchovers.size > CAUSES_MAX) switchovers.delete(switchovers.keys().next().value!);
  }
}

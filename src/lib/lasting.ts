// Debounces the results of a periodic check. A finding is lasting once two consecutive checks have reported
// it. A finding that only one check reports is treated as transient, such as a reconnection or a file that is
// being rewritten.

import type { Millis } from "./clock.ts";

export interface Streak<T> {
  readonly key: string;
  /** The value that the latest check reported for this key. */
  readonly value: T;
  /** The time of the first check that found it, and the number of checks in a row that did. */
  readonly since: Millis;
  readonly checks: number;
}

const LASTING_CHECKS = 2;

export class Lasting<T = unknown> {
  #streaks = new Map<string, Streak<T>>();

  /** Records all findings of one check, by key. Returns `begun`, the findings that this check has reported
   *  for the second time in a row, and `ended`, the lasting findings that it no longer reports. */
  check(found: Iterable<readonly [key: string, value: T]>, now: Millis) {
    const before = this.#streaks;
    this.#streaks = new Map();
    for (const [key, value] of found) {
      const { since = now, checks = 0 } = before.get(key) ?? {};
      this.#streaks.set(key, { key, value, since, checks: checks + 1 });
    }
    return {
      begun: [...this.#streaks.values()].filter(({ checks }) => checks === LASTING_CHECKS),
      ended: [...before.values()].filter((streak) => lasts(streak) && !this.#streaks.has(streak.key)),
    };
  }

  /** Returns the finding with this key if it is lasting, and otherwise undefined. */
  get(key: string): Streak<T> | undefined {
    const streak = this.#streaks.get(key);
    return streak !== undefined && lasts(streak) ? streak : undefined;
  }

  /** All lasting findings. */
  get all(): Streak<T>[] {
    return [...this.#streaks.values()].filter(lasts);
  }
}

function lasts({ checks }: Streak<unknown>): boolean {
  return checks >= LASTING_CHECKS;
}

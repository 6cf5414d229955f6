// Defines the timeouts of a resumable link, and measures how long a peer that owes an acknowledgement has
// been silent.

import { type Millis, NEVER } from "../../lib/clock.ts";

/** Received bytes are acknowledged at least this often, so that the peer can release memory. */
export const ACKNOWLEDGE_MILLIS: Millis = 1_000;

/** A connection counts as broken if the peer owes an acknowledgement and nothing arrives for this long. A
 *  working peer acknowledges every second. */
export const SILENCE_MILLIS: Millis = 10_000;

/** An acknowledgement is overdue after this much silence: the peer may have frozen. */
export const SUSPECT_MILLIS: Millis = 2_000;

export class SilenceWatch {
  /** True once the silence has lasted SUSPECT_MILLIS. */
  isOverdue = false;
  #since: Millis = NEVER;

  /** Restarts the timer at `at`. NEVER stops it, because nothing is owed. */
  restart(at: Millis): void {
    this.#since = at;
  }

  /** Starts the timer unless it is already running. */
  expect(now: Millis): void {
    this.#since = Math.min(this.#since, now);
  }

  get overdueAt(): Millis {
    return this.#since + SUSPECT_MILLIS;
  }

  isBroken(now: Millis): boolean {
    return now - this.#since >= SILENCE_MILLIS;
  }

  /** Updates `isOverdue`, and returns whether it has changed. Once set, `isOverdue` stays set while the link
   *  is disconnected. */
  check(isOwed: boolean, isDisconnected: boolean, now: Millis): boolean {
    this.#since = isOwed ? Math.min(this.#since, now) : NEVER;
    const wasOverdue = this.isOverdue;
    this.isOverdue = now >= this.overdueAt || (wasOverdue && isDisconnected);
    return this.isOverdue !== wasOverdue;
  }
}

// Times the silence of a peer that owes an acknowledgement.

import { type Millis, NEVER } from "../../lib/clock.ts";
import { SILENCE_MILLIS, SUSPECT_MILLIS } from "./timeouts.ts";

export class SilenceWatch {
  /** The silence has lasted SUSPECT_MILLIS. */
  isOverdue = false;
  #since: Millis = NEVER;

  /** Starts anew at this time; NEVER: nothing is owed now. */
  restart(at: Millis): void {
    this.#since = at;
  }

  /** Starts unless it runs. */
  expect(now: Millis): void {
    this.#since = Math.min(this.#since, now);
  }

  get overdueAt(): Millis {
    return this.#since + SUSPECT_MILLIS;
  }

  isBroken(now: Millis): boolean {
    return now - this.#since >= SILENCE_MILLIS;
  }

  /** Returns whether `isOverdue` has changed. It stays true after the silent connection is closed. */
  check(isOwed: boolean, isDisconnected: boolean, now: Millis): boolean {
    this.#since = isOwed ? Math.min(this.#since, now) : NEVER;
    const wasOverdue = this.isOverdue;
    this.isOverdue = now >= this.overdueAt || (wasOverdue && isDisconnected);
    return this.isOverdue !== wasOverdue;
  }
}

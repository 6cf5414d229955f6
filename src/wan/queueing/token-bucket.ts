// Tells a busy link or server from a quiet one. The bucket holds BURST_BATCHES tokens and gains one in each
// window, and each write of a link, or each turn of a server, takes one. See decision 65.

import type { Millis } from "../../lib/clock.ts";
import { BURST_BATCHES } from "./constants.ts";

export class TokenBucket {
  /** When the bucket will be full again. */
  #refilledAt: Millis = 0;

  /** Takes a token. Full batches are sent even without one, so we limit how far the bucket can be overdrawn.
   *  It then soon counts as quiet again after a flood. */
  take(windowMillis: Millis, now: Millis): void {
    const latest = now + (BURST_BATCHES + 1) * windowMillis;
    this.#refilledAt = Math.min(Math.max(this.#refilledAt, now) + windowMillis, latest);
  }

  /** Returns the time until the bucket has a token, which is at most one window. It is negative or 0 if the
   *  bucket has one now. */
  waitMillis(windowMillis: Millis, now: Millis): Millis {
    const tokenAt = this.#refilledAt - (BURST_BATCHES - 1) * windowMillis;
    return Math.min(tokenAt - now, windowMillis);
  }
}

// Limits the share of the thread's time that monitoring takes from messages. One answer is made at a time, in
// slices with pauses; a few others wait, and further ones are rejected. HTTP, the system account and the
// admin socket have a share each, so that a flood of one kind of requests does not keep the others waiting.

import type { Millis } from "../../lib/clock.ts";
import { runSlice, type Sliced } from "./slices.ts";

/** Monitoring time allowed per unit of other time, and the allowance that can build up for a burst. */
const SHARE = 0.2;
const BURST_MILLIS = 250;

/** A message waits for one slice at most. Slices grow with the age of an answer, so that a long one does not
 *  take ten times its work: each pause lasts at least a millisecond. */
const SLICE_MILLIS_MIN: Millis = 0.1;
const SLICE_MILLIS_MAX: Millis = 2;
const SLICE_OF_AGE = 1 / 500;

/** Maximum debt, so that one long answer does not block monitoring for a minute. */
const DEBT_MILLIS_MAX = 1_000;

/** Maximum number of queued requests; further ones are rejected, since their clients would time out. */
const WAITING_MAX = 16;

export interface BudgetClock {
  now(): Millis;
  sleep(millis: Millis): Promise<void>;
}

export const SYSTEM_CLOCK: BudgetClock = {
  now: () => performance.now(),
  sleep: (millis) => Bun.sleep(millis),
};

export class TimeBudget {
  #left: Millis = BURST_MILLIS;
  #at: Millis;
  /** Number of answers that are not finished, and of those among them that are not begun. */
  #open = 0;
  #waiting = 0;
  /** Settles when the last open work is finished. */
  #last: Promise<unknown> = Promise.resolve();

  constructor(private readonly world: BudgetClock) {
    this.#at = world.now();
  }

  /** Runs the work to its end. Returns the result if one slice was enough and nothing else waits, otherwise a
   *  promise; null if too many wait. */
  run<T>(work: () => Sliced<T>): T | Promise<T> | null {
    if (this.#open === 0 && this.#refilled() > 0) {
      const sliced = work();
      const began = this.world.now();
      const done = this.#slice(sliced, 0);
      return done === null ? this.#queued(() => this.#finish(sliced, began)) : done.value;
    }
    if (this.#waiting >= WAITING_MAX) return null;
    this.#waiting++;
    return this.#queued(() => this.#inTurn(work));
  }

  #queued<T>(work: () => Promise<T>): Promise<T> {
    this.#open++;
    const finished = this.#last.then(work).finally(() => this.#open--);
    this.#last = finished.catch(() => {});
    return finished;
  }

  async #inTurn<T>(work: () => Sliced<T>): Promise<T> {
    for (let left = this.#refilled(); left <= 0; left = this.#refilled()) {
      await this.world.sleep(Math.ceil(-left / SHARE) + 1);
    }
    this.#waiting--;
    return this.#finish(work(), this.world.now());
  }

  /** Each pause is as long as the slice before it, so that monitoring takes at most half of the time.
   *  `began`: start of the previous slice. */
  async #finish<T>(sliced: Sliced<T>, began: Millis): Promise<T> {
    for (let from = began; ; ) {
      await this.world.sleep(Math.ceil(this.world.now() - from));
      // The pause was time for other work, which refills the allowance.
      this.#refilled();
      from = this.world.now();
      const done = this.#slice(sliced, from - began);
      if (done !== null) return done.value;
    }
  }

  #slice<T>(sliced: Sliced<T>, age: Millis): { readonly value: T } | null {
    const millis = Math.min(Math.max(age * SLICE_OF_AGE, SLICE_MILLIS_MIN), SLICE_MILLIS_MAX);
    const began = this.world.now();
    try {
      return runSlice(sliced, millis, () => this.world.now());
    } finally {
      // Only time used by other work refills the allowance.
      this.#at = this.world.now();
      this.#left = Math.max(-DEBT_MILLIS_MAX, this.#left - (this.#at - began));
    }
  }

  #refilled(): Millis {
    const now = this.world.now();
    this.#left = Math.min(BURST_MILLIS, this.#left + (now - this.#at) * SHARE);
    this.#at = now;
    return this.#left;
  }
}

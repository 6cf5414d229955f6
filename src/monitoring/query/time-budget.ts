// Limits how much of the thread's time monitoring takes away from messages. One response is built at a time,
// in slices with pauses between them. A few more requests can wait, and the rest are rejected. HTTP, the
// system account and the admin socket each have their own budget, so that a flood of requests on one of them
// does not delay the others.

import type { Millis } from "../../lib/clock.ts";
import { runSlice, type Sliced } from "./slices.ts";

/**
 * Monitoring may use TIME_RATIO milliseconds for each millisecond that is not spent on monitoring. Unused
 * allowance accumulates up to BURST_MILLIS.
 */
const TIME_RATIO = 0.2;
const BURST_MILLIS = 250;

/** The bounds for the length of a slice, which is the longest that monitoring delays a message. The length is
 *  SLICE_AGE_FRACTION times the time since work on the response began. Slices must grow because each
 *  pause lasts at least a millisecond: with only the shortest slices, a long response would take ten times
 *  its CPU time. */
const SLICE_MILLIS_MIN: Millis = 0.1;
const SLICE_MILLIS_MAX: Millis = 2;
const SLICE_AGE_FRACTION = 1 / 500;

/** How far the allowance can fall below zero. Without this limit, one long response could block monitoring
 *  for a minute. */
const DEBT_MILLIS_MAX = 1_000;

/** Maximum number of queued requests; further ones are rejected, since their clients would time out. */
const WAITING_MAX = 16;

export interface BudgetClock {
  now(): Millis;
  sleep(millis: Millis): Promise<void>;
}

const SYSTEM_CLOCK: BudgetClock = {
  now: () => performance.now(),
  sleep: (millis) => Bun.sleep(millis),
};

export class TimeBudget {
  #left: Millis = BURST_MILLIS;
  #at: Millis;
  /** Number of unfinished responses, and how many of them have not started yet. */
  #open = 0;
  #waiting = 0;
  /** Resolves when the most recently queued work has finished. */
  #last: Promise<unknown> = Promise.resolve();

  constructor(private readonly clock: BudgetClock = SYSTEM_CLOCK) {
    this.#at = clock.now();
  }

  /**
   * Runs the work to its end. Returns the result directly if nothing else is waiting and one slice was
   * enough, and otherwise a promise. Returns null without running the work if too many requests are waiting.
   */
  run<T>(work: () => Sliced<T>): T | Promise<T> | null {
    if (this.#open === 0 && this.#refilled() > 0) {
      const sliced = work();
      const startedAt = this.clock.now();
      const done = this.#slice(sliced, 0);
      return done === null ? this.#queued(() => this.#finish(sliced, startedAt)) : done.value;
    }
    if (this.#waiting >= WAITING_MAX) return null;
    this.#waiting++;
    return this.#queued(() => this.#inSlices(work));
  }

  #queued<T>(work: () => Promise<T>): Promise<T> {
    this.#open++;
    const finished = this.#last.then(work).finally(() => this.#open--);
    this.#last = finished.catch(() => {});
    return finished;
  }

  async #inSlices<T>(work: () => Sliced<T>): Promise<T> {
    for (let left = this.#refilled(); left <= 0; left = this.#refilled()) {
      await this.clock.sleep(Math.ceil(-left / TIME_RATIO) + 1);
    }
    this.#waiting--;
    return this.#finish(work(), this.clock.now());
  }

  /** Runs the remaining slices. Each pause is at least as long as the preceding slice, so that monitoring
   *  takes at most half of the time. `startedAt` is when the work on this response started. */
  async #finish<T>(sliced: Sliced<T>, startedAt: Millis): Promise<T> {
    for (let from = startedAt; ; ) {
      await this.clock.sleep(Math.ceil(this.clock.now() - from));
      // The pause was time for other work, which refills the allowance.
      this.#refilled();
      from = this.clock.now();
      const done = this.#slice(sliced, from - startedAt);
      if (done !== null) return done.value;
    }
  }

  #slice<T>(sliced: Sliced<T>, age: Millis): { readonly value: T } | null {
    const millis = Math.min(Math.max(age * SLICE_AGE_FRACTION, SLICE_MILLIS_MIN), SLICE_MILLIS_MAX);
    const startedAt = this.clock.now();
    try {
      return runSlice(sliced, millis, () => this.clock.now());
    } finally {
      // Only time used by other work refills the allowance.
      this.#at = this.clock.now();
      this.#left = Math.max(-DEBT_MILLIS_MAX, this.#left - (this.#at - startedAt));
    }
  }

  #refilled(): Millis {
    const now = this.clock.now();
    this.#left = Math.min(BURST_MILLIS, this.#left + (now - this.#at) * TIME_RATIO);
    this.#at = now;
    return this.#left;
  }
}

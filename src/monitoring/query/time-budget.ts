// Limits how much of the thread's time monitoring takes away from messages. One response is built at a time,
// in slices with pauses between them. A few more requests can wait, and the rest are rejected. HTTP, the
// admin socket, the system account's users and its tenants each have their own budget, so that a flood of
// requests on one of them does not delay the others.

import type { Millis } from "../../lib/clock.ts";
import { Shares } from "../../lib/shares.ts";
import { TurnQueue } from "../../wan/queueing/turn-queue.ts";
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

/** The places for queued requests, of which one owner gets at most half. Further requests are rejected, since
 *  their clients would time out. */
const PLACES = 32;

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
  /** Whether a response is being built, or waits for the allowance. */
  #isBusy = false;
  readonly #places = new Shares<string>(PLACES);
  readonly #waiting = new TurnQueue<() => void>();

  constructor(private readonly clock: BudgetClock = SYSTEM_CLOCK) {
    this.#at = clock.now();
  }

  /**
   * Runs the work to its end. Returns the result directly if nothing else is waiting and one slice was
   * enough, and otherwise a promise. Returns null without running the work if too many requests are waiting.
   * The owners of waiting requests take turns.
   */
  run<T>(work: () => Sliced<T>, owner = ""): T | Promise<T> | null {
    if (!this.#isBusy && this.#refilled() > 0) {
      const sliced = work();
      const startedAt = this.clock.now();
      const done = this.#slice(sliced, 0);
      if (done !== null) return done.value;
      this.#isBusy = true;
      return this.#finish(sliced, startedAt).finally(() => void this.#startNext());
    }
    if (!this.#places.take(owner, 1)) return null;
    const turn = new Promise<void>((start) => this.#waiting.add(start, owner));
    if (!this.#isBusy) void this.#startNext();
    return turn
      .then(() => this.#places.give(owner, 1))
      .then(() => this.#finish(work(), this.clock.now()))
      .finally(() => void this.#startNext());
  }

  async #startNext(): Promise<void> {
    const start = this.#waiting.first;
    this.#isBusy = start !== undefined;
    if (start === undefined) return;
    for (let left = this.#refilled(); left <= 0; left = this.#refilled()) {
      await this.clock.sleep(Math.ceil(-left / TIME_RATIO) + 1);
    }
    this.#waiting.served(start);
    start();
  }

  /** Runs the remaining slices. Each pause is at least as long as the preceding slice, so that monitoring
   *  takes at most half of the time. `startedAt` is when the work on this response started. */
  async #finish<T>(sliced: Sliced<T>, startedAt: Millis): Promise<T> {
    for (let from = startedAt; ;) {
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

// Limits the time that a turn spends on slow output, for all connections together: compression, lists of
// interest, large backlogs, and answers to handshakes. What finds no time waits in a queue.

import { type Clock, type Millis, NEVER } from "../../lib/clock.ts";
import { TurnQueue } from "./turn-queue.ts";

/** Time of a turn for new jobs. The queue gets as much again, so that neither starves the other. */
const OUTPUT_MILLIS: Millis = 2;

export class OutputBudget {
  /** A job is here once, however often it is run meanwhile. */
  readonly #queue = new TurnQueue<() => void>();
  #leftMillis = OUTPUT_MILLIS;
  /** When the time of the running job ends; NEVER between jobs. */
  #until = NEVER;

  constructor(private readonly clock: Clock) {}

  get isIdle(): boolean {
    return this.#queue.size === 0;
  }

  /** Whether the running job should stop, and queue() the rest. */
  get isOver(): boolean {
    return this.#until !== NEVER && this.clock.now() >= this.#until;
  }

  /** Runs the job now if this turn has time left or the job `isUrgent`; otherwise in a later turn. `region`
   *  is that of the job's session. */
  run(job: () => void, isUrgent = false, region: string | null = null): void {
    if (this.#leftMillis <= 0 && !isUrgent) return this.queue(job, region);
    this.#queue.served(job);
    // A job within a job uses the time of the outer one.
    if (this.#until !== NEVER) return job();
    this.#until = this.clock.now() + this.#leftMillis;
    try {
      job();
    } finally {
      this.#leftMillis = this.#until - this.clock.now();
      this.#until = NEVER;
    }
  }

  queue(job: () => void, region: string | null = null): void {
    this.#queue.add(job, region);
  }

  isQueued(job: () => void): boolean {
    return this.#queue.has(job);
  }

  /** Runs the jobs that waited longest, and begins the next turn. */
  turn(): void {
    this.#leftMillis = OUTPUT_MILLIS;
    if (this.isIdle) return;
    while (!this.isIdle && this.#leftMillis > 0) this.run(this.#queue.first!);
    this.#leftMillis = OUTPUT_MILLIS;
  }
}

// Limits the time that one turn of the event loop spends on slow output, across all connections: compression,
// interest snapshots, large backlogs and handshake responses. Each piece of such work, usually one link's
// flush, is a job. Once the turn's time is used up, further jobs are queued for later turns.

import { type Clock, cpuMillisOf, type Millis, NEVER } from "../../lib/clock.ts";
import {
  EXTRA_OUTPUT_MILLIS_MAX,
  OUTPUT_MILLIS,
  QUICK_BYTES,
  QUICK_COMPRESSED_BYTES,
  QUICK_LINKS_MAX,
  QUICK_MILLIS,
} from "./constants.ts";
import { TurnQueue } from "./turn-queue.ts";

/** Whether a flush takes long enough to be charged to the budget. */
export function isSlowFlush(bytes: number, isCompressed: boolean): boolean {
  return bytes > (isCompressed ? QUICK_COMPRESSED_BYTES : QUICK_BYTES);
}

export class OutputBudget {
  /** The waiting jobs. Each is queued only once, however often run() is called for it. */
  readonly #queue = new TurnQueue<() => void>();
  #leftMillis = OUTPUT_MILLIS;
  /** When the running job's time is up, or NEVER between jobs. */
  #until = NEVER;
  /** The thread's CPU time since which other work has kept the waiting jobs from running. */
  #waitingSince: Millis = 0;

  constructor(private readonly clock: Clock) {}

  get isIdle(): boolean {
    return this.#queue.size === 0;
  }

  /** Whether the running job should stop, and queue() the rest. */
  get isOver(): boolean {
    return this.#until !== NEVER && this.clock.now() >= this.#until;
  }

  /** Whether this turn is so busy that even a small flush must be charged to the budget. The turn started at
   *  `startedAt` and has `count` flushes, of which this is number `index`. */
  isCrowded(index: number, count: number, startedAt: Millis): boolean {
    return count > QUICK_LINKS_MAX || (index > 0 && this.clock.now() - startedAt > QUICK_MILLIS);
  }

  /** Runs the job now if this turn has time left or the job `isUrgent`, and otherwise in a later turn.
   *  `region` names the remote region of the job's session. */
  run(job: () => void, isUrgent = false, region: string | null = null): void {
    if (this.#leftMillis <= 0 && !isUrgent) return this.queue(job, region);
    this.#queue.served(job);
    // A nested job is charged to the outer job.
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
    if (this.isIdle) this.#waitingSince = cpuMillisOf(this.clock);
    this.#queue.add(job, region);
  }

  isQueued(job: () => void): boolean {
    return this.#queue.has(job);
  }

  /** Runs queued jobs, the longest-waiting first, and then restores the budget for the new jobs of the next
   *  turn. They get OUTPUT_MILLIS, or as much time as other work has taken while they waited. Otherwise many
   *  senders together would outrun the output, and the server would read messages only to drop them. */
  turn(): void {
    if (!this.isIdle) {
      const { clock } = this;
      const now = cpuMillisOf(clock);
      const until = now + Math.min(now - this.#waitingSince - OUTPUT_MILLIS, EXTRA_OUTPUT_MILLIS_MAX);
      do this.#runQueued();
      while (!this.isIdle && cpuMillisOf(clock) <= until);
      this.#waitingSince = cpuMillisOf(clock);
    }
    this.#leftMillis = OUTPUT_MILLIS;
  }

  #runQueued(): void {
    this.#leftMillis = OUTPUT_MILLIS;
    while (!this.isIdle && this.#leftMillis > 0) this.run(this.#queue.first!);
  }
}

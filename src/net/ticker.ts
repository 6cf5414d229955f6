// The timer that checks all deadlines. It is the only one that runs several times a second, because each
// further timer would wake an idle process.

import { after, type Clock, type Millis } from "../lib/clock.ts";

const TICK_MILLIS: Millis = 100;

/** If no tick has run for this time, one runs before any input: the process was stopped, or the machine
 *  slept. */
const LATE_MILLIS: Millis = 250;
/** So much of a tick's own time does not make the next one late. Otherwise a server with little CPU time
 *  would run a tick before each read. Both together stay well below REPLACEABLE_MILLIS. */
const SLOW_TICK_MILLIS: Millis = 750;

export interface TickerHost {
  /** Runs what is due. */
  tick(now: Millis): void;
  /** Flushes the output of a tick. */
  turn(): void;
}

export class Ticker {
  #cancel = (): void => {};
  #lateAt: Millis = Number.POSITIVE_INFINITY;

  constructor(
    private readonly clock: Clock,
    private readonly host: TickerHost,
  ) {}

  /** `everyTick` runs after each regular tick. */
  start(everyTick: (now: Millis) => void): void {
    this.#cancel = after(this.clock, TICK_MILLIS, () => {
      // Planned first, so that the time of this tick does not add to the interval.
      this.start(everyTick);
      const now = this.#tick();
      this.host.turn();
      everyTick(now);
    });
  }

  stop(): void {
    this.#cancel();
  }

  /** Runs one more tick after this time, which is shorter than the timer's interval. */
  wakeIn(millis: Millis): void {
    after(this.clock, millis, () => {
      this.#tick();
      this.host.turn();
    });
  }

  /** Call it before bytes are read or flushed. If the process was stopped, another server may have taken over
   *  from this one, which must notice that before it passes on what has waited. Returns whether a tick has
   *  run. */
  tickIfLate(): boolean {
    if (this.clock.now() <= this.#lateAt) return false;
    this.#tick();
    return true;
  }

  #tick(): Millis {
    const now = this.clock.now();
    this.#lateAt = now + SLOW_TICK_MILLIS + LATE_MILLIS;
    this.host.tick(now);
    this.#lateAt = Math.min(this.#lateAt, this.clock.now() + LATE_MILLIS);
    return now;
  }
}

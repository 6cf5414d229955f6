// The timer that checks all deadlines. It is the only one that runs several times a second, because each
// further timer would wake an idle process.

import { after, type Clock, type Millis, NEVER } from "../lib/clock.ts";

const TICK_MILLIS: Millis = 100;

/** If no tick has run for this long, the process was probably stopped or the machine slept. A tick then runs
 *  before any input is processed. */
const LATE_MILLIS: Millis = 250;
/** LATE_MILLIS counts from the end of the last tick, unless that tick took longer than this. If it counted
 *  from the tick's start, a server with little CPU time would always be late, and would run a tick before
 *  each read. SLOW_TICK_MILLIS plus LATE_MILLIS must stay well below REPLACEABLE_MILLIS of the election. */
const SLOW_TICK_MILLIS: Millis = 750;

export interface TickerHost {
  /** Runs what is due. */
  tick(now: Millis): void;
  /** Flushes the output of a tick. */
  turn(): void;
}

export class Ticker {
  /** All input that arrived before this time has been read from the sockets. It advances whenever a timer
   *  fires. A peer is known to be silent only up to this time, because later bytes may still wait in its
   *  socket. */
  readUntil: Millis;
  #cancel = (): void => {};
  #lateAt = NEVER;
  /** When the last tick of a timer began. */
  #firedAt: Millis = Number.NEGATIVE_INFINITY;
  /** When the first socket of this turn was read; NEVER before. */
  #readsSince = NEVER;

  constructor(
    private readonly clock: Clock,
    private readonly host: TickerHost,
  ) {
    this.readUntil = clock.now();
  }

  /** `everyTick` runs after each regular tick. */
  start(everyTick: (now: Millis) => void): void {
    const dueAt = this.clock.now() + TICK_MILLIS;
    this.#cancel = after(this.clock, TICK_MILLIS, () => {
      // Schedule the next tick first, so that the duration of this tick does not add to the interval.
      this.start(everyTick);
      this.#fire(dueAt);
      everyTick(this.#firedAt);
    });
  }

  stop(): void {
    this.#cancel();
  }

  /** Runs one extra tick after `millis`, for a deadline that comes before the next regular tick. */
  wakeIn(millis: Millis): void {
    const dueAt = this.clock.now() + millis;
    after(this.clock, millis, () => this.#fire(dueAt));
  }

  /** Call it before bytes are read or flushed. If the process was stopped, another server may have taken over
   *  from this one, and this server must notice that before it forwards stale messages. Returns whether a
   *  tick has run. */
  tickIfLate(): boolean {
    const now = this.clock.now();
    this.#readsSince = Math.min(this.#readsSince, now);
    if (now <= this.#lateAt) return false;
    this.#tick(now);
    return true;
  }

  /** Call it at the end of each turn that has read a socket. */
  endTurn(): void {
    this.#readsSince = NEVER;
  }

  /** Runs a tick, unless one has already run since `dueAt`. The event loop runs all due timers before it
   *  reads again, and each slow tick asks for another tick. If every timer ran its own tick, the ticks would
   *  multiply and the sockets would stay unread. */
  #fire(dueAt: Millis): void {
    if (this.#firedAt > dueAt) return;
    const now = this.clock.now();
    this.#firedAt = now;
    this.readUntil = Math.min(this.#readsSince, now);
    this.#tick(now);
    this.host.turn();
  }

  #tick(now: Millis): void {
    this.#lateAt = now + SLOW_TICK_MILLIS + LATE_MILLIS;
    this.host.tick(now);
    this.#lateAt = Math.min(this.#lateAt, this.clock.now() + LATE_MILLIS);
  }
}

// The timer that checks all deadlines. It is the only timer that fires several times per second, because
// every additional timer would wake an idle process. While the host has nothing to do, it is *at rest*, and
// ticks are postponed.

import { after, type Clock, type Millis, NEVER } from "../../lib/clock.ts";

const TICK_MILLIS: Millis = 100;
/** While the host is idle ("at rest"), a tick is postponed by up to this time. */
const REST_MILLIS: Millis = 900;
/** After more turns than this between two ticks, the next tick is no longer postponed. Under load, this saves
 *  the call to idleUntil() after each turn. */
const REST_TURNS_MAX = 16;

/** If no tick has run for this long, the process was probably stopped or the machine slept. A tick then runs
 *  before any input is processed. */
const LATE_MILLIS: Millis = 250;
/** LATE_MILLIS is counted from the end of the last tick, or a server with little CPU time would always be
 *  late and would run a tick before each read. The exception is a tick that took longer than this limit,
 *  because the process may have been stopped during it. This limit plus LATE_MILLIS must stay well below
 *  REPLACEABLE_MILLIS in router/sidecar/failover/times.ts. */
const SLOW_TICK_MILLIS: Millis = 750;

export interface TickerHost {
  /** Runs the timers that are due. */
  tick(now: Millis): void;
  /** Flushes the output of a tick. */
  turn(): void;
  /** Returns the time until which no tick is needed unless input arrives, or `now` if regular ticks are
   *  needed. */
  idleUntil(now: Millis): Millis;
}

export class Ticker {
  /** All input that arrived before this time has been read from the sockets. It advances whenever a timer
   *  fires. A peer is known to be silent only up to this time, because later bytes may still wait in its
   *  socket. */
  readUntil: Millis;
  /** The total time during which the process had work to do. It counts each turn from its first read to its
   *  end, and each tick from its due time until it ran. Unlike CPU time, it includes the time spent waiting
   *  for a CPU. */
  busyMillis: Millis = 0;
  #busyUntil: Millis = 0;
  #cancel = (): void => {};
  /** The callback that runs after each regular tick; null while the ticker is stopped. */
  #everyTick: ((now: Millis) => void) | null = null;
  /** When the next tick would normally be due, and by how much it is postponed because the host is idle. */
  #regularAt: Millis = 0;
  #restMillis: Millis = 0;
  /** The turns since the last regular tick. */
  #turns = 0;
  #mayRest = true;
  #lateAt = NEVER;
  /** When a timer last started a tick. */
  #firedAt: Millis = Number.NEGATIVE_INFINITY;
  /** When this turn's first socket was read; NEVER if none has been read yet. */
  #readsSince = NEVER;
  /** The due times of the extra ticks. */
  readonly #extraTicks: Millis[] = [];

  constructor(
    private readonly clock: Clock,
    private readonly host: TickerHost,
  ) {
    this.readUntil = clock.now();
  }

  /** `everyTick` runs after each regular tick. */
  start(everyTick: (now: Millis) => void): void {
    this.#everyTick = everyTick;
    this.#regularAt = this.clock.now() + TICK_MILLIS;
    this.#mayRest = this.#turns <= REST_TURNS_MAX;
    this.#turns = 0;
    this.#schedule(0);
  }

  stop(): void {
    this.#everyTick = null;
    this.#cancel();
  }

  #schedule(restMillis: Millis): void {
    const [dueAt, everyTick] = [this.#regularAt + restMillis, this.#everyTick!];
    this.#restMillis = restMillis;
    this.#cancel = after(this.clock, Math.max(0, dueAt - this.clock.now()), () => {
      // Schedule the next tick first, so that the duration of this tick does not add to the interval.
      this.start(everyTick);
      this.#fire(dueAt);
      everyTick(this.#firedAt);
    });
  }

  /** Call it after each turn. Postpones the next tick while the host is idle, and brings it forward again
   *  when the host has work to do. */
  review(): void {
    if (++this.#turns > REST_TURNS_MAX) this.#mayRest = false;
    const [now, regularAt] = [this.clock.now(), this.#regularAt];
    const until = this.#mayRest ? this.host.idleUntil(now) : now;
    const restMillis = until > Math.max(now, regularAt) ? Math.min(until - regularAt, REST_MILLIS) : 0;
    if (restMillis === this.#restMillis || this.#everyTick === null) return;
    this.#cancel();
    this.#schedule(restMillis);
  }

  /** Runs one extra tick after `millis`, for a deadline that comes before the next regular tick. */
  wakeIn(millis: Millis): void {
    const dueAt = this.clock.now() + millis;
    this.#extraTicks.push(dueAt);
    after(this.clock, millis, () => {
      this.#extraTicks.splice(this.#extraTicks.indexOf(dueAt), 1);
      this.#fire(dueAt);
    });
  }

  /** When the next tick is due. */
  get dueAt(): Millis {
    return this.#extraTicks.reduce((one, other) => Math.min(one, other), this.#regularAt + this.#restMillis);
  }

  /** Runs a tick if one is long overdue. Call it before bytes are read or flushed. If the process was
   *  stopped, another server may have taken over from this one, and this server must notice that before it
   *  forwards stale messages. Returns whether a tick has run. */
  tickIfLate(): boolean {
    const now = this.clock.now();
    this.#readsSince = Math.min(this.#readsSince, now);
    if (now <= this.#lateAt + this.#restMillis) return false;
    this.#countBusy(this.#regularAt + this.#restMillis, now);
    this.#tick(now);
    return true;
  }

  /** Call it at the end of each turn that has read a socket. */
  endTurn(): void {
    this.#countBusy(this.#readsSince, this.clock.now());
    this.#readsSince = NEVER;
  }

  /** Runs a tick, unless one has already run since `dueAt`. The event loop runs all due timers before it
   *  reads again, and each slow tick asks for another tick. If every timer ran its own tick, the ticks would
   *  multiply and the sockets would stay unread. */
  #fire(dueAt: Millis): void {
    if (this.#firedAt > dueAt) return;
    const now = this.clock.now();
    this.#firedAt = now;
    this.#countBusy(Math.min(dueAt, this.#readsSince), now);
    this.readUntil = Math.min(this.#readsSince, now);
    this.#tick(now);
    this.host.turn();
  }

  #countBusy(since: Millis, now: Millis): void {
    if (since >= now) return;
    this.busyMillis += now - Math.max(since, this.#busyUntil);
    this.#busyUntil = now;
  }

  #tick(now: Millis): void {
    this.#lateAt = now + SLOW_TICK_MILLIS + LATE_MILLIS;
    this.host.tick(now);
    this.#lateAt = Math.min(this.#lateAt, this.clock.now() + LATE_MILLIS);
  }
}

// Limits the time that a turn spends on input, for all connections together. A *turn* is one pass of the
// event loop: all ready sockets are read, and then Driver.turn() flushes the output. Input that does not fit
// into the turn is *deferred*: it is buffered, and processed in later turns (../net/deferred-links.ts). A
// limit on lines per connection would not be enough, because a peer chooses how many connections it opens,
// and whether a line takes a microsecond or a millisecond.

import { type Clock, type Millis, NEVER } from "../../lib/clock.ts";
import type { Session } from "../session/session.ts";

/** The time that one turn may spend on input that has just arrived. Deferred input has a separate budget in
 *  each turn, which is at most as large. */
export const INPUT_MILLIS: Millis = 5;
/** Minimum time for each connection in a turn, even if other connections have used up INPUT_MILLIS. It is
 *  enough for a few ordinary lines. */
const CONNECTION_MILLIS: Millis = 0.05;
/** Minimum time for each remote region in a turn. It replaces CONNECTION_MILLIS for the region's connections,
 *  which share it. It is enough for a few lines from each of the region's servers. */
const REGION_MILLIS: Millis = 0.25;

export class InputBudget {
  /** The connection that read last in this turn; null before the first. */
  reader: Session | null = null;
  #turnUntil = NEVER;
  #readerUntil = NEVER;
  /** For each region: when its minimum time ends, and in which turn that time began. An entry from an earlier
   *  turn is ignored. */
  readonly #regions = new Map<string, { turn: number; until: Millis }>();
  #turn = 0;
  #readerSince: Millis = 0;
  /** The time that connections other than trunks have taken; see takeEdgeMillis(). */
  #edgeMillis: Millis = 0;

  constructor(private readonly clock: Clock) {}

  /** Call it before a connection processes input. A transport may deliver one socket read in many pieces, so
   *  consecutive calls for the same connection do not extend its time. */
  begin(reader: Session, now: Millis): void {
    if (reader === this.reader) return;
    if (this.reader === null) this.#turnUntil = now + INPUT_MILLIS;
    this.#changeReader(reader, now);
    this.#readerUntil = Math.max(this.#turnUntil, this.#ownTimeUntil(reader, now));
  }

  #changeReader(reader: Session | null, now: Millis): void {
    if (this.reader?.isTrunk === false) this.#edgeMillis += now - this.#readerSince;
    this.reader = reader;
    this.#readerSince = now;
  }

  /** Returns the time that clients and edge servers have taken since the last call. */
  takeEdgeMillis(): Millis {
    const millis = this.#edgeMillis;
    this.#edgeMillis = 0;
    return millis;
  }

  #ownTimeUntil({ region, isUrgent }: Session, now: Millis): Millis {
    // An urgent session, which carries the heartbeats between two sidecars, gets INPUT_MILLIS of its own. On
    // a busy server, several heartbeats can arrive in one turn, so a session that read only one line per turn
    // would fall behind.
    if (isUrgent) return now + INPUT_MILLIS;
    if (region === null) return now + CONNECTION_MILLIS;
    const own = this.#regions.get(region) ?? { turn: -1, until: NEVER };
    if (own.turn === this.#turn) return own.until;
    this.#regions.set(region, own);
    own.turn = this.#turn;
    own.until = now + REGION_MILLIS;
    return own.until;
  }

  /** Whether the connection must defer all its input, because both the turn's time and its region's minimum
   *  time are used up. Always false for a connection without a region. */
  mustWait({ region }: Session): boolean {
    const own = region === null ? undefined : this.#regions.get(region);
    return own?.turn === this.#turn && this.clock.now() >= Math.max(this.#turnUntil, own.until);
  }

  /** Whether the time of the current `reader` is used up, so that it must defer the rest of its input. */
  readonly isOver = (): boolean => this.clock.now() >= this.#readerUntil;

  /** Whether the time of the turn is used up. */
  get isSpent(): boolean {
    return this.clock.now() >= this.#turnUntil;
  }

  /** Restores the full time budget. The driver calls it between the parts of a turn: the reads of the
   *  sockets, the flush, and the processing of deferred input. */
  renew(): void {
    if (this.reader !== null) this.#changeReader(null, this.clock.now());
    this.#turn++;
    this.#turnUntil = this.#readerUntil = NEVER;
  }
}

// Limits the time that a turn spends on input, for all connections together. Counting lines is not enough:
// the peer chooses whether a line takes a microsecond or a millisecond, and how many connections send one.

import { type Clock, type Millis, NEVER } from "../../lib/clock.ts";
import type { Session } from "../../sessions/common/session.ts";

/** Time of a turn for new input. Deferred input gets as much again at most. */
export const INPUT_MILLIS: Millis = 5;
/** Time that each connection gets beyond that: enough for a few ordinary lines. */
const LEAST_MILLIS: Millis = 0.05;
/** The same for all connections of a region together: a few lines from each server of a cluster. */
const REGION_MILLIS: Millis = 0.25;

export class InputBudget {
  /** The connection that read last in this turn; null before the first. */
  reader: Session | null = null;
  #turnUntil = NEVER;
  #readerUntil = NEVER;
  /** When the own time of a region ends. An entry counts only in the turn with its number. */
  readonly #regions = new Map<string, { turn: number; until: Millis }>();
  #turn = 0;

  constructor(private readonly clock: Clock) {}

  /** A connection reads now. One read may come in many parts, which share its time. */
  begin(reader: Session, now: Millis): void {
    if (reader === this.reader) return;
    if (this.reader === null) this.#turnUntil = now + INPUT_MILLIS;
    this.reader = reader;
    this.#readerUntil = Math.max(this.#turnUntil, this.#ownTimeUntil(reader, now));
  }

  #ownTimeUntil({ region }: Session, now: Millis): Millis {
    if (region === null) return now + LEAST_MILLIS;
    const own = this.#regions.get(region) ?? { turn: -1, until: NEVER };
    if (own.turn === this.#turn) return own.until;
    this.#regions.set(region, own);
    own.turn = this.#turn;
    own.until = now + REGION_MILLIS;
    return own.until;
  }

  /** Whether the connection must not read at all, because both the turn and its region have no time left. */
  mustWait({ region }: Session): boolean {
    const own = region === null ? undefined : this.#regions.get(region);
    return own?.turn === this.#turn && this.clock.now() >= Math.max(this.#turnUntil, own.until);
  }

  /** Whether the connection that reads must leave the rest for a later turn. */
  readonly isOver = (): boolean => this.clock.now() >= this.#readerUntil;

  /** Whether the time of the turn is used up. */
  get isSpent(): boolean {
    return this.clock.now() >= this.#turnUntil;
  }

  /** The next reader gets the whole time again. */
  renew(): void {
    this.reader = null;
    this.#turn++;
    this.#turnUntil = this.#readerUntil = NEVER;
  }
}

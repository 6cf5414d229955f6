// Records the interest modes of a gateway connection's accounts, for monitoring and the log. It keeps the
// recent mode changes, counts interest snapshots, and summarizes switches to interest-only mode in a single
// log line. A *snapshot* is the list of all an account's interest, which is sent during such a switch.

import { type Millis, NEVER } from "../../lib/clock.ts";
import { HISTORY_MAX } from "../../lib/limits.ts";
import { Ring } from "../../lib/ring.ts";

export interface ModeChange {
  readonly account: number;
  readonly at: Millis;
  readonly from: string;
  readonly mode: string;
  /** The previous change of the same account. */
  before: ModeChange | null;
}

/** The number of mode changes that are remembered for each account. Most accounts change twice during a
 *  connection. */
const ACCOUNT_CHANGES_MAX = 8;

interface ModeState<Mode extends string> {
  mode: Mode;
  /** The last change; null while the account is in its first mode. */
  changed: ModeChange | null;
}

export class ModeHistory {
  readonly recent = new Ring<ModeChange>(HISTORY_MAX);

  /** Sets the mode, and records the change if the mode differs from the current one. */
  enter<Mode extends string>(account: number, state: ModeState<Mode>, mode: Mode, at: Millis): void {
    if (state.mode === mode) return;
    // Allocates only when the mode changes.
    const change = { account, at, from: state.mode, mode, before: state.changed };
    state.mode = mode;
    state.changed = change;
    this.recent.pushOver(change);
    let oldest: ModeChange = change;
    for (let kept = 1; oldest.before !== null; kept++) {
      if (kept === ACCOUNT_CHANGES_MAX) oldest.before = null;
      else oldest = oldest.before;
    }
  }

  /** Records that the first interest snapshot of an account arrived in a single batch. */
  snapshotReceived(account: number, at: Millis): void {
    const change = changeOfSnapshot(account, at);
    this.recent.pushOver(change.before);
    this.recent.pushOver(change);
  }
}

/** @cold Returns the mode changes of an account whose first snapshot was received in one batch: the change to
 *  InterestOnly, linked to the change to Transitioning before it. */
export function changeOfSnapshot(account: number, at: Millis): ModeChange & { before: ModeChange } {
  const before = { account, at, from: "Unknown", mode: "Transitioning", before: null };
  return { account, at, from: before.mode, mode: "InterestOnly", before };
}

/** Returns the changes of one account, oldest first. */
export function changesOf({ changed }: { readonly changed: ModeChange | null }): ModeChange[] {
  const changes: ModeChange[] = [];
  for (let change = changed; change !== null; change = change.before) changes.push(change);
  return changes.reverse();
}

/** Why a snapshot was sent. On an inbound connection, this server sends it:
 *  - handshake: the remote expects interest-only mode from the start.
 *  - account-added: the account is new.
 *  - leaf-joined: the account's first leaf node has connected.
 *  - threshold: the remote has sent messages on too many subjects without interest.
 *  - rules-changed: a reload has changed the rules of an optimistic or closed account.
 *
 *  On an outbound connection, the remote sends it, and the cause follows from the previous mode:
 *  - first: nothing had been received for the account.
 *  - switched: the account was in optimistic mode.
 *  - again: there was an earlier snapshot. */
export type TransitionCause =
  | "handshake"
  | "account-added"
  | "leaf-joined"
  | "threshold"
  | "rules-changed"
  | "first"
  | "switched"
  | "again";

/** Counts and times one account's interest snapshots. */
export class Transitions {
  count = 0;
  startedAt: Millis = 0;
  /** Duration of the last completed snapshot; 0 if there is none. */
  lastMillis: Millis = 0;
  /** Total duration of all completed snapshots. */
  totalMillis: Millis = 0;
  /** The first cause is stored without a map, because most accounts have only one snapshot, and thousands of
   *  accounts switch at a time. */
  #firstCause: TransitionCause | null = null;
  #others: Map<TransitionCause, number> | null = null;

  /** @cold */
  began(cause: TransitionCause, now: Millis): void {
    this.count++;
    this.startedAt = now;
    this.#firstCause ??= cause;
    if (cause === this.#firstCause) return;
    this.#others ??= new Map();
    this.#others.set(cause, (this.#others.get(cause) ?? 0) + 1);
  }

  /** The number of snapshots by cause. */
  get byCause(): Map<TransitionCause, number> {
    const others = [...(this.#others ?? [])];
    const first = others.reduce((left, [, times]) => left - times, this.count);
    return new Map(this.#firstCause === null ? [] : [[this.#firstCause, first], ...others]);
  }

  ended(now: Millis): void {
    this.lastMillis = now - this.startedAt;
    this.totalMillis += this.lastMillis;
  }
}

/** Minimum time between two log lines, in milliseconds. */
const GAP_MILLIS = 100;

/** Combines the switches to interest-only mode that finish close together into one log line. */
export class ModeSwitchLog {
  #quietUntil: Millis = 0;
  #count = 0;
  #subjects = 0;
  #millis = 0;
  #last = 0;

  /** Records that an account's snapshot is complete, with its number of subjects and its duration. */
  ended(account: number, subjects: number, millis: Millis): void {
    this.#count++;
    this.#subjects += subjects;
    this.#millis = Math.max(this.#millis, millis);
    this.#last = account;
  }

  /** When the next log line is due. */
  get dueAt(): Millis {
    return this.#count === 0 ? NEVER : this.#quietUntil;
  }

  /** Returns a summary of the switches since the last summary, or null if there were none or no line is
   *  due. */
  take(now: Millis, nameOf: (account: number) => string): string | null {
    if (this.#count === 0 || now < this.#quietUntil) return null;
    this.#quietUntil = now + GAP_MILLIS;
    const what = this.#count === 1 ? `account "${nameOf(this.#last)}"` : `${this.#count} accounts`;
    const text = `switched ${what} to interest-only (${this.#subjects} subjects, ${this.#millis.toFixed(1)} ms)`;
    this.#count = this.#subjects = this.#millis = 0;
    return text;
  }
}

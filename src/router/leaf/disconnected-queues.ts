// Suspends the queue groups of a peer whose resumable link has lost its connection. After a second, their
// messages go to other members, here and on other servers. Requests that only this peer could answer fail.

import type { SessionCore } from "../../connection/session/core.ts";
import { type Millis, NEVER } from "../../lib/clock.ts";
import { UNREACHABLE_MILLIS } from "../../wan/options.ts";
import type { OwnedRows } from "../inter-server/owned-rows.ts";

/** Yields the new weight of each row that it visits, or null if the row stays as it is. */
type Changes = Generator<{ readonly row: number; readonly weight: number } | null, void>;

export class DisconnectedQueues {
  deadline: Millis = NEVER;
  isUnreachable = false;
  /** The original number of members of each interest row, saved while its weight in the store is 0. */
  readonly #weights = new Map<number, number>();
  /** The suspension or restoration that is under way. */
  #work: Changes | null = null;

  constructor(
    private readonly core: SessionCore,
    /** The peer's interest. */
    private readonly rows: OwnedRows,
  ) {}

  paused(disconnectedAt: Millis): void {
    if (!this.isUnreachable) this.deadline = disconnectedAt + UNREACHABLE_MILLIS;
  }

  tick(now: Millis): void {
    if (now < this.deadline) return;
    this.deadline = NEVER;
    this.#begin(true, this.#suspend());
  }

  resumed(): void {
    this.deadline = NEVER;
    if (this.isUnreachable) this.#begin(false, this.#restore());
  }

  /** A peer can have a million queue groups, so the work is done in slices. It replaces any earlier work. */
  #begin(isUnreachable: boolean, work: Changes): void {
    this.isUnreachable = isUnreachable;
    this.core.generations.moved();
    this.#work = work;
    this.core.cleanup.inBackground(() => {
      const { done, value } = this.#work === work ? work.next() : work.return();
      if (done === true) return null;
      if (value === null) return 0;
      this.core.interest.changeWeight(value.row, value.weight);
      return 1;
    });
  }

  /** Starts at the end of the list, because a removal moves the last row into the gap. */
  *#suspend(): Changes {
    const { store } = this.core;
    for (let left = this.rows.count; left > 0; left = Math.min(left - 1, this.rows.count)) {
      const row = this.rows.at(left - 1);
      const weight = store.groupQueue(store.rowGroup(row)) === 0 ? 0 : store.rowWeight(row);
      if (weight > 0) this.#weights.set(row, weight);
      yield weight > 0 ? { row, weight: 0 } : null;
    }
  }

  /** Skips the groups that the peer has changed or left since it returned. */
  *#restore(): Changes {
    for (const [row, weight] of this.#weights) {
      this.#weights.delete(row);
      yield this.rows.has(row) && this.core.store.rowWeight(row) === 0 ? { row, weight } : null;
    }
  }
}

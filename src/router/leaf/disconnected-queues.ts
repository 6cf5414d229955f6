// Suspends the queue groups of a peer whose resumable link has lost its connection. After a second, their
// messages go to other members, here and on other servers. Requests that only this peer could answer fail.

import type { SessionCore } from "../../connection/session/core.ts";
import { type Millis, NEVER } from "../../lib/clock.ts";
import { UNREACHABLE_MILLIS } from "../../wan/options.ts";
import type { OwnedRows } from "../inter-server/owned-rows.ts";

export class DisconnectedQueues {
  deadline: Millis = NEVER;
  isUnreachable = false;
  /** The original number of members of each interest row, saved while its weight in the store is 0. */
  readonly #weights = new Map<number, number>();

  constructor(
    private readonly core: SessionCore,
    /** The peer's interest, which does not change while it is disconnected. */
    private readonly rows: OwnedRows,
  ) {}

  paused(disconnectedAt: Millis): void {
    if (!this.isUnreachable) this.deadline = disconnectedAt + UNREACHABLE_MILLIS;
  }

  tick(now: Millis): void {
    if (now < this.deadline) return;
    this.deadline = NEVER;
    this.#reaches(false);
    const { store, interest } = this.core;
    for (const row of this.rows) {
      if (store.groupQueue(store.rowGroup(row)) === 0) continue;
      this.#weights.set(row, store.rowWeight(row));
      interest.changeWeight(row, 0);
    }
  }

  resumed(): void {
    this.deadline = NEVER;
    if (this.isUnreachable) this.#reaches(true);
    for (const [row, weight] of this.#weights) this.core.interest.changeWeight(row, weight);
    this.#weights.clear();
  }

  #reaches(isReachable: boolean): void {
    this.isUnreachable = !isReachable;
    this.core.generations.moved();
  }
}

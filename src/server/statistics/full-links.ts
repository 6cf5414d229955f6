// Finds the account that fills a link: it has most of the backlog, and its messages wait for long or are
// dropped for their age. A backlog comes and goes under a steady overload, so a finding is kept for a while.

import { type Millis, NEVER } from "../../lib/clock.ts";
import type { Backlog } from "../../wan/lanes/backlog.ts";
import type { RegionConnection } from "./region-connection.ts";

/** A burst is sent sooner than this. */
const LATE_MILLIS: Millis = 1_000;
const KEPT_MILLIS: Millis = 5_000;
const CHECK_MILLIS: Millis = 250;

export interface FullLink {
  readonly gateway: string;
  readonly account: string;
  readonly since: Millis;
  /** The last check that has found it, and the figures of that check. */
  readonly lastAt: Millis;
  readonly bytes: number;
  readonly linkBytes: number;
}

export class FullLinks {
  /** By gateway. */
  readonly all = new Map<string, FullLink>();
  #checksAt: Millis = 0;

  /** `connections` returns the open ones. A link that is cut or stalled has a problem of another kind. */
  tick(connections: () => readonly RegionConnection[], now: Millis): void {
    if (now < this.#checksAt) return;
    this.#checksAt = now + CHECK_MILLIS;
    const waiting = connections().filter(
      ({ session: { egress, disconnectedAt, progress } }) =>
        egress.lanes?.bytes && !egress.lanes.isStalled && disconnectedAt === NEVER && !progress.isStalled,
    );
    for (const [gateway, all] of Map.groupBy(waiting, (each) => each.gateway)) {
      const lanes = all.flatMap(({ session }) => session.egress.lanes!.lanes);
      this.#check(
        gateway,
        lanes.flatMap(({ backlogs }) => [...backlogs]),
        now,
      );
    }
    for (const { gateway, lastAt } of this.all.values())
      if (now - lastAt >= KEPT_MILLIS) this.all.delete(gateway);
  }

  #check(gateway: string, backlogs: readonly Backlog[], now: Millis): void {
    const bytesOf = (some: readonly Backlog[]): number => some.reduce((sum, { bytes }) => sum + bytes, 0);
    const linkBytes = bytesOf(backlogs);
    for (const [account, own] of Map.groupBy(backlogs, (backlog) => backlog.account.name)) {
      const bytes = bytesOf(own);
      const isLate = own.some(({ since, isOverloaded }) => isOverloaded || now - since >= LATE_MILLIS);
      if (!isLate || bytes <= linkBytes / 2) continue;
      const before = this.all.get(gateway);
      const since = before?.account === account ? before.since : now;
      this.all.set(gateway, { gateway, account, since, lastAt: now, bytes, linkBytes });
    }
  }
}

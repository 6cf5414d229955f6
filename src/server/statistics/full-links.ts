// Finds the account that fills a link: the one that has most of the backlog, and whose messages wait long or
// are dropped as too old. Even under a steady overload the backlog comes and goes, so the result is kept for
// a while.

import { type Millis, NEVER } from "../../lib/clock.ts";
import type { FlowQueue } from "../../wan/flows/flow-queue.ts";
import type { RegionConnection } from "./region-connection.ts";

/** A message is late after this time in the backlog. An ordinary burst is sent sooner. */
const LATE_MILLIS: Millis = 1_000;
const KEPT_MILLIS: Millis = 5_000;
const CHECK_MILLIS: Millis = 250;

export interface FullLink {
  readonly gateway: string;
  readonly account: string;
  readonly since: Millis;
  /** When a check last found the link full, and the account's and the link's backlog at that time. */
  readonly lastAt: Millis;
  readonly bytes: number;
  readonly linkBytes: number;
}

/** The messages of one account in one lane. */
interface Waiting {
  readonly account: string;
  readonly bytes: number;
  readonly isLate: boolean;
}

export class FullLinks {
  /** By gateway. */
  readonly all = new Map<string, FullLink>();
  #checksAt: Millis = 0;

  /** `connections` returns the open connections. Disconnected and stalled links are skipped, because they are
   *  reported as other kinds of problem. */
  tick(connections: () => readonly RegionConnection[], now: Millis): void {
    if (now < this.#checksAt) return;
    this.#checksAt = now + CHECK_MILLIS;
    const waiting = connections().filter(
      ({ session: { egress, disconnectedAt, progress } }) =>
        egress.queue?.bytes && !egress.queue.isStalled && disconnectedAt === NEVER && !progress.isStalled,
    );
    for (const [gateway, all] of Map.groupBy(waiting, (each) => each.gateway)) {
      const queues = all.map(({ session }) => session.egress.queue!);
      this.#check(gateway, queues.flatMap(backlogsOf), now);
    }
    for (const { gateway, lastAt } of this.all.values())
      if (now - lastAt >= KEPT_MILLIS) this.all.delete(gateway);
  }

  #check(gateway: string, backlogs: readonly Waiting[], now: Millis): void {
    const bytesOf = (some: readonly Waiting[]): number => some.reduce((sum, { bytes }) => sum + bytes, 0);
    const linkBytes = bytesOf(backlogs);
    for (const [account, own] of Map.groupBy(backlogs, (backlog) => backlog.account)) {
      const bytes = bytesOf(own);
      if (!own.some(({ isLate }) => isLate) || bytes <= linkBytes / 2) continue;
      const before = this.all.get(gateway);
      const since = before?.account === account ? before.since : now;
      this.all.set(gateway, { gateway, account, since, lastAt: now, bytes, linkBytes });
    }
  }
}

/** Returns the backlog of each account in each lane. Time during which the peer read nothing does not count
 *  towards LATE_MILLIS, because no account has caused that delay. */
function backlogsOf(queue: FlowQueue): Waiting[] {
  return queue.lanes.flatMap(({ backlogs }) =>
    Array.from(backlogs, ({ account, bytes, since, isOverloaded }) => {
      return {
        account: account.name,
        bytes,
        isLate: isOverloaded || queue.waitedMillis(since) >= LATE_MILLIS,
      };
    }),
  );
}

// Remembers the account that fills a link: the one that has most of the backlog, and whose messages wait
// long. Even under a steady overload the backlog comes and goes, so the result is kept for a while.

import { type Millis, NEVER } from "../../lib/clock.ts";
import { type Filler, fillerOf } from "../../wan/queueing/filler.ts";
import type { RegionConnection } from "./region-connection.ts";

/** A message is late after this time in the backlog. An ordinary burst is sent sooner. */
const LATE_MILLIS: Millis = 1_000;
const KEPT_MILLIS: Millis = 5_000;
const CHECK_MILLIS: Millis = 250;

export interface FullLink extends Pick<Filler, "account" | "flow"> {
  readonly gateway: string;
  /** See Filler.busiestSubject(). */
  readonly subject: string | null;
  readonly since: Millis;
  /** When a check last found the link full. The other fields are of that time. */
  readonly lastAt: Millis;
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
      const filler = fillerOf(all.map(({ session }) => session.egress.queue!));
      if (filler === null || filler.waitedMillis < LATE_MILLIS || filler.bytes <= filler.linkBytes / 2)
        continue;
      const before = this.all.get(gateway);
      const since = before?.account === filler.account ? before.since : now;
      const { account, flow } = filler;
      this.all.set(gateway, { account, flow, subject: filler.busiestSubject(), gateway, since, lastAt: now });
    }
    for (const { gateway, lastAt } of this.all.values())
      if (now - lastAt >= KEPT_MILLIS) this.all.delete(gateway);
  }
}

// Detects congested links and their top talkers. A link is reported if one account has more than half of its
// backlog, and that account's messages are late. The backlog comes and goes even under a steady overload, so
// a result is retained for a few seconds.

import { type Millis, NEVER } from "../../lib/clock.ts";
import { type TopTalker, topTalkerOf } from "../../wan/queueing/top-talker.ts";
import type { RegionConnection } from "./region-connection.ts";

/** A message is late after this time in the backlog. An ordinary burst is sent sooner. */
const LATE_MILLIS: Millis = 1_000;
const RETAINED_MILLIS: Millis = 5_000;
const CHECK_MILLIS: Millis = 250;

export interface CongestedLink extends Pick<TopTalker, "account" | "flow"> {
  readonly gateway: string;
  /** The subject or pattern with the most bytes in `flow`. It is null if a traffic class could not divide the
   *  flow; see TopTalker.busiestSubject(). */
  readonly subject: string | null;
  readonly since: Millis;
  /** When a check last found the link congested. The other fields describe the link at that time. */
  readonly lastAt: Millis;
}

export class CongestedLinks {
  /** The congested links, by gateway name. */
  readonly all = new Map<string, CongestedLink>();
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
      const topTalker = topTalkerOf(all.map(({ session }) => session.egress.queue!));
      if (
        topTalker === null ||
        topTalker.waitedMillis < LATE_MILLIS ||
        topTalker.bytes <= topTalker.linkBytes / 2
      )
        continue;
      const before = this.all.get(gateway);
      const since = before?.account === topTalker.account ? before.since : now;
      const { account, flow } = topTalker;
      this.all.set(gateway, {
        account,
        flow,
        subject: topTalker.busiestSubject(),
        gateway,
        since,
        lastAt: now,
      });
    }
    for (const { gateway, lastAt } of this.all.values())
      if (now - lastAt >= RETAINED_MILLIS) this.all.delete(gateway);
  }
}

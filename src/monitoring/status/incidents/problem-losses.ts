// Records an incident for each problem that keeps messages from leaving the cluster. Without it the loss
// would leave no trace: those messages never reach a counter of this server, and the problem disappears from
// the list when its cause ends.

import { type Clock, type Millis, timeOfDate } from "../../../lib/clock.ts";
import { Lasting } from "../../../lib/lasting.ts";
import type { IncidentCause } from "../../api/losses.ts";
import type { Problem } from "../../api/shapes/servers.ts";
import { About, type IncidentLog } from "./incident-log.ts";

export class ProblemLosses {
  readonly #causes = new Lasting<Problem[]>();

  constructor(
    private readonly log: IncidentLog,
    private readonly clock: Clock,
  ) {}

  /** Call it at each check with this server's problems. Pass an empty list while this server does not
   *  forward. */
  check(problems: readonly Problem[], now: Millis): void {
    const byCause = Map.groupBy(problems, causeOf);
    byCause.delete("");
    this.#causes.check(byCause, now);
    for (const { key, value: all, since } of this.#causes.all) {
      const isOfLinks = key === About.Leafs || key === About.Routes;
      const [about, cause] = isOfLinks ? [key, "no_link" as const] : [About.Own, key as IncidentCause];
      const began = all[0]!.since === undefined ? since : timeOfDate(this.clock, Date.parse(all[0]!.since));
      const gapSince = cause === "refused_interest" ? now : began;
      this.log.add({
        about,
        cause,
        at: now,
        gapSince,
        accounts: all.flatMap(({ account }) => account ?? []),
      });
    }
  }
}

/** Returns the cause, or the far end of a missing link. Other problems of edge servers do not count, because
 *  a stranger or a few reconnects can cause them. */
function causeOf({ kind, code, hop }: Problem): IncidentCause | (typeof About)["Leafs" | "Routes"] | "" {
  if (kind === "subscription refused") return "refused_interest";
  if (kind === "edge missing") return About.Leafs;
  if (hop === "routes" && kind !== "server down") return About.Routes;
  return code === "Cluster Partitioned" ? "cluster_split" : "";
}

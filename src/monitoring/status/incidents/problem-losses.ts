// Records an incident for each problem that keeps messages from leaving the cluster. Without it the loss
// would leave no trace: those messages never reach a counter of this server, and the problem disappears from
// the list when its cause ends.

import type { Millis } from "../../../lib/clock.ts";
import { Lasting } from "../../../lib/lasting.ts";
import type { IncidentCause } from "../../api/losses.ts";
import type { Problem } from "../../api/shapes/servers.ts";
import { About, type IncidentLog } from "./incident-log.ts";

export class ProblemLosses {
  /** The affected accounts, keyed by cause. */
  readonly #causes = new Lasting<string[]>();

  constructor(private readonly log: IncidentLog) {}

  /** Call it at each check with this server's problems. Pass an empty list while this server does not
   *  forward. */
  check(problems: readonly Problem[], now: Millis): void {
    const byCause = Map.groupBy(problems, causeOf);
    byCause.delete("");
    this.#causes.check(
      [...byCause].map(([cause, all]) => [cause, all.flatMap(({ account }) => account ?? [])]),
      now,
    );
    for (const { key, value: accounts, since } of this.#causes.all) {
      const cause = key as IncidentCause;
      const gapSince = cause === "cluster_split" ? since : now;
      this.log.add({ about: About.Own, cause, at: now, gapSince, accounts });
    }
  }
}

function causeOf({ kind, code }: Problem): IncidentCause | "" {
  if (kind === "subscription refused") return "refused_interest";
  return code === "Cluster Partitioned" ? "cluster_split" : "";
}

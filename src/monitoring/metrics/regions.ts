// The metrics for whole regions: whether the other regions are reachable, which of our servers is active, and
// the problems and losses that `isthmus status` shows.

import { regionOf } from "../../lib/region-name.ts";
import { CHANGE_REASONS, type ChangeCause, type PairStatus } from "../../router/sidecar/failover/status.ts";
import type { AnyCore } from "../../server/any-core.ts";
import { isBrief, LOSS_COUNTS, lossCountsOf } from "../api/losses.ts";
import type { RegionProblem } from "../api/shapes/statusz.ts";
import { whyInactive } from "../endpoints/region.ts";
import type { MonitorSource } from "../query/source.ts";
import { problemsOfRegions, reportsByRegion } from "../status/problems/all-regions.ts";
import { isKnownKind } from "../status/problems/kinds.ts";
import { type ProblemSource, problemsOfServer } from "../status/problems/problems.ts";
import { lossesOfRegions } from "../status/problems/region-losses.ts";
import type { MetricsWriter } from "./catalogue.ts";
import { gatewayLabels } from "./gateways.ts";
import { labelsOf, withLabels } from "./text.ts";

export function scrapeRegions(scrape: MetricsWriter, core: AnyCore): void {
  const gateway = core.regions.options?.identity.gateway;
  if (gateway === undefined) return;
  scrape.add("isthmus_region_active", gatewayLabels(gateway), whyInactive(core) === null ? 1 : 0);
  for (const [region, { state, configured }] of core.regions.states()) {
    const labels = labelsOf({ region, own_region: regionOf(gateway) });
    if (configured) scrape.add("isthmus_region_up", labels, state === "up" ? 1 : 0);
  }
  if (core.pair !== null) scrapeOwnRegion(scrape, core.pair.status);
}

function scrapeOwnRegion(scrape: MetricsWriter, status: PairStatus): void {
  const own = labelsOf({ region: status.name });
  scrape.add("isthmus_region_standbys", own, status.standbys);
  // Each series starts at 0, or Prometheus would not see the first change as an increase.
  for (const reason of Object.keys(CHANGE_REASONS) as ChangeCause[]) {
    const count = status.changes[reason] ?? 0;
    if (reason !== "start") scrape.add("isthmus_region_changes_total", withLabels(own, { reason }), count);
  }
}

/**
 * Peers cannot create arbitrary labels here: the name of a region or box comes from its connection, not from
 * its report, and all unknown kinds become "other".
 */
export function scrapeProblems(scrape: MetricsWriter, source: ProblemSource): void {
  const reports = reportsByRegion(source.core, problemsOfServer(source));
  const { problems, notices = [] } = problemsOfRegions(source.core, reports, source.lasting);
  const labels = ({ region, kind }: RegionProblem) => ({ region, kind: isKnownKind(kind) ? kind : "other" });
  const isClustered = source.core.routes?.options != null;
  const all = problems.flatMap((each) => {
    const { region, kind } = labels(each);
    const boxes = isClustered && !each.reported ? each.servers : [""];
    return boxes.map((box) =>
      labelsOf({ region, box, kind, severity: each.critical ? "critical" : "warning" }),
    );
  });
  for (const [series, { length }] of Map.groupBy(all, (each) => each))
    scrape.add("isthmus_problems", series, length);
  for (const [series, { length }] of Map.groupBy(notices, (each) => labelsOf(labels(each))))
    scrape.add("isthmus_notices", series, length);
}

/**
 * Peers cannot create arbitrary labels here: a region's name comes from its connection, not from its report.
 */
export function scrapeLosses(scrape: MetricsWriter, { core, incidents }: MonitorSource): void {
  const byRegion = Map.groupBy(lossesOfRegions(core, incidents.recent), ({ region }) => region);
  for (const region of new Set([core.regions.own, ...byRegion.keys()])) {
    const all = byRegion.get(region) ?? [];
    const counts = lossCountsOf(all.map((loss) => (isBrief(loss) ? { ...loss, uncounted: false } : loss)));
    for (const name of LOSS_COUNTS) scrape.add(`isthmus_${name}`, labelsOf({ region }), counts[name]);
  }
}

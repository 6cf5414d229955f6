// The metrics of the last hour's losses.

import { LOSS_COUNTS, lossCountsOf } from "../../monitoring-api/losses.ts";
import { lossesOfRegions } from "../../status/problems/region-losses.ts";
import type { MonitorSource } from "../common/source.ts";
import type { MetricsWriter } from "./catalogue.ts";
import { labelsOf } from "./text.ts";

/**
 * Peers cannot create arbitrary labels here: a region's name comes from its connection, not from its report.
 */
export function scrapeLosses(scrape: MetricsWriter, { core, incidents }: MonitorSource): void {
  const byRegion = Map.groupBy(lossesOfRegions(core, incidents.recent), ({ region }) => region);
  for (const region of new Set([core.regions.own, ...byRegion.keys()])) {
    const counts = lossCountsOf(byRegion.get(region) ?? []);
    for (const name of LOSS_COUNTS) scrape.add(`isthmus_${name}`, labelsOf({ region }), counts[name]);
  }
}

// The metrics of the last hour's losses.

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
    const losses = byRegion.get(region) ?? [];
    const messages = losses.reduce((sum, loss) => sum + loss.messages, 0);
    scrape.add("isthmus_loss_incidents", labelsOf({ region }), losses.length);
    scrape.add("isthmus_lost_messages", labelsOf({ region }), messages);
  }
}

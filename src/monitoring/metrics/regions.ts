// Metrics of whole regions: whether the others can be reached, and which server of ours is active.

import { regionOf } from "../../lib/region-name.ts";
import type { AnyCore } from "../../server/any-core.ts";
import { CHANGE_REASONS, type ChangeCause, type PairStatus } from "../../sidecar/failover/status.ts";
import { whyInactive } from "../endpoints/region.ts";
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

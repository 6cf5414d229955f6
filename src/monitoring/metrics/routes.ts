// Metrics of routes, by server: connections to one server share a series, also after a reconnect.

import type { Core } from "../../server/core.ts";
import { LinkTotals, type PastTraffic } from "../../server/statistics/totals.ts";
import type { MetricsWriter } from "./catalogue.ts";
import { LEAF_SERIES_MAX, scrapeCompression } from "./leafs.ts";
import { labelsOf } from "./text.ts";

export function scrapeRoutes(scrape: MetricsWriter, core: Core, past: PastTraffic): void {
  const servers = new Map<string, LinkTotals>();
  for (const [server, totals] of past.routes) servers.set(server, new LinkTotals(totals));
  for (const session of core.routes.all) {
    if (!session.ready) continue;
    const totals = servers.get(session.serverName) ?? new LinkTotals();
    servers.set(session.serverName, totals);
    totals.add(session);
  }
  for (const [server, totals] of [...servers].slice(0, LEAF_SERIES_MAX))
    scrapeCompression(scrape, "isthmus_route_compression_bytes_total", labelsOf({ server }), totals);
}

// /metrics: one scrape of all metrics in the catalogue.

import type { Sliced } from "../query/slices.ts";
import type { MonitorListener, MonitorSource } from "../query/source.ts";
import { scrapeAccounts } from "./accounts.ts";
import { METRICS } from "./catalogue.ts";
import { scrapeGateways } from "./gateways.ts";
import { scrapeLeafs, scrapeRoutes } from "./leafs.ts";
import { scrapeLinks } from "./links.ts";
import { scrapeProcess } from "./process.ts";
import { scrapeLosses, scrapeProblems, scrapeRegions } from "./regions.ts";
import { scrapeServers } from "./servers.ts";
import { MetricsText } from "./text.ts";

/** A connection may close between two slices. Each series therefore adds up the closed and the open
 *  connections in one step, so that no counter ever decreases. */
export function* metrics(source: MonitorSource, listener: MonitorListener): Sliced<Uint8Array<ArrayBuffer>> {
  const { core } = source;
  core.regions.updateCounts();
  const text = new MetricsText(METRICS);
  yield;
  scrapeProcess(text, source, listener);
  yield;
  scrapeProblems(text, source);
  yield;
  scrapeLosses(text, source);
  yield;
  scrapeRegions(text, core);
  yield* scrapeAccounts(text, core, yield* scrapeGateways(text, core));
  if (core.isTunnel && source.superCluster) scrapeLinks(text, core, source.superCluster);
  if (!core.isTunnel) {
    yield* scrapeLeafs(text, core);
    scrapeRoutes(text, core);
    yield;
    scrapeServers(text, core);
  }
  return yield* text.bytes();
}

// The metrics for the servers that a router knows: those of each region, and the edge servers.

import type { ServerState } from "../../router/known-servers/server-state.ts";
import type { Core } from "../../server/router-core.ts";
import { ABSENT_EDGES_SHOWN, shownState } from "../endpoints/statusz.ts";
import type { MetricsWriter } from "./catalogue.ts";
import { labelsOf, NO_LABELS, withLabels } from "./text.ts";

/** The number of a region's missing servers that get a series. A region chooses their names. */
const NAMED_MAX = 10;

export function scrapeServers(scrape: MetricsWriter, core: Core): void {
  const { knownServers, regions } = core;
  scrapeRegion(scrape, regions.own, knownServers.ofCluster());
  for (const [region, { configured }] of regions.states())
    if (configured) scrapeRegion(scrape, region, knownServers.ofRegion(region));
  scrape.add("isthmus_undeliverable_responses_total", NO_LABELS, core.forwarder.lostResponses);
  scrape.add("isthmus_system_refused_requests_total", NO_LABELS, core.system.refusedRequests);
  if (!core.acceptsLeafs) return;
  const own = labelsOf({ region: regions.own });
  const { absent } = knownServers.edges.states(core.now());
  scrape.add("isthmus_edges", withLabels(own, { state: "up" }), knownServers.edges.connected);
  for (const state of ["missing", "refused"]) {
    const { length } = absent.filter((edge) => edge.state === state);
    scrape.add("isthmus_edges", withLabels(own, { state }), length);
  }
  const series = absent
    .slice(0, ABSENT_EDGES_SHOWN)
    .map(({ account, name, host, state }) => withLabels(own, { account, edge: name, host, state }));
  for (const labels of new Set(series)) scrape.add("isthmus_edge_absent_info", labels, 1);
}

function scrapeRegion(scrape: MetricsWriter, region: string, servers: readonly ServerState[]): void {
  for (const state of ["up", "missing"]) {
    const { length } = servers.filter((server) => shownState(server) === state);
    scrape.add("isthmus_servers", labelsOf({ region, state }), length);
  }
  const reported = servers.filter(({ state }) => state === "missing" || state === "cut off");
  const series = reported
    .slice(0, NAMED_MAX)
    .map(({ name, host }) => labelsOf({ region, server: name, host }));
  for (const labels of new Set(series)) scrape.add("isthmus_server_missing_info", labels, 1);
}

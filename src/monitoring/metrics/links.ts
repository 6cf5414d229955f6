// The metrics for this tunnel's share of each link between two regions. No other tunnel exports the same
// bytes or losses, so the sums over all tunnels equal the totals in /superclusterz. A scrape does not query
// other servers.

import type { TunnelCore } from "../../server/tunnel-core.ts";
import { LOSS_COUNTS } from "../api/losses.ts";
import type { Delivery } from "../api/shapes/delivery.ts";
import { GB } from "../api/traffic.ts";
import { deliveriesOf } from "../status/delivery/delivery.ts";
import { bytesByLink, countAt } from "../super-cluster/ledgers.ts";
import type { SuperClusterMonitor } from "../super-cluster/super-cluster.ts";
import type { MetricsWriter } from "./catalogue.ts";
import { type Labels, labelsOf, withLabels } from "./text.ts";

const TIMES = [
  ["isthmus_link_delay_seconds", "delay_ms"],
  ["isthmus_link_rtt_seconds", "rtt_ms"],
  ["isthmus_link_last_arrival_age_seconds", "last_arrival_ms"],
] as const;

export function scrapeLinks(
  scrape: MetricsWriter,
  core: TunnelCore,
  superCluster: SuperClusterMonitor,
): void {
  const { own: region } = core.regions;
  const counted = superCluster.count();
  const ledger = superCluster.ledgers.own!;
  const { server, month } = ledger;
  const host = core.tunnel.options.hop === null ? "own" : "shared";
  scrape.add("isthmus_tunnel_info", labelsOf({ region, server, host }), 1);
  for (const { region, name } of superCluster.membership.bypassed)
    scrape.add("isthmus_tunnel_bypassed", labelsOf({ region, server: name }), 1);
  // The counters show only what this process has counted. The saved totals can go back slightly after a
  // crash, which Prometheus's rate() would mistake for a counter reset.
  for (const { from, to, wire, plain } of bytesByLink(counted, region)) {
    scrape.add("isthmus_link_wire_bytes_total", labelsOf({ from, to }), wire);
    scrape.add("isthmus_link_plain_bytes_total", labelsOf({ from, to }), plain);
  }
  for (const { from, to, isSent, wire, plain } of bytesByLink(ledger, region)) {
    const labels = labelsOf({ from, to, month });
    const remote = isSent ? to : from;
    const [saved, price] = [Math.max(0, plain - wire), core.regions.linkOptions(remote).pricePerGb / GB];
    scrape.add("isthmus_link_month_wire_bytes", labels, wire);
    scrape.add("isthmus_link_month_saved_bytes", labels, saved);
    if (price === 0) continue;
    scrape.add("isthmus_link_month_cost", labels, wire * price);
    scrape.add("isthmus_link_month_saved_cost", labels, saved * price);
  }
  // Each series starts at 0, or Prometheus would not see the first loss as an increase.
  for (const name of LOSS_COUNTS)
    for (const to of new Set(["", ...core.tunnel.regions.keys(), ...Object.keys(ledger[name])]))
      scrape.add(`isthmus_link_${name}_total`, labelsOf({ from: region, to }), countAt(ledger[name], to));
  for (const [to, deliveries] of Map.groupBy(deliveriesOf(core), (delivery) => delivery.to))
    scrapeDeliveries(scrape, labelsOf({ from: region, to }), deliveries);
}

function scrapeDeliveries(scrape: MetricsWriter, link: Labels, deliveries: readonly Delivery[]): void {
  const byState = Map.groupBy(deliveries, ({ state, hop = "" }) => withLabels(link, { state, hop }));
  for (const [labels, { length }] of byState) scrape.add("isthmus_link_deliveries", labels, length);
  for (const [name, field] of TIMES) {
    const known = deliveries.flatMap((delivery) => delivery[field] ?? []);
    if (known.length > 0) scrape.add(name, link, Math.max(...known) / 1_000);
  }
}

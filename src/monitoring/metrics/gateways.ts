// Metrics of gateway connections. A configured remote has series whether it is connected or not, and counters
// include closed connections.

import type { Session } from "../../connection/session/session.ts";
import type { Millis } from "../../lib/clock.ts";
import { Count } from "../../lib/counters.ts";
import { regionOf } from "../../lib/region-name.ts";
import type { AnyCore } from "../../server/any-core.ts";
import type { RegionRemote } from "../../server/region-view.ts";
import type { Direction, RegionConnection } from "../../server/statistics/region-connection.ts";
import type { LinkTotals } from "../../server/statistics/totals.ts";
import type { Losses } from "../../wan/queueing/losses.ts";
import type { LinkOptions } from "../../wan/queueing/options.ts";
import { DIRECTIONS } from "../api/shapes/trafficz.ts";
import type { Sliced } from "../query/slices.ts";
import { outageOfRemote, remoteState } from "../status/remote-state.ts";
import type { MetricsWriter } from "./catalogue.ts";
import { type Labels, labelsOf, withLabels } from "./text.ts";

/** The maximum number of gateways that get series. `isthmus_metrics_left_out` counts the rest. */
const GATEWAYS_MAX = 1_000;

/** One remote cluster, configured or discovered, and its connections that completed the handshake. */
export interface GatewayLink {
  readonly name: string;
  readonly remote: RegionRemote | null;
  readonly connections: readonly RegionConnection[];
}

/** Returns the configured gateways, then the connected gateways, and then the gateways known only from closed
 *  connections. Each group is sorted by name. */
function gatewayLinks(core: AnyCore): GatewayLink[] {
  const remotes = core.regions.remotes;
  const open = Map.groupBy(core.regions.connections, ({ gateway }) => gateway);
  const closed = core.past.gateways.keys().map((key) => key.slice(key.indexOf("\n") + 1));
  const links = [...new Set([...remotes.keys(), ...open.keys(), ...closed])].map((name): GatewayLink => {
    return { name, remote: remotes.get(name) ?? null, connections: open.get(name) ?? [] };
  });
  return links.sort((a, b) => rank(a) - rank(b) || (a.name < b.name ? -1 : 1));
}

function rank({ remote, connections }: GatewayLink): number {
  if (remote !== null && isConfigured(remote)) return 0;
  return connections.length > 0 ? 1 : 2;
}

/** Whether the remote is configured, not discovered. A tunnel has only configured remotes. */
function isConfigured(remote: RegionRemote): boolean {
  return !("explicit" in remote) || remote.explicit;
}

/** Returns the labels with which each of a gateway's series starts. */
export function gatewayLabels(gateway: string): Labels {
  return labelsOf({ gateway, region: regionOf(gateway) });
}

/** Writes the gateways' series, and returns the gateways that got series. */
export function* scrapeGateways(scrape: MetricsWriter, core: AnyCore): Sliced<GatewayLink[]> {
  const all = gatewayLinks(core);
  const links = all.slice(0, GATEWAYS_MAX);
  for (const link of links) {
    scrapeRemote(scrape, link);
    const price = core.regions.linkOptions(link.name).pricePerGb;
    scrape.add("isthmus_gateway_price_per_gb", gatewayLabels(link.name), price);
    for (const direction of DIRECTIONS) scrapeDirection(scrape, core, link, direction);
    yield;
  }
  scrape.add("isthmus_metrics_left_out", labelsOf({ what: "gateways" }), all.length - links.length);
  return links;
}

function scrapeRemote(scrape: MetricsWriter, { name, remote }: GatewayLink): void {
  const gateway = gatewayLabels(name);
  if (remote === null) return; // Not a remote any more, so it has no state.
  const configured = String(isConfigured(remote));
  const isUp = remoteState(remote) === "connected";
  scrape.add("isthmus_gateway_up", withLabels(gateway, { configured }), isUp ? 1 : 0);
  const reason = outageOfRemote(remote)?.reason;
  if (reason !== undefined) scrape.add("isthmus_gateway_down_info", withLabels(gateway, { reason }), 1);
  scrape.add("isthmus_gateway_reconnects_total", gateway, remote.reconnects);
  scrape.add("isthmus_gateway_resumptions_total", gateway, remote.resumptions);
}

function scrapeDirection(
  scrape: MetricsWriter,
  core: AnyCore,
  { name, connections }: GatewayLink,
  direction: Direction,
): void {
  const gateway = gatewayLabels(name);
  const link = withLabels(gateway, { direction });
  const counted = core.regions.stillCounted(connections).filter((each) => each.direction === direction);
  const open = counted.map(({ session }) => session);
  const totals = core.regions.totalsOfLink(name, direction, counted);
  const { counters, losses } = totals;
  const out = direction === "outbound";
  scrape.add("isthmus_gateway_connections", link, open.length);
  scrapeSessions(scrape, "gateway", link, open, totals, core.now());
  scrape.add("isthmus_gateway_sent_plain_bytes_total", link, totals.plainBytes);
  scrape.add("isthmus_gateway_messages_total", link, counters[out ? Count.OutMessages : Count.InMessages]!);
  scrape.add("isthmus_gateway_payload_bytes_total", link, counters[out ? Count.OutBytes : Count.InBytes]!);
  const drops = {
    ...losses.byCause(),
    line_too_long: counters[Count.TooLarge]!,
    name_clash: counters[Count.NameClash]!,
  };
  for (const [cause, messages] of Object.entries(drops)) {
    scrape.add("isthmus_gateway_dropped_messages_total", withLabels(link, { cause }), messages);
  }
  if (out) scrapeTrafficClasses(scrape, "gateway", gateway, core.regions.linkOptions(name), open, losses);
}

/** Writes the series that both kinds of link have. The round trip and the age of the pending bytes are the
 *  longest among the open connections. */
export function scrapeSessions(
  scrape: MetricsWriter,
  kind: "gateway" | "leaf",
  of: Labels,
  open: readonly Session[],
  totals: LinkTotals,
  now: Millis,
): void {
  let [rttMillis, pendingBytes, ageMillis] = [0, 0, 0];
  for (const { keepalive, egress, pendingAge } of open) {
    rttMillis = Math.max(rttMillis, keepalive.rttMillis);
    pendingBytes += egress.pendingBytes;
    ageMillis = Math.max(ageMillis, pendingAge.millis(egress, now));
  }
  scrape.add(`isthmus_${kind}_rtt_seconds`, of, rttMillis / 1_000);
  scrape.add(`isthmus_${kind}_pending_bytes`, of, pendingBytes);
  scrape.add(`isthmus_${kind}_pending_age_seconds`, of, ageMillis / 1_000);
  scrape.add(`isthmus_${kind}_sent_wire_bytes_total`, of, totals.wireBytes);
  for (const [reason, count] of totals.closed)
    scrape.add(`isthmus_${kind}_closed_total`, withLabels(of, { reason }), count);
}

/** Configured traffic classes have series whether the link is connected or not. */
export function scrapeTrafficClasses(
  scrape: MetricsWriter,
  kind: "gateway" | "leaf",
  of: Labels,
  { trafficClasses }: LinkOptions,
  open: readonly Session[],
  losses: Losses,
): void {
  const waiting = new Map(trafficClasses.map(({ name }) => [name, { bytes: 0, millis: 0 }]));
  for (const queue of open.flatMap(({ egress }) => egress.queue ?? [])) {
    for (const trafficClass of queue.trafficClasses) {
      const { bytes, millis } = waiting.get(trafficClass.options.name) ?? { bytes: 0, millis: 0 };
      const longest = Math.max(millis, trafficClass.ageMillis(queue.core.now()));
      waiting.set(trafficClass.options.name, { bytes: bytes + trafficClass.bytes, millis: longest });
    }
  }
  for (const [trafficClass, { bytes, millis }] of waiting) {
    const labels = withLabels(of, { traffic_class: trafficClass });
    scrape.add(`isthmus_${kind}_traffic_class_pending_bytes`, labels, bytes);
    scrape.add(`isthmus_${kind}_traffic_class_pending_age_seconds`, labels, millis / 1_000);
  }
  for (const { trafficClass, account, cause, messages } of losses.counts()) {
    const labels = { traffic_class: trafficClass, ...(kind === "leaf" ? {} : { account }), cause };
    scrape.add(`isthmus_${kind}_traffic_class_dropped_messages_total`, withLabels(of, labels), messages);
  }
}

// Metrics of the server as a whole: identity, resources, listeners and totals of its connections.

import { dateOf } from "../../lib/clock.ts";
import { Count } from "../../lib/counters.ts";
import { PRODUCT_VERSION } from "../../lib/version.ts";
import type { AnyCore } from "../../server/any-core.ts";
import { whyNotReady } from "../endpoints/healthz.ts";
import { routerCounts } from "../endpoints/varz.ts";
import type { MonitorListener, MonitorSource } from "../query/source.ts";
import type { MetricsWriter } from "./catalogue.ts";
import { labelsOf, NO_LABELS } from "./text.ts";

const KINDS = [
  ["client", "clients"],
  ["gateway", "gateways"],
  ["leaf", "leafs"],
  ["route", "routes"],
] as const;

export function scrapeProcess(scrape: MetricsWriter, source: MonitorSource, listener: MonitorListener): void {
  const { core } = source;
  const { client } = core.options;
  const { loadedAt, reloadFailed, notAfter } = source.running();
  const who = {
    server_id: client.serverId,
    server_name: client.serverName,
    version: PRODUCT_VERSION,
    nats_version: client.version,
    gateway: core.regions.options?.identity.gateway ?? "",
  };
  scrape.add("isthmus_info", labelsOf(who), 1);
  scrape.add("isthmus_ready", NO_LABELS, whyNotReady(source) === null ? 1 : 0);
  scrape.add("isthmus_start_time_seconds", NO_LABELS, dateOf(core.environment.clock, core.startedAt) / 1_000);
  scrape.add("isthmus_config_load_time_seconds", NO_LABELS, loadedAt / 1_000);
  scrape.add("isthmus_config_reload_failed", NO_LABELS, reloadFailed ? 1 : 0);
  const { memBytes, cpuPercent } = source.process();
  scrape.add("isthmus_resident_memory_bytes", NO_LABELS, memBytes);
  scrape.add("isthmus_cpu_ratio", NO_LABELS, cpuPercent / 100);
  for (const [listener, at] of Object.entries(notAfter)) {
    if (at != null) scrape.add("isthmus_certificate_not_after_seconds", labelsOf({ listener }), at / 1_000);
  }
  for (const [path, count] of listener.requests) {
    scrape.add("isthmus_http_requests_total", labelsOf({ path }), count);
  }
  scrape.add("isthmus_http_refused_requests_total", NO_LABELS, listener.refused ?? 0);
  for (const [listener, count] of Object.entries(source.refusedConnections?.() ?? {})) {
    scrape.add("isthmus_connections_refused_total", labelsOf({ listener }), count);
  }
  scrape.add("isthmus_unexpected_errors_total", NO_LABELS, core.environment.log.errors.count);
  scrapeConnections(scrape, core);
}

function scrapeConnections(scrape: MetricsWriter, core: AnyCore): void {
  const { subscriptions, fastMessages: fast, ...counts } = routerCounts(core);
  const open = { ...counts, gateways: core.regions.connections.length };
  for (const [kind, plural] of KINDS) {
    const of = labelsOf({ kind });
    scrape.add("isthmus_connections", of, open[plural]);
    scrape.add("isthmus_slow_consumers_total", of, core.past.slowConsumers[plural]);
    scrape.add("isthmus_stale_connections_total", of, core.past.staleConnections[plural]);
  }
  scrape.add("isthmus_connections_opened_total", NO_LABELS, core.totalConnections);
  for (const [key, count] of core.past.closed) {
    const [kind = "", reason = ""] = key.split("\n");
    scrape.add("isthmus_connections_closed_total", labelsOf({ kind, reason }), count);
  }
  scrape.add("isthmus_subscriptions", NO_LABELS, subscriptions);
  const totals = core.totals();
  const { all } = totals;
  const [incoming, outgoing] = [labelsOf({ direction: "in" }), labelsOf({ direction: "out" })];
  scrape.add("isthmus_messages_total", incoming, all[Count.InMessages]!);
  scrape.add("isthmus_messages_total", outgoing, all[Count.OutMessages]!);
  scrape.add("isthmus_payload_bytes_total", incoming, all[Count.InBytes]!);
  scrape.add("isthmus_payload_bytes_total", outgoing, all[Count.OutBytes]!);
  scrape.add("isthmus_routed_messages_total", labelsOf({ path: "fast" }), fast);
  scrape.add("isthmus_routed_messages_total", labelsOf({ path: "slow" }), all[Count.InMessages]! - fast);
  scrape.add("isthmus_lost_bytes_total", NO_LABELS, core.past.lostBytes);
  for (const [kind, plural] of KINDS) {
    for (const [cause, messages] of dropsOf(totals[plural])) {
      scrape.add("isthmus_dropped_messages_total", labelsOf({ kind, cause }), messages);
    }
  }
}

function dropsOf(counters: Float64Array): [cause: string, messages: number][] {
  const tooLarge = counters[Count.TooLarge]!;
  return [
    ["egress_full", counters[Count.Dropped]! - tooLarge],
    ["payload_too_large", tooLarge],
    ["permission", counters[Count.Refused]!],
  ];
}

// Metrics of prometheus-nats-exporter under its names and labels, so that its dashboards and alerts work
// here. As in the exporter, all are gauges.

import { type Clock, dateOf } from "../../lib/clock.ts";
import { addCounters, Count, makeCounters } from "../../lib/counters.ts";
import type { Session } from "../../sessions/common/session.ts";
import { GatewayOutbound } from "../../sessions/gateway/outbound.ts";
import type { Sliced } from "../common/slices.ts";
import type { MonitorListener, MonitorSource } from "../common/source.ts";
import { accstatz } from "../endpoints/accstatz.ts";
import { linkedLeafs } from "../endpoints/connection.ts";
import { subscriptionCount } from "../endpoints/connz.ts";
import { healthz } from "../endpoints/healthz.ts";
import { WHOLE } from "../endpoints/listing.ts";
import { routez } from "../endpoints/routez.ts";
import { subsz } from "../endpoints/subsz.ts";
import { varz } from "../endpoints/varz.ts";
import { ACCOUNT_SERIES_MAX } from "./accounts.ts";
import type { GatewayLink } from "./gateways.ts";
import { LEAF_SERIES_MAX } from "./leafs.ts";
import { type Labels, labelsOf, type MetricsText, withLabels } from "./text.ts";

/** The exporter omits these too. */
const SKIPPED: ReadonlySet<string> = new Set([
  "leaf",
  "trusted_operators_claim",
  "cluster_tls_timeout",
  "cluster_cluster_port",
  "cluster_auth_timeout",
  "gateway_port",
  "gateway_auth_timeout",
  "gateway_tls_timeout",
  "gateway_connect_retries",
]);

/** Texts that become a label, or a number if they are a time. */
const TEXTS: ReadonlySet<string> = new Set([
  "server_id",
  "server_name",
  "version",
  "domain",
  "leader",
  "name",
  "start",
  "config_load_time",
]);

const TIME = /^\d{4}-\d\d-\d\dT[\d:.]+Z$/;

/** Writes all metrics of the exporter that apply here. `links` are the gateways that get series. */
export class ExporterScrape {
  readonly #server: Labels;

  constructor(
    private readonly to: MetricsText,
    private readonly source: MonitorSource,
    private readonly listener: MonitorListener,
  ) {
    this.#server = labelsOf({ server_id: source.core.options.client.serverId });
  }

  *scrape(links: readonly GatewayLink[]): Sliced<void> {
    const { source } = this;
    this.#flatten("gnatsd_varz", varz(source, this.listener));
    yield;
    const all = { subs: false, offset: 0, limit: 0, account: "", test: "" };
    this.#flatten("gnatsd_subsz", yield* subsz(source, all));
    this.#flatten("gnatsd_routez", yield* routez(source, { subs: "none" }));
    yield;
    this.#connz();
    yield* this.#gateways(links);
    yield* this.#leafs();
    yield* this.#accounts();
    const { status } = healthz(source, { details: false });
    const value = status === 200 ? "ok" : "unavailable";
    this.#add("gnatsd_healthz_status", "status", this.#server, status === 200 ? 0 : 1);
    const valued = withLabels(this.#server, { value });
    this.#add("gnatsd_healthz_status_value", "status", valued, status === 200 ? 1 : 0);
  }

  #add(name: string, help: string, labels: Labels, value: number): void {
    this.to.family(name, { type: "gauge", help });
    this.to.add(name, labels, value);
  }

  /** The numbers of a response; names of nested objects are joined, lists are skipped. */
  #flatten(prefix: string, fields: object, path: readonly string[] = []): void {
    for (const [key, value] of Object.entries(fields)) {
      const name = joined([...path, key]);
      if (SKIPPED.has(name)) continue;
      const full = `${prefix}_${name}`;
      if (typeof value === "number") this.#add(full, name, this.#server, value);
      else if (typeof value === "string") this.#text(full, name, key, value);
      else if (typeof value === "object" && value !== null && !Array.isArray(value)) {
        this.#flatten(prefix, value, [...path, key]);
      }
    }
  }

  #text(full: string, name: string, key: string, value: string): void {
    if (!TEXTS.has(key)) return;
    // In milliseconds, as in the exporter.
    if (TIME.test(value)) this.#add(full, name, this.#server, Date.parse(value));
    else this.#add(full, name, withLabels(this.#server, { value }), 1);
  }

  /** Sums over all connections in /connz. */
  #connz(): void {
    const { core } = this.source;
    const clients = [...core.clients.all, ...linkedLeafs(core)];
    const sum = makeCounters();
    let [subscriptions, pending] = [0, 0];
    for (const session of clients) {
      subscriptions += subscriptionCount(session);
      pending += session.egress.pendingBytes;
      addCounters(sum, session.counters);
    }
    const figures = {
      num_connections: clients.length,
      total: clients.length,
      offset: 0,
      limit: clients.length,
      pending_bytes: pending,
      subscriptions,
      in_bytes: sum[Count.InBytes]!,
      out_bytes: sum[Count.OutBytes]!,
      in_msgs: sum[Count.InMessages]!,
      out_msgs: sum[Count.OutMessages]!,
    };
    for (const [name, value] of Object.entries(figures)) {
      this.#add(`gnatsd_connz_${name}`, name, this.#server, value);
    }
  }

  /** A configured remote that is down has series too, with connection id 0. */
  *#gateways(links: readonly GatewayLink[]): Sliced<void> {
    const { core } = this.source;
    const gateway_name = core.options.gateway?.identity.gateway ?? "";
    for (const { name: remote_gateway_name, remote, sessions } of links) {
      yield;
      const of = (cid: number): Labels => {
        const labels = { gateway_name, cid: String(cid), remote_gateway_name };
        return withLabels(labelsOf(labels), { server_id: core.options.client.serverId });
      };
      const configured = remote?.explicit === true;
      if (remote !== null && sessions.outbound.length === 0)
        this.#gateway("outbound", of(0), configured, null);
      for (const session of sessions.outbound) this.#gateway("outbound", of(session.id), configured, session);
      for (const session of sessions.inbound) this.#gateway("inbound", of(session.id), false, session);
    }
  }

  #gateway(
    direction: "outbound" | "inbound",
    labels: Labels,
    configured: boolean,
    session: Session | null,
  ): void {
    const figures = gatewayFigures(session, configured, this.source.core.world.clock);
    for (const [name, value] of Object.entries(figures)) {
      this.#add(`gnatsd_gatewayz_${direction}_gateway_${name}`, name, labels, value);
    }
  }

  *#leafs(): Sliced<void> {
    const { core } = this.source;
    const links = linkedLeafs(core);
    for (const link of links.slice(0, LEAF_SERIES_MAX)) {
      yield;
      const account = core.accounts.text(link.account);
      const { ip, port } = link.remote;
      const peer = { account, account_id: account, ip, port: String(port), name: link.remoteName };
      const labels = withLabels(this.#server, peer);
      const figures = {
        info: 1,
        conn_rtt: link.keepalive.rttMillis / 1_000,
        conn_in_msgs: link.counters[Count.InMessages]!,
        conn_out_msgs: link.counters[Count.OutMessages]!,
        conn_in_bytes: link.counters[Count.InBytes]!,
        conn_out_bytes: link.counters[Count.OutBytes]!,
        conn_subscriptions_total: link.rows.count,
      };
      for (const [name, value] of Object.entries(figures)) {
        this.#add(`gnatsd_leafz_${name}`, name.replace(/^conn_/, ""), labels, value);
      }
    }
    this.#add("gnatsd_leafz_conn_nodes_total", "nodes_total", this.#server, links.length);
  }

  *#accounts(): Sliced<void> {
    const listing = { ...WHOLE, limit: ACCOUNT_SERIES_MAX };
    const { account_statz } = yield* accstatz(this.source, { unused: true, listing });
    for (const stat of account_statz) {
      yield;
      const names = { account: stat.acc, account_id: stat.acc, account_name: stat.name };
      const labels = withLabels(this.#server, names);
      const figures = {
        current_connections: stat.conns,
        total_connections: stat.total_conns,
        subscriptions: stat.num_subscriptions,
        leaf_nodes: stat.leafnodes,
        sent_messages: stat.sent.msgs,
        sent_bytes: stat.sent.bytes,
        received_messages: stat.received.msgs,
        received_bytes: stat.received.bytes,
        slow_consumers: stat.slow_consumers,
      };
      for (const [name, value] of Object.entries(figures)) {
        this.#add(`gnatsd_accstatz_${name}`, name, labels, value);
      }
    }
  }
}

/** Values of one gateway connection; null for a remote that is down. */
function gatewayFigures(
  session: Session | null,
  configured: boolean,
  clock: Clock,
): Readonly<Record<string, number>> {
  const now = clock.now();
  const start = session?.startedAt ?? now;
  const last = session?.lastActivity ?? now;
  return {
    configured: configured ? 1 : 0,
    conn_start_time_seconds: session === null ? 0 : Math.floor(dateOf(clock, start) / 1_000),
    conn_last_activity_seconds: session === null ? 0 : Math.floor(dateOf(clock, last) / 1_000),
    conn_uptime_seconds: Math.floor((now - start) / 1_000),
    conn_idle_seconds: Math.floor((now - last) / 1_000),
    conn_rtt: (session?.keepalive.rttMillis ?? 0) / 1_000,
    conn_pending_bytes: session?.egress.pendingBytes ?? 0,
    conn_in_msgs: session?.counters[Count.InMessages] ?? 0,
    conn_out_msgs: session?.counters[Count.OutMessages] ?? 0,
    conn_in_bytes: session?.counters[Count.InBytes] ?? 0,
    conn_out_bytes: session?.counters[Count.OutBytes] ?? 0,
    // Only outbound connections receive the remote cluster's interest.
    conn_subscriptions: session instanceof GatewayOutbound ? session.interestCount : 0,
  };
}

function joined(path: readonly string[]): string {
  return path
    .join("_")
    .replaceAll(/[^a-zA-Z0-9_]/g, "_")
    .replaceAll(/_+/g, "_")
    .replaceAll(/^_|_$/g, "");
}

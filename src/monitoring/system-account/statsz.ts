// STATSZ: statistics that each server publishes periodically to other servers and tools. Source: nats-server
// 2.15, events.go.

import type { Millis } from "../../lib/clock.ts";
import { Count } from "../../lib/counters.ts";
import { jsonOf } from "../../lib/json.ts";
import type { RouteSession } from "../../router/route/session.ts";
import type { Core } from "../../server/router-core.ts";
import type { CountsByKind } from "../api/shapes/servers.ts";
import { linkedLeafs } from "../endpoints/connection.ts";
import { varz } from "../endpoints/varz.ts";
import { type JsonObject, omitEmpty } from "../query/response.ts";
import { inOneStep } from "../query/slices.ts";
import type { MonitorListener, RouterSource } from "../query/source.ts";
import type { SystemOptions } from "./options.ts";
import type { OtherServers } from "./other-servers.ts";
import type { OwnServer } from "./own-server.ts";

/**
 * The first interval is short, so that other servers notice a new server quickly. It then doubles up to
 * INTERVAL_MILLIS_MAX.
 */
const FIRST_INTERVAL_MILLIS = 250;
const INTERVAL_MILLIS_MAX = 10_000;
/** Minimum time between two publications, in milliseconds. `publish` with `atOnce` ignores it. */
const INTERVAL_MILLIS_MIN = 1_000;

/** Publishes the statistics periodically and on request. */
export class Statsz {
  #interval: Millis = FIRST_INTERVAL_MILLIS;
  #dueAt: Millis;
  #publishedAt: Millis = Number.NEGATIVE_INFINITY;

  constructor(
    private readonly options: SystemOptions,
    private readonly server: OwnServer,
    private readonly others: OtherServers,
  ) {
    this.#dueAt = options.source.core.now() + FIRST_INTERVAL_MILLIS;
  }

  /** Returns the current statistics as JSON. */
  text(): string {
    const { source } = this.options;
    const figures = statsz(source, this.options.listener(), this.others.count + 1);
    return jsonOf({ server: this.server.head(), statsz: figures });
  }

  tick(now: Millis): void {
    if (now < this.#dueAt) return;
    this.#interval = Math.min(this.#interval * 2, INTERVAL_MILLIS_MAX);
    this.#dueAt = now + this.#interval;
    this.publish(true);
  }

  /** Publishes if there is interest. Without `atOnce`, waits if the last publication was very recent. */
  publish(atOnce: boolean): void {
    const { core } = this.options.source;
    const now = core.now();
    const gap = Math.min(INTERVAL_MILLIS_MIN, this.#interval);
    if (!atOnce && now - this.#publishedAt < gap) {
      this.#dueAt = Math.min(this.#dueAt, this.#publishedAt + gap);
      return;
    }
    const subject = `$SYS.SERVER.${this.server.id}.STATSZ`;
    const publish = (): void => core.system.publish(subject, this.text());
    if (!core.system.isWanted(subject) || this.options.defer(() => inOneStep(publish)))
      this.#publishedAt = now;
    else this.#dueAt = Math.min(this.#dueAt, now + gap);
  }
}

/** `activeServers` is the number of known servers, including this server. */
function statsz(source: RouterSource, listener: MonitorListener, activeServers: number): JsonObject {
  const shown = varz(source, listener);
  const { start, mem, cores, cpu, connections, total_connections, subscriptions, gomaxprocs } = shown;
  return {
    start,
    mem,
    cores,
    cpu,
    connections,
    total_connections,
    active_accounts: activeAccounts(source.core),
    subscriptions,
    sent: { msgs: shown.out_msgs, bytes: shown.out_bytes },
    sent_to_clients: { msgs: shown.out_client_msgs, bytes: shown.out_client_bytes },
    received: { msgs: shown.in_msgs, bytes: shown.in_bytes },
    received_from_clients: { msgs: shown.in_client_msgs, bytes: shown.in_client_bytes },
    slow_consumers: shown.slow_consumers,
    ...omitEmpty({
      slow_consumer_stats: unlessZero(shown.slow_consumer_stats),
      stale_connections: shown.stale_connections,
      stale_connection_stats: unlessZero(shown.stale_connection_stats),
      routes: source.core.routes.ready.map(routeStats),
      gateways: gatewayStats(source.core),
    }),
    active_servers: activeServers,
    gomaxprocs,
  };
}

function unlessZero(byKind: CountsByKind): CountsByKind | null {
  return Object.values(byKind).some((count) => count !== 0) ? byKind : null;
}

/** Number of accounts with connections. */
function activeAccounts(core: Core): number {
  const active = new Set<number>();
  for (const { account } of core.clients.all) if (account !== 0) active.add(account);
  for (const { account } of linkedLeafs(core)) active.add(account);
  return active.size;
}

function routeStats({ id, peer, counters, egress }: RouteSession): JsonObject {
  return {
    rid: id,
    name: peer.serverName,
    sent: { msgs: counters[Count.OutMessages], bytes: counters[Count.OutBytes] },
    received: { msgs: counters[Count.InMessages], bytes: counters[Count.InBytes] },
    pending: egress.pendingBytes,
  };
}

/** Messages sent to each remote cluster, and received from it on all its connections. */
function gatewayStats(core: Core): JsonObject[] {
  return core.outbounds.map((outbound) => {
    const inbounds = [...core.inbounds].filter(({ ready, gateway }) => ready && gateway === outbound.gateway);
    const sum = (count: number): number =>
      inbounds.reduce((total, { counters }) => total + counters[count]!, 0);
    return {
      gwid: outbound.id,
      name: outbound.gateway,
      sent: { msgs: outbound.counters[Count.OutMessages], bytes: outbound.counters[Count.OutBytes] },
      received: { msgs: sum(Count.InMessages), bytes: sum(Count.InBytes) },
      inbound_connections: inbounds.length,
    };
  });
}

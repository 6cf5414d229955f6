// /varz: identity, limits, configuration and totals of the server. Source: monitoring.md.

import type { CountsByKind, Varz } from "../../documents/shapes/servers.ts";
import type { Millis } from "../../lib/clock.ts";
import type { Core } from "../../server/core.ts";
import type { Totals } from "../../server/totals.ts";
import { Count } from "../../sessions/common/counters.ts";
import { urlKey } from "../../sessions/gateway/options.ts";
import type { LeafListenOptions } from "../../sessions/leaf/options.ts";
import type {
  GatewayFacts,
  LeafFacts,
  LeafListenFacts,
  MonitorFacts,
  MonitorListener,
  MonitorSource,
  WebSocketFacts,
} from "../source.ts";
import { linkedLeafs } from "./connection.ts";
import { type Document, omitEmpty } from "./document.ts";
import { dateText, nanosOf, timeText, uptimeText } from "./format.ts";
import { countSubscriptions } from "./subsz.ts";

/** nats-server's value without TLS. */
const TLS_MILLIS: Millis = 2_000;

export function varz(source: MonitorSource, listener: MonitorListener): Varz & Document {
  const { core } = source;
  const totals = core.totals();
  const leafnodes = linkedLeafs(core).length;
  const subscriptions = countSubscriptions(core, "");
  const facts = source.facts();
  return {
    ...identity(core, facts),
    ...limits(core),
    ...listenerFields(listener),
    cluster: clusterFields(core, facts),
    gateway: facts.gateway === null ? {} : gatewayFields(core, facts.gateway),
    leaf: facts.leaf === null ? {} : leafFields(core, facts.leaf),
    mqtt: {},
    websocket: facts.webSocket == null ? {} : webSocketFields(core, facts.webSocket),
    jetstream: {},
    tls_timeout: (facts.clientTls?.timeoutMillis ?? TLS_MILLIS) / 1_000,
    ...omitEmpty({ tls_cert_not_after: timeOrNothing(facts.clientTls?.certNotAfter ?? null) }),
    write_deadline: nanosOf(core.options.clientWriteDeadlineMillis),
    ...running(source, leafnodes),
    ...traffic(core, totals),
    subscriptions,
    config_load_time: dateText(facts.configLoadedAt),
    config_digest: facts.configDigest,
    ...(facts.tags.length === 0 ? {} : { tags: facts.tags }),
    ...(core.lame === null ? {} : { lame_duck_mode: true }),
    metadata: facts.metadata,
    system_account: core.accounts.text(core.users.system),
    ...refused(source),
    ...omitEmpty({ unexpected_errors: core.world.log.errors.count }),
    slow_consumer_stats: byKind(core.slowConsumers),
    stale_connection_stats: byKind(core.staleConnections),
  };
}

function identity(core: Core, facts: MonitorFacts): Pick<Varz, "server_id" | "server_name"> & Document {
  const { client } = core.options;
  return {
    server_id: client.serverId,
    server_name: client.serverName,
    version: client.version,
    proto: 1,
    go: `bun${Bun.version}`,
    host: facts.clientListen.host,
    port: facts.clientListen.port,
    ...omitEmpty({
      auth_required: core.users.authRequired(false),
      tls_required: facts.clientTls?.required ?? false,
      tls_verify: facts.clientTls?.verify ?? false,
      connect_urls: [
        ...new Set([...facts.connectUrls, ...(core.options.route?.identity.addresses.clients ?? [])]),
      ],
    }),
  };
}

/** Rejected connections by listener, if there are any; nats-server has no such field. */
function refused(source: MonitorSource): Document {
  const counts = omitEmpty({ ...source.refusedConnections?.() });
  return Object.keys(counts).length === 0 ? {} : { refused_connections: counts };
}

function limits(core: Core): Document {
  const { client } = core.options;
  return {
    max_connections: core.options.maxConnections,
    ...omitEmpty({ max_subscriptions: client.maxSubscriptions }),
    ping_interval: nanosOf(client.pingMillis),
    ping_max: client.pingMax,
    auth_timeout: client.authTimeoutMillis / 1_000,
    max_control_line: client.maxControlLine,
    max_payload: client.maxPayload,
    max_pending: client.pendingMax,
  };
}

/** The fields about monitoring itself. */
function listenerFields(listener: MonitorListener): Document {
  return {
    http_host: listener.host,
    http_port: listener.port,
    http_base_path: listener.basePath,
    https_port: listener.securePort ?? 0,
    http_req_stats: Object.fromEntries(listener.requests),
  };
}

function clusterFields(core: Core, { cluster }: MonitorFacts): Document {
  const { client, route = null } = core.options;
  if (cluster == null || route === null) return { name: client.cluster };
  return omitEmpty({
    name: client.cluster,
    addr: cluster.host,
    cluster_port: cluster.port,
    auth_timeout: route.authTimeoutMillis / 1_000,
    urls: route.urls.map(urlKey),
    tls_timeout: TLS_MILLIS / 1_000,
    pool_size: route.poolSize || -1,
    write_deadline: nanosOf(route.writeDeadlineMillis),
  });
}

/** Only configured remotes, each with its configured and discovered URLs. Source: gateway.md §9.2. */
function gatewayFields(core: Core, facts: GatewayFacts): Document {
  const options = core.options.gateway;
  if (options === null || core.remotes === null) return {};
  const { tlsRequired } = options.identity;
  const tls_timeout = tlsRequired ? facts.tlsTimeoutMillis / 1_000 : 0;
  const gateways: Document[] = [];
  for (const remote of core.remotes.all.values()) {
    if (!remote.explicit) continue;
    const urls = remote.urls.all.map(urlKey);
    gateways.push({ name: remote.name, ...omitEmpty({ tls_timeout, urls }) });
  }
  return omitEmpty({
    name: options.identity.gateway,
    host: facts.listen.host,
    port: facts.listen.port,
    auth_timeout: options.authTimeoutMillis / 1_000,
    tls_timeout: facts.tlsTimeoutMillis / 1_000,
    tls_required: tlsRequired,
    tls_verify: tlsRequired,
    advertise: facts.advertise,
    connect_retries: options.connectRetries,
    gateways,
    reject_unknown: options.rejectUnknown,
    write_deadline: nanosOf(facts.writeDeadlineMillis),
    tls_cert_not_after: timeOrNothing(facts.tlsCertNotAfter),
  });
}

/** The listener and the configured remotes, including disabled ones. */
function leafFields(core: Core, { listener, remoteTlsTimeoutMillis }: LeafFacts): Document {
  const options = core.options.leaf;
  if (options === null) return {};
  const { listen } = options;
  const accepting = listener === null || listen === null ? {} : leafListenerFields(listen, listener);
  const remotes = options.remotes.map(({ index, account, urls, denyExports, denyImports }) => {
    const deny = omitEmpty({ exports: denyExports, imports: denyImports });
    return {
      local_account: account,
      ...omitEmpty({ tls_timeout: (remoteTlsTimeoutMillis[index] ?? 0) / 1_000, urls: urls.map(urlKey) }),
      ...(Object.keys(deny).length === 0 ? {} : { deny }),
    };
  });
  return {
    ...accepting,
    ...omitEmpty({ remotes }),
    write_deadline: nanosOf(core.options.leafWriteDeadlineMillis),
  };
}

function leafListenerFields(options: LeafListenOptions, facts: LeafListenFacts): Document {
  const { listen, tlsTimeoutMillis, tlsCertNotAfter } = facts;
  return omitEmpty({
    host: listen.host,
    port: listen.port,
    auth_timeout: options.authTimeoutMillis / 1_000,
    tls_timeout: tlsTimeoutMillis / 1_000,
    tls_required: options.tlsRequired,
    tls_verify: options.tlsVerify,
    tls_cert_not_after: timeOrNothing(tlsCertNotAfter),
  });
}

function webSocketFields(core: Core, facts: WebSocketFacts): Document {
  return omitEmpty({
    host: facts.listen.host,
    port: facts.listen.port,
    advertise: facts.advertise,
    no_auth_user: facts.noAuthUser,
    handshake_timeout: nanosOf(facts.handshakeTimeoutMillis),
    auth_timeout: core.options.client.authTimeoutMillis / 1_000,
    no_tls: facts.noTls,
    same_origin: facts.sameOrigin,
    allowed_origins: facts.allowedOrigins,
    compression: facts.compression,
    tls_cert_not_after: timeOrNothing(facts.tlsCertNotAfter),
  });
}

/** "" for null, so that omitEmpty removes it. */
function timeOrNothing(at: Millis | null): string {
  return at === null ? "" : dateText(at);
}

function running(source: MonitorSource, leafnodes: number) {
  const { core } = source;
  const now = core.now();
  const { memBytes, cpuPercent, cores } = source.process();
  return {
    start: timeText(core.world.clock, core.startedAt),
    now: timeText(core.world.clock, now),
    uptime: uptimeText(now - core.startedAt),
    mem: memBytes,
    cores,
    gomaxprocs: 1,
    cpu: cpuPercent,
    connections: core.clients.size,
    total_connections: core.totalConnections,
    routes: core.routes.ready.length,
    remotes: core.routes.servers.length,
    leafnodes,
  };
}

function traffic(core: Core, { all, clients }: Totals) {
  const { slowConsumers, staleConnections } = core;
  return {
    in_msgs: all[Count.InMessages]!,
    in_bytes: all[Count.InBytes]!,
    out_msgs: all[Count.OutMessages]!,
    out_bytes: all[Count.OutBytes]!,
    in_client_msgs: clients[Count.InMessages]!,
    in_client_bytes: clients[Count.InBytes]!,
    out_client_msgs: clients[Count.OutMessages]!,
    out_client_bytes: clients[Count.OutBytes]!,
    slow_consumers: totalOf(slowConsumers),
    stale_connections: totalOf(staleConnections),
    stalled_clients: 0,
  };
}

function totalOf({ clients, routes, gateways, leafs }: CountsByKind): number {
  return clients + routes + gateways + leafs;
}

function byKind({ clients, routes, gateways, leafs }: CountsByKind): CountsByKind {
  return { clients, routes, gateways, leafs };
}

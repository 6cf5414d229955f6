// /varz: identity, limits, configuration and totals of the server. Source: monitoring.md.

import { advertisedAddress, type ListenerAddresses } from "../../config/blocks/listener.ts";
import { isCredentialsFolder } from "../../config/blocks/users.ts";
import type { Running } from "../../config/running.ts";
import { urlKey } from "../../connection/gateway/options.ts";
import type { Millis } from "../../lib/clock.ts";
import { Count } from "../../lib/counters.ts";
import { dateText, nanosOf, timeText, uptimeText } from "../../lib/go-time.ts";
import type { AnyCore } from "../../server/any-core.ts";
import type { Totals } from "../../server/statistics/totals.ts";
import type { CountsByKind, Varz } from "../api/shapes/servers.ts";
import { type JsonObject, omitEmpty } from "../query/response.ts";
import type { MonitorListener, MonitorSource } from "../query/source.ts";
import { sumOf } from "../status/tunnel-status.ts";
import { linkedLeafs } from "./connection.ts";
import { countSubscriptions } from "./subsz.ts";

/** The `tls_timeout` that nats-server reports for a listener without TLS. */
const TLS_MILLIS: Millis = 2_000;

export function varz(source: MonitorSource, listener: MonitorListener): Varz & JsonObject {
  const { core } = source;
  const totals = core.totals();
  const counts = routerCounts(core);
  const running = source.running();
  const { client, labels } = running.configuration;
  return {
    ...identity(core, running),
    ...limits(core),
    ...listenerFields(listener),
    cluster: clusterFields(running),
    gateway: gatewayFields(core, running),
    leaf: leafFields(running),
    mqtt: {},
    websocket: webSocketFields(running),
    jetstream: {},
    tls_timeout: (client.tls?.timeoutMillis ?? TLS_MILLIS) / 1_000,
    ...omitEmpty({ tls_cert_not_after: timeOrNothing(running.notAfter.client) }),
    write_deadline: nanosOf(client.writeDeadlineMillis),
    ...activity(source, counts),
    ...traffic(core, totals, counts),
    subscriptions: counts.subscriptions,
    config_load_time: dateText(running.loadedAt),
    config_digest: running.digest,
    ...(labels.tags.length === 0 ? {} : { tags: labels.tags }),
    ...(core.isTunnel || core.lame === null ? {} : { lame_duck_mode: true }),
    metadata: labels.metadata,
    system_account: core.systemAccountName,
    ...refused(source),
    ...omitEmpty({ unexpected_errors: core.environment.log.errors.count }),
    slow_consumer_stats: byKind(core.past.slowConsumers),
    stale_connection_stats: byKind(core.past.staleConnections),
  };
}

function identity(
  core: AnyCore,
  { configuration }: Running,
): Pick<Varz, "server_id" | "server_name"> & JsonObject {
  const { client, route } = core.options;
  const { listen, tls } = configuration.client;
  const urls = [advertiseText(configuration.client), ...(route?.identity.addresses.clients ?? [])];
  return {
    server_id: client.serverId,
    server_name: client.serverName,
    version: client.version,
    proto: 1,
    go: `bun${Bun.version}`,
    host: listen.host,
    port: listen.port,
    ...omitEmpty({
      auth_required: !core.isTunnel && !core.users.isOpen,
      tls_required: tls?.allowClear === false,
      tls_verify: tls?.verify ?? false,
      connect_urls: [...new Set(urls)].filter((url) => url !== ""),
    }),
  };
}

/** Rejected connections by listener, if there are any; nats-server has no such field. */
function refused(source: MonitorSource): JsonObject {
  const counts = omitEmpty({ ...source.refusedConnections?.() });
  return Object.keys(counts).length === 0 ? {} : { refused_connections: counts };
}

function limits(core: AnyCore): JsonObject {
  const { client } = core.options;
  return {
    max_connections: client.maxConnections,
    ...omitEmpty({ max_subscriptions: client.maxSubscriptions }),
    ping_interval: nanosOf(client.pingMillis),
    ping_max: client.pingMax,
    auth_timeout: client.authTimeoutMillis / 1_000,
    max_control_line: client.maxControlLine,
    max_payload: client.maxPayload,
    max_pending: client.pendingMax,
  };
}

function listenerFields(listener: MonitorListener): JsonObject {
  return {
    http_host: listener.host,
    http_port: listener.port,
    http_base_path: listener.basePath,
    https_port: listener.securePort ?? 0,
    http_req_stats: Object.fromEntries(listener.requests),
  };
}

/** Like nats-server, this leaves out a server name that only stands in for the cluster name. */
function clusterFields({ configuration: { cluster, clusterName } }: Running): JsonObject {
  const name = clusterName ?? "";
  if (cluster === null) return omitEmpty({ name });
  return omitEmpty({
    name,
    addr: cluster.listen.host,
    cluster_port: cluster.listen.port,
    auth_timeout: cluster.authTimeoutMillis / 1_000,
    urls: cluster.urls.map(urlKey),
    tls_timeout: TLS_MILLIS / 1_000,
    pool_size: cluster.poolSize || -1,
    write_deadline: nanosOf(cluster.writeDeadlineMillis),
  });
}

/**
 * The `gateway` field. It lists only configured remotes, each with its configured and discovered URLs.
 * Source: gateway.md §9.2.
 */
function gatewayFields(core: AnyCore, { configuration, notAfter }: Running): JsonObject {
  const { gateway } = configuration;
  if (gateway === null) return {};
  const { listen, tls } = gateway;
  const tls_timeout = (tls?.timeoutMillis ?? 0) / 1_000;
  const gateways: JsonObject[] = [];
  for (const remote of core.regions.remotes.values()) {
    if ("explicit" in remote && !remote.explicit) continue;
    const urls = ("explicit" in remote ? remote.urls.all : remote.urls).map(urlKey);
    const tunnel_port = gateway.tunnel?.ports.get(remote.name);
    gateways.push({ name: remote.name, ...omitEmpty({ tls_timeout, urls, tunnel_port }) });
  }
  return omitEmpty({
    name: gateway.name,
    host: listen.host,
    port: listen.port,
    auth_timeout: gateway.authTimeoutMillis / 1_000,
    tls_timeout: (tls?.timeoutMillis ?? TLS_MILLIS) / 1_000,
    tls_required: tls !== null,
    tls_verify: tls !== null,
    advertise: advertiseText(gateway),
    connect_retries: gateway.connectRetries,
    gateways,
    ...(gateway.tunnel === null ? {} : { tunnel: { urls: gateway.tunnel.clusterUrls.map(urlKey) } }),
    reject_unknown: gateway.rejectUnknown,
    write_deadline: nanosOf(gateway.writeDeadlineMillis),
    tls_cert_not_after: timeOrNothing(notAfter.gateway),
  });
}

/** The listener and the configured remotes, including disabled ones. */
function leafFields({ configuration: { leaf }, notAfter }: Running): JsonObject {
  if (leaf === null || (leaf.listener === null && leaf.remotes.length === 0)) return {};
  const { listener } = leaf;
  const accepting = listener && {
    host: listener.listen.host,
    port: listener.listen.port,
    auth_timeout: listener.authTimeoutMillis / 1_000,
    tls_timeout: (listener.tls?.timeoutMillis ?? TLS_MILLIS) / 1_000,
    tls_required: listener.tls !== null,
    tls_verify: listener.tls?.verify ?? false,
    tls_cert_not_after: timeOrNothing(notAfter.leafnode),
  };
  const remotes = leaf.remotes.map(({ tls, account, credentialsFile, urls, denyExports, denyImports }) => {
    const deny = omitEmpty({ exports: denyExports, imports: denyImports });
    return {
      ...(isCredentialsFolder(credentialsFile) ? {} : { local_account: account }),
      ...omitEmpty({ tls_timeout: (tls?.timeoutMillis ?? 0) / 1_000, urls: urls.map(urlKey) }),
      ...(Object.keys(deny).length === 0 ? {} : { deny }),
    };
  });
  return { ...omitEmpty({ ...accepting, remotes }), write_deadline: nanosOf(leaf.writeDeadlineMillis) };
}

function webSocketFields({ configuration: { client, webSocket }, notAfter }: Running): JsonObject {
  if (webSocket === null) return {};
  return omitEmpty({
    host: webSocket.listen.host,
    port: webSocket.listen.port,
    advertise: advertiseText(webSocket),
    no_auth_user: webSocket.noAuthUser ?? "",
    handshake_timeout: nanosOf(webSocket.handshakeTimeoutMillis),
    auth_timeout: client.authTimeoutMillis / 1_000,
    no_tls: webSocket.tls === null,
    same_origin: webSocket.sameOrigin,
    allowed_origins: webSocket.allowedOrigins,
    compression: webSocket.compression,
    tls_cert_not_after: timeOrNothing(notAfter.websocket),
  });
}

/** `host:port`; "" if the listener has no `advertise`. */
function advertiseText(listener: ListenerAddresses): string {
  return listener.advertise === null ? "" : urlKey(advertisedAddress(listener));
}

/** Returns "" for null, so that omitEmpty() removes the field. */
function timeOrNothing(at: Millis | null = null): string {
  return at === null ? "" : dateText(at);
}

function activity(source: MonitorSource, counts: RouterCounts) {
  const { core } = source;
  const now = core.now();
  const { memBytes, cpuPercent, cores } = source.process();
  return {
    start: timeText(core.environment.clock, core.startedAt),
    now: timeText(core.environment.clock, now),
    uptime: uptimeText(now - core.startedAt),
    mem: memBytes,
    cores,
    gomaxprocs: 1,
    cpu: cpuPercent,
    connections: counts.clients,
    total_connections: core.totalConnections,
    routes: counts.routes,
    remotes: counts.servers,
    leafnodes: counts.leafs,
  };
}

function traffic(core: AnyCore, { all, clients }: Totals, { fastMessages }: RouterCounts) {
  const { slowConsumers, staleConnections } = core.past;
  return {
    in_msgs: all[Count.InMessages]!,
    in_fast_path_msgs: fastMessages,
    in_bytes: all[Count.InBytes]!,
    out_msgs: all[Count.OutMessages]!,
    out_bytes: all[Count.OutBytes]!,
    in_client_msgs: clients[Count.InMessages]!,
    in_client_bytes: clients[Count.InBytes]!,
    out_client_msgs: clients[Count.OutMessages]!,
    out_client_bytes: clients[Count.OutBytes]!,
    slow_consumers: sumOf(Object.values(slowConsumers)),
    stale_connections: sumOf(Object.values(staleConnections)),
    stalled_clients: 0,
  };
}

function byKind({ clients, routes, gateways, leafs }: CountsByKind): CountsByKind {
  return { clients, routes, gateways, leafs };
}

/** Figures that only a router has. A tunnel shows them as 0, because tools expect nats-server's fields. */
export function routerCounts(core: AnyCore) {
  if (core.isTunnel)
    return { clients: 0, leafs: 0, routes: 0, servers: 0, subscriptions: 0, fastMessages: 0 };
  return {
    clients: core.clients.all.size,
    leafs: linkedLeafs(core).length,
    routes: core.routes.ready.length,
    /** The number of other servers in the cluster. */
    servers: core.routes.servers.length,
    subscriptions: countSubscriptions(core, ""),
    fastMessages: core.fastPath?.messages ?? 0,
  };
}

type RouterCounts = ReturnType<typeof routerCounts>;

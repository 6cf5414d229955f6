// Options of the core, made from the configuration.

import type { GatewayConfiguration } from "../config/blocks/gateway.ts";
import type { Configuration } from "../config/config.ts";
import type { Ports } from "../config/running.ts";
import { GATEWAY_PING_MILLIS_MAX } from "../lib/limits.ts";
import type { CoreOptions } from "../server/options.ts";
import { type GatewayOptions, urlKey } from "../sessions/gateway/options.ts";
import { leafOptions } from "./build-leaf.ts";
import { routeOptions } from "./build-route.ts";
import { gatewayAddress } from "./gateway-address.ts";

/** Number of slots in the cache of resolved subjects. */
const CACHE_SLOTS = 65_536;

export interface Identity {
  readonly serverId: string;
  readonly serverName: string;
  readonly version: string;
}

export function coreOptions(configuration: Configuration, identity: Identity, ports: Ports): CoreOptions {
  const { identity: who, gateway, leaf } = configuration;
  const { listen, advertise, tls, maxConnections, writeDeadlineMillis, ...client } = configuration.client;
  const cluster = configuration.clusterName ?? identity.serverName;
  return {
    accounts: {
      names: who.accounts.map(({ name }) => name),
      systemAccount: who.systemAccount,
      users: who.accounts.flatMap(({ name, users }) => users.map((user) => ({ ...user, account: name }))),
      bounds: new Map(who.accounts.flatMap(({ name, limits }) => (limits ? [[name, limits] as const] : []))),
      token: who.token,
      noAuthUser: who.noAuthUser,
      admitsGuests: who.admitsGuests,
      webSocketNoAuthUser: configuration.webSocket?.noAuthUser ?? null,
      mapsCertificates: tls?.verifyAndMap ?? false,
      webSocketMapsCertificates: configuration.webSocket?.tls?.verifyAndMap ?? false,
      operator: who.operator,
    },
    traffic: who.traffic,
    client: {
      ...identity,
      ...client,
      cluster,
      host: advertise?.host ?? listen.host,
      port: advertise?.port ?? listen.port,
      tls: tls && { verify: tls.verify, allowClear: tls.allowClear },
    },
    gateway: gateway === null ? null : gatewayOptions(configuration, gateway, identity),
    leaf: leafOptions(configuration, identity, ports),
    route: routeOptions(configuration, identity, ports),
    maxConnections,
    clientWriteDeadlineMillis: writeDeadlineMillis,
    gatewayWriteDeadlineMillis: gateway?.writeDeadlineMillis ?? writeDeadlineMillis,
    leafWriteDeadlineMillis: leaf?.writeDeadlineMillis ?? writeDeadlineMillis,
    cacheSlots: CACHE_SLOTS,
    fastPath: true,
  };
}

function gatewayOptions(
  { client }: Configuration,
  gateway: GatewayConfiguration,
  identity: Identity,
): GatewayOptions {
  const {
    name,
    listen: _l,
    advertise: _a,
    authorization,
    tls,
    ownUrls: _,
    writeDeadlineMillis: _w,
    ...rest
  } = gateway;
  const { host, port } = gatewayAddress(gateway);
  return {
    ...rest,
    identity: {
      ...identity,
      gateway: name,
      host,
      port,
      url: urlKey({ host, port }),
      maxPayload: client.maxPayload,
      authRequired: authorization !== null,
      tlsRequired: tls !== null,
    },
    user: authorization?.user ?? null,
    password: authorization?.password ?? null,
    logins: loginsOf(gateway),
    verifyAndMap: tls?.verifyAndMap ?? false,
    knownHosts: tls?.verifyCertAndCheckKnownUrls === true ? knownHosts(gateway) : null,
    pingMillis: Math.min(client.pingMillis, GATEWAY_PING_MILLIS_MAX),
    pingMax: client.pingMax,
  };
}

/** Hosts of the configured URLs by cluster, including the entry for this cluster (gateway.md §6). */
function knownHosts({ name, remotes, ownUrls }: GatewayConfiguration): Map<string, string[]> {
  return new Map(
    [...remotes, { name, urls: ownUrls }].map((of) => [of.name, of.urls.map(({ host }) => host)]),
  );
}

function loginsOf({ remotes }: GatewayConfiguration): GatewayOptions["logins"] {
  return new Map(
    remotes.flatMap(({ name, authorization }) => (authorization === null ? [] : [[name, authorization]])),
  );
}

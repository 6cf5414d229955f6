// Builds the core's options from the configuration, adding what the file cannot contain: the server's id, the
// addresses that it announces, and the credentials that credentials.ts has read. All other options are passed
// on unchanged, except `tls`, which sockets get from tls-contexts.ts.

import { hostname } from "node:os";
import type { Configuration } from "../config/blocks/config.ts";
import type { GatewayConfiguration } from "../config/blocks/gateway.ts";
import { advertisedAddress, type ListenerAddresses } from "../config/blocks/listener.ts";
import { GLOBAL_ACCOUNT } from "../config/blocks/users.ts";
import { urlKey } from "../connection/gateway/options.ts";
import { hash6 } from "../lib/digest.ts";
import { isWildcard } from "../lib/host-name.ts";
import { loginCluster } from "../lib/region-name.ts";
import { NATS_VERSION } from "../lib/version.ts";
import { runAtOnce } from "../monitoring/query/slices.ts";
import type { LeafListenOptions } from "../router/leaf/options.ts";
import type { RouteOptions } from "../router/route/options.ts";
import type { CoreOptions } from "../server/options.ts";
import type { TunnelOptions } from "../tunnel/base/options.ts";
import { announcedAddress, announcedAddresses } from "./announced-addresses.ts";
import { type CredentialsSet, readCredentials } from "./secrets/credentials.ts";

/** Number of slots in the cache of resolved subjects. */
const CACHE_SLOTS = 65_536;

/** The fields that describe this server in every INFO. */
interface ServerIdentity {
  readonly serverId: string;
  readonly serverName: string;
  readonly version: string;
  readonly cluster: string;
  readonly domain: string | undefined;
  readonly maxPayload: number;
}

/** `configuration` must have the ports in use. A running server passes its `cluster`, because no reload
 *  changes that name. Throws an Error that names an unusable credentials file, or a key that this system
 *  cannot apply. */
export function coreOptions(
  configuration: Configuration,
  serverId: string,
  credentials: CredentialsSet = runAtOnce(readCredentials(configuration)),
  cluster = clusterNameAtStart(configuration, credentials),
): CoreOptions {
  requireRatesPossible(configuration, process.platform);
  const { accounts, pairs } = configuration;
  const { hasListener: _, listen, advertise, tls, ...client } = configuration.client;
  const serverName = configuration.serverName ?? serverId;
  const domain = configuration.jetStreamDomain || undefined;
  const self = {
    serverId,
    serverName,
    version: NATS_VERSION,
    cluster,
    domain,
    maxPayload: client.maxPayload,
  };
  const gateway = gatewayOptions(configuration, self);
  const tunnel = gateway && tunnelOptions(configuration.gateway!, gateway);
  return {
    accounts: { ...accounts, names: accountNames(configuration, credentials) },
    ...(pairs === null ? {} : { pairs: { ...pairs, dividedAccounts: credentials.dividedAccounts } }),
    credentialsFiles: credentials.statuses,
    traffic: configuration.traffic,
    client: {
      ...client,
      ...self,
      ...advertisedAddress({ listen, advertise }),
      tls: tls && { verify: tls.verify, allowClear: tls.allowClear },
    },
    gateway: tunnel === null ? gateway : null,
    tunnel,
    leaf: leafOptions(configuration, self, credentials),
    route: routeOptions(configuration, self),
    backlogBytesMax: configuration.backlogBytesMax,
    matchCostMax: configuration.matchCostMax,
    cacheSlots: CACHE_SLOTS,
    fastPath: configuration.fastPath,
    countsTraffic: configuration.countsTraffic,
  };
}

/** A configured server name stands in for a missing cluster name if the server dials a hub. Returns "" if the
 *  server has no cluster name. Source: NewServer in nats-server's server.go. */
function clusterNameAtStart({ clusterName, serverName }: Configuration, { remotes }: CredentialsSet): string {
  return clusterName ?? (remotes.length > 0 ? serverName : null) ?? "";
}

/** Leaves out the accounts of other pairs, so that no region takes this server to have them. */
function accountNames(
  { accounts, pairs }: Configuration,
  { remotes, dividedAccounts }: CredentialsSet,
): string[] {
  const linked = remotes.filter(({ inspect }) => !inspect).map(({ account }) => account);
  const names = new Set([...accounts.names, ...linked]);
  for (const { account, pair } of dividedAccounts.values())
    if (pair !== pairs?.own && account !== GLOBAL_ACCOUNT && account !== accounts.systemAccount)
      names.delete(account);
  return [...names];
}

function gatewayOptions({ gateway }: Configuration, self: ServerIdentity): CoreOptions["gateway"] {
  if (gateway === null) return null;
  const { name, listen, advertise, tls, tunnel, ...options } = gateway;
  const address = announcedAddress({ listen, advertise });
  const required = { authRequired: options.user !== null, tlsRequired: tls !== null };
  return { ...options, identity: { ...self, ...address, ...required, gateway: name, url: urlKey(address) } };
}

/**
 * Returns the options of a tunnel. The tunnel's own address is added to the URLs of its region if `gateways`
 * lists no URL for that region, or if `advertise` is set and is not among the listed URLs.
 */
function tunnelOptions(
  { tunnel, advertise }: GatewayConfiguration,
  gateway: NonNullable<CoreOptions["gateway"]>,
): TunnelOptions | null {
  if (tunnel === null) return null;
  if (tunnel.hop !== null) return { ...gateway, ...tunnel };
  const { host, port, url } = gateway.identity;
  const isListed =
    tunnel.ownUrls.length > 0 && (advertise === null || tunnel.ownUrls.map(urlKey).includes(url));
  const ownUrls = [...tunnel.ownUrls, ...(isListed ? [] : [{ host, port, user: null, password: null }])];
  const hosts = tunnel.hosts.length > 0 ? tunnel.hosts : [...new Set(ownUrls.map((each) => each.host))];
  return { ...gateway, ...tunnel, ownUrls, hosts };
}

function leafOptions(
  configuration: Configuration,
  self: ServerIdentity,
  credentials: CredentialsSet,
): CoreOptions["leaf"] {
  const { leaf, gateway } = configuration;
  if (leaf === null) return null;
  const { listener, remotes, ...options } = leaf;
  if (listener === null && remotes.length === 0) return null;
  // The tag is a part of the cluster name that this server sends to hubs; see loginCluster(). It is stable
  // across restarts, but differs between two servers that use copies of the same file.
  const tag = hash6(JSON.stringify([self.serverName, hostname(), gateway?.listen]));
  // Unlike nats-server, always log in with a cluster name. Without one, the next hub after a failover would
  // send back the interest that the previous hub still holds, which looks like a loop.
  const login = gateway === null ? self.cluster || self.serverName : loginCluster(gateway.name, tag);
  const empty = [...configuration.accounts.defaultDomains].filter(([, domain]) => domain === "");
  const emptyDomainAccounts = new Set(empty.map(([account]) => account));
  return {
    ...options,
    identity: { ...self, loginCluster: login, emptyDomainAccounts },
    listen: leafListenOptions(configuration),
    remotes: credentials.remotes,
  };
}

function leafListenOptions({ leaf, webSocket }: Configuration): LeafListenOptions | null {
  if (leaf === null || leaf.listener === null) return null;
  const { listen, advertise, noAdvertise, tls: _, ...options } = leaf.listener;
  const address = advertisedAddress({ listen, advertise });
  // A nats-server does not tell leaf nodes its own WebSocket addresses. They are often behind a reverse
  // proxy, so only an address that the configuration names is announced.
  const isNamed = webSocket !== null && !isWildcard(advertisedAddress(webSocket).host);
  const webSocketUrls = isNamed && !noAdvertise ? urlsOf(webSocket) : [];
  return { ...options, ...address, urls: leafUrls(leaf), webSocketUrls };
}

function urlsOf(listener: ListenerAddresses): string[] {
  return announcedAddresses(listener).map(urlKey);
}

/** Returns at most one URL, because a nats-server ignores the leaf node URLs of a route that sends more. */
function leafUrls(leaf: Configuration["leaf"]): string[] {
  const listener = leaf?.listener ?? null;
  return listener === null || listener.noAdvertise ? [] : urlsOf(listener).slice(0, 1);
}

function routeOptions(configuration: Configuration, self: ServerIdentity): RouteOptions | null {
  const { cluster, client, gateway, leaf, webSocket } = configuration;
  if (cluster === null) return null;
  const { listen, advertise, tls, ...options } = cluster;
  return {
    ...options,
    identity: {
      ...self,
      ...advertisedAddress({ listen, advertise }),
      isAdvertised: advertise !== null,
      authRequired: cluster.user !== null,
      tlsRequired: tls !== null,
      import: cluster.import,
      export: cluster.export,
      addresses: {
        clients: cluster.noAdvertise || !client.hasListener ? [] : urlsOf(client),
        webSocket: cluster.noAdvertise || webSocket === null ? [] : urlsOf(webSocket),
        leafs: leafUrls(leaf),
        gateway: gateway === null ? "" : urlKey(announcedAddress(gateway)),
      },
    },
  };
}

/**
 * Throws if `link.max_rate` is set on a system other than Linux. `isthmus check` does not test this, because
 * the file may be meant for another machine.
 */
export function requireRatesPossible({ gateway, leaf }: Configuration, platform: string): void {
  const links = [leaf?.limits.link, gateway?.links.others, ...(gateway?.links.remotes.values() ?? [])];
  if (platform !== "linux" && links.some((link) => link?.rateMax !== undefined))
    throw new Error("link.max_rate needs Linux, whose TCP can limit the rate of a socket; remove the key");
}

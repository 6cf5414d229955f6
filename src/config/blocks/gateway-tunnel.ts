// Declares `gateway.tunnel`, which makes this server a tunnel, and checks the restrictions of that mode. For
// example, a tunnel cannot have clients, leaf nodes, routes or accounts.

import { namesServer } from "../../lib/region-name.ts";
import type { LoopbackHop } from "../../tunnel/base/loopback.ts";
import type { Locations, Path } from "../schema/diagnostic.ts";
import { host, name } from "../schema/kinds.ts";
import { block, key, listOrOne, type ValueOf } from "../schema/schema.ts";
import type { AUTHORIZATION } from "./gateway-login.ts";
import {
  ALL_OTHERS,
  type GatewayEntries,
  gatewayUrl,
  isBesideServer,
  NEXT_DIAL,
  type RemoteSettings,
  urlsOf,
} from "./gateway-remotes.ts";
import type { Optional, OtherBlocks } from "./other-blocks.ts";
import type { TlsConfiguration } from "./tls.ts";

export const TUNNEL = block({
  urls: key(
    listOrOne(gatewayUrl(), "a list of URLs", '["nats://nats-1.east:7223"]'),
    "Gateway URLs of all nats-servers of this cluster. Required.",
    {
      ...NEXT_DIAL,
      required: 'a tunnel needs the gateway URLs of its cluster; write urls: ["nats://nats-1.east:7223"]',
    },
  ),
  system_account: key(
    name("an account name", "SYS"),
    "The system account's name, or its public key in operator mode. Rules and traffic classes skip it.",
    { default: "$SYS", restart: true },
  ),
  hosts: key(
    listOrOne(host(), "a list of hosts", "[gw-1.east, gw-2.east]"),
    "Hosts at which the local nats-servers reach the tunnels (default: this region's hosts in gateways).",
    NEXT_DIAL,
  ),
});

/** The top-level keys that only a router may use. */
const OTHER_ROLES = [
  "listen",
  "host",
  "port",
  "cluster",
  "leafnodes",
  "websocket",
  "accounts",
  "authorization",
  "no_auth_user",
  "mappings",
  "jetstream",
  "default_js_domain",
  "operator",
  "resolver",
] as const;

type Settings = OtherBlocks & Optional<Record<(typeof OTHER_ROLES)[number], unknown>>;

/** The keys of `gateway` that concern a tunnel. */
type TunnelSettings = GatewayEntries &
  Optional<{ tunnel: ValueOf<typeof TUNNEL>; authorization: ValueOf<typeof AUTHORIZATION> }>;

const HERE: Path = ["gateway"];

export function checkTunnel(settings: Settings, gateway: TunnelSettings, locations: Locations): void {
  const entries = [...(gateway.gateways ?? []).entries()];
  if (gateway.tunnel === undefined) {
    const why = "is only for a tunnel; write gateway.tunnel, or remove it";
    for (const [at, { tunnel_port }] of entries)
      if (tunnel_port !== undefined) locations.onKey([...HERE, "gateways", at, "tunnel_port"], why);
    return;
  }
  for (const other of OTHER_ROLES) {
    const why = "a tunnel has no clients, leaf nodes, routes or accounts of its own; remove this key";
    if (settings[other] !== undefined) locations.onKey([other], why);
  }
  if (settings.system_account !== "$SYS")
    locations.onKey(["system_account"], "in a tunnel, write gateway.tunnel.system_account instead");
  if (gateway.tunnel.urls?.length === 0)
    locations.onValue([...HERE, "tunnel", "urls"], 'is empty; write ["nats://nats-1.east:7223"]');
  for (const [at, entry] of entries) checkEntry(gateway, entry, [...HERE, "gateways", at], locations);
  checkCaFile([...HERE, "tls"], locations);
  checkOwnUrls(gateway, locations);
  checkClusterLogin(gateway, locations);
}

/** Requires `ca_file` in the tls block at `path`, because the defaults differ. A nats-server trusts only the
 *  system's CAs. Bun also trusts its built-in public CAs, and misses system CAs that have no hash link. */
function checkCaFile(path: Path, locations: Locations): void {
  if (!locations.isGiven(path) || !locations.isMissing([...path, "ca_file"])) return;
  const remedy =
    "to trust the system's CAs, set it to their bundle, such as /etc/ssl/certs/ca-certificates.crt";
  locations.onKey(path, `a tunnel needs ca_file; ${remedy}`);
}

/**
 * Refuses a login in `tunnel.urls` unless the tunnel authenticates its peers. The tunnel sends that login to
 * the nats-servers in place of the peer's own login. The nats-servers then never see the peer's password, so
 * the tunnel must check it.
 */
function checkClusterLogin(
  { name, tunnel, authorization, gateways = [] }: TunnelSettings,
  locations: Locations,
): void {
  if (authorization?.user !== undefined || !tunnel?.urls?.some(({ user }) => user !== null)) return;
  const regions = gateways.filter((entry) => entry.name !== name && entry.name !== ALL_OTHERS);
  if (regions.every((entry) => entry.authorization?.user !== undefined)) return;
  const why =
    "contains a login that would let peers in without a password check; remove the login, or write gateway.authorization";
  locations.onValue([...HERE, "tunnel", "urls"], why);
}

function checkEntry(gateway: TunnelSettings, entry: RemoteSettings, path: Path, locations: Locations): void {
  const { name = "" } = entry;
  const port = [...path, "tunnel_port"];
  const isRegion = name !== gateway.name && name !== ALL_OTHERS;
  if (namesServer(name))
    locations.onValue([...path, "name"], "a tunnel connects clusters, so the name cannot contain a slash");
  if (isRegion && locations.isMissing(port) && !isBesideServer(gateway))
    locations.onKey(path, `needs the port on which this cluster dials ${name}; write tunnel_port: 7301`);
  if (entry.tunnel_port === 0) locations.onValue(port, "must be a fixed port, the same on all tunnels");
  if (!isRegion && entry.tunnel_port !== undefined)
    locations.onKey(port, "is only for the entries of other regions; remove it");
  if (isRegion && !entry.tls?.insecure) checkCaFile([...path, "tls"], locations);
  const accounts = Object.keys(entry.accounts ?? {}).map((account) => [...path, "accounts", account]);
  for (const rules of [path, ...accounts].flatMap((at) => [at, [...at, "export"], [...at, "import"]])) {
    const why =
      "a tunnel is not a security boundary, because the system account controls the whole super-cluster; write deny or " +
      "accounts to filter, or use sidecars for a region that is not trusted";
    if (locations.isGiven([...rules, "allow"])) locations.onKey([...rules, "allow"], why);
  }
}

/**
 * Refuses a URL in `tunnel.urls` that points to one of our region's tunnels instead of a nats-server. This
 * check only compares hosts and ports as they are written. If a URL reaches this tunnel under another name,
 * the tunnel detects that when it dials the URL.
 */
function checkOwnUrls({ name, tunnel, gateways = [] }: TunnelSettings, locations: Locations): void {
  const tunnels = gateways.filter((entry) => entry.name === name).flatMap(urlsOf);
  const own = tunnel?.urls?.find((url) =>
    tunnels.some(({ host, port }) => host === url.host && port === url.port),
  );
  if (own === undefined) return;
  const why = `${own.host}:${own.port} is a tunnel of ${name}; write the gateway URLs of its nats-servers`;
  locations.onValue([...HERE, "tunnel", "urls"], why);
}

/** Returns null unless this server is a tunnel. `entries` is `gateways` without duplicate names. */
export function buildTunnel({ name, tunnel }: TunnelSettings, entries: readonly RemoteSettings[]) {
  if (tunnel === undefined) return null;
  return {
    clusterUrls: tunnel.urls ?? [],
    /**
     * The URLs of this region's tunnels. Empty if `gateways` has no entry for this region, which then has
     * only this tunnel.
     */
    ownUrls: entries.filter((entry) => entry.name === name).flatMap(urlsOf),
    /** The hosts at which the local cluster reaches its tunnels. If empty, the hosts in `ownUrls` are
     *  used. */
    hosts: tunnel.hosts ?? [],
    ports: new Map(
      entries.flatMap(({ name = "", tunnel_port }) =>
        tunnel_port === undefined ? [] : [[name, tunnel_port]],
      ),
    ),
    systemAccount: tunnel.system_account,
    /** The accounts in nats.conf, if they are known. Only `isthmus tunnel run` sets them. */
    accountNames: null as readonly string[] | null,
    /** The addresses and TLS of the loopback hop to the nats-server. Only `isthmus tunnel run` sets them. */
    hop: null as LoopbackHop | null,
    hopTls: null as TlsConfiguration | null,
  };
}

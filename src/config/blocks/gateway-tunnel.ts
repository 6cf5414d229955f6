// `gateway.tunnel` and the `tunnel_port` of each region: this server is a tunnel, and nothing else.

import { namesServer } from "../../lib/region-name.ts";
import { isAccountKey } from "../../protocol/account-identity.ts";
import { TUNNEL_LANES } from "../../tunnel/lanes.ts";
import type { Locations, Path } from "../schema/diagnostic.ts";
import { host, name } from "../schema/kinds.ts";
import { block, key, listOrOne } from "../schema/schema.ts";
import type { Settings } from "./config.ts";
import type { GatewaySettings } from "./gateway.ts";
import { ALL_OTHERS, gatewayUrl, NEXT_DIAL, type RemoteSettings, urlsOf } from "./gateway-remotes.ts";
import type { LinkSettings } from "./link.ts";

export const TUNNEL = block({
  urls: key(
    listOrOne(gatewayUrl(), "a list of URLs", '["nats://nats-1.east:7223"]'),
    "Gateway URLs of all nats-servers of this cluster. Required.",
    { ...NEXT_DIAL, required: 'a tunnel needs its cluster; write urls: ["nats://nats-1.east:7223"]' },
  ),
  system_account: key(
    name("an account name", "SYS"),
    "System account of the super-cluster, in operator mode its public key. It is never dropped or denied.",
    { default: "$SYS", restart: true },
  ),
  hosts: key(
    listOrOne(host(), "a list of hosts", "[gw-1.east, gw-2.east]"),
    "Hosts at which this cluster reaches its tunnels (default: those of this region's entry in gateways).",
    NEXT_DIAL,
  ),
});

/** The top-level keys of a server that has connections or accounts of its own. */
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
  "operator",
  "resolver",
] as const;

const HERE: Path = ["gateway"];

export function checkTunnel(settings: Settings, gateway: GatewaySettings, locations: Locations): void {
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
  checkLanes(gateway.link, [...HERE, "link"], locations);
  for (const [at, entry] of entries) checkEntry(gateway, entry, [...HERE, "gateways", at], locations);
  checkAccountKeys(gateway, locations);
  checkOwnUrls(gateway, locations);
  checkClusterLogin(gateway, locations);
}

/** With an operator, a name matches no message. In `accounts` of a region, it would stop all accounts. */
function checkAccountKeys({ tunnel, link, gateways = [] }: GatewaySettings, locations: Locations): void {
  if (!isAccountKey(tunnel?.system_account ?? "")) return;
  const why = "with an operator, gateways know an account only by its public key; see nsc list accounts";
  const checkKeys = (table: object | undefined, path: Path): void => {
    for (const account of Object.keys(table ?? {}))
      if (!isAccountKey(account)) locations.onKey([...path, account], why);
  };
  const checkLink = ({ weights, lanes = [] }: Partial<LinkSettings> = {}, path: Path): void => {
    checkKeys(weights, [...path, "weights"]);
    for (const [at, { accounts = [] }] of lanes.entries())
      for (const [index, account] of accounts.entries())
        if (!isAccountKey(account)) locations.onValue([...path, "lanes", at, "accounts", index], why);
  };
  checkLink(link, [...HERE, "link"]);
  for (const [at, entry] of gateways.entries()) {
    checkKeys(entry.accounts, [...HERE, "gateways", at, "accounts"]);
    checkLink(entry.link, [...HERE, "gateways", at, "link"]);
  }
}

/** The login in a URL replaces that of the peer, whose password only the tunnel can check then. */
function checkClusterLogin(
  { name, tunnel, authorization, gateways = [] }: GatewaySettings,
  locations: Locations,
): void {
  if (authorization?.user !== undefined || !tunnel?.urls?.some(({ user }) => user !== null)) return;
  const regions = gateways.filter((entry) => entry.name !== name && entry.name !== ALL_OTHERS);
  if (regions.every((entry) => entry.authorization?.user !== undefined)) return;
  const why =
    "would log in peers whose password nobody checks; remove the login, or write gateway.authorization";
  locations.onValue([...HERE, "tunnel", "urls"], why);
}

function checkEntry(gateway: GatewaySettings, entry: RemoteSettings, path: Path, locations: Locations): void {
  const { name = "" } = entry;
  const port = [...path, "tunnel_port"];
  const isRegion = name !== gateway.name && name !== ALL_OTHERS;
  if (namesServer(name))
    locations.onValue([...path, "name"], "a tunnel connects clusters, whose names have no slash");
  if (isRegion && locations.isMissing(port))
    locations.onKey(path, `needs the port on which this cluster dials ${name}; write tunnel_port: 7301`);
  if (entry.tunnel_port === 0) locations.onValue(port, "must be a fixed port, the same on all tunnels");
  if (!isRegion && entry.tunnel_port !== undefined)
    locations.onKey(port, "is only for the entries of other regions; remove it");
  checkLanes(entry.link, [...path, "link"], locations);
  const accounts = Object.keys(entry.accounts ?? {}).map((account) => [...path, "accounts", account]);
  for (const rules of [path, ...accounts].flatMap((at) => [at, [...at, "export"], [...at, "import"]])) {
    const why =
      "a tunnel is no boundary, since the system account controls the whole super-cluster; write deny or " +
      "accounts to filter, or use sidecars for a region that is not trusted";
    if (locations.isGiven([...rules, "allow"])) locations.onKey([...rules, "allow"], why);
  }
}

function checkLanes(link: LinkSettings | undefined, path: Path, locations: Locations): void {
  for (const [at, lane] of (link?.lanes ?? []).entries()) {
    const why = `a tunnel has a lane ${lane.name} of its own; choose another name`;
    if (TUNNEL_LANES.some((own) => own === lane.name)) locations.onValue([...path, "lanes", at, "name"], why);
  }
}

/** Other spellings of its own address are found when the tunnel dials them. */
function checkOwnUrls({ name, tunnel, gateways = [] }: GatewaySettings, locations: Locations): void {
  const tunnels = gateways.filter((entry) => entry.name === name).flatMap(urlsOf);
  const own = tunnel?.urls?.find((url) =>
    tunnels.some(({ host, port }) => host === url.host && port === url.port),
  );
  if (own === undefined) return;
  const why = `${own.host}:${own.port} is a tunnel of ${name}; write the gateway URLs of its nats-servers`;
  locations.onValue([...HERE, "tunnel", "urls"], why);
}

/** `entries`: those of `gateways` that count. */
export function buildTunnel({ name, tunnel }: GatewaySettings, entries: readonly RemoteSettings[]) {
  if (tunnel === undefined) return null;
  return {
    clusterUrls: tunnel.urls ?? [],
    /** Empty without an entry for this region: it then has this tunnel only. */
    ownUrls: entries.filter((entry) => entry.name === name).flatMap(urlsOf),
    /** Empty: the hosts of `ownUrls`. */
    hosts: tunnel.hosts ?? [],
    ports: new Map(
      entries.flatMap(({ name = "", tunnel_port }) =>
        tunnel_port === undefined ? [] : [[name, tunnel_port]],
      ),
    ),
    systemAccount: tunnel.system_account,
  };
}

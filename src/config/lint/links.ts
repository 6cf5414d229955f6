// Warns about links to other servers that have unusable addresses, or that let a peer pose as another region.

import { isOwnRegion, namesServer, regionOf } from "../../lib/region-name.ts";
import type { GatewaySettings } from "../blocks/gateway.ts";
import { ALL_OTHERS, type RemoteSettings, urlsOf } from "../blocks/gateway-remotes.ts";
import { rulesOf } from "../blocks/gateway-rules.ts";
import { leafUrlsOf } from "../blocks/leaf-remotes.ts";
import { type ConfiguredListener, isLoopback, isPublic, isReachable } from "../blocks/listeners.ts";
import { type BoundAddress, formatAddress } from "../schema/address.ts";
import type { Locations, Path } from "../schema/diagnostic.ts";
import type { LintInput } from "./input.ts";

export function lintUnreachable({ listeners, locations }: LintInput): void {
  for (const listener of listeners) {
    const { advertise } = listener;
    if (advertise === null) continue;
    const { host } = advertise.address;
    const problem = problemOf(host, isPublic(listener));
    if (problem === null) continue;
    const message = `${host} ${problem}; use the host name at which peers reach this server`;
    locations.danger("unreachable", advertise.path, message);
  }
}

function problemOf(host: string, isForOthers: boolean): string | null {
  const bare = host.toLowerCase().replace(/\.$/, "");
  if (/^(0+\.0+\.0+\.0+|0+|[0:]*::[0:]*)$/.test(bare))
    return "is a listen address, which peers cannot connect to";
  if (isForOthers && isLoopback(bare))
    return "is the loopback address, which peers on other machines cannot use";
  if (/\.local$/.test(bare)) return "is a name that only works in the same network segment";
  if (/^169\.254\.|^fe[89ab][0-9a-f]:/.test(bare))
    return "is an address that only works in the same network segment";
  return null;
}

/** If `gateways` lists at least this many other regions, all regions probably use the same list. */
const SHARED_LIST_MIN = 2;

export function lintUnknownGateways(input: LintInput): void {
  const { gateway } = input.settings;
  if (gateway === undefined || gateway.reject_unknown || othersOf(gateway).length === 0) return;
  // A tunnel always refuses regions that are not listed.
  if (gateway.tunnel !== undefined) return;
  if (!isReachable(input, "gateways")) return;
  const message = "clusters that are not listed in gateways are accepted; write reject_unknown: true";
  input.locations.danger("unknown-gateways", ["gateway", "reject_unknown"], message);
}

/**
 * Warns if a region can pose as another one. The name that a peer gives selects its rules, and the peer can
 * give any name unless a login or certificate proves it.
 */
export function lintUnprovenNames(input: LintInput): void {
  const { gateway } = input.settings;
  if (gateway === undefined || !isReachable(input, "gateways")) return;
  if (gateway.tls?.verify_cert_and_check_known_urls === true) return;
  lintUnprovenRegion(gateway, input.locations);
  const others = othersOf(gateway);
  if (others.length < SHARED_LIST_MIN) return;
  const canPose = (remote: RemoteSettings): boolean =>
    isShared(remote) || (hasSharedLogin(gateway, remote) && others.some(isShared));
  const unproven = others.find((remote) => rulesOf(remote, "") !== null && canPose(remote));
  if (unproven === undefined) return;
  const remedy = isShared(unproven)
    ? "write authorization: {user: NAME, password: ...} here, and the same login in its URL for this cluster"
    : "write a login into each of its URLs, so that it never receives the login from gateway.authorization";
  const message = `${unproven.name} can bypass its rules with the name of another cluster; ${remedy}`;
  input.locations.danger(
    "unproven-name",
    ["gateway", "gateways", (gateway.gateways ?? []).indexOf(unproven)],
    message,
  );
}

/** Reports whether the entry's region logs in with the shared login in `gateway.authorization`. */
function isShared({ authorization }: RemoteSettings): boolean {
  return authorization === undefined;
}

/** Reports whether the region knows the shared login. It does if it uses that login itself, or if we send the
 *  login when we dial one of its URLs that has no credentials. */
function hasSharedLogin(gateway: GatewaySettings, remote: RemoteSettings): boolean {
  if (isShared(remote) || gateway.authorization === undefined) return true;
  return urlsOf(remote).some(({ user }) => user === null);
}

/**
 * Warns if another region knows the login of our own region's servers, and so could claim to be our active
 * server.
 */
function lintUnprovenRegion(gateway: GatewaySettings, locations: Locations): void {
  const { name: own = "", gateways = [] } = gateway;
  const at = gateways.findIndex(
    (entry) => entry.name !== own && isOurs(gateway, entry.name) && isShared(entry),
  );
  if (at < 0 || !othersOf(gateway).some((other) => hasSharedLogin(gateway, other))) return;
  const message =
    `other regions can log in as a server of ${regionOf(own)}; write authorization: {user: NAME, ` +
    "password: ...} here and the same login in its URLs, or tls.verify_cert_and_check_known_urls: true";
  locations.danger("unproven-name", ["gateway", "gateways", at], message);
}

/** Returns the named entries for other clusters. */
export function othersOf(gateway: GatewaySettings): RemoteSettings[] {
  return (gateway.gateways ?? []).filter(({ name }) => {
    return name !== undefined && name !== ALL_OTHERS && !isOurs(gateway, name);
  });
}

/** Reports whether an entry with this name refers to our own cluster or to a server in our own region. */
export function isOurs({ name: own = "" }: GatewaySettings, name = ""): boolean {
  return name === own || isOwnRegion(own, name);
}

/**
 * Warns if `gateways` has no entry for our own region. If each region lists itself too, all regions can use
 * an identical list, and no region can be left out of one list by mistake.
 */
export function lintUnlistedSelf({ settings: { gateway }, locations }: LintInput): void {
  if (gateway === undefined) return;
  const { name, gateways = [] } = gateway;
  const others = othersOf(gateway);
  if (name === undefined) return;
  if (gateways.some((entry) => isOurs(gateway, entry.name))) return;
  if (namesServer(name)) {
    const message =
      `does not contain ${regionOf(name)}, so this server cannot connect to the others of its region; ` +
      "write an entry with the URL of each";
    return locations.danger("own-cluster-unlisted", ["gateway", "gateways"], message);
  }
  if (others.length < SHARED_LIST_MIN) return;
  if (others.every((other) => urlsOf(other).every(({ host }) => isLoopback(host)))) return;
  const message =
    `does not contain ${name} itself, so regions cannot share one list and a missing region ` +
    "goes unnoticed; add this cluster, it is never dialed";
  locations.danger("own-cluster-unlisted", ["gateway", "gateways"], message);
}

export function lintSelfConnections({
  settings: { gateway, leafnodes },
  listeners,
  locations,
}: LintInput): void {
  if (gateway !== undefined) lintOwnGateway(gateway, listeners, locations);
  const own = addressesOf(listeners, "leafs");
  for (const [at, remote] of (leafnodes?.remotes ?? []).entries()) {
    const url = remote.disabled
      ? undefined
      : leafUrlsOf(remote).find(({ host, port }) => own.has(addressKey({ host, port })));
    if (url === undefined) continue;
    const path = ["leafnodes", "remotes", at, remote.urls === undefined ? "url" : "urls"];
    locations.danger(
      "oneself",
      path,
      `${formatAddress(url)} is this server itself; write the address of the hub`,
    );
    // Report only the first remote; remotes of other accounts usually have the same URL.
    return;
  }
}

function lintOwnGateway(
  gateway: GatewaySettings,
  listeners: readonly ConfiguredListener[],
  locations: Locations,
): void {
  const { name, gateways = [] } = gateway;
  if (name === undefined) return;
  const others = othersOf(gateway);
  if (others.length === 0 && !namesServer(name) && gateways.some((entry) => entry.name === name)) {
    const message = `the only entry is ${name} itself, which is never dialed; write the other clusters`;
    locations.danger("oneself", ["gateway", "gateways"], message);
  }
  const own = addressesOf(listeners, "gateways");
  const ours = gateways.filter((entry) => isOurs(gateway, entry.name)).flatMap(urlsOf);
  for (const { host, port } of ours) own.add(addressKey({ host, port }));
  for (const [at, entry] of gateways.entries()) {
    const path = ["gateway", "gateways", at];
    if (isOurs(gateway, entry.name) && rulesOf(entry, "") !== null) {
      const message =
        `${entry.name} is this server's own region, so its rules stop nothing here; to keep messages in ` +
        'this region, write the rules in the entry of another region, or in "*"';
      locations.danger("oneself", path, message);
    }
    if (!others.includes(entry)) continue;
    if (entry.name?.toLowerCase() === name.toLowerCase()) {
      const message =
        `differs from gateway.name, ${name}, only in case, so it is another cluster; write ${name} if it ` +
        "is this one";
      locations.danger("oneself", [...path, "name"], message);
      continue;
    }
    const url = urlsOf(entry).find(({ host, port }) => own.has(addressKey({ host, port })));
    if (url === undefined) continue;
    const where = formatAddress(url);
    const message = `${where} is an address of this cluster, ${name}; use an address of ${entry.name}`;
    locations.danger("oneself", [...path, entry.urls === undefined ? "url" : "urls"], message);
  }
}

/** Returns our listeners' addresses, normalized by addressKey(). Listeners on a dynamic port are omitted. */
function addressesOf(listeners: readonly ConfiguredListener[], is: ConfiguredListener["is"]): Set<string> {
  const own = new Set<string>();
  for (const listener of listeners) {
    if (listener.is !== is) continue;
    const { host, port } = listener.address;
    if (port === 0) continue;
    own.add(addressKey({ host, port }));
    if (/^(0\.0\.0\.0|::)$/.test(host)) own.add(addressKey({ host: "localhost", port }));
    const advertised = listener.advertise?.address;
    if (advertised !== undefined)
      own.add(addressKey({ host: advertised.host, port: advertised.port ?? port }));
  }
  return own;
}

function addressKey({ host, port }: BoundAddress): string {
  // Treat only 127.0.0.1 and ::1 as localhost: other addresses in 127.0.0.0/8 may belong to another server.
  return `${/^(127\.0\.0\.1|::1)$/.test(host) ? "localhost" : host.toLowerCase()}:${port}`;
}

interface Remote {
  readonly url?: unknown;
  readonly urls?: readonly unknown[] | undefined;
}

export function lintSingleUrls({ settings: { gateway, leafnodes }, locations }: LintInput): void {
  const single: Record<"gateways" | "remotes", Path[]> = { gateways: [], remotes: [] };
  const take = (remote: Remote, urls: readonly { readonly host: string }[], path: Path): void => {
    const [first] = urls;
    const key = remote.urls === undefined ? "url" : "urls";
    // Do not warn if a second URL is written but invalid; that already has an error.
    const isAlone = urls.length === 1 && !locations.isGiven([...path, "urls", 1]);
    if (first === undefined || !isAlone || isLoopback(first.host)) return;
    single[path[0] === "gateway" ? "gateways" : "remotes"].push([...path, key]);
  };
  const others = gateway === undefined ? [] : othersOf(gateway);
  const regions = Map.groupBy(others, ({ name = "" }) => regionOf(name));
  for (const [at, remote] of (gateway?.gateways ?? []).entries()) {
    const isOnlyEntry = regions.get(regionOf(remote.name ?? ""))?.length === 1;
    if (others.includes(remote) && isOnlyEntry) take(remote, urlsOf(remote), ["gateway", "gateways", at]);
  }
  for (const [at, remote] of (leafnodes?.remotes ?? []).entries()) {
    // Skip remotes with `hub: true`. They need one entry per server, so a single URL is correct.
    if (!remote.disabled && !remote.hub) take(remote, leafUrlsOf(remote), ["leafnodes", "remotes", at]);
  }
  const write = "write urls with several servers";
  const region = `only one URL: if that server is down, the region is not reachable; ${write}`;
  const hub = `only one URL: if that server is down, the hub is not reachable; ${write}`;
  locations.dangers("single-url", single.gateways, region);
  locations.dangers("single-url", single.remotes, hub);
}

/**
 * Warns if a sidecar has no `inspect` remote with which to read its cluster's account imports. Without it,
 * the clusters in both regions would apply the same import, even if only the importing account crosses
 * regions.
 */
export function lintUnreadImports({ settings: { gateway, leafnodes }, locations }: LintInput): void {
  if (gateway === undefined || leafnodes === undefined || leafnodes.cluster_has_no_imports) return;
  const remotes = (leafnodes.remotes ?? []).filter(({ disabled, hub }) => !disabled && !hub);
  if (remotes.length === 0 || remotes.some(({ inspect }) => inspect)) return;
  const message =
    "if the cluster's accounts have imports, events arrive twice and services run twice; add a remote with " +
    "inspect: true and a user of its system account, or write leafnodes.cluster_has_no_imports: true";
  locations.danger("imports-unread", ["leafnodes", "remotes"], message);
}

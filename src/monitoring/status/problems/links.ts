// Finds problems with the connections to this region's other server, to other regions, to hubs, and over
// routes.

import type { Remote } from "../../../connection/dialing/remotes.ts";
import { dateOf, type Millis } from "../../../lib/clock.ts";
import { timeText } from "../../../lib/go-time.ts";
import { namesServer, regionOf } from "../../../lib/region-name.ts";
import { credentialsProblems } from "../../../router/auth/credentials-problems.ts";
import type { LeafRemote } from "../../../router/leaf/hub-session.ts";
import { regionStates } from "../../../router/peers/region-states.ts";
import type { PairStatus } from "../../../router/sidecar/failover/status.ts";
import type { AnyCore } from "../../../server/any-core.ts";
import type { Core } from "../../../server/router-core.ts";
import { outageText, remoteState } from "../remote-state.ts";
import type { Found } from "./kinds.ts";
import { withFault } from "./servers.ts";
import { noProgress } from "./throughput.ts";

export const LINK_CHECKS = [
  clusterGateways,
  nameConflict,
  ownRegion,
  thirdServer,
  yieldsDamped,
  gatewaysDown,
  refusedServers,
  accountsDown,
  serversWithoutGateways,
  credentials,
  loops,
  duplicates,
];

/** After a change of the active server, the previously active server becomes a standby within this time. */
const NEW_ROLES_MILLIS: Millis = 3_000;

/** Maps each region to which a sidecar's cluster has its own gateway to the nats-servers connected to it. */
function gatewaysOfCluster({ inspector, leafs }: Core): Map<string, string[]> {
  const servers = new Map<string, string[]>();
  if (inspector.clusterGateways.size === 0 || !leafs!.remotes.ofAccounts.some(isAccountUp)) return servers;
  for (const [server, gateways] of inspector.clusterGateways)
    for (const name of gateways) servers.getOrInsert(regionOf(name), []).push(server);
  return servers;
}

/** Returns the region that has the same name as this gateway of the cluster, ignoring case. A gateway that
 *  matches no region gets a notice anyway, because it may lead to one of our regions under another name. */
function regionNamed(core: Core, gateway: string): string | undefined {
  return regionStates(core)
    .keys()
    .find((region) => region.toLowerCase() === gateway.toLowerCase());
}

function* clusterGateways(core: Core): Iterable<Found> {
  for (const [gateway, servers] of gatewaysOfCluster(core)) {
    const region = regionNamed(core, gateway);
    const fact = `the cluster has its own gateway connection to "${gateway}", at ${servers.sort().join(", ")}`;
    if (region === undefined) yield { kind: "cluster has gateways", about: gateway, reason: fact };
    else {
      const reason = `${fact}, so messages arrive twice or loop`;
      yield { kind: "gateways beside sidecars", about: region, reason };
    }
  }
}

/** Whether the cluster has its own gateway to one of our regions. Such a gateway causes the symptoms of a
 *  name conflict and of a loop, so those two problems are not reported while it exists. */
function hasGatewaysBeside(core: Core): boolean {
  return gatewaysOfCluster(core)
    .keys()
    .some((gateway) => regionNamed(core, gateway) !== undefined);
}

function* nameConflict(core: Core): Iterable<Found> {
  if (hasGatewaysBeside(core)) return;
  const { failover } = core;
  const reason = failover.conflicts.problem;
  if (reason !== null) return yield { kind: "name conflict", reason };
  for (const found of failover.conflicts.problems()) yield { kind: "name conflict", ...found };
}

/** Finds problems with the roles of our region's servers, and yields only the worst one. */
function* ownRegion(core: Core): Iterable<Found> {
  const { pair } = core;
  if (pair === null || pair.isYielding || hasNewRoles(pair.status, core.now())) return;
  const { name: about, active, presence, standbys, servers } = pair.status;
  if (active === "") yield { kind: "no active server", about, reason: "no server is active" };
  else if (presence === "lost")
    yield { kind: "cluster partitioned", about, reason: "the cluster appears to be partitioned" };
  else if (presence === "hidden") {
    const reason = "the standby does not see the active server at the cluster";
    yield { kind: "standby hidden", about, reason };
  } else if (standbys === 0 && servers.length > 1)
    yield { kind: "no standby", about, reason: "there is no standby" };
}

/** Whether the active server has just changed. "No standby" is normal then, because heartbeats report the new
 *  roles only a moment later. */
function hasNewRoles({ active, servers, recent }: PairStatus, now: Millis): boolean {
  if (active === "" || servers.some(({ link }) => link === "down")) return false;
  return now - (recent.at(-1)?.at ?? Number.NEGATIVE_INFINITY) < NEW_ROLES_MILLIS;
}

function* thirdServer({ pair }: Core): Iterable<Found> {
  const about = pair?.status.third ?? "";
  if (about === "") return;
  yield {
    kind: "third server",
    about,
    reason: `"${about}" is a third server of this region, and is not used`,
  };
}

function* yieldsDamped({ pair }: Core): Iterable<Found> {
  for (const { cause: about, count, pauseMillis } of pair?.status.damped ?? []) {
    const seconds = Math.ceil(pauseMillis / 1_000);
    const reason = `the active server has yielded ${count} times because it lost ${about}; the next yield waits ${seconds} s`;
    yield { kind: "yields damped", about, reason };
  }
}

/** Yields one entry for each unreachable region, and for each missing server of a reachable region. Regions
 *  that are not configured share one entry, because a peer can invent any number of them. */
function* gatewaysDown(core: Core): Iterable<Found> {
  const regions = regionStates(core);
  const down = [...(core.remotes?.all.values() ?? [])].filter((each) => remoteState(each) !== "connected");
  const stalled = [...noProgress(core)].map(({ about = "" }) => regionOf(about));
  const missing = [...regions].filter(([name, { state }]) => state !== "up" && !stalled.includes(name));
  const unlisted = missing.filter(([, { configured }]) => !configured);
  // A region is unlisted if its entry has a wrong name, so the listed regions come first.
  const listed = missing.filter(([, { configured }]) => configured);
  for (const [about, { configured, gateways }] of [...listed, ...unlisted.slice(0, 1)]) {
    const remote = down.find(({ name }) => regionOf(name) === about);
    if (remote === undefined && core.knownServers.isUnseen(about)) continue;
    const silence = `${about} does not connect to this server, so its messages do not arrive`;
    const oneWay = gateways.some((name) => core.remotes?.all.has(name))
      ? withFault(silence, core.knownServers.refusalOf(about))
      : { reason: `${about} connects to this server, which has no address for it` };
    const { reason, ...outage } = remote === undefined ? oneWay : outageOf(core, remote);
    const more = configured || unlisted.length === 1 ? "" : `; ${unlisted.length} unlisted regions are down`;
    // A restart of one server interrupts the region for a second. "server down" begins as a notice.
    const kind = core.knownServers.isReconnecting(about) ? "server down" : "region down";
    yield { kind, ...outage, about, reason: reason + more };
  }
  for (const remote of down) {
    if (!remote.explicit || (regions.get(regionOf(remote.name))?.state ?? "up") !== "up") continue;
    // Until a listed server has responded, we know only the name of its region.
    const peer = namesServer(remote.name) ? remote.name : `one of the servers listed for ${remote.name}`;
    yield { kind: "server down", ...outageOf(core, remote, peer) };
  }
}

/** Finds servers whose login we refuse while their region is otherwise connected. */
export function* refusedServers(core: AnyCore): Iterable<Found> {
  for (const { name, refusedServer } of core.regions.remotes.values()) {
    const reason = refusedServer.reasonAt(core.now());
    if (reason !== null && core.regions.states().get(regionOf(name))?.state === "up")
      yield { kind: "server down", about: `a server of ${regionOf(name)}`, reason };
  }
}

/**
 * Finds accounts whose leaf node connection is down. Disabled remotes and standby connections are not
 * problems.
 */
function* accountsDown(core: Core): Iterable<Found> {
  for (const remote of core.leafs?.remotes.ofAccounts ?? []) {
    // A server that yields replaces the connections that cannot stand by.
    const isReplaced = core.pair?.isYielding === true && remote.reason === "Standby";
    if (remote.state === "disabled" || isReplaced || isAccountUp(remote)) continue;
    yield { kind: "account down", account: remote.options.account, ...outageOf(core, remote) };
  }
}

export function isAccountUp(remote: LeafRemote): boolean {
  const state = remoteState(remote);
  return state === "connected" || state === "standby";
}

/** Finds servers of our cluster without gateways. Each needs its own, because a message that arrives over a
 *  route is not forwarded to any region. */
function* serversWithoutGateways({ gateways, routes }: Core): Iterable<Found> {
  if (gateways === null) return;
  for (const { peer } of routes.servers) {
    if (peer.addresses.gateway !== "") continue;
    const about = peer.serverName;
    const reason = `server "${about}" of this cluster has no gateways, so its messages reach no other region`;
    yield { kind: "server without gateways", about, reason };
  }
}

export function outageOf(
  { environment }: Core,
  remote: Remote<unknown, string>,
  peer = remote.name,
): Omit<Found, "kind"> {
  const { name: about, reason: code, lastError: why, outage } = remote;
  const since = outage.since === null ? {} : { since: timeText(environment.clock, outage.since) };
  return { about, reason: outageText(peer, { reason: code, why }), code, ...since };
}

function credentials({ options, environment }: Core): Iterable<Found> {
  return credentialsProblems(options.credentialsFiles ?? [], dateOf(environment.clock));
}

function* loops(core: Core): Iterable<Found> {
  if (hasGatewaysBeside(core)) return;
  for (const { account, gateway: about } of core.failover.conflicts.unfenced(core.now())) {
    const reason = `leaf nodes or gateways also join this cluster to that of "${about}", so messages loop`;
    yield { kind: "loop", account, about, reason };
  }
}

/** Finds hubs and leaf nodes whose messages also arrive over another connection. */
function* duplicates({ leafs, accounts }: Core): Iterable<Found> {
  if (leafs === null) return;
  const found = (about: string, account: string, cluster: string, how: string): Found => {
    const reason = `messages of cluster "${cluster}" arrive twice, also by ${how}`;
    return { kind: "duplicate link", account, about, reason };
  };
  const twins = leafs.duplicates.findAll();
  for (const { session, name, options } of leafs.remotes.all) {
    const twin = session === null ? undefined : twins.get(session);
    if (twin === undefined) continue;
    const how = `the link of account "${accounts.text(twin.account)}" to "${twin.peer.serverName}"`;
    yield found(name, options.account, twin.peer.cluster, how);
  }
  for (const [{ peer, account }, region] of leafs.duplicates.regions) {
    const how = `its connection to region "${region}"`;
    yield found(peer.serverName, accounts.text(account), peer.cluster, how);
  }
}

// Problems of connections: to the other server of this region, to other regions, to hubs, and routes.

import { dateOf } from "../../lib/clock.ts";
import { regionOf } from "../../lib/region-name.ts";
import { credentialsProblems } from "../../server/auth/credentials-problems.ts";
import type { Core } from "../../server/core.ts";
import { regionStates } from "../../server/gateways/region-states.ts";
import type { Remote } from "../../sessions/dialing/remotes.ts";
import type { LeafRemote } from "../../sessions/leaf/remotes.ts";
import type { RemoteOutage } from "../../status/tunnel-outages.ts";
import { timeText } from "../common/format.ts";
import { remoteState } from "../common/remote.ts";
import type { Found } from "./kinds.ts";
import { noProgress } from "./throughput.ts";

export const LINK_CHECKS = [
  nameConflict,
  ownRegion,
  thirdServer,
  switchoversDamped,
  gatewaysDown,
  accountsDown,
  routesDown,
  serversWithoutGateways,
  credentials,
  loops,
  duplicates,
];

function* nameConflict({ failover }: Core): Iterable<Found> {
  const reason = failover.conflicts.problem;
  if (reason !== null) return yield { kind: "name conflict", reason };
  for (const found of failover.conflicts.problems()) yield { kind: "name conflict", ...found };
}

/** Only the worst problem of our own region. */
function* ownRegion({ pair }: Core): Iterable<Found> {
  if (pair === null) return;
  const { name: about, active, presence, standbys, servers } = pair.status;
  if (active === "") yield { kind: "no active server", about, reason: "no server is active" };
  else if (presence === "lost")
    yield { kind: "cluster partitioned", about, reason: "the cluster seems to be cut in two" };
  else if (presence === "hidden") {
    const reason = "the standby does not see the active server at the cluster";
    yield { kind: "standby hidden", about, reason };
  } else if (standbys === 0 && servers.length > 1)
    yield { kind: "no standby", about, reason: "there is no standby" };
}

function* thirdServer({ pair }: Core): Iterable<Found> {
  const about = pair?.status.third ?? "";
  if (about === "") return;
  yield {
    kind: "third server",
    about,
    reason: `"${about}" is a third server of this region, and stays out`,
  };
}

function* switchoversDamped({ pair }: Core): Iterable<Found> {
  for (const { cause: about, count, pauseMillis } of pair?.status.damped ?? []) {
    const seconds = Math.ceil(pauseMillis / 1_000);
    const reason = `${count} switchovers began because the active server lost ${about}; the next waits ${seconds} s`;
    yield { kind: "switchovers damped", about, reason };
  }
}

/** One entry for each region that is not reached, and for each missing server of the others. Regions that are
 *  not listed share one, because a peer can invent a hundred. */
function* gatewaysDown(core: Core): Iterable<Found> {
  const regions = regionStates(core);
  const down = [...(core.remotes?.all.values() ?? [])].filter((each) => remoteState(each) !== "connected");
  const stalled = [...noProgress(core)].map(({ about = "" }) => regionOf(about));
  const missing = [...regions].filter(([name, { state }]) => state !== "up" && !stalled.includes(name));
  const unlisted = missing.filter(([, { configured }]) => !configured);
  for (const [about, { configured, gateways }] of missing) {
    if (!configured && about !== unlisted[0]![0]) continue;
    const remote = down.find(({ name }) => regionOf(name) === about);
    const oneWay = gateways.some((name) => core.remotes?.all.has(name))
      ? `${about} does not connect to this server, so its messages do not arrive`
      : `${about} connects to this server, which has no address of it`;
    const { reason, ...outage } = remote === undefined ? { reason: oneWay } : outageOf(core, remote);
    const more = configured || unlisted.length === 1 ? "" : `; ${unlisted.length} unlisted regions are down`;
    yield { kind: "region down", ...outage, about, reason: reason + more };
  }
  for (const remote of down) {
    if (remote.explicit && (regions.get(regionOf(remote.name))?.state ?? "up") === "up")
      yield { kind: "server down", ...outageOf(core, remote) };
  }
}

/** Disabled remotes and standbys are as they should be. */
function* accountsDown(core: Core): Iterable<Found> {
  for (const remote of core.leafs?.remotes.ofAccounts ?? []) {
    if (remote.state === "disabled" || isAccountUp(remote)) continue;
    yield { kind: "account down", account: remote.options.account, ...outageOf(core, remote) };
  }
}

export function isAccountUp(remote: LeafRemote): boolean {
  const state = remoteState(remote);
  return state === "connected" || state === "standby";
}

/** Configured routes. A failed attempt is required, because URLs of this server are dialed too. */
function* routesDown(core: Core): Iterable<Found> {
  for (const remote of core.routes.remotes.all.values()) {
    const { isExplicit, slot, outage, serverId } = remote;
    if (isExplicit && slot === 0 && outage.attempts > 0 && !core.routes.isConnected(serverId))
      yield { kind: "server down", ...outageOf(core, remote) };
  }
}

/** A message from a route goes to no region, so each server of a cluster needs its own gateways. */
function* serversWithoutGateways({ gateways, routes }: Core): Iterable<Found> {
  if (gateways === null) return;
  for (const { serverName: about, addresses } of routes.servers) {
    if (addresses.gateway !== "") continue;
    const reason = `server "${about}" of this cluster has no gateways, so its messages reach no other region`;
    yield { kind: "server without gateways", about, reason };
  }
}

/** The handshake of TLS has the first large packets of a connection. If they vanish, it ends without an
 *  alert, by the time limit of either side. */
const SILENT_HANDSHAKE = /TLS handshake error: .*(?:timeout|disconnected|closed)/;

export function outageOf(core: Core, remote: Remote<unknown, string>): Omit<Found, "kind"> {
  const { name, reason, lastError: why, outage } = remote;
  return { about: name, ...outageFields(core, name, { reason, why, since: outage.since }) };
}

export function outageFields({ world }: Core, peer: string, outage: RemoteOutage): Omit<Found, "kind"> {
  const { reason: code, why } = outage;
  const since = outage.since === null ? {} : { since: timeText(world.clock, outage.since) };
  const hint = SILENT_HANDSHAKE.test(why) ? " (if the certificates are right, lower the MTU)" : "";
  return { reason: `not connected to ${peer}: ${why || code}${hint}`, code, ...since };
}

function credentials({ options, world }: Core): Iterable<Found> {
  return credentialsProblems(options.credentialsFiles ?? [], dateOf(world.clock));
}

function* loops(core: Core): Iterable<Found> {
  for (const { account, gateway: about } of core.failover.conflicts.unfenced(core.now())) {
    const reason = `leaf nodes also join this cluster to that of "${about}", so messages circle`;
    yield { kind: "loop", account, about, reason };
  }
}

/** Hubs and leaf nodes whose messages also arrive by another connection. */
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
    const how = `the link of account "${accounts.text(twin.account)}" to "${twin.remoteName}"`;
    yield found(name, options.account, twin.cluster, how);
  }
  for (const [{ remoteName, account, cluster }, region] of leafs.duplicates.regions)
    yield found(remoteName, accounts.text(account), cluster, `its connection to region "${region}"`);
}

// Finds the hop that stops or delays the messages of an outbound connection. The evidence is the heartbeats
// to both nats-servers, the queue, TCP's statistics, and the notices of the remote tunnel.

import { aliveAt } from "../../../connection/session/keepalive.ts";
import { type Millis, NEVER } from "../../../lib/clock.ts";
import { printableName } from "../../../lib/printable.ts";
import { type RoundTrips, SILENT_MILLIS, WINDOW_MILLIS } from "../../../tunnel/base/round-trips.ts";
import type { AdmittedOutbound } from "../../../tunnel/connection.ts";
import type { SuspectedHop } from "../../../tunnel/dialing/destination.ts";
import { isBehindProxy, suspectOf } from "../../../tunnel/failover/diagnosis.ts";
import type { Tunnel } from "../../../tunnel/tunnel.ts";
import { LATE_MILLIS } from "../../../wan/queueing/overdue.ts";
import { topTalkerText } from "../../../wan/queueing/top-talker.ts";
import type { Hop } from "../../api/shapes/delivery.ts";
import { SILENT_HANDSHAKE } from "../remote-state.ts";
import { serverNameOf } from "../tunnel-status.ts";
import { type DeliveryFault, faultOfDial, isHeardFrom, isRefusal } from "./outage-faults.ts";

/** At this share of retransmitted bytes, TCP spends most of its time waiting for timeouts. Congestion alone
 *  causes less loss. */
const HEAVY_LOSS_SHARE = 0.08;

/** A link that sends at this share of its `max_rate` or more is considered to be limited by that setting. */
const RATE_SHARE = 0.7;

/** Returns the connection's fault, or null if its messages arrive in time. The checks are ordered so that a
 *  cause is found before its effects. */
export function faultOfConnection(
  tunnel: Tunnel,
  connection: AdmittedOutbound,
  now: Millis,
): DeliveryFault | null {
  for (const check of [justUnfrozen, localSilence, remoteSilence, localDelay, remoteDelay, queueDelay]) {
    const fault = check(connection, now, tunnel);
    if (fault !== null) return fault;
  }
  return null;
}

/** Blames a delay on this tunnel if it was recently short of CPU time. An overloaded tunnel reads its sockets
 *  late, which makes healthy peers appear slow or silent. */
function ownOverload({ tunnel }: AdmittedOutbound, millis: Millis, now: Millis): DeliveryFault | null {
  if (now - tunnel.load.overloadedAt >= WINDOW_MILLIS) return null;
  const reason = `this tunnel is short of CPU, and delays messages by ${secondsText(millis)}`;
  return { state: "late", hop: "local tunnel", kind: "tunnel overloaded", reason };
}

/** Blames a peer's silence on this tunnel's overload, but only if the silence is short. Even an overloaded
 *  tunnel reads each socket now and then. */
function overloadedInSilence(connection: AdmittedOutbound, since: Millis, now: Millis): DeliveryFault | null {
  const isExplained = connection.tunnel.load.overloadedAt > since && now - since < 2 * SILENT_MILLIS;
  return isExplained ? ownOverload(connection, now - since, now) : null;
}

function secondsText(millis: Millis): string {
  return `${(millis / 1_000).toFixed(millis < 10_000 ? 1 : 0)} s`;
}

/** Returns a fault if this process was frozen a moment ago, because every peer then appears to be silent. */
export function justUnfrozen(
  { tunnel }: Pick<AdmittedOutbound, "tunnel">,
  now: Millis,
): DeliveryFault | null {
  const { freeze } = tunnel.load;
  return freeze !== null && now - freeze.endedAt < SILENT_MILLIS ? freezeFault(freeze) : null;
}

/** Returns the fault for a freeze that has ended. It sets no `since`, because an operator would mistake the
 *  entry's age for the fault's duration. */
export function freezeFault({ millis }: { millis: Millis }): DeliveryFault {
  const reason = `this tunnel did not run for ${secondsText(millis)}, and forwarded no messages in that time`;
  return { state: "late", hop: "local tunnel", kind: "tunnel was frozen", reason };
}

// ---- the local nats-server ----

/** Returns the connection whose heartbeats show whether this connection's local nats-server responds. Of that
 *  server's connections, it is the one that sent a heartbeat last. A full backlog delays heartbeats, so a
 *  connection with one is judged by its own heartbeats, and is never used to judge the others. */
function heartbeatConnectionOf(connection: AdmittedOutbound): AdmittedOutbound {
  const askedAt = ({ relay }: AdmittedOutbound): Millis => relay.toDialer.heartbeatSentAt;
  const isHeldUp = ({ queueMonitor, tunnel }: AdmittedOutbound): boolean =>
    tunnel.core.now() - queueMonitor.fullAt < WINDOW_MILLIS;
  if (isHeldUp(connection)) return connection;
  const usable = connection.siblings.filter((each) => !isHeldUp(each));
  return usable.reduce((best, each) => (askedAt(each) > askedAt(best) ? each : best), connection);
}

export function localRoundTrips(connection: AdmittedOutbound): RoundTrips {
  return heartbeatConnectionOf(connection).relay.toDialer.roundTrips;
}

function localSilence(connection: AdmittedOutbound, now: Millis): DeliveryFault | null {
  const { accepted, relay } = heartbeatConnectionOf(connection);
  const since = Math.max(relay.toDialer.unansweredSince, aliveAt(accepted, now));
  if (now - since < SILENT_MILLIS) return null;
  const about = serverNameOf(accepted);
  const reason = `the nats-server ${about} has not answered its tunnel for ${secondsText(now - since)}`;
  const fault = { state: "stopped", hop: "local server", kind: "server not responding" } as const;
  return overloadedInSilence(connection, since, now) ?? { ...fault, about, reason, since };
}

/** Returns the round-trip time if it is too long, and 0 otherwise. */
function lateMillis(trips: RoundTrips, now: Millis, limitMillis = LATE_MILLIS): Millis {
  const [repeated, latest] = [trips.repeatedMillis(now), trips.latestMillis(now)];
  if (latest >= SILENT_MILLIS) return Math.max(repeated, latest);
  return repeated >= limitMillis ? repeated : 0;
}

function localDelay(connection: AdmittedOutbound, now: Millis): DeliveryFault | null {
  const { region, accepted, queueMonitor } = connection;
  const millis = lateMillis(localRoundTrips(connection), now);
  if (millis === 0) return null;
  const server = serverNameOf(accepted);
  if (now - queueMonitor.fullAt < WINDOW_MILLIS) {
    const effect = `so the messages of all accounts wait for ${secondsText(millis)} in ${server}`;
    const reason = `the link to ${region} has filled max_backlog, ${effect}${topTalkerText([connection.queue])}`;
    return { state: "late", hop: "local tunnel", kind: "backlog full", about: region, reason };
  }
  const reason = `the nats-server ${server} takes ${secondsText(millis)} to answer its tunnel`;
  const fault = { state: "late", hop: "local server", kind: "server overloaded" } as const;
  return ownOverload(connection, millis, now) ?? { ...fault, about: server, reason };
}

// ---- the path to the remote server ----

/** Finds the cause if messages have stopped reaching the remote server. An unanswered heartbeat is not enough
 *  evidence: while TCP still makes progress, the heartbeat is only late. */
function remoteSilence(connection: AdmittedOutbound, now: Millis, tunnel: Tunnel): DeliveryFault | null {
  const { region, relay, destination, failover } = connection;
  const { state, heldSince, faultSince, dialFailure, resumedAt, slowAt, isServerAtFault } = failover;
  const { unansweredSince } = relay.toAcceptor;
  const since = heldSince === NEVER ? unansweredSince : Math.min(unansweredSince, faultSince);
  const isStuck = connection.dialed.progress.tcp?.isStuck === true;
  const isStopped = heldSince !== NEVER || resumedAt > unansweredSince || isStuck || isServerAtFault;
  if (now - since < SILENT_MILLIS || !isStopped) return null;
  const stopped = { state: "stopped", since, about: region } as const;
  const fact = `no message has reached ${region} for ${secondsText(now - since)}`;
  // During a failover the socket already leads to the new server, which is not to blame for the silence.
  if (state === "Joining" || state === "Settling")
    return { ...stopped, kind: "no progress", reason: `${fact}: the connection is failing over` };
  const suspect = suspectOf(connection);
  if (!isStuck && !isServerAtFault) {
    const effect = `its server has not answered for ${secondsText(now - since)}`;
    if (now - slowAt.tunnel < SILENT_MILLIS) return remoteOverload(connection, "tunnel", effect);
    const overload = overloadedInSilence(connection, since, now);
    if (overload !== null) return overload;
  }
  if (suspect !== "remote server" && dialFailure !== null && isRefusal(dialFailure))
    return { ...faultOfDial(tunnel, destination, dialFailure, suspect), since };
  const server = serverNameOf(connection.dialed);
  if (suspect === "remote server") {
    const reason = `${fact}: its nats-server ${server} does not answer`;
    return { ...stopped, hop: suspect, kind: "server not responding", about: server, reason };
  }
  if (suspect === "remote tunnel") {
    const reason = `${fact}: the host of ${server} acknowledges packets, but its tunnel does not answer`;
    return { ...stopped, hop: suspect, kind: "tunnel not responding", about: server, reason };
  }
  return {
    ...stopped,
    hop: "WAN",
    kind: "no progress",
    reason: `${fact}: ${symptomOf(tunnel, connection, suspect)}`,
  };
}

function symptomOf(
  tunnel: Tunnel,
  { failover, dialed, region }: AdmittedOutbound,
  suspect: SuspectedHop,
): string {
  const isHandshakeLost =
    SILENT_HANDSHAKE.test(failover.dialFailure?.why ?? "") && dialed.progress.tcp?.isStuck;
  if (suspect === "mtu" || isHandshakeLost) return "small packets pass, but large ones do not";
  if (!isHeardFrom(tunnel, region)) return "no packets get through";
  return `connections from ${region} still work, so a firewall may be blocking the gateway port there`;
}

function remoteDelay(connection: AdmittedOutbound, now: Millis): DeliveryFault | null {
  const { region, relay } = connection;
  const { retransmitted = 0, rttMillis = 0, isStuck = false } = connection.dialed.progress.tcp ?? {};
  // A high RTT also causes retransmissions, so they count as packet loss only while the RTT is low. On a
  // lossy link, half of LATE_MILLIS already counts as late, because the few heartbeats usually miss the worst
  // delays.
  const isLossy = retransmitted >= HEAVY_LOSS_SHARE && rttMillis < LATE_MILLIS / 2;
  const millis = lateMillis(relay.toAcceptor.roundTrips, now, isLossy ? LATE_MILLIS / 2 : LATE_MILLIS);
  if (millis === 0) return null;
  const effect = `a round trip to ${region} takes ${secondsText(millis)}`;
  const reason = `${effect}, so requests time out`;
  const ofNetwork = { state: "late", hop: "WAN", kind: "slow round trip", about: region, reason } as const;
  if (rttMillis >= millis / 3) return ofNetwork;
  const cause = causeOfDelay(connection, effect, isLossy, now) ?? ownOverload(connection, millis, now);
  // A nats-server without a tunnel cannot report that it is slow. But if TCP acknowledgments arrive in time,
  // the delay must be in that server.
  const isServer = connection.dialed.peerTunnel === null && !isStuck && !isBehindProxy(connection);
  return cause ?? (isServer ? remoteOverload(connection, "server", effect) : ofNetwork);
}

function queueDelay(connection: AdmittedOutbound, now: Millis): DeliveryFault | null {
  const { region, queue, queueMonitor } = connection;
  const { overdue } = queueMonitor;
  const { since: lossSince, messages } = queue.drops.lossPeriod;
  if (overdue === null && lossSince === null) return null;
  const effect =
    overdue === null || lossSince !== null
      ? `${messages} messages for ${region} were dropped${topTalkerText([queue])}`
      : `in account ${printableName(overdue.account)}, ${overdue.flow} wait for ${secondsText(overdue.waitedMillis)}`;
  const isLossy = (connection.dialed.progress.tcp?.retransmitted ?? 0) >= HEAVY_LOSS_SHARE;
  const reason = `the link to ${region} is too slow for its traffic: ${effect}`;
  const cause = causeOfDelay(connection, effect, isLossy, now) ?? tooSlow(region, "WAN", reason);
  return { ...cause, since: lossSince ?? overdue!.since };
}

/** Returns the cause of a delay between the tunnel and the remote server, if there is evidence of one. */
function causeOfDelay(
  connection: AdmittedOutbound,
  effect: string,
  isLossy: boolean,
  now: Millis,
): DeliveryFault | null {
  const { region } = connection;
  const { bytesPerSecond = 0, retransmitted = 0 } = connection.dialed.progress.tcp ?? {};
  const { rateMax } = connection.queue;
  if (rateMax > 0 && bytesPerSecond >= RATE_SHARE * rateMax) {
    const limit = `link.max_rate limits the link to ${region} to ${Math.round(rateMax / 1_000)} kB/s`;
    return tooSlow(region, "local tunnel", `${limit}: ${effect}`);
  }
  const { slowAt } = connection.failover;
  const part = slowAt.tunnel > slowAt.server ? "tunnel" : "server";
  if (now - slowAt[part] < WINDOW_MILLIS) return remoteOverload(connection, part, effect);
  if (!isLossy) return null;
  const reason = `the link to ${region} loses ${Math.round(100 * retransmitted)} % of its packets: ${effect}`;
  return { state: "late", hop: "WAN", kind: "heavy packet loss", about: region, reason };
}

function remoteOverload(
  connection: AdmittedOutbound,
  part: "tunnel" | "server",
  effect: string,
): DeliveryFault {
  const about = serverNameOf(connection.dialed);
  const cause =
    part === "server" ? `the nats-server ${about} reads slowly` : `the tunnel of ${about} is short of CPU`;
  return {
    state: "late",
    hop: `remote ${part}`,
    kind: `${part} overloaded`,
    about,
    reason: `${cause}: ${effect}`,
  };
}

function tooSlow(about: string, hop: Hop, reason: string): DeliveryFault {
  return { state: "late", hop, kind: "link too slow", code: "Link Too Slow", about, reason };
}

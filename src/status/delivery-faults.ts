// Finds the hop that stops or delays the messages of an outbound connection. The evidence is the heartbeats
// to both nats-servers, the queue, TCP's statistics, and the notices of the far tunnel.

import { type Millis, NEVER } from "../lib/clock.ts";
import { printableName } from "../lib/printable.ts";
import type { Hop } from "../monitoring-api/shapes/delivery.ts";
import { aliveAt } from "../sessions/common/keepalive.ts";
import type { TunnelConnection } from "../tunnel/connection.ts";
import type { DialedSession } from "../tunnel/dialed-session.ts";
import { type RoundTrips, SILENT_MILLIS, WINDOW_MILLIS } from "../tunnel/round-trips.ts";
import { isBehindProxy, suspectOf } from "../tunnel/suspect.ts";
import { fillerText } from "../wan/flows/filler.ts";
import { LATE_MILLIS } from "../wan/flows/overdue.ts";
import { type DeliveryFault, faultOfDial, isRefusal } from "./outage-faults.ts";
import { serverNameOf } from "./tunnel-status.ts";

/** From this share of retransmitted bytes on, TCP mostly waits for its timeouts. A full link loses less. */
const HEAVY_LOSS_SHARE = 0.08;

/** A link that sends this share of its `max_rate` is held back by it. */
const RATE_SHARE = 0.7;

/** In the order of the checks, a cause comes before its effects. Returns null if messages arrive in time. */
export function faultOfConnection(session: DialedSession, now: Millis): DeliveryFault | null {
  for (const check of [thawed, localSilence, farSilence, localDelay, farDelay, queueDelay]) {
    const fault = check(session, now);
    if (fault !== null) return fault;
  }
  return null;
}

function secondsText(millis: Millis): string {
  return `${(millis / 1_000).toFixed(millis < 10_000 ? 1 : 0)} s`;
}

/** Just after a freeze, each peer seems to have been silent. */
function thawed({ connection }: DialedSession, now: Millis): DeliveryFault | null {
  const { freeze } = connection!.tunnel.load;
  return freeze !== null && now - freeze.endedAt < SILENT_MILLIS ? freezeFault(freeze) : null;
}

export function freezeFault({ millis, endedAt }: { millis: Millis; endedAt: Millis }): DeliveryFault {
  const reason = `this tunnel did not run for ${secondsText(millis)}, and passed no message meanwhile`;
  return { state: "late", hop: "local tunnel", kind: "tunnel was frozen", reason, since: endedAt - millis };
}

// ---- our own side ----

/** The connection whose heartbeats tell of the nats-server of this one. */
function witnessOf(connection: TunnelConnection): TunnelConnection {
  const askedAt = ({ relay }: TunnelConnection): Millis => relay!.toDialer.ownAskedAt;
  const isHeldUp = ({ queueWatch, tunnel }: TunnelConnection): boolean =>
    tunnel.host.now() - queueWatch.fullAt < WINDOW_MILLIS;
  if (isHeldUp(connection)) return connection;
  const usable = connection.siblings.filter((each) => !isHeldUp(each));
  return usable.reduce((best, each) => (askedAt(each) > askedAt(best) ? each : best), connection);
}

export function localRoundTrips(connection: TunnelConnection): RoundTrips {
  return witnessOf(connection).relay!.toDialer.roundTrips;
}

function localSilence({ connection }: DialedSession, now: Millis): DeliveryFault | null {
  const { accepted, relay } = witnessOf(connection!);
  const since = Math.max(relay!.toDialer.owedSince, aliveAt(accepted, now));
  if (now - since < SILENT_MILLIS) return null;
  const about = serverNameOf(accepted);
  const reason = `the nats-server ${about} has not answered its tunnel for ${secondsText(now - since)}`;
  return { state: "stopped", hop: "local server", kind: "server not responding", about, reason, since };
}

/** Returns how long round trips take if that is too long; otherwise 0. */
function lateMillis(trips: RoundTrips, now: Millis, limitMillis = LATE_MILLIS): Millis {
  const [repeated, pending] = [trips.repeatedMillis(now), trips.pendingMillis(now)];
  if (pending >= SILENT_MILLIS) return Math.max(repeated, pending);
  return repeated >= limitMillis ? repeated : 0;
}

function localDelay(session: DialedSession, now: Millis): DeliveryFault | null {
  const { tunnel, region, accepted, queueWatch } = session.connection!;
  const millis = lateMillis(localRoundTrips(session.connection!), now);
  if (millis === 0) return null;
  const server = serverNameOf(accepted);
  if (now - queueWatch.fullAt < WINDOW_MILLIS) {
    const effect = `so the messages of all accounts wait for ${secondsText(millis)} in ${server}`;
    const reason = `the link to ${region} has filled max_backlog, ${effect}${fillerText([session.egress.queue!])}`;
    return { state: "late", hop: "local tunnel", kind: "backlog full", about: region, reason };
  }
  if (now - tunnel.load.overloadedAt < WINDOW_MILLIS) return ownOverload(millis);
  const reason = `the nats-server ${server} takes ${secondsText(millis)} to answer its tunnel`;
  return { state: "late", hop: "local server", kind: "server overloaded", about: server, reason };
}

function ownOverload(millis: Millis): DeliveryFault {
  const reason = `this tunnel lacks processor time, and delays messages by ${secondsText(millis)}`;
  return { state: "late", hop: "local tunnel", kind: "tunnel overloaded", reason };
}

// ---- the way to the far server ----

/** A heartbeat that waits while bytes are still acknowledged is late, not lost. */
function farSilence(session: DialedSession, now: Millis): DeliveryFault | null {
  const { region, relay, destination } = session.connection!;
  const { heldSince, troubledSince, dialFailure, resumedAt, slowAt } = session.failover!;
  const { owedSince } = relay!.toAcceptor;
  const since = heldSince === NEVER ? owedSince : Math.min(owedSince, troubledSince);
  const isBroken = heldSince !== NEVER || resumedAt > owedSince || session.progress.tcp?.isStuck === true;
  if (!isBroken || now - since < SILENT_MILLIS || now - slowAt.tunnel < SILENT_MILLIS) return null;
  const suspect = suspectOf(session);
  if (suspect !== "far server" && dialFailure !== null && isRefusal(dialFailure))
    return { ...faultOfDial(destination, dialFailure), since };
  const server = serverNameOf(session);
  const stopped = { state: "stopped", since, about: region } as const;
  const fact = `no message has reached ${region} for ${secondsText(now - since)}`;
  if (suspect === "far server") {
    const reason = `${fact}: its nats-server ${server} does not answer`;
    return { ...stopped, hop: suspect, kind: "server not responding", about: server, reason };
  }
  if (suspect === "far tunnel") {
    const reason = `${fact}: the host of ${server} acknowledges packets, but its tunnel does not answer`;
    return { ...stopped, hop: suspect, kind: "tunnel not responding", about: server, reason };
  }
  const cause =
    suspect === "mtu" ? "small packets pass, but large ones do not" : "the network passes nothing";
  return { ...stopped, hop: "WAN", kind: "no progress", reason: `${fact}: ${cause}` };
}

function farDelay(session: DialedSession, now: Millis): DeliveryFault | null {
  const { region, relay, tunnel } = session.connection!;
  const { retransmitted = 0, rttMillis = 0 } = session.progress.tcp ?? {};
  // A longer delay causes retransmissions too. Loss delays few heartbeats by as much as some messages.
  const isLossy = retransmitted >= HEAVY_LOSS_SHARE && rttMillis < LATE_MILLIS / 2;
  const millis = lateMillis(relay!.toAcceptor.roundTrips, now, isLossy ? LATE_MILLIS / 2 : LATE_MILLIS);
  if (millis === 0) return null;
  const effect = `a round trip to ${region} takes ${secondsText(millis)}`;
  const cause = causeOfDelay(session, effect, isLossy, now);
  if (cause !== null) return cause;
  if (now - tunnel.load.overloadedAt < WINDOW_MILLIS) return ownOverload(millis);
  if (session.peerTunnel === null && !isBehindProxy(session) && rttMillis < millis / 4)
    return farOverload(session, "server", effect);
  const reason = `${effect}, so requests time out`;
  return { state: "late", hop: "WAN", kind: "slow round trip", about: region, reason };
}

function queueDelay(session: DialedSession, now: Millis): DeliveryFault | null {
  const { region, queueWatch } = session.connection!;
  const { overdue } = queueWatch;
  const queue = session.egress.queue!;
  const { since: lossSince, messages } = queue.drops.lossPeriod;
  if (overdue === null && lossSince === null) return null;
  const effect =
    overdue === null || lossSince !== null
      ? `${messages} messages for ${region} were dropped${fillerText([queue])}`
      : `in account ${printableName(overdue.account)}, ${overdue.flow} wait for ${secondsText(overdue.waitedMillis)}`;
  const isLossy = (session.progress.tcp?.retransmitted ?? 0) >= HEAVY_LOSS_SHARE;
  const reason = `the link to ${region} is slower than messages come: ${effect}`;
  const cause = causeOfDelay(session, effect, isLossy, now) ?? tooSlow(region, "WAN", reason);
  return { ...cause, since: lossSince ?? overdue!.since };
}

/** Returns the cause of a delay between the tunnel and the far server, if there is evidence of one. */
function causeOfDelay(
  session: DialedSession,
  effect: string,
  isLossy: boolean,
  now: Millis,
): DeliveryFault | null {
  const { region } = session.connection!;
  for (const part of ["tunnel", "server"] as const)
    if (now - session.failover!.slowAt[part] < WINDOW_MILLIS) return farOverload(session, part, effect);
  const { bytesPerSecond = 0, retransmitted = 0 } = session.progress.tcp ?? {};
  const { rateMax } = session.egress.queue!;
  if (rateMax > 0 && bytesPerSecond >= RATE_SHARE * rateMax) {
    const limit = `link.max_rate limits the link to ${region} to ${Math.round(rateMax / 1_000)} kB/s`;
    return tooSlow(region, "local tunnel", `${limit}: ${effect}`);
  }
  if (!isLossy) return null;
  const reason = `the link to ${region} loses ${Math.round(100 * retransmitted)} % of its packets: ${effect}`;
  return { state: "late", hop: "WAN", kind: "heavy packet loss", about: region, reason };
}

function farOverload(session: DialedSession, part: "tunnel" | "server", effect: string): DeliveryFault {
  const about = serverNameOf(session);
  const cause =
    part === "server"
      ? `the nats-server ${about} reads slowly`
      : `the tunnel of ${about} lacks processor time`;
  return {
    state: "late",
    hop: `far ${part}`,
    kind: `${part} overloaded`,
    about,
    reason: `${cause}: ${effect}`,
  };
}

function tooSlow(about: string, hop: Hop, reason: string): DeliveryFault {
  return { state: "late", hop, kind: "link too slow", code: "Link Too Slow", about, reason };
}

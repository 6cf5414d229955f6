// Tells whether the network or the far end is the cause when the peer of an outbound connection is silent.

import type { SuspectedHop } from "../dialing/destination.ts";
import { realUrlsIn } from "../lines/addresses.ts";
import type { Relay } from "../relay/relay.ts";
import type { GreetedSession } from "../sockets/dialed-session.ts";
import type { TunnelFailover } from "./failover.ts";

/** TCP ends at a proxy if its round trip is that of a LAN, and that of each heartbeat was not. */
const LAN_MILLIS = { tcp: 2, heartbeat: 10 } as const;

/** An outbound connection after its login. */
interface Evidence {
  readonly dialed: GreetedSession;
  readonly failover: TunnelFailover;
  readonly relay: Relay;
}

/** The kernel of a frozen process still acknowledges what it is sent. */
export function suspectOf(connection: Evidence): SuspectedHop {
  const { dialed, failover, relay } = connection;
  const { progress, greeting, peerTunnel } = dialed;
  if (failover.isServerAtFault) return "far server";
  if (failover.resumedAt > relay.toAcceptor.unansweredSince && progress.tcp?.isStuck) return "mtu";
  const silentProcess = peerTunnel === null ? "far server" : "far tunnel";
  // If another server answers, the network works. A host that acknowledges nothing is down as a whole.
  if (failover.hasOtherAnswered) return progress.tcp?.isStuck ? "far server" : silentProcess;
  const hasOthers = realUrlsIn(greeting).length > 1;
  // A frozen process resets no socket, and the host of a dead one refuses the next dial.
  const isRefused = failover.dialFailure?.kind === "refused";
  if (failover.wasReset) return isRefused ? silentProcess : "network";
  if (progress.tcp?.isStuck !== false || hasOthers || isBehindProxy(connection)) return "network";
  return silentProcess;
}

/** Whether TCP's statistics describe only a part of the way. */
export function isBehindProxy({ dialed, relay }: Evidence): boolean {
  const { progress } = dialed;
  const { shortestMillis } = relay.toAcceptor.roundTrips;
  if (progress.tcp === null) return true;
  return progress.tcp.shortestRttMillis < LAN_MILLIS.tcp && shortestMillis > LAN_MILLIS.heartbeat;
}

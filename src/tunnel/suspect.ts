// Tells whether the network or the far end is the cause when the peer of an outbound connection is silent.

import { realUrlsIn } from "./addresses.ts";
import type { DialedSession } from "./dialed-session.ts";

/** mtu: new connections are greeted, and then fall silent too. */
export type Suspect = "network" | "mtu" | "far tunnel" | "far server";

/** TCP ends at a proxy if its round trip is that of a LAN, and that of each heartbeat was not. */
const LAN_MILLIS = { tcp: 2, heartbeat: 10 } as const;

/** The kernel of a frozen process still acknowledges what it is sent. */
export function suspectOf(session: DialedSession): Suspect {
  const { failover, progress, greeting, peerTunnel } = session;
  if (failover!.isServerAtFault) return "far server";
  if (failover!.resumedAt > session.connection!.relay!.toAcceptor.owedSince && progress.tcp?.isStuck)
    return "mtu";
  // If only this process were frozen, the connection would have moved to another one.
  const hasOthers = realUrlsIn(greeting!).length > 1;
  // A frozen process resets no socket, and the host of a dead one refuses the next dial.
  const isRefused = (failover!.dialFailure?.why ?? session.lastError).includes("connection refused");
  const isUnreachable = failover!.wasReset && !isRefused;
  if (progress.tcp?.isStuck !== false || isUnreachable || hasOthers || isBehindProxy(session))
    return "network";
  return peerTunnel === null ? "far server" : "far tunnel";
}

/** Whether TCP's statistics describe only a part of the way. */
export function isBehindProxy({ progress, connection }: DialedSession): boolean {
  const { shortestMillis } = connection!.relay!.toAcceptor.roundTrips;
  if (progress.tcp === null) return true;
  return progress.tcp.shortestRttMillis < LAN_MILLIS.tcp && shortestMillis > LAN_MILLIS.heartbeat;
}

// Works out which hop is at fault when the peer of an outbound connection goes silent: the network, the
// remote tunnel or the remote server. The result is shown by monitoring, and does not affect the failover.

import type { AdmittedOutbound } from "../connection.ts";
import type { SuspectedHop } from "../dialing/destination.ts";
import { realUrlsIn } from "../lines/addresses.ts";

/** A TCP round trip below `tcp`, while every end-to-end heartbeat takes longer than `heartbeat`, indicates
 *  that the socket ends at a nearby proxy. */
const LAN_MILLIS = { tcp: 2, heartbeat: 10 } as const;

/** Returns the most likely cause of the silence. The main clue is that the kernel of a frozen process still
 *  acknowledges TCP segments, whereas a failed network or host does not. */
export function suspectOf(connection: AdmittedOutbound): SuspectedHop {
  const { dialed, failover, relay } = connection;
  const { progress, greeting, peerTunnel } = dialed;
  if (failover.isServerAtFault) return "remote server";
  if (failover.resumedAt > relay.toAcceptor.unansweredSince && progress.tcp?.isStuck) return "mtu";
  const silentProcess = peerTunnel === null ? "remote server" : "remote tunnel";
  // If another server answers, the network works. If our peer's host then acknowledges no TCP segments, the
  // whole host is down, including its nats-server.
  if (failover.hasOtherAnswered) return progress.tcp?.isStuck ? "remote server" : silentProcess;
  const hasOthers = realUrlsIn(greeting).length > 1;
  // A frozen process does not reset its sockets. If the process has died, its host refuses the next dial.
  const isRefused = failover.dialFailure?.kind === "refused";
  if (failover.wasReset) return isRefused ? silentProcess : "network";
  if (progress.tcp?.isStuck !== false || hasOthers || isBehindProxy(connection)) return "network";
  return silentProcess;
}

/** Whether the TCP connection may end at a proxy, so that its statistics do not cover the whole path. */
export function isBehindProxy({ dialed, relay }: AdmittedOutbound): boolean {
  const { progress } = dialed;
  const { shortestMillis } = relay.toAcceptor.roundTrips;
  if (progress.tcp === null) return true;
  return progress.tcp.shortestRttMillis < LAN_MILLIS.tcp && shortestMillis > LAN_MILLIS.heartbeat;
}

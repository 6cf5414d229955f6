// Reports whether a configured region or hub is connected and, if it is not, why and since when.

import { NEVER } from "../../lib/clock.ts";
import { GatewayOutbound } from "../../router/gateway/outbound.ts";
import type { LeafRemote } from "../../router/leaf/hub-session.ts";
import type { RegionRemote } from "../../server/region-view.ts";
import { Destination } from "../../tunnel/dialing/destination.ts";
import { outageAt, type RemoteOutage } from "../../tunnel/dialing/outages.ts";

export type AnyRemote = RegionRemote | LeafRemote;

/** A connection counts as connected only after the peer accepted it. */
export function remoteState(remote: AnyRemote): LeafRemote["state"] | "standby" {
  if (remote instanceof Destination) return outageAt(remote) === null ? "connected" : "waiting";
  const { session } = remote;
  // Messages keep using the existing connection while the remote logs in again, even if that login is
  // refused.
  if (session instanceof GatewayOutbound && session.confirmed && session.disconnectedAt === NEVER)
    return "connected";
  if (remote.state !== "connected") return remote.state;
  if (session !== null && "isStandby" in session && session.isStandby && remote.reason === "Standby")
    return "standby";
  const isTaken = session instanceof GatewayOutbound ? session.confirmed : session?.ready;
  return isTaken ? "connected" : "dialing";
}

/** Returns why the remote is not connected, and when the outage began; failed redials do not change that
 *  time. Returns null if the remote is connected. */
export function outageOfRemote(remote: AnyRemote): RemoteOutage | null {
  if (remote instanceof Destination) return outageAt(remote);
  const { reason, lastError: why, outage } = remote;
  return remoteState(remote) === "connected" ? null : { reason, why, since: outage.since };
}

/**
 * Matches the errors of a possible MTU problem. The TLS handshake has the first large packets of a
 * connection. If they are dropped, the handshake ends without an alert when either side times out.
 */
export const SILENT_HANDSHAKE = /TLS handshake error: .*(?:timeout|closed)/;

export function outageText(peer: string, { reason, why }: Pick<RemoteOutage, "reason" | "why">): string {
  const hint = SILENT_HANDSHAKE.test(why) ? " (if the certificates are right, lower the MTU)" : "";
  return `not connected to ${peer}: ${why || reason}${hint}`;
}

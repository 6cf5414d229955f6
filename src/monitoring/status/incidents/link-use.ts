// Determines where a connection leads, and whether applications depend on it. Standbys have connections too,
// but those carry only the system account's messages.

import { Kind } from "../../../connection/session/kind.ts";
import type { Session } from "../../../connection/session/session.ts";
import { type Millis, NEVER } from "../../../lib/clock.ts";
import { arePeers, namesServer, regionOf } from "../../../lib/region-name.ts";
import { GatewayInbound } from "../../../router/gateway/inbound.ts";
import { GatewayOutbound } from "../../../router/gateway/outbound.ts";
import { HubSession } from "../../../router/leaf/hub-session.ts";
import type { AnyCore } from "../../../server/any-core.ts";
import { AcceptedSession } from "../../../tunnel/sockets/accepted-session.ts";
import { DialedSession } from "../../../tunnel/sockets/dialed-session.ts";
import { About } from "./incident-log.ts";

/** "idle": one end of the link is a standby. "replaced": the remote server has failed, and the other server
 *  of its pair has taken over. Drops on a replaced link are not our loss: the new active server gets the same
 *  messages over its own link, and its region records the failover. */
export type LinkUse = "forwarding" | "idle" | "replaced";

/** Returns the name of this connection's other end, for the `about` field of an incident. */
export function aboutOf(session: Session): string {
  // A server that stands down also closes healthy links. The losses on such a link are attributed to our own
  // region, not to the remote end.
  if (session.closing === "Standby" && silentSince(session) === NEVER) return About.Own;
  if (session instanceof GatewayInbound || session instanceof GatewayOutbound)
    return regionOf(session.gateway);
  if (session instanceof AcceptedSession) return session.connection.region;
  if (session instanceof DialedSession) return session.connection!.region;
  if (session instanceof HubSession) return session.isLongDistance ? About.Hubs : About.Own;
  if (session.kind === Kind.Leaf) return About.Leafs;
  return session.kind === Kind.Client ? About.Clients : About.Own;
}

/**
 * Returns whether applications depend on this connection. May also be called while the session is closing.
 */
export function useOf(core: AnyCore, session: Session): LinkUse {
  // A link that is closed because this server stands down may still hold messages, so it counts as
  // forwarding.
  const isForwarding = core.pair?.isForwarding !== false || session.closing === "Standby";
  if (core.isTunnel || !(session instanceof GatewayOutbound)) return isForwarding ? "forwarding" : "idle";
  if (!isForwarding || session.isRegionPeer) return "idle";
  if (!namesServer(session.gateway)) return "forwarding";
  const { regions, outbounds } = core.gateways!;
  if (!regions.wantsMessages(session)) return "idle";
  const isSuccessor = (other: GatewayOutbound): boolean =>
    arePeers(session.gateway, other.gateway) && !hasFailed(other) && regions.wantsMessages(other);
  return hasFailed(session) && outbounds.some(isSuccessor) ? "replaced" : "forwarding";
}

/** Returns the time at which the link disconnected or stalled, or NEVER if it works. */
export function silentSince({ disconnectedAt, progress }: Session): Millis {
  return Math.min(disconnectedAt, progress.stalledSince);
}

function hasFailed({ ended, disconnectedAt, isSuspect }: GatewayOutbound): boolean {
  return ended || disconnectedAt !== NEVER || isSuspect;
}

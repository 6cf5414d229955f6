// State, last error and history of configured remotes, gateways and hubs, which nats-server does not report.
// /gatewayz and /leafz include them.

import { type Clock, NEVER } from "../../lib/clock.ts";
import type { HistoryEntry, RemoteFields } from "../../monitoring-api/shapes/parts.ts";
import { GatewayOutbound } from "../../sessions/gateway/outbound.ts";
import type { LeafRemote } from "../../sessions/leaf/remotes.ts";
import type { RegionRemote } from "../../status/region-links.ts";
import { outageAt, type RemoteOutage } from "../../status/tunnel-outages.ts";
import { Destination } from "../../tunnel/destination.ts";
import { timeText } from "./format.ts";
import { omitEmpty } from "./response.ts";

type AnyRemote = RegionRemote | LeafRemote;

/** A connection counts as connected only after the peer accepted it. */
export function remoteState(remote: AnyRemote): LeafRemote["state"] | "standby" {
  if (remote instanceof Destination) return outageAt(remote) === null ? "connected" : "waiting";
  const { session } = remote;
  // While it logs in again, or was refused, messages use the connection that it has.
  if (session instanceof GatewayOutbound && session.confirmed && session.disconnectedAt === NEVER)
    return "connected";
  if (remote.state !== "connected") return remote.state;
  if (session !== null && "isStandby" in session && session.isStandby && remote.reason === "Standby")
    return "standby";
  const isTaken = session instanceof GatewayOutbound ? session.confirmed : session?.ready;
  return isTaken ? "connected" : "dialing";
}

/** Why the remote is not connected, and since when, however often it was tried. null while it is. */
export function outageOfRemote(remote: AnyRemote): RemoteOutage | null {
  if (remote instanceof Destination) return outageAt(remote);
  const { reason, lastError: why, outage } = remote;
  return remoteState(remote) === "connected" ? null : { reason, why, since: outage.since };
}

/** `urls` appear in the response unchanged, so they must have no credentials. */
export function remoteFields(clock: Clock, remote: AnyRemote, urls: readonly string[]): RemoteFields {
  const { state, nextAt, lastClose } = remote;
  const outage = outageOfRemote(remote);
  const waits = state === "waiting" && nextAt > 0 && nextAt < NEVER;
  return {
    state: remoteState(remote),
    reconnects: remote.reconnects,
    urls,
    ...(outage === null ? {} : { reason: outage.reason }),
    ...(outage?.since == null ? {} : { down_since: timeText(clock, outage.since) }),
    ...omitEmpty({ last_error: outage?.why ?? remote.lastError }),
    ...(lastClose === ""
      ? {}
      : { last_close: { reason: lastClose, at: timeText(clock, remote.lastCloseAt) } }),
    ...(waits ? { next_attempt: timeText(clock, nextAt) } : {}),
  };
}

/** Oldest first. */
export function remoteHistory(clock: Clock, remote: AnyRemote): HistoryEntry[] {
  return remote.history
    .toArray()
    .map(({ at, what, why }) => ({ at: timeText(clock, at), event: what, ...omitEmpty({ reason: why }) }));
}

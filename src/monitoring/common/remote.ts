// State, last error and history of configured remotes, gateways and hubs, which nats-server does not report.
// /gatewayz and /leafz include them.

import { type Clock, NEVER } from "../../lib/clock.ts";
import type { HistoryEntry, RemoteFields } from "../../monitoring-api/shapes/parts.ts";
import type { DownReason } from "../../sessions/common/close.ts";
import { GatewayOutbound } from "../../sessions/gateway/outbound.ts";
import type { GatewayRemote } from "../../sessions/gateway/remotes.ts";
import type { LeafRemote } from "../../sessions/leaf/remotes.ts";
import { timeText } from "./format.ts";
import { omitEmpty } from "./response.ts";

/** A connection counts as connected only after the peer accepted it. */
export function remoteState(remote: GatewayRemote | LeafRemote): LeafRemote["state"] | "standby" {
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

/** Why the remote is not connected, one of the reasons in docs/operate/troubleshooting.md. Empty while it is
 *  connected. */
function remoteReason(remote: GatewayRemote | LeafRemote): { reason?: DownReason } {
  return remoteState(remote) === "connected" ? {} : { reason: remote.reason };
}

/** Since when it is down, however often it was tried since. Nothing while it is connected. */
function downSince(clock: Clock, remote: GatewayRemote | LeafRemote): { down_since?: string } {
  const { since } = remote.outage;
  return since === null || remoteState(remote) === "connected" ? {} : { down_since: timeText(clock, since) };
}

/** `urls` appear in the response unchanged, so they must have no credentials. */
export function remoteFields(
  clock: Clock,
  remote: GatewayRemote | LeafRemote,
  urls: readonly string[],
): RemoteFields {
  const { state, nextAt, lastClose } = remote;
  const waits = state === "waiting" && nextAt > 0 && nextAt < NEVER;
  return {
    state: remoteState(remote),
    reconnects: remote.reconnects,
    urls,
    ...remoteReason(remote),
    ...downSince(clock, remote),
    ...omitEmpty({ last_error: remote.lastError }),
    ...(lastClose === ""
      ? {}
      : { last_close: { reason: lastClose, at: timeText(clock, remote.lastCloseAt) } }),
    ...(waits ? { next_attempt: timeText(clock, nextAt) } : {}),
  };
}

/** Oldest first. */
export function remoteHistory(clock: Clock, remote: GatewayRemote | LeafRemote): HistoryEntry[] {
  return remote.history
    .toArray()
    .map(({ at, what, why }) => ({ at: timeText(clock, at), event: what, ...omitEmpty({ reason: why }) }));
}

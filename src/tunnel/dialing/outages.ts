// Tells monitoring whether a destination is reachable, and if not, why. Having no connection is not always an
// outage: on a dedicated host, the nats-servers may simply have chosen other tunnels.

import type { ServerUrl } from "../../connection/dialing/server-url.ts";
import { parseGatewayUrl } from "../../connection/gateway/options.ts";
import { type DownReason, reasonOfError } from "../../connection/session/close.ts";
import { type Millis, NEVER } from "../../lib/clock.ts";
import { REGION_URL_MAX } from "../../lib/limits.ts";
import { realUrlsIn } from "../lines/addresses.ts";
import type { DialedSession } from "../sockets/dialed-session.ts";
import type { Destination } from "./destination.ts";

/**
 * How long a refusal counts as an outage. A refused nats-server retries every second. So if there was no
 * refusal for this long, the nats-servers have moved to other tunnels.
 */
const REFUSAL_MILLIS: Millis = 15_000;

export interface RemoteOutage {
  readonly reason: DownReason;
  /** A human-readable explanation, or "" if there is nothing to add to `reason`. */
  readonly why: string;
  /** When the outage began, or null while the first dial is still in progress. */
  readonly since: Millis | null;
}

/** Returns why messages cannot reach the destination, or null if no outage is known. */
export function outageAt(destination: Destination): RemoteOutage | null {
  const { state, reason, lastError, outage, history } = destination;
  const sockets = socketsTo(destination);
  if (sockets.some(isWorking)) return null;
  if (state !== "connected") return { reason, why: lastError, since: outage.since };
  if (sockets.length === 0) return recentRefusal(destination) ?? disuse(destination);
  const since = Math.min(
    ...sockets.map(({ disconnectedAt, progress }) => Math.min(disconnectedAt, progress.stalledSince)),
  );
  if (sockets.some(({ disconnectedAt }) => disconnectedAt === NEVER))
    return { reason: "Stale Connection", why: "the peer is not acknowledging data", since };
  const cause = history.toArray().findLast(({ what }) => what === "paused")?.why ?? "";
  const why = `the connection is lost (${cause}); buffering messages until it reconnects`;
  return { reason: reasonOfError(cause) ?? "Read Error", why, since };
}

/** Returns the destination's last refusal of a login. Returns null if that was more than REFUSAL_MILLIS ago,
 *  or if a login has been accepted since. */
export function recentRefusal({ refusal, tunnel }: Destination): RemoteOutage | null {
  return refusal !== null && tunnel.core.now() - refusal.lastAt < REFUSAL_MILLIS ? refusal : null;
}

export const UNUSED = {
  reason: "Not Connected Yet",
  why: "the tunnel reaches it, but the nats-server does not stay connected; see that server's log",
} as const;

/** Returns an outage if the co-located nats-server has long had no connection to a reachable region. The
 *  server is not blamed while it is waiting for the region's INFO. */
function disuse(region: Destination): RemoteOutage | null {
  const { unusedSince: since, tunnel } = region;
  if (tunnel.core.now() - since < REFUSAL_MILLIS) return null;
  if (![...tunnel.pending].some(({ destination }) => destination === region)) return { ...UNUSED, since };
  return { reason: "Stale Connection", why: "no INFO has arrived on the new connection", since };
}

/** Returns the open sockets on which the destination has accepted a login. */
export function socketsTo(destination: Destination): DialedSession[] {
  return [...destination.tunnel.connections]
    .filter((connection) => connection.ready && connection.destination === destination)
    .map(({ dialed }) => dialed)
    .filter(({ confirmed, closing }) => confirmed && closing === null);
}

/** Returns the URLs of a region's servers. A tunnel on a dedicated host does not learn URLs, so this includes
 *  those that the region announced when the latest connection was opened. */
export function serversOf(region: Destination): ServerUrl[] {
  const announced = realUrlsIn(socketsTo(region).at(-1)?.greeting ?? new Map()).slice(0, REGION_URL_MAX);
  return [...region.urls, ...announced.flatMap((text) => parseGatewayUrl(text) ?? [])];
}

function isWorking({ disconnectedAt, progress }: DialedSession): boolean {
  return disconnectedAt === NEVER && !progress.isStalled;
}

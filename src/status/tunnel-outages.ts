// Whether a tunnel gets its connections to another region, or to its own cluster. It may have none and still
// be healthy, because the nats-servers choose between the tunnels of their region.

import { type Millis, NEVER } from "../lib/clock.ts";
import { type DownReason, reasonOfError } from "../sessions/common/close.ts";
import type { Destination } from "../tunnel/destination.ts";
import type { DialedSession } from "../tunnel/dialed-session.ts";

/** A refused nats-server tries again each second. If none has for this time, they use other tunnels. */
const REFUSAL_MILLIS: Millis = 15_000;

export interface RemoteOutage {
  readonly reason: DownReason;
  /** A readable text; "" if the reason says all. */
  readonly why: string;
  /** null: the first dial has not ended. */
  readonly since: Millis | null;
}

/** Returns why no message gets to the destination; null if nothing is known against it. */
export function outageAt(destination: Destination): RemoteOutage | null {
  const { state, reason, lastError, outage, history } = destination;
  const sockets = socketsTo(destination);
  if (sockets.some(isWorking)) return null;
  if (state !== "connected") return { reason, why: lastError, since: outage.since };
  if (sockets.length === 0) return recentRefusal(destination);
  const since = Math.min(
    ...sockets.map(({ disconnectedAt, progress }) => Math.min(disconnectedAt, progress.stalledSince)),
  );
  if (sockets.some(({ disconnectedAt }) => disconnectedAt === NEVER))
    return { reason: "Stale Connection", why: "what is sent is not acknowledged", since };
  const cause = history.toArray().findLast(({ what }) => what === "paused")?.why ?? "";
  const why = `the connection is lost (${cause}), and messages wait for the next one`;
  return { reason: reasonOfError(cause) ?? "Read Error", why, since };
}

/** Returns why the destination has lately refused a login; null if it has accepted one since. */
export function recentRefusal({ refusal, tunnel }: Destination): RemoteOutage | null {
  return refusal !== null && tunnel.host.now() - refusal.lastAt < REFUSAL_MILLIS ? refusal : null;
}

/** The open sockets on which the destination has accepted a login. */
export function socketsTo(destination: Destination): DialedSession[] {
  return [...destination.tunnel.connections]
    .filter((connection) => connection.ready && connection.destination === destination)
    .map(({ dialed }) => dialed!)
    .filter(({ confirmed, closing }) => confirmed && closing === null);
}

function isWorking({ disconnectedAt, progress }: DialedSession): boolean {
  return disconnectedAt === NEVER && !progress.isStalled;
}

// Finds the hop at fault when a tunnel has no connection to a region, or cannot dial its own cluster.

import { type Millis, NEVER } from "../lib/clock.ts";
import { NEVER_TRIED } from "../monitoring-api/links.ts";
import type { Hop } from "../monitoring-api/shapes/delivery.ts";
import type { Problem } from "../monitoring-api/shapes/servers.ts";
import { REFUSED_CERTIFICATE } from "../sessions/common/close.ts";
import type { Destination } from "../tunnel/destination.ts";
import { outageAt, type RemoteOutage, UNUSED } from "../tunnel/outages.ts";
import type { Tunnel } from "../tunnel/tunnel.ts";
import { outageText } from "./remote-state.ts";

export interface DeliveryFault extends Pick<Problem, "about" | "reason" | "code"> {
  readonly kind:
    | `${"region" | "cluster"} down`
    | `${"server" | "tunnel"} ${"not responding" | "overloaded"}`
    | ("no progress" | "slow round trip" | "heavy packet loss" | "link too slow" | "backlog full")
    | ("tunnel was frozen" | "recent failover");
  readonly state: "late" | "stopped";
  readonly hop: Hop;
  readonly since?: Millis;
}

type Failure = Pick<RemoteOutage, "reason" | "why">;

/** The far end has answered, but with a refusal. */
export function isRefusal({ reason, why }: Failure): boolean {
  if (reason === "Dial Failed") return why.includes("connection refused");
  return reason !== "Stale Connection" && reason !== NEVER_TRIED && !/timeout/i.test(`${reason} ${why}`);
}

/** Returns null for a tunnel on a host of its own that is merely idle. */
export function faultWithoutConnection(region: Destination): DeliveryFault | null {
  const { tunnel } = region;
  const outage = outageAt(region);
  const ofCluster = faultOfCluster(tunnel);
  if (ofCluster !== null && (tunnel.visits !== null || outage === null)) return ofCluster;
  if (outage === null && tunnel.visits === null) return null;
  const fault = faultOfDial(region, outage ?? UNUSED);
  return outage?.since == null ? fault : { ...fault, since: outage.since };
}

/** One failed dial proves nothing: this process may have been too slow. A server that has a connection to us
 *  runs, and its heartbeats tell whether it works. */
export function faultOfCluster({ cluster, connections }: Tunnel): DeliveryFault | null {
  const { name: about, reason: code, lastError: why, outage, everConnected } = cluster;
  if (cluster.state === "connected" || (everConnected && outage.attempts < 2)) return null;
  if (connections.values().some(({ ready, direction }) => ready && direction === "outbound")) return null;
  const reason = outageText(`the nats-servers of ${about}`, { reason: code, why });
  const since = outage.since === null ? {} : { since: outage.since };
  return { state: "stopped", hop: "local server", kind: "cluster down", about, code, reason, ...since };
}

export function faultOfDial(region: Destination, failure: Failure): DeliveryFault {
  const { name: about, tunnel } = region;
  const fault = { state: "stopped", kind: "region down", about, code: failure.reason } as const;
  const reason = outageText(about, failure);
  const isHeardFrom = tunnel
    .connectionsOf(about, "inbound")
    .some(
      ({ accepted }) => accepted.closing === null && accepted.disconnectedAt === NEVER && !accepted.isOverdue,
    );
  if (failure.reason !== "Dial Failed" || !isHeardFrom)
    return { ...fault, hop: hopOf(region, failure), reason };
  const cause = `${about} connects to this tunnel, but its own gateway port cannot be reached`;
  return { ...fault, hop: "WAN", code: "Port Closed", reason: `${cause}: ${failure.why}` };
}

function hopOf({ state, suspect, hasTunnel }: Destination, failure: Failure): Hop {
  const { reason, why } = failure;
  if (reason === NEVER_TRIED) return state === "connected" ? "local server" : "WAN";
  // A tunnel closes its port while its nats-server is down.
  if (reason === "Dial Failed") return isRefusal(failure) ? "far server" : "WAN";
  if (reason === "Destination Down") return "far server";
  if (!isRefusal(failure)) return suspect === "far tunnel" || suspect === "far server" ? suspect : "WAN";
  if (reason === "Wrong Gateway" || why.includes(REFUSED_CERTIFICATE)) return "local tunnel";
  return hasTunnel ? "far tunnel" : "far server";
}

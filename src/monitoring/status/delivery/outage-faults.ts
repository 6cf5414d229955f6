// Finds the hop at fault when a tunnel has no connection to a region, or cannot dial its own cluster.

import { REFUSED_CERTIFICATE } from "../../../connection/session/close.ts";
import { type Millis, NEVER } from "../../../lib/clock.ts";
import { SILENT_MILLIS } from "../../../tunnel/base/round-trips.ts";
import type { Destination, SuspectedHop } from "../../../tunnel/dialing/destination.ts";
import { outageAt, type RemoteOutage, UNUSED } from "../../../tunnel/dialing/outages.ts";
import type { Tunnel } from "../../../tunnel/tunnel.ts";
import { NEVER_TRIED } from "../../api/links.ts";
import type { Hop } from "../../api/shapes/delivery.ts";
import type { Problem } from "../../api/shapes/servers.ts";
import { outageText, SILENT_HANDSHAKE } from "../remote-state.ts";

export interface DeliveryFault extends Pick<Problem, "about" | "reason" | "code"> {
  readonly kind:
    | `${"region" | "cluster" | "local server"} down`
    | `${"server" | "tunnel"} ${"not responding" | "overloaded"}`
    | ("no progress" | "slow round trip" | "heavy packet loss" | "link too slow" | "backlog full")
    | "tunnel was frozen";
  readonly state: "late" | "stopped";
  /** Absent if the evidence fits more than one hop. */
  readonly hop?: Hop;
  readonly since?: Millis;
}

type Failure = Pick<RemoteOutage, "reason" | "why">;

/** Whether the remote end actively refused the connection, as opposed to not responding. */
export function isRefusal({ reason, why }: Failure): boolean {
  if (reason === "Dial Failed") return why.includes("connection refused");
  return reason !== NEVER_TRIED && !/Stale|Timeout/.test(reason) && !SILENT_HANDSHAKE.test(why);
}

/** Explains why there is no connection to the region. Returns null if the tunnel is on a dedicated host and
 *  is merely idle. */
export function faultWithoutConnection(tunnel: Tunnel, region: Destination): DeliveryFault | null {
  const outage = outageAt(region);
  const ofCluster = faultOfCluster(tunnel);
  if (ofCluster !== null && (tunnel.serverProbe !== null || outage === null)) return ofCluster;
  if (outage === null && tunnel.serverProbe === null && !isRedialing(tunnel, region)) return null;
  const fault = faultOfDial(tunnel, region, outage ?? UNUSED, region.suspect);
  return outage?.since == null ? fault : { ...fault, since: outage.since };
}

/** Whether a nats-server whose connection has failed is still trying this tunnel, or is about to. */
function isRedialing(tunnel: Tunnel, region: Destination): boolean {
  const { suspect, lastCloseAt } = region;
  const isDialing = [...tunnel.connections, ...tunnel.pending].some(
    ({ destination }) => destination === region,
  );
  return suspect !== null && (isDialing || tunnel.core.now() - lastCloseAt < SILENT_MILLIS);
}

/** Returns a fault if the tunnel cannot reach its own cluster. Once the cluster has been reached, it takes
 *  two failed dials, because one may have timed out through our own slowness. Failed dials are ignored while
 *  a local nats-server is connected to us, because its heartbeats are better evidence. */
export function faultOfCluster(tunnel: Tunnel): DeliveryFault | null {
  const { cluster, connections, core, load, localRegion, options } = tunnel;
  const { reason: code, lastError: why, outage, everConnected } = cluster;
  if (cluster.state === "connected" || (everConnected && outage.attempts < 2)) return null;
  if (connections.values().some(({ ready, direction }) => ready && direction === "outbound")) return null;
  if (core.now() - load.overloadedAt < SILENT_MILLIS) {
    const reason = "this tunnel is short of CPU, so its connection attempts time out";
    return { state: "stopped", hop: "local tunnel", kind: "tunnel overloaded", reason };
  }
  // A tunnel on the same host as its nats-server knows nothing about the rest of the cluster.
  const [kind, about, peer] =
    options.hop === null
      ? (["cluster down", cluster.name, `the nats-servers of ${cluster.name}`] as const)
      : ([
          "local server down",
          localRegion.server?.name ?? options.identity.serverName,
          "the nats-server",
        ] as const);
  const reason = outageText(peer, { reason: code, why });
  const since = outage.since === null ? {} : { since: outage.since };
  return { state: "stopped", hop: "local server", kind, about, code, reason, ...since };
}

/** Returns the fault for a failed dial. `suspect` is the hop that was blamed for the previous connection's
 *  silence, or null if that connection was not silent. */
export function faultOfDial(
  tunnel: Tunnel,
  region: Destination,
  failure: Failure,
  suspect: SuspectedHop | null,
): DeliveryFault {
  const { name: about } = region;
  const fault = { state: "stopped", kind: "region down", about, code: failure.reason } as const;
  const silentHop = suspect === "network" || suspect === "mtu" ? "WAN" : suspect;
  if (failure.reason === NEVER_TRIED && silentHop !== null) {
    const reason = `not connected to ${about}: the last connection has failed, and there is no new one yet`;
    return { ...fault, hop: silentHop, code: "Stale Connection", reason };
  }
  if (failure.reason === "Dial Failed" && isHeardFrom(tunnel, about) && silentHop === "WAN") {
    const cause = `${about} connects to this tunnel, but its own gateway port cannot be reached`;
    return { ...fault, hop: "WAN", reason: `${cause}: ${failure.why}` };
  }
  // A problem with the code NEVER_TRIED is only a notice at first. That is meant for the first connection
  // alone, so use the previous connection's close reason if there is one.
  const code = (failure.reason === NEVER_TRIED && region.lastClose) || fault.code;
  const hop = hopOf(region, failure, silentHop);
  return { ...fault, code, ...(hop === null ? {} : { hop }), reason: outageText(about, failure) };
}

/** Whether an inbound connection from the region works. A remote tunnel sends a heartbeat at least every 5
 *  s. */
export function isHeardFrom(tunnel: Tunnel, region: string): boolean {
  const since = tunnel.core.now() - SILENT_MILLIS;
  return tunnel
    .connectionsOf(region, "inbound")
    .some(
      ({ accepted }) =>
        accepted.lastActivity > since && accepted.disconnectedAt === NEVER && !accepted.isOverdue,
    );
}

function hopOf({ state, hasTunnel }: Destination, failure: Failure, silentHop: Hop | null): Hop | null {
  const { reason, why } = failure;
  if (reason === NEVER_TRIED) return state === "connected" ? "local server" : null;
  if (reason === "Destination Down") return "remote server";
  if (!isRefusal(failure)) return silentHop ?? "WAN";
  // A tunnel closes its port while its nats-server is down. But after a network outage, the refusal may also
  // come from a host that has restarted, or from an IP router on the path.
  if (reason === "Dial Failed") return silentHop === "WAN" ? null : (silentHop ?? "remote server");
  if (reason === "Wrong Gateway" || why.includes(REFUSED_CERTIFICATE)) return "local tunnel";
  return hasTunnel ? "remote tunnel" : "remote server";
}

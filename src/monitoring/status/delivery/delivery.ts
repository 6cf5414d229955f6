// Determines whether the messages of a tunnel's nats-servers reach each remote region in time. All delivery
// problems that a tunnel reports are derived from this result. delivery-faults.ts finds the hop at fault.

import { type Millis, NEVER } from "../../../lib/clock.ts";
import type { TunnelCore } from "../../../server/tunnel-core.ts";
import type { AdmittedOutbound } from "../../../tunnel/connection.ts";
import type { Destination } from "../../../tunnel/dialing/destination.ts";
import type { Tunnel } from "../../../tunnel/tunnel.ts";
import type { Delivery } from "../../api/shapes/delivery.ts";
import { serverNameOf } from "../tunnel-status.ts";
import { faultOfConnection, justUnfrozen, localRoundTrips } from "./delivery-faults.ts";
import { type DeliveryFault, faultWithoutConnection } from "./outage-faults.ts";

export interface Assessment {
  readonly delivery: Delivery;
  /** null if the messages arrive in time. */
  readonly fault: DeliveryFault | null;
}

/** Returns one entry for each outbound connection, and one for each region that should have a connection but
 *  has none. A tunnel on a dedicated host needs no connection to a reachable region, because the nats-servers
 *  may have chosen other tunnels. */
export function deliveriesOf(core: TunnelCore): Delivery[] {
  return assessmentsOf(core).map(({ delivery }) => delivery);
}

export function assessmentsOf(core: TunnelCore): Assessment[] {
  const { tunnel } = core;
  const regions = [...tunnel.regions.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
  return regions.flatMap((region) => {
    const connections = tunnel
      .connectionsOf(region.name, "outbound")
      .filter((each) => each.destination === region && isInUse(each));
    return connections.length > 0
      ? connections.map((each) => assess(tunnel, each, core.now()))
      : assessMissing(tunnel, region, core.now());
  });
}

/** Whether the connection is open and has logged in, or is logging in again during a failover. */
function isInUse({ dialed, failover }: AdmittedOutbound): boolean {
  return dialed.closing === null && (dialed.confirmed || failover.state === "Joining");
}

function assessMissing(tunnel: Tunnel, region: Destination, now: Millis): Assessment[] {
  const lack = faultWithoutConnection(tunnel, region);
  if (lack === null) return [];
  // A nats-server closes its connection to a frozen tunnel, and needs a moment to dial again.
  const fault = { ...(justUnfrozen({ tunnel }, now) ?? lack), state: lack.state };
  const arrival = figure("last_arrival_ms", now - (region.lastArrivalAt ?? NEVER));
  return [{ delivery: { to: region.name, ...verdictOf(fault), ...arrival }, fault }];
}

function assess(tunnel: Tunnel, connection: AdmittedOutbound, now: Millis): Assessment {
  const { region, relay, destination } = connection;
  const fault = faultOfConnection(tunnel, connection, now);
  const { answeredAt } = relay.toAcceptor.roundTrips;
  const delivery: Delivery = {
    to: region,
    to_server: serverNameOf(connection.dialed),
    ...(fault === null ? { state: "in time" } : verdictOf(fault)),
    ...(fault?.state === "stopped" ? {} : delaysOf(connection, fault, now)),
    ...figure("last_arrival_ms", now - (answeredAt ?? destination.lastArrivalAt ?? NEVER)),
  };
  return { delivery, fault };
}

function verdictOf({ state, hop }: DeliveryFault): Pick<Delivery, "state" | "hop"> {
  return hop === undefined ? { state } : { state, hop };
}

/** Estimates the one-way delay and the round-trip time from the heartbeats. The wait in our queue is added to
 *  the delay, because heartbeats overtake the queue. The round trip to the local nats-server is added too. It
 *  measures the wait in that server, whose PONG is queued behind its messages. */
function delaysOf(connection: AdmittedOutbound, fault: DeliveryFault | null, now: Millis) {
  const trips = [connection.relay.toAcceptor.roundTrips, localRoundTrips(connection)];
  const [remote, local] = trips.map((each) => {
    const lastMillis = each.lastMillis === NEVER ? Number.NaN : each.lastMillis;
    if (fault === null) return lastMillis;
    return Math.max(lastMillis, each.repeatedMillis(now), each.pendingMillis(now));
  }) as [Millis, Millis];
  // A delay at the remote end affects only the forward direction, so the return path is estimated from the
  // shortest round trip.
  const backMillis = (fault?.hop?.startsWith("remote") ? trips[0]!.shortestMillis : remote) / 2;
  const queueMillis = Math.max(0, connection.queue.ageMillis());
  return {
    ...figure("delay_ms", (local || 0) + queueMillis + remote - backMillis),
    ...figure("rtt_ms", (local || 0) + remote),
  };
}

/** Returns the field rounded to 0.1 ms, or an empty object if the time is unknown. */
function figure(name: keyof Delivery & `${string}_ms`, millis: Millis): Partial<Delivery> {
  return Number.isFinite(millis) ? { [name]: Math.round(millis * 10) / 10 } : {};
}

// Gives monitoring the connections to other regions and their state. Each function works both for a tunnel
// and for a server with gateways of its own.

import { regionOf } from "../lib/region-name.ts";
import type { Core } from "../server/core.ts";
import { type RegionState, regionStates } from "../server/gateways/region-states.ts";
import {
  type Direction,
  ownConnection,
  type RegionConnection,
} from "../server/statistics/region-connection.ts";
import { gatewayKey, LinkTotals } from "../server/statistics/totals.ts";
import type { WireUsage } from "../server/statistics/wire-usage.ts";
import { type GatewayOptions, optionsOf } from "../sessions/gateway/options.ts";
import type { GatewayRemote } from "../sessions/gateway/remotes.ts";
import type { Destination } from "../tunnel/destination.ts";
import type { LinkOptions } from "../wan/flows/options.ts";
import { outageAt } from "./tunnel-outages.ts";

export type RegionRemote = GatewayRemote | Destination;

/** null: the server has no `gateway` block. */
export function gatewayOptionsOf({ options }: Core): GatewayOptions | null {
  return options.gateway ?? options.tunnel ?? null;
}

/** The region of this server; "" if it has no `gateway` block. */
export function ownRegion(core: Core): string {
  return regionOf(gatewayOptionsOf(core)?.identity.gateway ?? "");
}

/** The lanes and the price of the connections to a gateway. */
export function linkOptionsOf(core: Core, gateway: string): LinkOptions {
  return optionsOf(gatewayOptionsOf(core)!.links, gateway);
}

/** The remotes that this server dials, by gateway name. */
export function remotesOf({ remotes, tunnel }: Core): ReadonlyMap<string, RegionRemote> {
  return remotes?.all ?? tunnel?.regions ?? new Map();
}

/** The connections whose handshake is done. */
export function connectionsOf({ tunnelStatistics, outbounds, inbounds }: Core): RegionConnection[] {
  const own = [...outbounds, ...inbounds.values().filter(({ ready }) => ready)];
  return tunnelStatistics?.connections ?? own.map(ownConnection);
}

/**
 * Returns the listed connections that are still open, and so not yet included in the totals of closed
 * connections.
 */
export function stillCounted(core: Core, listed: readonly RegionConnection[]): RegionConnection[] {
  return listed.filter(({ session, tunneled }) =>
    tunneled === null ? core.sessions.has(session.id) : core.tunnel!.connections.has(tunneled),
  );
}

/** Returns the totals of a link: the sum of its closed connections and of the given open ones. */
export function totalsOfLink(
  { past }: Core,
  gateway: string,
  direction: Direction,
  open: readonly RegionConnection[],
): LinkTotals {
  const totals = new LinkTotals(past.gateways.get(gatewayKey(gateway, direction)));
  for (const connection of open) totals.addConnection(connection);
  return totals;
}

/** Brings the counts of the fast path and the bytes on the wire up to date. */
export function updateCounts(core: Core): void {
  core.forwarder.flushCounters();
  (core.gateways ?? core.tunnelStatistics)?.countUsage();
}

/** Returns the bytes sent to other regions. The server must have a `gateway` block. */
export function usageOf({ gateways, tunnelStatistics }: Core): WireUsage {
  return (gateways ?? tunnelStatistics)!.usage;
}

/** Returns the other regions, sorted by name. A tunnel never shows a region as "one way", because all
 *  connections of the missing direction may pass through other tunnels. */
export function statesOf(core: Core): Map<string, RegionState> {
  if (core.tunnel === null) return regionStates(core);
  const regions = [...core.tunnel.regions].sort(([a], [b]) => (a < b ? -1 : 1));
  return new Map(
    regions.map(([name, region]) => [
      name,
      { state: outageAt(region) === null ? "up" : "down", configured: true, gateways: [name] },
    ]),
  );
}

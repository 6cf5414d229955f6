// The interface through which monitoring reads the state of the other regions: their remotes, connections,
// usage and reports. A router and a tunnel each implement it.

import { type GatewayOptions, optionsOf } from "../connection/gateway/options.ts";
import type { WireUsage } from "../connection/gateway/wire-usage.ts";
import { regionOf } from "../lib/region-name.ts";
import type { Report } from "../protocol/report.ts";
import type { GatewayOutbound } from "../router/gateway/outbound.ts";
import type { GatewayRemote } from "../router/gateway/remotes.ts";
import type { RegionState } from "../router/peers/region-states.ts";
import type { Destination } from "../tunnel/dialing/destination.ts";
import type { LinkOptions } from "../wan/queueing/options.ts";
import type { Direction, RegionConnection } from "./statistics/region-connection.ts";
import { gatewayKey, LinkTotals, type PastTraffic } from "./statistics/totals.ts";

export type RegionRemote = GatewayRemote | Destination;

/** A report and the server that sent it. */
export interface ServerReport {
  /** The sender's gateway name. It is taken from the connection, regardless of the name in the report. */
  readonly gateway: string;
  readonly report: Report;
  /** The sender's name in lists of problems and losses; see `RegionView.reporter`. */
  readonly server: string;
  /** The gateway connection on which the report arrived; null for this server and the rest of its cluster. */
  readonly session: GatewayOutbound | null;
}

export abstract class RegionView {
  protected abstract readonly core: { readonly past: PastTraffic };
  /** It is null if the server has no `gateway` block. */
  abstract readonly options: GatewayOptions | null;
  /** This server's name in lists of problems and losses: its gateway name, or else its server name. Tunnels
   *  and the boxes of a cluster always use the server name, because they share one gateway name. */
  abstract readonly reporter: string;
  /** The account to which no rule applies; null if there is none. */
  abstract readonly exemptAccount: string | null;
  /** Whether this server stores the regions' interest, and so sees the messages that they do not want. */
  abstract readonly storesInterest: boolean;
  /** The remotes that this server dials, by gateway name. */
  abstract readonly remotes: ReadonlyMap<string, RegionRemote>;
  /** The connections whose handshake is done. */
  abstract readonly connections: RegionConnection[];
  /** The bytes sent to other regions, as of `updateCounts`. The server must have a `gateway` block. */
  abstract readonly usage: WireUsage;
  /** For a tunnel, the bytes received from each region's nats-servers that have no tunnel of their own, as of
   *  `updateCounts`. */
  readonly directBytes = new Map<string, number>();

  /** Returns the other regions, sorted by name. */
  abstract states(): Map<string, RegionState>;
  /** Returns the other servers' reports. The report from a disconnected link is omitted until the link
   *  resumes. */
  abstract reports(): ServerReport[];
  /** Returns the listed connections that are still open, and so are not yet included in the totals of closed
   *  connections. */
  abstract stillCounted(listed: readonly RegionConnection[]): RegionConnection[];
  /** Brings the counts of messages and the bytes on the wire up to date. */
  abstract updateCounts(): void;

  /** Returns the recent reports of the other boxes of our cluster. */
  boxReports(): ServerReport[] {
    return [];
  }

  /** The region of this server; "" if it has no `gateway` block. */
  get own(): string {
    return regionOf(this.options?.identity.gateway ?? "");
  }

  /** The traffic classes and the price of the connections to a gateway. */
  linkOptions(gateway: string): LinkOptions {
    return optionsOf(this.options!.links, gateway);
  }

  /** Returns the totals of a link: the sum of its closed connections and the connections in `open`. */
  totalsOfLink(gateway: string, direction: Direction, open: readonly RegionConnection[]): LinkTotals {
    const totals = new LinkTotals(this.core.past.gateways.get(gatewayKey(gateway, direction)));
    for (const connection of open) totals.addConnection(connection);
    return totals;
  }
}

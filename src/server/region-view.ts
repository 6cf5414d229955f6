// The other regions as monitoring reads them: remotes, connections, sent bytes and reports. A router and a
// tunnel each provide this view.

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
  /** From the connection, whatever name the report claims. */
  readonly gateway: string;
  readonly report: Report;
  /** The sender's `reporter`. */
  readonly server: string;
  /** null for this server. */
  readonly session: GatewayOutbound | null;
}

export abstract class RegionView {
  protected abstract readonly core: { readonly past: PastTraffic };
  /** null: the server has no `gateway` block. */
  abstract readonly options: GatewayOptions | null;
  /** This server's name in lists of problems and losses: its gateway name, or else its server name. A tunnel
   *  has the server name, because the tunnels of a region share one gateway name. */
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
  /** In a tunnel, by region: the bytes from nats-servers without a tunnel, as of `updateCounts`. */
  readonly directBytes = new Map<string, number>();

  /** Returns the other regions, sorted by name. */
  abstract states(): Map<string, RegionState>;
  /** Returns the reports of other servers. That of a disconnected link is left out until the link resumes. */
  abstract reports(): ServerReport[];
  /** Returns the listed connections that are still open, and so not yet in the totals of closed ones. */
  abstract stillCounted(listed: readonly RegionConnection[]): RegionConnection[];
  /** Brings the counts of messages and the bytes on the wire up to date. */
  abstract updateCounts(): void;

  /** The region of this server; "" if it has no `gateway` block. */
  get own(): string {
    return regionOf(this.options?.identity.gateway ?? "");
  }

  /** The traffic classes and the price of the connections to a gateway. */
  linkOptions(gateway: string): LinkOptions {
    return optionsOf(this.options!.links, gateway);
  }

  /** Returns the totals of a link: the sum of its closed connections and of the given open ones. */
  totalsOfLink(gateway: string, direction: Direction, open: readonly RegionConnection[]): LinkTotals {
    const totals = new LinkTotals(this.core.past.gateways.get(gatewayKey(gateway, direction)));
    for (const connection of open) totals.addConnection(connection);
    return totals;
  }
}

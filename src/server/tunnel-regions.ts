// Presents a tunnel's regions and connections to monitoring in the same form as a router's. It also keeps the
// traffic totals of connections that have closed.

import { WireUsage } from "../connection/gateway/wire-usage.ts";
import { type Clock, dateOf, type Millis } from "../lib/clock.ts";
import type { NameTable } from "../lib/intern.ts";
import type { RegionState } from "../router/peers/region-states.ts";
import type { AdmittedConnection } from "../tunnel/connection.ts";
import { outageAt } from "../tunnel/dialing/outages.ts";
import type { Tunnel } from "../tunnel/tunnel.ts";
import { RegionView, type ServerReport } from "./region-view.ts";
import { CongestedLinks } from "./statistics/congested-links.ts";
import { type RegionConnection, tunneledConnection } from "./statistics/region-connection.ts";
import type { PastTraffic } from "./statistics/totals.ts";

interface Dependencies {
  readonly accounts: NameTable;
  readonly past: PastTraffic;
  readonly environment: { readonly clock: Clock };
}

export class TunnelRegions extends RegionView {
  readonly storesInterest = false;
  readonly usage: WireUsage;
  readonly congestedLinks = new CongestedLinks();
  readonly #countedBytes = new WeakMap<AdmittedConnection, number>();

  constructor(
    protected readonly core: Dependencies,
    private readonly tunnel: Tunnel,
  ) {
    super();
    this.usage = new WireUsage((account) => core.accounts.text(account), dateOf(core.environment.clock));
    tunnel.onEnded = (connection, now) => this.#ended(connection, now);
  }

  get options() {
    return this.tunnel.options;
  }

  get reporter(): string {
    return this.options.identity.serverName;
  }

  get exemptAccount(): string {
    return this.options.systemAccount;
  }

  get remotes() {
    return this.tunnel.regions;
  }

  get connections(): RegionConnection[] {
    return [...this.tunnel.connections].filter(({ ready }) => ready).map(tunneledConnection);
  }

  /** Returns the state of each region. A region is never reported as "one way", because the connections in
   *  the other direction may all pass through other tunnels. */
  states(): Map<string, RegionState> {
    const regions = [...this.remotes].sort(([a], [b]) => (a < b ? -1 : 1));
    return new Map(
      regions.map(([name, region]) => [
        name,
        { state: outageAt(region) === null ? "up" : "down", configured: true, gateways: [name] },
      ]),
    );
  }

  /** Returns nothing, because tunnels do not push their problems to each other. They query each other
   *  instead; see tunnel/requests.ts. */
  reports(): ServerReport[] {
    return [];
  }

  stillCounted(listed: readonly RegionConnection[]): RegionConnection[] {
    return listed.filter(({ tunneled }) => tunneled !== null && this.tunnel.connections.has(tunneled));
  }

  /** Adds the open connections' new traffic to the totals, and starts a new day's totals when the date
   *  changes. */
  updateCounts(): void {
    this.usage.countAll(this.connections, dateOf(this.core.environment.clock));
    for (const connection of this.tunnel.connections) if (connection.ready) this.#countDirect(connection);
  }

  #countDirect(connection: AdmittedConnection): void {
    const { isDirect, region, dialed } = connection;
    if (!isDirect || !this.tunnel.regions.has(region)) return;
    const more = dialed.egress.position - (this.#countedBytes.get(connection) ?? 0);
    this.#countedBytes.set(connection, dialed.egress.position);
    this.directBytes.set(region, (this.directBytes.get(region) ?? 0) + more);
  }

  tick(now: Millis): void {
    this.congestedLinks.tick(() => this.connections, now);
    if (this.usage.isOver(dateOf(this.core.environment.clock))) this.updateCounts();
  }

  #ended(tunneled: AdmittedConnection, now: Millis): void {
    const connection = tunneledConnection(tunneled);
    const reason = connection.session.closing!;
    this.usage.count(connection);
    this.#countDirect(tunneled);
    this.core.past.addConnection(connection, reason, connection.accounts.keys());
    if (connection.direction === "inbound") return;
    tunneled.destination.lastClose = reason;
    tunneled.destination.lastCloseAt = now;
  }
}

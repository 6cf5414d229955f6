// What monitoring remembers of a tunnel: the counts that outlast its connections, and its full links.

import { type Clock, dateOf, type Millis } from "../../lib/clock.ts";
import type { NameTable } from "../../lib/intern.ts";
import type { TunnelConnection } from "../../tunnel/connection.ts";
import type { Tunnel } from "../../tunnel/tunnel.ts";
import { FullLinks } from "./full-links.ts";
import { type RegionConnection, tunneledConnection } from "./region-connection.ts";
import type { PastTraffic } from "./totals.ts";
import { WireUsage } from "./wire-usage.ts";

interface Context {
  readonly accounts: NameTable;
  readonly past: PastTraffic;
  readonly world: { readonly clock: Clock };
}

export class TunnelStatistics {
  /** Up to date after `countUsage`. */
  readonly usage: WireUsage;
  readonly fullLinks = new FullLinks();

  constructor(
    private readonly core: Context,
    private readonly tunnel: Tunnel,
  ) {
    this.usage = new WireUsage((account) => core.accounts.text(account), dateOf(core.world.clock));
    tunnel.onEnded = (connection, now) => this.#ended(connection, now);
  }

  /** The open connections that are ready. Their counts are not yet in `core.past`. */
  get connections(): RegionConnection[] {
    return [...this.tunnel.connections].filter(({ ready }) => ready).map(tunneledConnection);
  }

  /** Counts what was sent so far, and begins a new day when it is time. */
  countUsage(): void {
    this.usage.countAll(this.connections, dateOf(this.core.world.clock));
  }

  tick(now: Millis): void {
    this.fullLinks.tick(() => this.connections, now);
    if (this.usage.isOver(dateOf(this.core.world.clock))) this.countUsage();
  }

  #ended(tunneled: TunnelConnection, now: Millis): void {
    const connection = tunneledConnection(tunneled);
    const reason = connection.session.closing!;
    this.usage.count(connection);
    this.core.past.addConnection(connection, reason, connection.accounts.keys());
    if (connection.direction === "inbound") return;
    tunneled.destination.lastClose = reason;
    tunneled.destination.lastCloseAt = now;
  }
}

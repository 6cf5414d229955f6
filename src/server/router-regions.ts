// Presents a router's regions and gateway connections to monitoring.

import type { Session } from "../connection/session/session.ts";
import { NEVER } from "../lib/clock.ts";
import { namesServer } from "../lib/region-name.ts";
import { peerText } from "../protocol/route-peers.ts";
import type { KnownServers } from "../router/known-servers/known-servers.ts";
import type { Gateways } from "../router/peers/gateways.ts";
import { regionStates } from "../router/peers/region-states.ts";
import type { Routes } from "../router/peers/routes.ts";
import type { Forwarder } from "../router/routing/forward.ts";
import type { CoreOptions } from "./options.ts";
import { type RegionRemote, RegionView, type ServerReport } from "./region-view.ts";
import { ownConnection, type RegionConnection } from "./statistics/region-connection.ts";
import type { PastTraffic } from "./statistics/totals.ts";

interface Dependencies {
  readonly options: CoreOptions;
  readonly gateways: Gateways | null;
  readonly routes: Routes;
  readonly knownServers: Pick<KnownServers, "links">;
  readonly forwarder: Pick<Forwarder, "flushCounters">;
  readonly sessions: ReadonlyMap<number, Session>;
  readonly past: PastTraffic;
}

export class RouterRegions extends RegionView {
  readonly exemptAccount = null;
  readonly storesInterest = true;

  constructor(protected readonly core: Dependencies) {
    super();
  }

  get options() {
    return this.core.options.gateway;
  }

  get reporter(): string {
    return this.#isClustered ? this.core.options.client.serverName : this.#gateway;
  }

  get #gateway(): string {
    return this.options?.identity.gateway ?? this.core.options.client.serverName;
  }

  /** A sidecar of a pair has a gateway name of its own. */
  get #isClustered(): boolean {
    return this.core.routes.options !== null && !namesServer(this.options?.identity.gateway ?? "");
  }

  get remotes(): ReadonlyMap<string, RegionRemote> {
    return this.core.gateways?.remotes.all ?? new Map();
  }

  get connections(): RegionConnection[] {
    const { gateways } = this.core;
    if (gateways === null) return [];
    return [...gateways.outbounds, ...gateways.inbounds.values().filter(({ ready }) => ready)].map(
      ownConnection,
    );
  }

  get usage() {
    return this.core.gateways!.usage;
  }

  states() {
    return regionStates(this.core);
  }

  reports(): ServerReport[] {
    return (this.core.gateways?.outbounds ?? []).flatMap((session) => {
      const { gateway, report, disconnectedAt } = session;
      return report === null || disconnectedAt !== NEVER
        ? []
        : [{ gateway, server: gateway, report, session }];
    });
  }

  override boxReports(): ServerReport[] {
    const gateway = this.#gateway;
    return this.core.routes.servers.flatMap((route) => {
      const report = this.core.knownServers.links.statusOf(route);
      if (report === undefined) return [];
      // All boxes forward messages, so none can pose as a standby, or as the server that stands in for us.
      const server = peerText(route.peer.serverName);
      return { gateway, server, report: { ...report, active: gateway }, session: null };
    });
  }

  stillCounted(listed: readonly RegionConnection[]): RegionConnection[] {
    return listed.filter(({ session }) => this.core.sessions.has(session.id));
  }

  updateCounts(): void {
    this.core.forwarder.flushCounters();
    this.core.gateways?.countUsage();
  }
}

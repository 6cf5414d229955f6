// Which regions exchange messages with this cluster, and through which of their servers. A server of another
// region opens one connection to this cluster, at any of its servers, so these tell each other of them.

import type { GatewayInbound } from "../sessions/gateway/inbound.ts";
import type { GatewayOptions } from "../sessions/gateway/options.ts";
import type { GatewayOutbound } from "../sessions/gateway/outbound.ts";
import type { GatewayRemotes } from "../sessions/gateway/remotes.ts";
import { rulesOf } from "../sessions/gateway/rules.ts";
import { digestOfRegions, type RegionServers } from "../sessions/leaf/marks.ts";
import type { RouteSession } from "../sessions/route/session.ts";
import type { Core } from "./core.ts";

interface Owner {
  readonly options: GatewayOptions;
  readonly remotes: GatewayRemotes;
  readonly inbounds: ReadonlySet<GatewayInbound>;
  readonly outbounds: readonly GatewayOutbound[];
}

export class ReachedRegions {
  constructor(
    private readonly core: Core,
    private readonly gateways: Owner,
  ) {}

  /** Whether any message of the account can cross between this cluster and the other one, in either
   *  direction. */
  reaches(cluster: string, account: number): boolean {
    const rules = rulesOf(this.gateways.options.rules, cluster, this.core.accounts);
    const isDialed = this.#dialed.some(([, name]) => name === cluster);
    if (isDialed && !rules.out(account).isClosed) return true;
    return !rules.in(account).isClosed && this.connectsHere(cluster);
  }

  /** Whether a server of this region has a connection to one of ours. */
  connectsHere(cluster: string): boolean {
    return this.#accepted.some(([, name]) => name === cluster);
  }

  /** Cluster names by server id: this server, then the servers of clusters that exchange messages
   *  of the account. Empty if there are none. */
  serversOf(account: number): RegionServers {
    const all = [...this.#dialed, ...this.#accepted].filter(([id]) => id !== "");
    const names = new Set(all.map(([, name]) => name));
    const reached = new Set([...names].filter((name) => this.reaches(name, account)));
    const servers = all.filter(([, name]) => reached.has(name));
    if (servers.length === 0) return new Map();
    const { serverId, gateway } = this.gateways.options.identity;
    return new Map([[serverId, gateway], ...servers]);
  }

  /** Whether the server with this name has subscribers in the account. */
  hasSubscribers(serverName: string, account: number): boolean {
    const session = this.gateways.outbounds.find((each) => each.serverName === serverName);
    const state = session?.accounts.get(account);
    return state !== undefined && state.plainRows + state.queueRows > 0;
  }

  /** How many of the configured regions lack a connection, in one direction or both. */
  get missing(): number {
    const { outbounds } = this.gateways;
    const dialed = new Set(outbounds.filter((one) => !one.isUnreachable).map(({ gateway }) => gateway));
    const accepted = new Set(this.#accepted.map(([, name]) => name));
    return this.#configured.filter((name) => !dialed.has(name) || !accepted.has(name)).length;
  }

  /** The configured regions, for other servers beside our cluster. */
  get digest(): string {
    return digestOfRegions(this.#configured);
  }

  /** Whether another server beside our cluster has the same regions. The two may be regions of each other.
   *  `digest`: "" if it did not say. */
  areSame(digest: string, cluster: string): boolean {
    const own = this.gateways.options.identity.gateway;
    const regions = this.#configured.filter((name) => name !== cluster);
    return ["", digestOfRegions(regions), digestOfRegions([...regions, own])].includes(digest);
  }

  get #configured(): readonly string[] {
    const remotes = [...this.gateways.remotes.all.values()];
    return remotes.filter(({ explicit }) => explicit).map(({ name }) => name);
  }

  /** Each server of this cluster dials every region. */
  get #dialed(): (readonly [serverId: string, cluster: string])[] {
    return this.gateways.outbounds.map(({ serverId, gateway }) => [serverId, gateway]);
  }

  get #accepted(): (readonly [serverId: string, cluster: string])[] {
    return [
      ...this.#acceptedHere,
      ...this.core.routes.servers.flatMap(({ regionServers }) => [...regionServers]),
    ];
  }

  get #acceptedHere(): RegionServers {
    const ready = [...this.gateways.inbounds].filter((session) => session.ready);
    return new Map(ready.map(({ serverId, gateway }) => [serverId, gateway]));
  }

  /** A server of a region connected here, or disconnected. */
  changed(): void {
    // The other servers have no part in the gateway of a bridge.
    if (this.core.routes.bridge !== null) return;
    for (const route of this.core.routes.servers) this.tell(route);
  }

  /** Tells another server of this cluster which servers of regions are connected here. */
  tell(route: RouteSession): void {
    route.tellRegionServers(this.#acceptedHere);
  }
}

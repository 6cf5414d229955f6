// Tracks which regions exchange messages with this cluster, and through which of their servers. A remote
// server opens only one connection to this cluster, at any of our servers, so our servers share their lists
// of inbound gateways.

import { configuredRules, type RemoteRuleOptions, rulesOf } from "../../access/border/rules.ts";
import type { GatewayOptions } from "../../connection/gateway/options.ts";
import { bytesOf } from "../../lib/bytes.ts";
import { hash6 } from "../../lib/digest.ts";
import { wholeRegionOf } from "../../lib/pair-name.ts";
import { isOwnRegion, namesServer, regionOf } from "../../lib/region-name.ts";
import type { GatewayInbound } from "../gateway/inbound.ts";
import type { GatewayOutbound } from "../gateway/outbound.ts";
import type { GatewayRemotes } from "../gateway/remotes.ts";
import type { RouteSession } from "../route/session.ts";
import type { PeerCore } from "./core.ts";
import type { Routes } from "./routes.ts";

/** Maximum number of regions in a presence subscription, which must fit into a control line. */
const HASHES_MAX = 128;

/** The current gateway connections and options; `Gateways` implements it. */
export interface GatewayState {
  readonly options: GatewayOptions;
  readonly remotes: GatewayRemotes;
  readonly inbounds: ReadonlySet<GatewayInbound>;
  readonly outbounds: readonly GatewayOutbound[];
}

interface ReachCore extends Pick<PeerCore, "accounts" | "replyKeys" | "filters" | "system"> {
  readonly routes: Pick<Routes, "servers">;
}

export class ReachedRegions {
  /** The servers of other regions that wanted messages at the last tick. */
  #forwarding: readonly GatewayOutbound[] = [];

  constructor(
    private readonly core: ReachCore,
    private readonly gateways: GatewayState,
  ) {}

  /** Whether any message of the account can cross between this cluster and the other one, in either
   *  direction. */
  reaches(cluster: string, account: number): boolean {
    const rules = rulesOf(this.gateways.options, cluster, this.core);
    const isDialed = this.#dialed.includes(cluster);
    if (isDialed && !rules.out(account).isClosed) return true;
    return !rules.in(account).isClosed && this.connectsHere(cluster);
  }

  /** Whether the gateway has an inbound connection to any server of our cluster. */
  connectsHere(cluster: string): boolean {
    return this.#accepted.includes(cluster);
  }

  /** Returns the region hashes for a presence subscription. They cover our own region, and each configured or
   *  connected region that may exchange the account's messages with us. The list is empty if there is no such
   *  region and our gateway name does not have the form `region/server`. */
  hashesOf(account: number): readonly string[] {
    const { options } = this.gateways;
    const own = options.identity.gateway;
    const open = this.#known.filter((name) => {
      const rules = rulesOf(options, name, this.core);
      return !(rules.in(account).isClosed && rules.out(account).isClosed);
    });
    if (open.length === 0 && !namesServer(own)) return [];
    // All pairs of a region use the same hashes, so that two of them conflict if both have the account.
    const nameOf = namesServer(own) ? wholeRegionOf : regionOf;
    return [...new Set([own, ...open.sort()].map(nameOf))].slice(0, HASHES_MAX).map(hash6);
  }

  /** Whether the rules let the account exchange messages with any configured or connected region. This server
   *  need not have the account. */
  reachesAny(account: string): boolean {
    const { options } = this.gateways;
    const name = bytesOf(account);
    return this.#known.some((gateway) => !rulesOf(options, gateway, this.core).closes(name, 0, name.length));
  }

  /** Returns each set of rules that applies to a configured or connected region, with one such region. */
  withRules(): Map<RemoteRuleOptions, string> {
    const { rules, identity } = this.gateways.options;
    const regions = new Map<RemoteRuleOptions, string>();
    for (const gateway of this.#known) {
      const own = isOwnRegion(identity.gateway, gateway) ? null : configuredRules(rules, gateway);
      if (own !== null && !regions.has(own)) regions.set(own, regionOf(gateway));
    }
    return regions;
  }

  /** Call it at each tick. When a server of another region becomes active, the reason may be that the
   *  previously active server of that region has failed. On an idle link we would not notice that failure. So
   *  the previously active server must answer a PING before it is preferred for queue groups again. */
  suspectReplacedServers(): void {
    const before = this.#forwarding;
    this.#forwarding = this.gateways.outbounds.filter(
      (one) => namesServer(one.gateway) && this.wantsMessages(one),
    );
    const changed = this.#forwarding
      .filter((one) => !before.includes(one))
      .map((one) => regionOf(one.gateway));
    for (const one of this.#forwarding)
      if (changed.includes(regionOf(one.gateway)) && before.includes(one)) one.suspect();
  }

  /** Whether the remote server has interest outside the system account. A standby has none. */
  wantsMessages({ accounts, interestCount }: GatewayOutbound): boolean {
    const { plainRows = 0, queueRows = 0 } = accounts.get(this.core.system.account) ?? {};
    return interestCount > plainRows + queueRows;
  }

  /** The configured and connected gateways, except our own. */
  get #known(): string[] {
    const { remotes, identity } = this.gateways.options;
    const names = new Set([...remotes.map(({ name }) => name), ...this.#dialed, ...this.#accepted]);
    return [...names].filter((name) => name !== identity.gateway);
  }

  /** The gateways that this cluster dials. This server's outbound connections suffice, because each server of
   *  the cluster dials every region. */
  get #dialed(): string[] {
    return this.gateways.outbounds.map(({ gateway }) => gateway);
  }

  get #accepted(): string[] {
    return [...this.#acceptedHere, ...this.core.routes.servers.flatMap(({ peer }) => peer.regionServers)];
  }

  /** The names of the gateways that are connected to this server. Names are used because the login verifies
   *  them, whereas a server could claim the server id of another region's server. */
  get #acceptedHere(): string[] {
    const ready = [...this.gateways.inbounds].filter((session) => session.ready);
    return [...new Set(ready.map(({ gateway }) => gateway))];
  }

  /** Call it when a remote gateway has connected to this server, or has disconnected. */
  changed(): void {
    for (const route of this.core.routes.servers) this.advertise(route);
  }

  /** Tells another server of this cluster which gateways are connected here. */
  advertise(route: RouteSession): void {
    route.advertiseRegionServers(this.#acceptedHere);
  }
}

// What connections to hubs need from the server to choose the active one of several servers beside a cluster,
// and to hand over. The choice itself is in src/sessions/leaf/hub-session.ts.

import type { RegionLink } from "../sessions/common/choice.ts";
import type { StandbyHost } from "../sessions/leaf/host.ts";
import { type Mark, type RegionServers, regionsIn } from "../sessions/leaf/marks.ts";
import type { LeafRemotes } from "../sessions/leaf/remotes.ts";
import type { LeafSession } from "../sessions/leaf/session.ts";
import type { Core } from "./core.ts";

export class PairHost implements StandbyHost {
  /** The regions of another server about which the log has a warning. */
  #otherRegions = "";

  constructor(
    private readonly core: Core,
    private readonly remotes: LeafRemotes,
  ) {}

  regionServers(account: number): RegionServers {
    return this.core.gateways?.regions.serversOf(account) ?? new Map();
  }

  missingRegions(): number {
    return this.core.gateways?.regions.missing ?? 0;
  }

  get configuredRegions(): string {
    return this.core.gateways?.regions.digest ?? "";
  }

  compareRegions({ appliance, gateway, signal }: Mark): void {
    const regions = regionsIn(signal);
    const isSame = this.core.gateways?.regions.areSame(regions, gateway) !== false;
    if (isSame || regions === this.#otherRegions) return;
    this.#otherRegions = regions;
    const text = `"${appliance}" is beside the same cluster, but has other regions in gateway.gateways`;
    this.core.world.log.warn(`${text}: list the same ones on both servers, or a takeover cuts some off`);
  }

  /** Call it when a region connects or disconnects, or a reload changes the list of regions. */
  regionsChanged(): void {
    for (const { session } of this.remotes.all) {
      if (session?.ready === true || session?.isStandby === true) session.regionsChanged();
    }
  }

  get hubConnections(): number {
    return this.remotes.all.length;
  }

  mayHandOver(account: number, heir = ""): boolean {
    const { core } = this;
    if (core.gateways?.regions.hasSubscribers(heir, account) === true) return false;
    const links = core.leafsOf(account);
    const hasOwn =
      links.some(({ solicited }) => !solicited) || [...core.clients.all].some((c) => c.account === account);
    const hasRoutes = (core.options.route ?? null) !== null;
    return !hasOwn && !hasRoutes && !core.isSystem(account) && core.traffic.streamsOf(account) === undefined;
  }

  get inbounds(): Iterable<RegionLink> {
    return this.core.inbounds;
  }

  joins(session: LeafSession, mark: Mark): void {
    const remote = this.remotes.remoteOf(session);
    if (remote === undefined) return;
    remote.pair.awaited = { mark, hubsLeft: remote.urls.order.length };
  }

  /** Lets the standbys of hub connections take over, and returns their accounts. The connections stay open
   *  until then. */
  yieldToStandby(why: string): readonly string[] {
    const yielding = this.remotes.all.filter(({ session }) => session?.hasStandby === true);
    for (const { session } of yielding) session?.handOver(why, this.core.now());
    return yielding.map(({ options }) => options.account);
  }

  /** Whether this server is active in an account and has a standby there. */
  get hasStandby(): boolean {
    return this.remotes.all.some(({ session }) => session?.hasStandby === true);
  }

  /** Whether a standby is taking over. */
  get isLeaving(): boolean {
    return this.remotes.all.some(({ session }) => session?.isLeaving === true);
  }

  takesOver({ gateway }: Mark): void {
    this.core.gateways?.takeovers.replace(gateway, this.core.now());
  }

  replaceSilent(session: LeafSession, active: Mark): void {
    const remote = this.remotes.remoteOf(session);
    if (remote !== undefined) this.remotes.replace(remote, active);
    this.core.gateways?.takeovers.closeSilent(active.gateway, this.core.now());
  }
}

// Links between places, and the rules for messages and interest that cross them. Source: leafnode.md §18,
// gateway.md §7.10; differences of the appliance are in
// docs/develop/decisions/0004-interest-between-hubs-and-gateways.md.

import type { LinkPlan, RegionPlan } from "./plan.ts";

/** One end of a link between two places. */
export interface Edge {
  readonly to: string;
  /** The role of this end. */
  readonly role: "hub" | "spoke" | "gateway";
  /** This end does not forward interest of other leaf nodes. */
  readonly isolated: boolean;
  /** The peer's cluster. */
  readonly cluster: string;
}

export class Topology {
  readonly names: readonly string[];
  /** Places connected by gateways. */
  readonly meshed: readonly string[];
  readonly #regions: ReadonlyMap<string, RegionPlan>;
  readonly #edges = new Map<string, readonly Edge[]>();
  readonly #routes = new Map<string, readonly string[] | null>();

  constructor(
    regions: readonly RegionPlan[],
    readonly links: readonly LinkPlan[] = [],
  ) {
    this.#regions = new Map(regions.map((region) => [region.name, region]));
    this.names = regions.map(({ name }) => name);
    this.meshed = regions.filter(isMeshed).map(({ name }) => name);
  }

  clusterOf(place: string): string {
    return this.#regions.get(place)?.cluster ?? place;
  }

  isIsthmus(place: string): boolean {
    return this.#regions.get(place)?.kind === "isthmus";
  }

  /** Pairs of places with a link. */
  get pairs(): [string, string][] {
    const gateways = this.meshed.flatMap((a, i) => this.meshed.slice(i + 1).map((b) => [a, b]));
    return [...gateways, ...this.links.map(({ spoke, hub }) => [spoke, hub])] as [string, string][];
  }

  edges(place: string, account: string): readonly Edge[] {
    const key = `${place} ${account}`;
    const known = this.#edges.get(key);
    if (known !== undefined) return known;
    const edges: Edge[] = [];
    const edge = (to: string, role: Edge["role"], isolated: boolean): void => {
      edges.push({ to, role, isolated, cluster: this.clusterOf(to) });
    };
    if (this.meshed.includes(place)) {
      for (const other of this.meshed) if (other !== place) edge(other, "gateway", false);
    }
    for (const { spoke, hub, accounts, dialer = "spoke", isolated } of this.links) {
      if (!accounts.includes(account)) continue;
      const isMine = (end: "hub" | "spoke"): boolean => isolated === (dialer === end ? "dialer" : "acceptor");
      if (hub === place) edge(spoke, "hub", isMine("hub"));
      if (spoke === place) edge(hub, "spoke", isMine("spoke"));
    }
    this.#edges.set(key, edges);
    return edges;
  }

  edge(from: string, to: string, account: string): Edge {
    return this.edges(from, account).find((each) => each.to === to)!;
  }

  /** The places on the way from one to another, both included; null if there is none. There is at most one
   *  way. */
  route(from: string, to: string, account: string): readonly string[] | null {
    const key = `${from} ${to} ${account}`;
    let route = this.#routes.get(key);
    if (route === undefined) {
      route = this.#search(from, to, account);
      this.#routes.set(key, route);
    }
    return route;
  }

  #search(from: string, to: string, account: string): readonly string[] | null {
    const ways: (readonly string[])[] = [[from]];
    for (const way of ways) {
      const last = way.at(-1)!;
      if (last === to) return way;
      for (const edge of this.edges(last, account)) {
        if (!ways.some((other) => other.at(-1) === edge.to)) ways.push([...way, edge.to]);
      }
    }
    return null;
  }

  /** Whether a message may travel from one place to the other, provided that there is interest on the way. */
  passes(from: string, to: string, account: string): boolean {
    return this.#along(from, to, account, mayPass);
  }

  /** Whether interest at one place is known at the other. */
  advertises(from: string, to: string, account: string): boolean {
    return this.#along(from, to, account, (came, goes) => mayTell(came, goes, ""));
  }

  /** Whether a message published at `from` must reach subscribers at `to`. */
  owes(from: string, to: string, account: string): boolean {
    return this.passes(from, to, account) && this.advertises(to, from, account);
  }

  #along(from: string, to: string, account: string, may: (came: Edge, goes: Edge) => boolean): boolean {
    const route = this.route(from, to, account);
    return (
      route?.every((place, i) => {
        if (i === 0 || i === route.length - 1) return true;
        return may(this.edge(place, route[i - 1]!, account), this.edge(place, route[i + 1]!, account));
      }) ?? false
    );
  }
}

function isMeshed({ kind, gateway }: RegionPlan): boolean {
  return kind !== "leaf" && gateway !== false;
}

function isOneCluster(came: Edge, goes: Edge): boolean {
  if (came.role === "gateway" || goes.role === "gateway" || came.cluster === "") return false;
  return came.cluster === goes.cluster;
}

/** Whether a message received on one link is forwarded to another. Source: leafnode.md §12, §18. */
function mayPass(came: Edge, goes: Edge): boolean {
  if (came.role === "gateway" && goes.role === "gateway") return false;
  if (came.role !== "gateway" && goes.isolated) return false;
  return !isOneCluster(came, goes);
}

/** Whether interest received on one link is forwarded to another. Source: gateway.md §7.10. */
export function mayTell(came: Edge, goes: Edge, key: string): boolean {
  if (came.role === "gateway") return goes.role !== "gateway";
  if (goes.role === "gateway") return true;
  if (isOneCluster(came, goes)) return false;
  if (came.role === "hub") return !goes.isolated;
  return goes.role === "hub" || (key.startsWith("$LDS.") && !goes.isolated);
}

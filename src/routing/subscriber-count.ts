// Counts the subscribers of one pattern and queue group, by holder and by the cluster of leaf nodes. The
// weight that a peer receives is the sum over the holders in its row of src/sessions/common/receivers.ts.

import { NEVER } from "../lib/clock.ts";
import { InterestKind } from "../sessions/common/kind.ts";
import { COLUMNS, type Holders, hasHolder, ROUTED_LEAF } from "../sessions/common/receivers.ts";
import type { RouteSession } from "../sessions/route/session.ts";
import type { RoutingHost } from "./host.ts";

const STORED = Object.values(InterestKind);

/** The holders that have an origin: the cluster of a leaf node. */
const LEAFS = [InterestKind.Spoke, InterestKind.Hub, ROUTED_LEAF];
const WITH_ORIGIN: Holders = COLUMNS.spoke | COLUMNS.hub | COLUMNS.routedLeaf;

export class SubscriberCount {
  /** Both by holder. */
  readonly #weights = new Float64Array(ROUTED_LEAF + 1);
  readonly #byOrigin = Array.from(this.#weights, () => new Map<string, number>());
  /** The holders that were counted; usually one. */
  #present: Holders = 0;
  #queue = 0;
  #isLoopSubject = false;

  constructor(private readonly host: RoutingHost) {}

  /** Replaces the count with that of a node of the store. `queue` is 0 for plain subscriptions. */
  count(node: number, queue: number, isLoopSubject: boolean): void {
    const { store } = this.host;
    this.#queue = queue;
    this.#isLoopSubject = isLoopSubject;
    this.#weights.fill(0);
    if ((this.#present & WITH_ORIGIN) !== 0) for (const holder of LEAFS) this.#byOrigin[holder]!.clear();
    this.#present = 0;
    for (const kind of STORED) {
      const group = store.groupOf(node, queue, kind);
      if (group === 0) continue;
      this.#present |= 1 << kind;
      // Each client and each region counts once.
      const isRegion = kind === InterestKind.Gateway;
      if (kind === InterestKind.Client || (isRegion && !isLoopSubject))
        this.#weights[kind] = store.groupCount(group);
      else {
        for (let row = store.groupFirstRow(group); row !== 0; row = store.nextRow(row))
          this.add(kind, store.rowOwner(row), isRegion ? 1 : store.rowWeight(row));
      }
    }
  }

  /** Counts one row; a negative weight takes it out again. */
  add(kind: InterestKind, owner: number, weight: number): void {
    if (kind === InterestKind.Gateway && this.#isReflected(owner)) return;
    const origin = this.originOf(kind, owner);
    const holder = holderOf(kind, origin);
    this.#present |= 1 << holder;
    this.#weights[holder]! += weight;
    const origins = this.#byOrigin[holder]!;
    if (hasHolder(WITH_ORIGIN, holder)) origins.set(origin, (origins.get(origin) ?? 0) + weight);
  }

  /** Returns the cluster of the leaf nodes that own a row; "" for other owners. */
  originOf(kind: InterestKind, owner: number): string {
    if (kind === InterestKind.Route) return this.host.routes.source(owner)?.origin ?? "";
    return hasHolder(WITH_ORIGIN, kind) ? (this.host.leaf(owner)?.originKey ?? "") : "";
  }

  sum(holders: Holders): number {
    let sum = 0;
    for (let rest = holders & this.#present, holder = 0; rest !== 0; rest >>= 1, holder++)
      if ((rest & 1) !== 0) sum += this.#weights[holder]!;
    return sum;
  }

  /** A leaf node does not get the interest of its own cluster back. */
  sumForLeaf(holders: Holders, origin: string): number {
    let sum = this.sum(holders);
    if ((this.#present & WITH_ORIGIN) === 0) return sum;
    for (const holder of LEAFS)
      if (hasHolder(holders, holder)) sum -= this.#byOrigin[holder]!.get(origin) ?? 0;
    return sum;
  }

  /** A route gets one line for each cluster of leaf nodes, and one without a cluster (null) for all others.
   *  Returns the weight on one of these lines. */
  sumForRoute(holders: Holders, route: RouteSession, cluster: string | null): number {
    let sum = cluster === null ? this.sum(holders & ~(WITH_ORIGIN | COLUMNS.region)) : 0;
    if (route.originOfRegions(this.#queue) === cluster) sum += this.sum(holders & COLUMNS.region);
    for (const holder of LEAFS) {
      const origins = this.#byOrigin[holder]!;
      if (origins.size === 0 || !hasHolder(holders, holder)) continue;
      for (const [origin, weight] of origins) if (route.originFor(origin) === cluster) sum += weight;
    }
    return sum;
  }

  /** Returns the clusters of all lines that the route may get. */
  clustersFor(holders: Holders, route: RouteSession): ReadonlySet<string | null> {
    const clusters = new Set<string | null>();
    for (const holder of LEAFS) {
      if (!hasHolder(holders, holder)) continue;
      for (const origin of this.#byOrigin[holder]!.keys()) clusters.add(route.originFor(origin));
    }
    return clusters.add(null).add(route.originOfRegions(this.#queue));
  }

  /** A leaf node may have moved here from an unreachable region. That region still lists its loop detection
   *  subject, and the leaf node would close the connection on seeing it. */
  #isReflected(owner: number): boolean {
    return (
      this.#isLoopSubject &&
      this.host.outbounds.some(({ id, awaySince }) => id === owner && awaySince !== NEVER)
    );
  }
}

/** Returns the holder of a row as the table of receivers knows it. */
export function holderOf(kind: InterestKind, origin: string): number {
  return kind === InterestKind.Route && origin !== "" ? ROUTED_LEAF : kind;
}

// Counts the subscribers of one pattern and queue group, by holder (kind of subscriber) and by leaf node
// cluster. The weight that is advertised to a peer is the sum over the holders whose interest it gets. The
// table in src/router/inter-server/receivers.ts lists them.

import { InterestKind } from "../../connection/session/kind.ts";
import { NEVER } from "../../lib/clock.ts";
import { COLUMNS, type Holders, hasHolder, RECEIVERS, ROUTED_LEAF } from "../inter-server/receivers.ts";
import type { RouteSession } from "../route/session.ts";
import type { RoutingCore } from "./receivers/core.ts";
import type { RoutedSums, RoutedWeights } from "./routed-weights.ts";

const STORED = Object.values(InterestKind);

/** The kinds of subscribers that are leaf nodes. Their interest has an *origin*, the leaf node's cluster. */
const LEAFS = [InterestKind.Spoke, InterestKind.Hub, ROUTED_LEAF];
const WITH_ORIGIN: Holders = COLUMNS.spoke | COLUMNS.hub | COLUMNS.routedLeaf;

/** For plain interest, counting may stop at this many leaf node clusters. A leaf node only needs to know
 *  whether a cluster other than its own has subscribers, both before and after a change. Three clusters
 *  always include one that is neither its own nor the one that changed. If there are routes, all clusters are
 *  counted, because routes get a line for each. */
const ENOUGH_ORIGINS = 3;

/** The origin that is advertised to routes for a leaf node without a cluster name; see
 *  RouteSession.originFor(). */
const NO_CLUSTER = "#";

export class SubscriberCount {
  /** The sum of the subscribers' weights, by kind of subscriber. */
  readonly #weights = new Float64Array(ROUTED_LEAF + 1);
  /** For each kind of subscriber, the weights by leaf node cluster, or null until a peer needs them.
   *  Thousands of leaf nodes may want one subject, and most peers need only the sum. The maps are replaced
   *  rather than cleared, because clearing a map this often would retain gigabytes until a full garbage
   *  collection. */
  readonly #byOrigin = Array.from(this.#weights, (): ReadonlyMap<string, number> | null => null);
  /** The weight of the queue members that are leaf nodes in importing accounts. */
  #importingLeafs = 0;
  /** The bit mask of the kinds of subscribers that count() found. Usually there is only one. */
  #present: Holders = 0;
  #node = 0;
  #queue = 0;
  #isLoopSubject = false;
  /** The id of the subscriber that is being removed and must not be counted, or 0 if there is none. */
  #leaving = 0;
  /** The sums that count() used for the routes, if any. They never include a row that is being removed. */
  #routed: RoutedSums | undefined;

  constructor(
    private readonly core: RoutingCore,
    private readonly routedWeights: RoutedWeights,
  ) {}

  /** Counts the subscribers of a node of the store, replacing the previous count. `queue` is 0 for plain
   *  subscriptions. The sums are valid until the store changes. */
  count(node: number, queue: number, isLoopSubject: boolean): void {
    const { store } = this.core;
    this.#node = node;
    this.#queue = queue;
    this.#isLoopSubject = isLoopSubject;
    this.#leaving = 0;
    this.#weights.fill(0);
    for (const holder of LEAFS) this.#byOrigin[holder] = null;
    this.#importingLeafs = 0;
    this.#present = 0;
    this.#routed = undefined;
    for (const kind of STORED) {
      const group = store.groupOf(node, queue, kind);
      if (group === 0) continue;
      this.#present |= 1 << kind;
      // Each client counts once, and so does a leaf node or an import's copy outside of queue groups.
      const isPlain = queue === 0 && (hasHolder(WITH_ORIGIN, kind) || kind === InterestKind.Import);
      if (kind === InterestKind.Client || isPlain) this.#weights[kind] = store.groupCount(group);
      else if (kind !== InterestKind.Route || !this.#takeSums(group)) {
        for (let row = store.groupFirstRow(group); row !== 0; row = store.nextRow(row))
          this.#add(kind, store.rowOwner(row), store.rowWeight(row));
      }
    }
  }

  #takeSums(group: number): boolean {
    this.#routed = this.routedWeights.of(group);
    if (this.#routed === undefined) return false;
    this.#present |= 1 << ROUTED_LEAF;
    this.#weights[InterestKind.Route] = this.#routed.clients;
    this.#weights[ROUTED_LEAF] = this.#routed.leafs;
    this.#byOrigin[ROUTED_LEAF] = this.#routed.byOrigin;
    return true;
  }

  /** Subtracts a row that is being removed, but is still in the store. Call it before reading any sum. */
  leaveOut(kind: InterestKind, owner: number, weight: number): void {
    if (kind === InterestKind.Route && this.#routed !== undefined) return;
    if (kind === InterestKind.Route || hasHolder(WITH_ORIGIN, kind)) this.#leaving = owner;
    this.#add(kind, owner, -weight);
  }

  #add(kind: InterestKind, owner: number, weight: number): void {
    if (kind === InterestKind.Gateway && this.#isReflected(owner)) return;
    const holder = kind === InterestKind.Route ? holderOf(kind, this.originOf(kind, owner)) : kind;
    this.#present |= 1 << holder;
    this.#weights[holder]! += weight;
    if (this.#isImportingLeaf(kind, owner)) this.#importingLeafs += weight;
  }

  /** Returns the weights of one kind of subscriber, by leaf node cluster. The kind must be in LEAFS and in
   *  #present. */
  #originsOf(holder: number): ReadonlyMap<string, number> {
    this.#byOrigin[holder] ??= this.#countOrigins(holder);
    return this.#byOrigin[holder];
  }

  #countOrigins(holder: number): Map<string, number> {
    const { store, routes } = this.core;
    const kind = holder === ROUTED_LEAF ? InterestKind.Route : (holder as InterestKind);
    const group = store.groupOf(this.#node, this.#queue, kind);
    const origins = new Map<string, number>();
    const isExact = this.#queue !== 0 || routes.ready.length > 0;
    for (let row = store.groupFirstRow(group); row !== 0; row = store.nextRow(row)) {
      if (!isExact && origins.size === ENOUGH_ORIGINS) break;
      const owner = store.rowOwner(row);
      const origin = this.originOf(kind, owner);
      if (owner !== this.#leaving && holderOf(kind, origin) === holder)
        origins.set(origin, (origins.get(origin) ?? 0) + store.rowWeight(row));
    }
    return origins;
  }

  /** Returns the cluster of the leaf nodes that own a row, or "" for other owners. */
  originOf(kind: InterestKind, owner: number): string {
    if (kind === InterestKind.Route) return this.core.routes.source(owner)?.origin ?? "";
    return hasHolder(WITH_ORIGIN, kind) ? (this.core.leaf(owner)?.originKey ?? "") : "";
  }

  /** Like originOf(), but a leaf node's queue member in an importing account counts as a leaf node too, so
   *  that other servers prefer clients to it. Its cluster is not named, because it also wants the messages
   *  that this cluster publishes in the exporting account. Source: nats-server 2.15, addShadowSub. */
  originForRoutes(kind: InterestKind, owner: number): string {
    return this.#isImportingLeaf(kind, owner) ? NO_CLUSTER : this.originOf(kind, owner);
  }

  #isImportingLeaf(kind: InterestKind, owner: number): boolean {
    return kind === InterestKind.Import && this.#queue !== 0 && this.core.leaf(owner) !== undefined;
  }

  sum(holders: Holders): number {
    let sum = 0;
    for (let rest = holders & this.#present, holder = 0; rest !== 0; rest >>= 1, holder++)
      if ((rest & 1) !== 0) sum += this.#weights[holder]!;
    return sum;
  }

  /** Returns the weight for a leaf node, without the interest of its own cluster `origin`. */
  sumForLeaf(holders: Holders, origin: string): number {
    let sum = this.sum(holders);
    if ((holders & this.#present & WITH_ORIGIN) === 0) return sum;
    for (const holder of LEAFS)
      if (hasHolder(holders & this.#present, holder)) sum -= this.#originsOf(holder).get(origin) ?? 0;
    return sum;
  }

  /** Returns the weights of the route's interest lines. A route gets one line for each cluster of leaf nodes,
   *  and one line without a cluster (null) for all other subscribers. */
  weightsForRoute(route: RouteSession): ReadonlyMap<string | null, number> {
    const holders = RECEIVERS.route.interest;
    const weights = new Map<string | null, number>();
    const add = (cluster: string | null, weight: number): void =>
      void weights.set(cluster, (weights.get(cluster) ?? 0) + weight);
    for (const holder of LEAFS) {
      if (!hasHolder(holders & this.#present, holder)) continue;
      for (const [origin, weight] of this.#originsOf(holder)) add(route.originFor(origin), weight);
    }
    if (this.#importingLeafs > 0) add(route.originFor(NO_CLUSTER), this.#importingLeafs);
    add(null, this.sum(holders & ~WITH_ORIGIN) - this.#importingLeafs);
    return weights;
  }

  /** Reports whether this owner's row must be ignored, because it is a disconnected region's interest in a
   *  loop detection subject. A leaf node may have moved here from that region, whose stale interest still
   *  includes the leaf node's own loop detection subject. If we sent that interest to the leaf node, it would
   *  report a loop and close the connection. */
  #isReflected(owner: number): boolean {
    return (
      this.#isLoopSubject &&
      this.core.outbounds.some(({ id, disconnectedAt }) => id === owner && disconnectedAt !== NEVER)
    );
  }
}

/** Returns the kind of subscriber to look up in the RECEIVERS table. Unlike the store, that table
 *  distinguishes the leaf nodes behind a route from the route's clients. */
export function holderOf(kind: InterestKind, origin: string): number {
  return kind === InterestKind.Route && origin !== "" ? ROUTED_LEAF : kind;
}

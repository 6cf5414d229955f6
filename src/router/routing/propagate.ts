// Adds interest to the store, removes it, and sends the changes to regions, routes and leaf nodes. It keeps
// no record of what each peer has received. Instead it derives what to send from the store before and after
// the change, and from the table in src/router/inter-server/receivers.ts, which says what interest each kind
// of peer gets.

import { MatchBudget, Payer } from "../../access/budgets/match-budget.ts";
import type { Interest, SharedInterest } from "../../connection/session/core.ts";
import { InterestKind } from "../../connection/session/kind.ts";
import { hashBytes, hashStart } from "../../lib/hash.ts";
import { PATTERN_BYTES_MAX } from "../../lib/limits.ts";
import { hasRoutingPrefix, isLoopSubject } from "../../protocol/subject/reserved.ts";
import { type Holders, hasHolder, interestForLeaf, RECEIVERS } from "../inter-server/receivers.ts";
import type { LeafSession } from "../leaf/session.ts";
import type { RouteSession } from "../route/session.ts";
import { IMPORTERS, SHADOWED } from "./imports/shadows.ts";
import type { RoutingCore } from "./receivers/core.ts";
import { affectsAccount } from "./receivers/shared-sets.ts";
import { RoutedWeights } from "./routed-weights.ts";
import { holderOf, SubscriberCount } from "./subscriber-count.ts";

const NO_PATTERN = new Uint8Array(0);
/** The kinds of interest that this server adds itself, for internal subscriptions, service imports and
 *  mappings. They are exempt from the limit on matching work. */
const CONFIGURED: Holders = (1 << InterestKind.Internal) | (1 << InterestKind.Service);

export class Propagator implements SharedInterest {
  /** A copy of the changed pattern, because its node may be removed with it. */
  #pattern = NO_PATTERN;
  #length = 0;
  #account = 0;
  #isLoopSubject = false;
  readonly #routedWeights: RoutedWeights;
  readonly #subscribers: SubscriberCount;
  /** How many rows each importer has in each group that has a match cost. */
  readonly #copyCounts = new Map<string, number>();
  readonly matchBudget: MatchBudget;

  constructor(private readonly core: RoutingCore) {
    this.#routedWeights = new RoutedWeights(core);
    this.#subscribers = new SubscriberCount(core, this.#routedWeights);
    this.matchBudget = new MatchBudget(core);
    core.store.onCharge = (account, payer, units) => this.matchBudget.charge(account, payer, units);
  }

  add(interest: Interest): number {
    return isTooLong(interest) ? 0 : this.#admit(this.core.store.add(interest), interest);
  }

  addOnce(interest: Interest): number {
    const row = isTooLong(interest) ? 0 : this.core.store.addOnce(interest);
    return row === 0 ? 0 : this.#admit(row, interest);
  }

  /** Charges for the matching work that a new row adds, advertises the row and returns it. If the account's
   *  budget for that work refuses the row, removes it and returns 0. */
  #admit(row: number, interest: Interest): number {
    const { store } = this.core;
    const group = store.rowGroup(row);
    const node = store.groupNode(group);
    const queueBytes = this.core.queues.length(interest.queue);
    const importer = this.#countCopy(row, group, node, 1);
    const payer = this.#payerOf(row, group, node);
    if (importer === null || store.charge(node, importer, queueBytes)) {
      if (payer === null || store.charge(node, payer, queueBytes)) {
        this.#added(row, group, interest);
        return row;
      }
      if (importer !== null) store.refund(node, importer, queueBytes);
    }
    this.#countCopy(row, group, node, -1);
    store.remove(row);
    return 0;
  }

  /** Returns who is charged for the matching work of a row that is in the store, or null if the row costs
   *  nothing. Every row of a remote region is charged to that region, so that no region pays for another.
   *  Other equal subscriptions are charged only once, however many there are. */
  #payerOf(row: number, group: number, node: number): number | null {
    const { store } = this.core;
    if (store.groupQueue(group) === 0 && !store.nodeWild(node)) return null;
    const holder = store.groupClass(group);
    if (holder === InterestKind.Gateway) return store.rowOwner(row);
    if (hasHolder(CONFIGURED, holder) || store.groupCount(group) > 1) return null;
    return hasHolder(IMPORTERS, holder) ? Payer.Importers : Payer.OwnRegion;
  }

  /** Counts a shadow row that was just added (`change` is 1) or is about to be removed (-1). Returns its
   *  importer as a payer if it has a cost and is that importer's only row in the group, or else null. */
  #countCopy(row: number, group: number, node: number, change: 1 | -1): number | null {
    const { store, traffic } = this.core;
    if (store.groupQueue(group) === 0 && !store.nodeWild(node)) return null;
    if (!hasHolder(IMPORTERS, store.groupClass(group))) return null;
    const payer = Payer.importer(traffic.shadows.importerOf(store.rowTag(row)));
    const key = `${group} ${payer}`;
    const count = (this.#copyCounts.get(key) ?? 0) + change;
    if (count > 0) this.#copyCounts.set(key, count);
    else this.#copyCounts.delete(key);
    return beginsOrEnds(count, change) ? payer : null;
  }

  receiveInterest(owner: number, room: number): number {
    const { batchReader } = this.core.store;
    return this.#isRegionsInterestSent(batchReader.account)
      ? 0
      : batchReader.receiveInterest(InterestKind.Gateway, owner, room);
  }

  /** Reports whether the interest of regions must be passed on in this account. Only leaf nodes receive that
   *  interest, so an account without leaf nodes just stores it. */
  #isRegionsInterestSent(account: number): boolean {
    return this.core.leafsOf(account).size > 0;
  }

  #added(row: number, group: number, interest: Interest): void {
    const { account, buf, from, to, queue, holder, owner, weight } = interest;
    const { store } = this.core;
    if (queue !== 0) this.core.queues.hold(queue);
    if (holder === InterestKind.Route) this.#routedWeights.added(row);
    this.#invalidate(account, group, buf, from, to);
    this.core.clashes.interestAdded(account, row, buf, from, to);
    if (holder === InterestKind.Gateway && !this.#isRegionsInterestSent(account)) return;
    if (this.#isAlone(group, account, holder)) this.#sendToGateways(true, account, buf, from, to, queue);
    // Peers need no update if a client adds a plain subscription to a pattern that already has one.
    else if (queue !== 0 || holder !== InterestKind.Client || store.first) {
      this.#copy(store.groupNode(group));
      this.#changed(group, holder, owner, weight, false);
    }
    if (!hasHolder(SHADOWED, holder)) return;
    const { traffic } = this.core;
    const streams = traffic.streamsOf(account);
    if (streams !== undefined) traffic.shadows.added(row, streams, interest);
  }

  remove(row: number, isSilent = false): void {
    const { store } = this.core;
    const group = store.rowGroup(row);
    const holder = store.groupClass(group) as InterestKind;
    const node = store.groupNode(group);
    const account = store.nodeAccount(node);
    const queue = store.groupQueue(group);
    this.#routedWeights.changed(row, -store.rowWeight(row));
    this.core.traffic.shadows.removed(account, row, isSilent);
    this.#copy(node);
    this.#invalidate(account, group, this.#pattern, 0, this.#length);
    if (this.#isAlone(group, account, holder)) {
      this.#sendToGateways(false, account, this.#pattern, 0, this.#length, queue);
    } else if (
      store.groupCount(group) === 1 ||
      (!isSilent && (holder !== InterestKind.Client || queue !== 0))
    ) {
      this.#changed(group, holder, store.rowOwner(row), -store.rowWeight(row), true);
    }
    const importer = this.#countCopy(row, group, node, -1);
    if (importer !== null) store.refund(node, importer, this.core.queues.length(queue));
    const payer = this.#payerOf(row, group, node);
    if (payer !== null) store.refund(node, payer, this.core.queues.length(queue));
    store.remove(row);
    if (queue !== 0) this.core.queues.release(queue);
  }

  /** Invalidates the cached results that the group's pattern, buf[from, to), may affect. */
  #invalidate(account: number, group: number, buf: Uint8Array, from: number, to: number): void {
    const { store, generations, seed } = this.core;
    if (affectsAccount(store, group, buf, from, to)) return generations.bump(account);
    const hash = hashBytes(hashStart(seed, account), buf, from, to);
    generations.bumpSubject(generations.counterOf(account, hash, buf, from, to));
  }

  /** True if the pattern has exactly one subscription, and only gateways receive its interest. Subscribers
   *  then need not be counted. On a server without routes and leaf nodes, this is the most common case. */
  #isAlone(group: number, account: number, holder: InterestKind): boolean {
    const { store } = this.core;
    return (
      hasHolder(RECEIVERS.region.interest, holder) &&
      store.groupCount(group) === 1 &&
      store.nextGroup(group) === 0 &&
      store.nodeFirstGroup(store.groupNode(group)) === group &&
      this.core.routes.ready.length === 0 &&
      this.core.leafsOf(account).size === 0
    );
  }

  changeWeight(row: number, weight: number): void {
    const { store } = this.core;
    const before = store.rowWeight(row);
    if (before === weight) return;
    const group = store.rowGroup(row);
    store.setRowWeight(row, weight);
    this.#routedWeights.changed(row, store.rowWeight(row) - before);
    this.core.traffic.shadows.weightChanged(row, weight);
    const node = store.groupNode(group);
    this.#copy(node);
    this.#invalidate(store.nodeAccount(node), group, this.#pattern, 0, this.#length);
    this.#changed(
      group,
      store.groupClass(group) as InterestKind,
      store.rowOwner(row),
      weight - before,
      false,
    );
  }

  /** Returns the weight to advertise to a leaf node for a pattern and queue group, or 0 if there is no
   *  interest. */
  weightFor(session: LeafSession, node: number, queue: number): number {
    this.#copy(node);
    if (this.#isRoutedReply()) return 0;
    this.#subscribers.count(node, queue, this.#isLoopSubject);
    return this.#subscribers.sumForLeaf(this.#holdersForLeaf(session), session.originKey);
  }

  /** Calls `advertise` for each interest line that a route gets for a pattern and queue group. `origin` is a
   *  leaf node cluster, or null for clients. */
  advertiseToRoute(
    session: RouteSession,
    node: number,
    queue: number,
    advertise: (origin: string | null, weight: number) => void,
  ): void {
    this.#copy(node);
    if (this.#isRoutedReply()) return;
    this.#subscribers.count(node, queue, this.#isLoopSubject);
    for (const [cluster, weight] of this.#subscribers.weightsForRoute(session))
      if (weight > 0) advertise(cluster, weight);
  }

  /** Sends a change of one row's weight to the peers that get its interest. Call #copy() first. `leaving`
   *  means that the row is being removed, but is still in the store. */
  #changed(group: number, kind: InterestKind, owner: number, change: number, leaving: boolean): void {
    const { store } = this.core;
    const subscribers = this.#subscribers;
    const isForRegions = hasHolder(RECEIVERS.region.interest, kind);
    const isForRoutes = hasHolder(RECEIVERS.route.interest, kind);
    if (!isForRegions && !isForRoutes && this.core.leafsOf(this.#account).size === 0) return;
    const queue = store.groupQueue(group);
    subscribers.count(store.groupNode(group), queue, this.#isLoopSubject);
    if (leaving) subscribers.leaveOut(kind, owner, -change);
    const weight = subscribers.sum(RECEIVERS.region.interest);
    if (isForRegions && beginsOrEnds(weight, change))
      this.#sendToGateways(weight > 0, this.#account, this.#pattern, 0, this.#length, queue);
    if (this.#isRoutedReply()) return;
    const origin = subscribers.originOf(kind, owner);
    if (isForRoutes) this.#sendToRoutes(queue, subscribers.originForRoutes(kind, owner), change);
    this.#sendToLeafs(queue, holderOf(kind, origin), origin, change);
  }

  #sendToGateways(
    added: boolean,
    account: number,
    buf: Uint8Array,
    from: number,
    to: number,
    queue: number,
  ): void {
    if (hasRoutingPrefix(buf, from, to)) return;
    for (const session of this.core.inbounds) session.interestChanged(added, account, buf, from, to, queue);
  }

  #sendToRoutes(queue: number, origin: string, change: number): void {
    for (const session of this.core.routes.ready) {
      const cluster = origin === "" ? null : session.originFor(origin);
      const weight = this.#subscribers.weightsForRoute(session).get(cluster) ?? 0;
      const didExist = weight - change > 0;
      if (queue !== 0 || beginsOrEnds(weight, change))
        session.interestChanged(this.#account, this.#pattern, this.#length, queue, cluster, didExist, weight);
    }
  }

  #sendToLeafs(queue: number, holder: number, origin: string, change: number): void {
    for (const session of this.core.leafsFor(this.#account, holder)) {
      const holders = this.#holdersForLeaf(session);
      if (!hasHolder(holders, holder) || origin === session.originKey) continue;
      const weight = this.#subscribers.sumForLeaf(holders, session.originKey);
      if (queue !== 0 || beginsOrEnds(weight, change))
        session.interestChanged(this.#pattern, 0, this.#length, queue, weight);
    }
  }

  #holdersForLeaf({ peer }: LeafSession): Holders {
    return interestForLeaf(peer.isSpoke, peer.isolated, this.#isLoopSubject);
  }

  /** True if the current pattern is for replies with a routing prefix. Leaf nodes get such interest
   *  separately, so it is not passed on here. */
  #isRoutedReply(): boolean {
    return this.core.hasGateways && hasRoutingPrefix(this.#pattern, 0, this.#length);
  }

  #copy(node: number): void {
    const { store } = this.core;
    this.#account = store.nodeAccount(node);
    this.#length = store.subjectLength(node);
    if (this.#pattern.length < this.#length) this.#pattern = new Uint8Array(this.#length * 2);
    store.copySubject(node, this.#pattern, 0);
    this.#isLoopSubject = isLoopSubject(this.#pattern, 0, this.#length);
  }
}

/** Sessions check the patterns that peers send, but an import can translate a valid pattern into a longer
 *  one. */
function isTooLong({ from, to }: Interest): boolean {
  return to - from > PATTERN_BYTES_MAX;
}

/** Whether a change that led to this weight added the first subscriber or removed the last one. */
function beginsOrEnds(weight: number, change: number): boolean {
  return weight > 0 !== weight - change > 0;
}

// Sends changes of interest to gateways, routes and leaf nodes. It keeps no record of what a peer has
// received: that follows from the interest store and from the table in `#isSentTo`, before and after the
// change.

import { NEVER } from "../lib/clock.ts";
import { hashBytes, hashStart } from "../lib/hash.ts";
import { isLoopSubject, isMappedSpace } from "../protocol/subject/reserved.ts";
import type { Interest, SharedInterest } from "../sessions/common/core.ts";
import { InterestKind, SENT_TO_GATEWAYS, sentToRoutes } from "../sessions/common/kind.ts";
import type { LeafSession } from "../sessions/leaf/session.ts";
import type { RouteSession } from "../sessions/route/session.ts";
import { crossesBridge } from "./bridge.ts";
import type { RoutingHost } from "./host.ts";

/** Holders whose interest may count in another account too, by a stream import. */
const SHADOWED: number = (1 << InterestKind.Client) | (1 << InterestKind.Spoke) | (1 << InterestKind.Hub);

const HOLDERS = Object.values(InterestKind);

const NO_PATTERN = new Uint8Array(0);

export class Propagator implements SharedInterest {
  /** A copy of the changed pattern, because its node may be removed with it. */
  #pattern = NO_PATTERN;
  #length = 0;
  #account = 0;
  /** Number of members of the pattern and queue: clients (here and in other accounts), gateways, spokes,
   *  hubs, and other servers of the cluster. The last three are also counted by origin, which is "" for
   *  clients of other servers. */
  #clients = 0;
  #gateways = 0;
  #spokes = 0;
  #hubs = 0;
  #routed = 0;
  /** Members that only leaf nodes receive, and those that only spokes receive. */
  #services = 0;
  #hubImports = 0;
  readonly #spokesOf = new Map<string, number>();
  readonly #hubsOf = new Map<string, number>();
  readonly #routedOf = new Map<string, number>();

  constructor(private readonly host: RoutingHost) {}

  add(interest: Interest): number {
    const row = this.host.store.add(interest);
    this.#added(row, interest);
    return row;
  }

  addOnce(interest: Interest): number {
    const row = this.host.store.addOnce(interest);
    if (row !== 0) this.#added(row, interest);
    return row;
  }

  receiveInterest(owner: number, room: number): number {
    const { batchReader } = this.host.store;
    return this.#isRegionsInterestSent(batchReader.account)
      ? 0
      : batchReader.receiveInterest(InterestKind.Gateway, owner, room);
  }

  /** Interest of regions is sent to leaf nodes only, and by a bridge to the other servers of the cluster. */
  #isRegionsInterestSent(account: number): boolean {
    return this.host.leafsOf(account).length > 0 || this.host.routes.isActiveBridge;
  }

  #added(row: number, interest: Interest): void {
    const { account, buf, from, to, queue, holder, owner, weight } = interest;
    const { store } = this.host;
    if (queue !== 0) this.host.queues.hold(queue);
    const group = store.rowGroup(row);
    this.#invalidate(account, store.groupNode(group), buf, from, to);
    if (holder === InterestKind.Gateway && !this.#isRegionsInterestSent(account)) return;
    if (this.#isAlone(group, account, holder)) this.#sendToGateways(true, account, buf, from, to, queue);
    // One more plain subscription of a client changes nothing for any peer.
    else if (queue !== 0 || holder !== InterestKind.Client || store.first) {
      this.#copy(store.groupNode(group));
      this.#changed(group, holder, owner, weight, false);
    }
    if ((SHADOWED & (1 << holder)) === 0) return;
    const { traffic } = this.host;
    const streams = traffic.streamsOf(account);
    if (streams !== undefined) traffic.shadows.added(row, streams, interest);
  }

  remove(row: number): void {
    const { store } = this.host;
    const group = store.rowGroup(row);
    const holder = store.groupClass(group) as InterestKind;
    const node = store.groupNode(group);
    const account = store.nodeAccount(node);
    const queue = store.groupQueue(group);
    this.host.traffic.shadows.removed(row);
    this.#copy(node);
    this.#invalidate(account, node, this.#pattern, 0, this.#length);
    if (this.#isAlone(group, account, holder)) {
      this.#sendToGateways(false, account, this.#pattern, 0, this.#length, queue);
    } else if (holder !== InterestKind.Client || queue !== 0 || store.groupCount(group) === 1) {
      this.#changed(group, holder, store.rowOwner(row), -store.rowWeight(row), true);
    }
    store.remove(row);
    if (queue !== 0) this.host.queues.release(queue);
  }

  /** Invalidates cached results for the pattern buf[from, to) of the node. A literal pattern affects its own
   *  subject only. */
  #invalidate(account: number, node: number, buf: Uint8Array, from: number, to: number): void {
    const { store, generations, seed } = this.host;
    if (store.nodeWild(node)) generations.bump(account);
    else generations.bumpSubject(hashBytes(hashStart(seed, account), buf, from, to));
  }

  /** True if the pattern has only this row and only gateways receive it. Without routes and leaf nodes, most
   *  changes are like this, and need no counting. */
  #isAlone(group: number, account: number, holder: InterestKind): boolean {
    const { store } = this.host;
    return (
      (SENT_TO_GATEWAYS & (1 << holder)) !== 0 &&
      store.groupCount(group) === 1 &&
      store.nextGroup(group) === 0 &&
      store.nodeFirstGroup(store.groupNode(group)) === group &&
      this.host.routes.ready.length === 0 &&
      this.host.leafsOf(account).length === 0
    );
  }

  changeWeight(row: number, weight: number): void {
    const { store } = this.host;
    const before = store.rowWeight(row);
    if (before === weight) return;
    const group = store.rowGroup(row);
    store.setRowWeight(row, weight);
    this.host.traffic.shadows.weightChanged(row, weight);
    const node = store.groupNode(group);
    this.#copy(node);
    this.#invalidate(store.nodeAccount(node), node, this.#pattern, 0, this.#length);
    this.#changed(
      group,
      store.groupClass(group) as InterestKind,
      store.rowOwner(row),
      weight - before,
      false,
    );
  }

  /** Returns how many members of a pattern and queue this connection receives. */
  weightFor(session: LeafSession, node: number, queue: number): number {
    this.#copy(node);
    this.#countMembers(node, queue);
    return this.#visibleTo(session);
  }

  /** Calls `tell` with each part of the interest of a pattern and queue that another server of the cluster
   *  receives. `origin` is the cluster of leaf nodes, null for clients. */
  tellRoute(
    session: RouteSession,
    node: number,
    queue: number,
    tell: (origin: string | null, weight: number) => void,
  ): void {
    this.#copy(node);
    if (this.#isRoutedReply()) return;
    this.#countMembers(node, queue);
    const leafs = [...this.#spokesOf.keys(), ...this.#hubsOf.keys()];
    const origins = new Set(leafs.map((origin) => session.originFor(origin)));
    for (const origin of origins.add(null).add(session.originOfRegions(queue))) {
      const weight = this.#sentTo(session, queue, origin);
      if (weight > 0) tell(origin, weight);
    }
  }

  /** The weight behind one group changed by `change`; its pattern is copied. A row that is `leaving` is still
   *  in the store. */
  #changed(group: number, holder: InterestKind, owner: number, change: number, leaving: boolean): void {
    const { host } = this;
    const node = host.store.groupNode(group);
    const account = host.store.nodeAccount(node);
    const leafs = host.leafsOf(account);
    const countsForGateways = (SENT_TO_GATEWAYS & (1 << holder)) !== 0;
    const isForRoutes = this.#isSentToRoutes(holder);
    if (leafs.length === 0 && !countsForGateways && !isForRoutes) return;
    const queue = host.store.groupQueue(group);
    this.#countMembers(node, queue);
    if (leaving) this.#count(holder, owner, change);
    const now = this.#clients + this.#spokes + this.#hubs + this.#routed;
    if (countsForGateways && now > 0 !== now - change > 0) {
      this.#sendToGateways(now > 0, account, this.#pattern, 0, this.#length, queue);
    }
    if (this.#isRoutedReply()) return;
    const origin = this.#originOf(owner);
    if (isForRoutes) {
      for (const session of host.routes.ready)
        this.#sendToRoute(session, account, queue, holder, origin, change);
    }
    for (const session of leafs) this.#sendToLeaf(session, queue, holder, origin, change);
  }

  #sendToGateways(
    added: boolean,
    account: number,
    buf: Uint8Array,
    from: number,
    to: number,
    queue: number,
  ): void {
    if (isMappedSpace(buf, from, to)) return;
    for (const session of this.host.inbounds) session.interestChanged(added, account, buf, from, to, queue);
  }

  #sendToRoute(
    session: RouteSession,
    account: number,
    queue: number,
    holder: InterestKind,
    origin: string,
    change: number,
  ): void {
    const isLeaf = holder === InterestKind.Spoke || holder === InterestKind.Hub;
    let as = isLeaf ? session.originFor(origin) : null;
    if (holder === InterestKind.Gateway) as = session.originOfRegions(queue);
    const now = this.#sentTo(session, queue, as);
    if (queue === 0 && now > 0 === now - change > 0) return;
    session.interestChanged(account, this.#pattern, this.#length, queue, as, now);
  }

  /** Whether the other servers of the cluster receive this holder's interest in the pattern. */
  #isSentToRoutes(holder: InterestKind): boolean {
    const { host } = this;
    if ((sentToRoutes(host.routes.isActiveBridge) & (1 << holder)) === 0) return false;
    if (holder !== InterestKind.Gateway) return true;
    return crossesBridge(host, this.#account, this.#pattern, 0, this.#length);
  }

  /** Returns how many members the other server receives as interest of this cluster of leaf nodes; null: of
   *  clients. */
  #sentTo(session: RouteSession, queue: number, as: string | null): number {
    let sum = as === null ? this.#clients : 0;
    const hasRegions = this.#gateways > 0 && session.originOfRegions(queue) === as;
    if (hasRegions && this.#isSentToRoutes(InterestKind.Gateway)) sum += this.#gateways;
    for (const origins of [this.#spokesOf, this.#hubsOf])
      for (const [origin, weight] of origins) if (session.originFor(origin) === as) sum += weight;
    return sum;
  }

  #sendToLeaf(
    session: LeafSession,
    queue: number,
    holder: InterestKind,
    origin: string,
    change: number,
  ): void {
    if (!this.#isSentTo(session, holder, origin)) return;
    const now = this.#visibleTo(session);
    const before = now - change;
    if (queue === 0 && now > 0 === before > 0) return;
    session.interestChanged(this.#pattern, 0, this.#length, queue, now);
  }

  /** The table of which interest is sent to which leaf node, by holder and origin. */
  #isSentTo(session: LeafSession, holder: InterestKind, origin: string): boolean {
    switch (holder) {
      case InterestKind.Client:
        return true;
      case InterestKind.Gateway:
      case InterestKind.Import:
      case InterestKind.Internal:
      case InterestKind.Service:
        return true;
      case InterestKind.HubImport:
        return session.isHub;
      case InterestKind.Route:
        return origin === "" || (origin !== session.originKey && !session.isolated);
      case InterestKind.Spoke:
        return origin !== session.originKey && !session.isolated;
      default:
        return origin !== session.originKey && this.#getsHubInterest(session);
    }
  }

  /** Spokes receive the interest of hubs. A hub receives only the loop detection subjects of other hubs. */
  #getsHubInterest(session: LeafSession): boolean {
    return session.isHub || (!session.isolated && isLoopSubject(this.#pattern, 0, this.#length));
  }

  #visibleTo(session: LeafSession): number {
    if (this.#isRoutedReply()) return 0;
    let sum = this.#clients + this.#gateways + this.#services;
    const { originKey } = session;
    if (session.isHub) sum += this.#hubImports;
    // Isolated leaf nodes get the interest of clients only.
    if (session.isolated) sum += this.#routedOf.get("") ?? 0;
    else {
      sum += this.#routed - (this.#routedOf.get(originKey) ?? 0);
      sum += this.#spokes - (this.#spokesOf.get(originKey) ?? 0);
    }
    if (this.#getsHubInterest(session)) sum += this.#hubs - (this.#hubsOf.get(originKey) ?? 0);
    return sum;
  }

  /** Interest in routed replies is sent to leaf nodes separately. */
  #isRoutedReply(): boolean {
    return this.host.hasGateways && isMappedSpace(this.#pattern, 0, this.#length);
  }

  #countMembers(node: number, queue: number): void {
    const { store } = this.host;
    this.#clients = this.#gateways = this.#spokes = this.#hubs = this.#services = this.#hubImports = 0;
    this.#routed = 0;
    if (this.#routedOf.size > 0) this.#routedOf.clear();
    if (this.#spokesOf.size > 0) this.#spokesOf.clear();
    if (this.#hubsOf.size > 0) this.#hubsOf.clear();
    for (const holder of HOLDERS) {
      const group = store.groupOf(node, queue, holder);
      if (group === 0) continue;
      if (holder === InterestKind.Client) this.#clients += store.groupCount(group);
      else if (holder === InterestKind.Gateway) this.#gateways = this.#countRegions(group);
      else {
        for (let row = store.groupFirstRow(group); row !== 0; row = store.nextRow(row)) {
          this.#count(holder, store.rowOwner(row), store.rowWeight(row));
        }
      }
    }
  }

  #countRegions(group: number): number {
    const { store, choices } = this.host;
    let count = store.groupCount(group);
    if (!choices.has(this.#account) && !isLoopSubject(this.#pattern, 0, this.#length)) return count;
    for (let row = store.groupFirstRow(group); row !== 0; row = store.nextRow(row))
      if (this.#isReturned(store.rowOwner(row))) count--;
    return count;
  }

  /** Whether this region has the interest from the leaf nodes here, which must not get it back: it is the
   *  other appliance of a hand-over, or the pattern is a loop detection subject, which would close a
   *  connection. A leaf node may have come here from a region whose connection is away, or we to the hub of a
   *  region. That region still has the subject of the leaf node or hub. */
  #isReturned(owner: number): boolean {
    const region = this.host.outbounds.find(({ id }) => id === owner);
    if (region === undefined) return false;
    if (region.serverName === this.host.choices.get(this.#account)?.partner) return true;
    if (!isLoopSubject(this.#pattern, 0, this.#length)) return false;
    return region.awaySince !== NEVER || this.host.now() < region.hadOurHubUntil;
  }

  #count(holder: InterestKind, owner: number, weight: number): void {
    if (
      holder === InterestKind.Client ||
      holder === InterestKind.Import ||
      holder === InterestKind.Internal
    ) {
      this.#clients += weight;
    } else if (holder === InterestKind.Service) this.#services += weight;
    else if (holder === InterestKind.HubImport) this.#hubImports += weight;
    else if (holder === InterestKind.Gateway) this.#gateways += this.#isReturned(owner) ? 0 : weight;
    else {
      let origins = this.#hubsOf;
      if (holder === InterestKind.Spoke) {
        this.#spokes += weight;
        origins = this.#spokesOf;
      } else if (holder === InterestKind.Route) {
        this.#routed += weight;
        origins = this.#routedOf;
      } else this.#hubs += weight;
      const origin = this.#originOf(owner);
      origins.set(origin, (origins.get(origin) ?? 0) + weight);
    }
  }

  #originOf(owner: number): string {
    return this.host.leaf(owner)?.originKey ?? this.host.routes.source(owner)?.origin ?? "";
  }

  #copy(node: number): void {
    const { store } = this.host;
    this.#account = store.nodeAccount(node);
    this.#length = store.subjectLength(node);
    if (this.#pattern.length < this.#length) this.#pattern = new Uint8Array(this.#length * 2);
    store.copySubject(node, this.#pattern, 0);
  }
}

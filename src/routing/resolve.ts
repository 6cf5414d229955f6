// Finds the receivers of a subject in an account, for one kind of source. The results are cached. Only this
// file decides who gets messages from whom: a message from a gateway never goes to another gateway, and one
// from another server of the cluster only to clients and leaf nodes of this server, and through a bridge to
// regions. A leaf node's message has the same receivers as a client's, except those of its own origin, which
// are skipped on delivery.

import { MatchList } from "../interest/store.ts";
import { bytesOf, rangeEquals, textOf } from "../lib/bytes.ts";
import type { Frame } from "../protocol/frame.ts";
import { isAnsweredInAccount, isSystemSubject } from "../protocol/subject/reserved.ts";
import type { ClientSession } from "../sessions/client/session.ts";
import type { Subscription } from "../sessions/client/subscriptions.ts";
import { InterestKind, Kind, SENT_TO_GATEWAYS, Source } from "../sessions/common/kind.ts";
import type { Session } from "../sessions/common/session.ts";
import type { GatewayOutbound } from "../sessions/gateway/outbound.ts";
import type { OutboundAccount } from "../sessions/gateway/outbound-account.ts";
import type { LeafSession } from "../sessions/leaf/session.ts";
import type { RouteSession } from "../sessions/route/session.ts";
import { crossesBridge } from "./bridge.ts";
import type { RoutingHost } from "./host.ts";
import { isListed, longListOf } from "./queue-list.ts";
import { SharedSets } from "./shared-sets.ts";
import { RESPONSES_TAG } from "./system-subscriptions.ts";
import {
  type GatewayTarget,
  ImportTargets,
  type LeafTarget,
  type QueueTarget,
  type RouteTarget,
  type ServerMember,
  TargetSet,
} from "./targets.ts";

const DOLLAR = 0x24;
const NO_NAMES = new Uint8Array(0);

/** The state while one subject is resolved. */
interface Work {
  readonly account: number;
  readonly set: TargetSet;
  readonly groups: Map<number, QueueTarget>;
  readonly leafs: Map<number, LeafTarget | null>;
  readonly routes: Map<RouteSession, RouteTarget>;
  /** Gateways with plain interest, and the groups of each gateway, by session id. */
  readonly wanted: Set<number>;
  readonly remote: Map<number, Set<number>>;
  readonly source: Source;
  readonly buf: Uint8Array;
  readonly from: number;
  readonly to: number;
  /** Sessions of the same origin as this one are not members of any group. */
  readonly except: Session | null;
}

export class Resolver {
  readonly #matched = new MatchList();
  readonly #shared: SharedSets;
  /** True if the result depends on the subject itself, not only on the interest that it matches. */
  #dependsOnSubject = false;

  constructor(private readonly host: RoutingHost) {
    this.#shared = new SharedSets(host.generations);
  }

  /** `except` and connections of its origin are excluded from all queue groups. */
  resolve(
    account: number,
    source: Source,
    buf: Uint8Array,
    from: number,
    to: number,
    except: Session | null = null,
  ): TargetSet {
    this.host.store.match(account, buf, from, to, this.#matched);
    // Subjects of servers are checked by name.
    const mayShare = except === null && buf[from] !== DOLLAR;
    const known = mayShare ? this.#shared.find(account, source, this.#matched) : undefined;
    if (known !== undefined) return known;
    this.#dependsOnSubject = false;
    const set = this.#compile(account, source, buf, from, to, except);
    if (mayShare && !this.#dependsOnSubject && set.imports === null)
      this.#shared.put(account, source, this.#matched, set);
    return set;
  }

  /** @hot Returns the cached set of another subject that matches the same interest; undefined if the subject
   *  must be resolved itself. Not for subjects that may be reserved for servers. */
  shared(account: number, source: Source, buf: Uint8Array, from: number, to: number): TargetSet | undefined {
    this.host.store.match(account, buf, from, to, this.#matched);
    return this.#shared.find(account, source, this.#matched);
  }

  /** Returns the gateways that get the frame's message from this session. These are the gateways of the
   *  set, unless all members of a group on this side are the source or share its origin: then the remote
   *  cluster that serves this group is included. A leaf node's message is only for groups that the frame
   *  names. */
  gatewaysFor(frame: Frame, set: TargetSet, from: ClientSession | LeafSession): readonly GatewayTarget[] {
    const { queues, gateways, imports } = set;
    if (queues.length === 0 || (from.kind === Kind.Client && from.echo)) return gateways;
    const listed = from.kind === Kind.Leaf;
    const long = listed ? longListOf(frame) : null;
    const isOnlyOwn = (queue: QueueTarget): boolean => {
      const { name, members, routes, leafs } = queue;
      if (imports?.groups.has(queue) === true) return false;
      return (
        (!listed || isListed(frame, name, 0, name.length, long)) &&
        routes.length === 0 &&
        members.every(({ session }) => session === from) &&
        leafs.every((member) => isFrom(member, from))
      );
    };
    if (!queues.some(isOnlyOwn)) return gateways;
    const { account, buf, subjectFrom, subjectTo } = frame;
    return this.resolve(account, Source.Local, buf, subjectFrom, subjectTo, from).gateways;
  }

  /** Builds the set from the matched interest. */
  #compile(
    account: number,
    source: Source,
    buf: Uint8Array,
    from: number,
    to: number,
    except: Session | null,
  ): TargetSet {
    const set = new TargetSet();
    const work: Work = {
      account,
      set,
      groups: new Map(),
      leafs: new Map(),
      routes: new Map(),
      wanted: new Set(),
      remote: new Map(),
      source,
      buf,
      from,
      to,
      except,
    };
    for (let i = 0; i < this.#matched.length; i++) this.#addRows(this.#matched.ids[i]!, work);
    set.queues.push(...work.groups.values());
    for (const target of work.leafs.values()) if (target !== null) set.leafs.push(target);
    set.routes.push(...work.routes.values());
    const mayLeave = source !== Source.Gateway && (source !== Source.Route || this.#reachesRegions(work));
    if (mayLeave) this.#addGateways(account, work);
    if (isSystemSubject(buf, from, to)) this.#addSystemServices(account, work);
    return set;
  }

  /** Whether regions get the message if another server of this cluster sent it. */
  #reachesRegions({ account, buf, from, to }: Work): boolean {
    return this.host.routes.isActiveBridge && crossesBridge(this.host, account, buf, from, to);
  }

  /** Adds internal handlers for requests of local clients and leaf nodes. Other servers do not receive
   *  interest in these. */
  #addSystemServices(account: number, { set, source, buf, from, to }: Work): void {
    if (source !== Source.Local) return;
    const { system } = this.host;
    for (const handler of system.localOnly(account, buf, from, to)) importsOf(set).handlers.push(handler);
    const service = system.service(account, buf, from, to);
    if (service === undefined) return;
    importsOf(set).services.push({ service, subject: service.subjectOf(buf, from, to) });
  }

  /** Adds the rows of one group to the set. */
  #addRows(group: number, work: Work): void {
    const { store } = this.host;
    const queue = store.groupQueue(group);
    const holder = store.groupClass(group);
    if (queue === 0 && (SENT_TO_GATEWAYS & (1 << holder)) !== 0) work.set.isTold = true;
    for (let row = store.groupFirstRow(group); row !== 0; row = store.nextRow(row)) {
      if (holder === InterestKind.Client) this.#addClient(work, store.rowTag(row), queue);
      else if (holder === InterestKind.Route)
        this.#addRoute(work, store.rowOwner(row), queue, store.rowWeight(row));
      else if (holder > InterestKind.Hub) this.#addImport(work, holder, row, queue);
      else if (holder !== InterestKind.Gateway)
        this.#addLeaf(work, store.rowOwner(row), queue, store.rowWeight(row));
      else if (queue === 0) work.wanted.add(store.rowOwner(row));
      else upsert(work.remote, store.rowOwner(row), () => new Set()).add(queue);
    }
  }

  #addClient(work: Work, id: number, queue: number): void {
    const subscription: Subscription | undefined = this.host.subscriptions.get(id);
    if (subscription === undefined || !this.#mayReceive(subscription.session, queue, work)) return;
    if (queue === 0) work.set.plain.push(subscription);
    else if (subscription.session !== work.except) this.#groupOf(work, queue).members.push(subscription);
  }

  #addLeaf(work: Work, id: number, queue: number, weight: number): void {
    const target = upsert(work.leafs, id, () => this.#leafTarget(work, id));
    if (target === null) return;
    if (queue === 0) target.plain = true;
    else if (!isOfOrigin(target.session, work.except))
      this.#addLeafToGroup(work, work, target, queue, weight);
  }

  /** Adds another server of this cluster. Messages make one hop between them. */
  #addRoute(work: Work, owner: number, queue: number, weight: number): void {
    const { routes } = this.host;
    const source = work.source === Source.Route ? undefined : routes.source(owner);
    if (source === undefined || source.session.closing !== null) return;
    if (work.source === Source.Gateway && routes.isActiveBridge && !this.#reachesRegions(work)) return;
    const { session, origin } = source;
    if (!session.out.isOpen) {
      this.#dependsOnSubject = true;
      if (!session.out.allows(work.buf, work.from, work.to)) return;
    }
    const target = upsert(work.routes, session, () => {
      const account = session.share.fieldOf(work.account);
      const { sent } = routes.flowsOf(work.account);
      return { session, account, sent, origins: [], chosenBy: NO_NAMES, chosenBytes: 0 };
    });
    if (queue === 0) target.origins.push(origin);
    else if (origin === "") this.#groupOf(work, queue).routes.push({ target, weight, origin });
    else if (origin !== work.except?.originKey)
      this.#groupOf(work, queue).leafs.push({ target, weight, origin });
  }

  /** `there` is the message as the leaf node would get it. */
  #addLeafToGroup(
    work: Work,
    { buf, from, to }: Work,
    target: LeafTarget,
    queue: number,
    weight: number,
  ): void {
    // The connection of the leaf node is away.
    if (weight === 0) return;
    const { groups } = target.session;
    if (!groups.isOpen) this.#dependsOnSubject = true;
    if (groups.deniesGroup(buf, from, to, this.host.queues.bytes(queue))) return;
    this.#groupOf(work, queue).leafs.push({ target, weight, origin: target.session.originKey });
  }

  /** A client may subscribe to a wildcard that includes subjects it may not receive. A client that is closing
   *  gets nothing, although its rows are removed later. */
  #mayReceive({ out, closing }: ClientSession, queue: number, { buf, from, to }: Work): boolean {
    if (closing !== null) return false;
    if (out.isOpen) return true;
    this.#dependsOnSubject = true;
    return out.allowsMessage(buf, from, to, queue === 0 ? null : this.host.queues.bytes(queue));
  }

  /** Adds a row of an import or internal subscription. */
  #addImport(work: Work, holder: number, row: number, queue: number): void {
    const { store, traffic } = this.host;
    const tag = store.rowTag(row);
    if (holder === InterestKind.Internal) this.#addInternal(work.set, tag);
    else if (holder !== InterestKind.Service) this.#addImported(work, tag, queue, store.rowWeight(row));
    else {
      const service = traffic.service(tag);
      // Requests are imported by the server at which they are published, so messages of gateways and routes
      // have been imported.
      const isImported = work.source === Source.Gateway || work.source === Source.Route;
      if (service === undefined || isImported) return;
      const isForSystem = this.host.isSystem(service.exporter);
      if (isForSystem && isAnsweredInAccount(work.buf, work.from, work.to)) return;
      const subject = service.subjectOf(work.buf, work.from, work.to);
      importsOf(work.set).services.push({ service, subject });
    }
  }

  #addInternal(set: TargetSet, tag: number): void {
    if (tag === RESPONSES_TAG) {
      importsOf(set).answers = true;
      return;
    }
    const handler = this.host.system.handler(tag);
    if (handler !== undefined) importsOf(set).handlers.push(handler);
  }

  #addImported(work: Work, tag: number, queue: number, weight: number): void {
    const shadow = this.host.traffic.shadows.get(tag);
    if (shadow === undefined) return;
    const subject = shadow.import.localOf(work.buf, work.from, work.to);
    const there = { ...work, buf: subject, from: 0, to: subject.length };
    if (shadow.holder !== InterestKind.Client)
      return this.#addImportedLeaf(there, work, shadow.whose, queue, weight);
    const subscription = this.host.subscriptions.get(shadow.whose);
    if (subscription === undefined || !this.#mayReceive(subscription.session, queue, there)) return;
    const more = importsOf(work.set);
    if (queue === 0) more.clients.push({ subscription, subject });
    else upsert(more.groups, this.#groupOf(work, queue), () => []).push({ subscription, subject });
  }

  #addImportedLeaf(there: Work, work: Work, id: number, queue: number, weight: number): void {
    const { leafs } = importsOf(work.set);
    let imported = leafs.find(
      ({ target, subject }) => target.session.id === id && isSame(subject, there.buf),
    );
    if (imported === undefined) {
      const target = this.#leafTarget(there, id);
      if (target === null) return;
      imported = { target, subject: there.buf };
      leafs.push(imported);
    }
    if (queue === 0) imported.target.plain = true;
    else this.#addLeafToGroup(work, there, imported.target, queue, weight);
  }

  /** Returns null if the leaf node is gone or may not get this subject. */
  #leafTarget({ buf, from, to }: Work, id: number): LeafTarget | null {
    const session = this.host.leaf(id);
    if (session?.out.isOpen === false) this.#dependsOnSubject = true;
    if (session === undefined || session.closing !== null || !session.maySend(buf, from, to)) return null;
    return { session, plain: false, chosenBy: NO_NAMES, chosenBytes: 0 };
  }

  #groupOf({ groups }: Work, queue: number): QueueTarget {
    return upsert(groups, queue, () => ({
      name: this.host.queues.bytes(queue),
      members: [],
      routes: [],
      leafs: [],
    }));
  }

  /** Adds the gateways. Groups with members on this side are served here, the others by the nearest cluster
   *  that has members. */
  #addGateways(account: number, { set, groups, wanted, remote, buf, from, to }: Work): void {
    const served = new Set(groups.keys());
    const partner = this.host.choices.get(account)?.partner;
    const subject = (): string => textOf(buf, from, to);
    for (const session of this.host.outbounds) {
      if (session.serverName === partner) continue;
      if (this.#isRefused(set, session.state(account), buf, from, to)) continue;
      const own = [...(remote.get(session.id) ?? [])].filter((queue) => !served.has(queue));
      if (isOptimistic(session.state(account))) this.#dependsOnSubject = true;
      const plain = session.wants(account, subject, wanted.has(session.id));
      if (plain || own.length > 0) this.#addGateway(set, session, account, plain, own);
      else set.suppressed.push(session.state(account));
      for (const queue of own) served.add(queue);
    }
  }

  #isRefused(set: TargetSet, state: OutboundAccount, buf: Uint8Array, from: number, to: number): boolean {
    if (state.out.isOpen) return false;
    this.#dependsOnSubject = true;
    if (state.out.passes(buf, from, to)) return false;
    set.refused.push({ state, rule: state.out.denyingRule(buf, from, to) });
    return true;
  }

  #addGateway(
    set: TargetSet,
    session: GatewayOutbound,
    account: number,
    plain: boolean,
    groups: number[],
  ): void {
    const names = groups.map((queue) => this.host.queues.text(queue)).join(" ");
    set.gateways.push({
      session,
      state: session.state(account),
      account: bytesOf(`${this.host.accounts.text(account)} `),
      plain,
      queues: groups.length === 0 ? null : bytesOf(names),
    });
  }
}

/** True if the remote gets every subject for which it has not sent "no interest". */
function isOptimistic({ mode, optimistic }: OutboundAccount): boolean {
  return optimistic && (mode === "Optimistic" || mode === "Transitioning");
}

function importsOf(set: TargetSet): ImportTargets {
  set.imports ??= new ImportTargets();
  return set.imports;
}

function isSame(a: Uint8Array, b: Uint8Array): boolean {
  return rangeEquals(a, 0, a.length, b);
}

/** @hot Reports whether the connection is the source itself or has the same origin. Source: leafnode.md
 *  §18. */
export function isOfOrigin(link: LeafSession, source: Session | null): boolean {
  return link === source || (source !== null && link.originKey === source.originKey);
}

/** @hot Whether clients of the other server want the message, or leaf nodes of another cluster than the one
 *  it comes from. */
export function isWanted({ origins }: RouteTarget, from: string): boolean {
  for (const origin of origins) if (origin === "" || origin !== from) return true;
  return false;
}

/** @hot The same for a member of a queue group, here or behind another server. */
export function isFrom({ target, origin }: ServerMember, source: Session | null): boolean {
  return target.session === source || (source !== null && origin !== "" && origin === source.originKey);
}

function upsert<K, V>(map: Map<K, V>, key: K, make: () => V): V {
  let value = map.get(key);
  if (value === undefined) {
    value = make();
    map.set(key, value);
  }
  return value;
}

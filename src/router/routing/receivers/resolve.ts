// Finds the receivers of a subject in an account: the matching interest, limited by the receivers'
// permissions and by the table in src/router/inter-server/receivers.ts, which says who may get the messages
// of each kind of sender. The result is cached for all senders of a kind, so it may include the sender, which
// delivery.ts then skips.

import type { SubscribeFilter } from "../../../access/permissions/subscribe-filter.ts";
import { InterestKind, Kind, Source } from "../../../connection/session/kind.ts";
import { MatchList } from "../../../interest/store.ts";
import { rangeEquals } from "../../../lib/bytes.ts";
import type { Frame } from "../../../protocol/frame.ts";
import { afterPrefixes, isAnsweredInAccount, isSystemSubject } from "../../../protocol/subject/reserved.ts";
import type { Subscription } from "../../client/subscriptions.ts";
import { COLUMNS, type Holders, hasHolder, RECEIVERS, receiversOf } from "../../inter-server/receivers.ts";
import type { RouteSession } from "../../route/session.ts";
import type { ServiceImport, StreamImport } from "../imports/imports.ts";
import { RESPONSES_TAG } from "../imports/internal-interest.ts";
import { IMPORTERS } from "../imports/shadows.ts";
import type { RoutingCore } from "./core.ts";
import { isMemberSkipped, isSkipped, type Origin } from "./origin.ts";
import { isListed, longListOf } from "./queue-list.ts";
import { addRegions, addRegionsOfResponse, type SubjectMatch } from "./region-targets.ts";
import { SharedSets } from "./shared-sets.ts";
import {
  check,
  type GatewayTarget,
  type ImportedLeaf,
  ImportTargets,
  type LeafTarget,
  type QueueTarget,
  type RouteTarget,
  TargetSet,
} from "./targets.ts";
import { weightOf } from "./weight.ts";

const DOLLAR = 0x24;
const ALL_HOLDERS: Holders = -1;
const NO_NAMES = new Uint8Array(0);

/** The state while one subject is resolved. */
interface Work extends SubjectMatch {
  readonly leafs: Map<number, LeafTarget | null>;
  readonly routes: Map<RouteSession, RouteTarget>;
  /** The subject in each importing account. All subscriptions behind one import share it. */
  readonly renamed: Map<StreamImport, Uint8Array | null>;
  /** The leaf nodes of importing accounts by their id, once for each subject under which they get it. */
  readonly importedLeafs: Map<number, ImportedLeaf[]>;
  /** Whether a restricted client may get a subject, by subject and then by client and pattern. */
  readonly verdicts: Map<Uint8Array, Map<string, boolean>>;
  /** The holders (kinds of subscribers) that may get the message. */
  readonly receivers: Holders;
  /** This session, and all others of the same origin, are excluded from queue groups. */
  readonly except: Origin | null;
}

export class Resolver {
  readonly #matched = new MatchList();
  readonly #shared: SharedSets;
  /** The tables of a Work. They are reused, because clearing them is faster than allocating new ones. */
  readonly #tables: Pick<
    Work,
    "groups" | "leafs" | "routes" | "plainRegions" | "regionGroups" | "renamed" | "importedLeafs" | "verdicts"
  > = {
    groups: new Map(),
    leafs: new Map(),
    routes: new Map(),
    plainRegions: new Set(),
    regionGroups: new Map(),
    renamed: new Map(),
    importedLeafs: new Map(),
    verdicts: new Map(),
  };
  /** True if a stream import renamed the subject being resolved. Other subjects then cannot share its target
   *  set, because the set's recorded permission checks apply to the renamed subject, and would be repeated on
   *  the wrong subject. */
  #isRenamed = false;

  constructor(private readonly core: RoutingCore) {
    this.#shared = new SharedSets(core.store, core.generations);
  }

  /** Returns the receivers of the subject buf[from, to). Queue groups leave out `except`, and all connections
   *  to the leaf node cluster that it belongs to. */
  resolve(
    account: number,
    source: Source,
    buf: Uint8Array,
    from: number,
    to: number,
    except: Origin | null = null,
  ): TargetSet {
    this.core.store.match(account, buf, from, to, this.#matched);
    // Reserved subjects ($…, possibly after routing prefixes) share no set, because their rules depend on the
    // exact subject.
    const mayShare = except === null && buf[afterPrefixes(buf, from, to)] !== DOLLAR;
    const known = mayShare ? this.#shared.find(account, source, this.#matched, buf, from, to) : undefined;
    if (known !== undefined) return known;
    this.#isRenamed = false;
    const set = this.#compile(account, source, buf, from, to, except);
    if (mayShare && !this.#isRenamed && set.imports === null) this.#shared.put(account, set);
    return set;
  }

  /** @hot Returns the cached set of another subject with the same receivers, or undefined if this subject
   *  must be resolved itself. Do not use it for subjects that begin with `$` or a routing prefix. */
  shared(account: number, source: Source, buf: Uint8Array, from: number, to: number): TargetSet | undefined {
    this.core.store.match(account, buf, from, to, this.#matched);
    return this.#shared.find(account, source, this.#matched, buf, from, to);
  }

  /** An upper bound of the total weight of the shared sets. */
  get sharedWeight(): number {
    return this.#shared.weight;
  }

  /** Forgets the outdated shared sets, and the receivers of the last subject. */
  releaseOutdated(): void {
    this.#shared.releaseOutdated();
    for (const table of Object.values(this.#tables)) table.clear();
  }

  /** Returns the regions that get the frame's message, which are normally the set's gateways. A further
   *  region may be needed for a queue group whose only local members are the sender or its leaf node cluster,
   *  because these must be skipped. With `listed`, the message is only for the groups that its line names.
   *  Allocates only for a leaf node, or a client without echo. */
  gatewaysFor(frame: Frame, set: TargetSet, from: Origin | null, listed: boolean): readonly GatewayTarget[] {
    const { queues, gateways, imports } = set;
    if (from === null || from.kind === Kind.Route || from.echo === true) return gateways;
    const long = listed ? longListOf(frame) : null;
    const isOnlyOwn = (queue: QueueTarget): boolean => {
      const { name, members, routes, leafs } = queue;
      if (imports?.groups.has(queue) === true) return false;
      return (
        (!listed || isListed(frame, name, 0, name.length, long)) &&
        routes.length === 0 &&
        members.every(({ session }) => session === from) &&
        leafs.every((member) => isMemberSkipped(member, from))
      );
    };
    if (!queues.some(isOnlyOwn)) return gateways;
    const { account, buf, subjectFrom, subjectTo } = frame;
    return this.resolve(account, Source.Local, buf, subjectFrom, subjectTo, from).gateways;
  }

  /** Narrows the subject's `set` for a request or response that a service import has brought into the
   *  account. Stream imports do not forward such messages, so subscribers and queue group members in
   *  importing accounts are removed. */
  withoutStreamImports(
    set: TargetSet,
    account: number,
    buf: Uint8Array,
    from: number,
    to: number,
  ): TargetSet {
    const { imports } = set;
    if (imports === null || !imports.hasStreams) return set;
    if (imports.withoutStreams !== null) return imports.withoutStreams;
    this.core.store.match(account, buf, from, to, this.#matched);
    imports.withoutStreams = this.#compile(account, Source.Local, buf, from, to, null, IMPORTERS);
    return imports.withoutStreams;
  }

  /** @cold Builds the target set from the matched interest, ignoring the kinds of subscribers in
   *  `omitted`. */
  #compile(
    account: number,
    source: Source,
    buf: Uint8Array,
    from: number,
    to: number,
    except: Origin | null,
    omitted: Holders = 0,
  ): TargetSet {
    const set = new TargetSet();
    const tables = this.#tables;
    const { groups, leafs, routes, plainRegions, regionGroups, renamed, importedLeafs, verdicts } = tables;
    for (const table of [groups, leafs, routes, plainRegions, regionGroups, renamed, importedLeafs, verdicts])
      if (table.size > 0) table.clear();
    this.core.clashes.restrict(set, account, source, buf, from, to);
    const apart = source === Source.Gateway ? ALL_HOLDERS : COLUMNS.region;
    const { messages } = receiversOf(source);
    const work: Work = {
      account,
      set,
      groups,
      leafs,
      routes,
      plainRegions,
      regionGroups,
      renamed,
      importedLeafs,
      verdicts,
      receivers: messages & ~omitted & ~(set.isRegionLocal ? apart : 0),
      buf,
      from,
      to,
      except,
    };
    for (let i = 0; i < this.#matched.length; i++) this.#addRows(this.#matched.ids[i]!, work);
    if (groups.size > 0) set.queues = [...groups.values()];
    if (leafs.size > 0) set.leafs = [...leafs.values()].filter((target) => target !== null);
    if (routes.size > 0) set.routes = [...routes.values()];
    // Regions in optimistic mode get messages without any matching row.
    if (hasHolder(work.receivers, InterestKind.Gateway)) {
      if (source === Source.PrefixedResponse) addRegionsOfResponse(this.core, work);
      else addRegions(this.core, work);
    }
    if (source === Source.Local && isSystemSubject(buf, from, to)) this.#addSystemServices(work);
    set.weight = weightOf(set, this.#matched.length, renamed);
    return set;
  }

  /** Adds internal handlers for requests of local clients and leaf nodes. Other servers do not receive
   *  interest in these subjects. */
  #addSystemServices(work: Work): void {
    const { account, set, buf, from, to } = work;
    const { system } = this.core;
    for (const handler of system.localOnly(account, buf, from, to)) importsOf(set).handlers.push(handler);
    const service = system.service(account, buf, from, to);
    if (service === undefined) return;
    // The account's own import of this subject from the system account takes precedence.
    const isSameImport = ({ exporter, local }: ServiceImport): boolean =>
      exporter === service.exporter && isSame(local, service.local);
    if (!set.imports?.services.some((each) => isSameImport(each.service))) addService(work, service);
  }

  /** Adds the rows of one group to the set. */
  #addRows(group: number, work: Work): void {
    const { store } = this.core;
    const queue = store.groupQueue(group);
    const holder = store.groupClass(group);
    if (queue === 0 && hasHolder(RECEIVERS.region.interest, holder)) work.set.isAdvertised = true;
    if (!hasHolder(work.receivers, holder)) return;
    for (let row = store.groupFirstRow(group); row !== 0; row = store.nextRow(row)) {
      if (holder === InterestKind.Client) this.#addClient(work, store.rowTag(row), queue);
      else if (holder === InterestKind.Route)
        this.#addRoute(work, store.rowOwner(row), queue, store.rowWeight(row));
      else if (isImportOrInternal(holder)) this.#addImport(work, holder, row, queue);
      else if (holder !== InterestKind.Gateway)
        this.#addLeaf(work, store.rowOwner(row), queue, store.rowWeight(row));
      else if (queue === 0) work.plainRegions.add(store.rowOwner(row));
      // A withdrawn queue group leaves its messages to the next region; see RemoteRows.withdraw().
      else if (store.rowWeight(row) > 0)
        upsert(work.regionGroups, store.rowOwner(row), () => new Set()).add(queue);
    }
  }

  #addClient(work: Work, id: number, queue: number): void {
    const subscription: Subscription | undefined = this.core.subscriptions.get(id);
    if (subscription === undefined || !this.#mayReceive(subscription, work)) return;
    if (queue === 0) work.set.plain.push(subscription);
    else if (subscription.session !== work.except) this.#groupOf(work, queue).members.push(subscription);
  }

  #addLeaf(work: Work, id: number, queue: number, weight: number): void {
    const target = upsert(work.leafs, id, () => this.#leafTarget(work, id, false));
    if (target === null) return;
    if (queue === 0) target.plain = true;
    else this.#addLeafToGroup(work, work, target, queue, weight);
  }

  /** Adds another server of this cluster. */
  #addRoute(work: Work, owner: number, queue: number, weight: number): void {
    const { routes } = this.core;
    const source = routes.source(owner);
    if (source === undefined || source.session.closing !== null) return;
    const { session, origin } = source;
    const { out } = session;
    if (!out.isOpen && !check(work, routeCheck(out))) return;
    const target = upsert(work.routes, session, () => {
      const account = session.share.fieldOf(work.account);
      const { sent } = routes.volumesOf(work.account);
      return { session, account, sent, origins: [], chosenBy: NO_NAMES, chosenBytes: 0 };
    });
    if (queue === 0) target.origins.push(origin);
    else if (origin === "") this.#groupOf(work, queue).routes.push({ target, weight, origin });
    else if (origin !== work.except?.originKey)
      this.#groupOf(work, queue).leafs.push({ target, weight, origin });
  }

  /** Adds the leaf node to a queue group. `work` holds the subject as published, and `there` the subject as
   *  the leaf node gets it. They differ if an import renames the subject. */
  #addLeafToGroup(work: Work, there: Work, target: LeafTarget, queue: number, weight: number): void {
    // The weight is 0 while the leaf node is disconnected.
    if (weight === 0 || isSkipped(target, work.except)) return;
    const { groups } = target.session.rights;
    const name = this.core.queues.bytes(queue);
    if (!groups.isOpen && check(there, (buf, from, to) => groups.deniesGroup(buf, from, to, name))) return;
    this.#groupOf(work, queue).leafs.push({ target, weight, origin: target.session.originKey });
  }

  /** Reports whether the client may get the subject. This is checked here because a permitted wildcard
   *  subscription can match denied subjects. */
  #mayReceive(subscription: Subscription, work: Work): boolean {
    const { session, queue } = subscription;
    if (session.hasEnded(subscription)) return false;
    const { out } = session;
    if (out.isOpen) return true;
    // A client can repeat a subscription any number of times, and one check can take thousands of rules.
    const verdicts = upsert(work.verdicts, work.buf, () => new Map<string, boolean>());
    const group = this.core.store.rowGroup(subscription.row);
    const groupOrPattern = out.namesQueues ? group : this.core.store.groupNode(group);
    return upsert(verdicts, `${session.id} ${groupOrPattern}`, () => {
      const name = queue === 0 ? null : this.core.queues.bytes(queue);
      if (!session.isStillPermitted(subscription)) return false;
      return check(work, clientCheck(out, name));
    });
  }

  /** Adds a row of an import or internal subscription. */
  #addImport(work: Work, holder: number, row: number, queue: number): void {
    const { store, traffic } = this.core;
    const tag = store.rowTag(row);
    if (holder === InterestKind.Internal) this.#addInternal(work.set, tag);
    else if (holder !== InterestKind.Service) this.#addImported(work, tag, queue, store.rowWeight(row));
    else {
      const service = traffic.service(tag);
      if (service === undefined) return;
      const isForSystem = this.core.isSystem(service.exporter);
      if (isForSystem && isAnsweredInAccount(work.buf, work.from, work.to)) return;
      addService(work, service);
    }
  }

  #addInternal(set: TargetSet, tag: number): void {
    if (tag === RESPONSES_TAG) {
      importsOf(set).answers = true;
      return;
    }
    const handler = this.core.system.handler(tag);
    if (handler !== undefined) importsOf(set).handlers.push(handler);
  }

  #addImported(work: Work, tag: number, queue: number, weight: number): void {
    const shadow = this.core.traffic.shadows.get(tag);
    if (shadow === undefined) return;
    const subject = upsert(work.renamed, shadow.import, () => {
      const local = shadow.import.localOf(work.buf, work.from, work.to);
      if (local === null) importsOf(work.set).unbuiltStreams.push(shadow.importer);
      return local;
    });
    this.#isRenamed = true;
    if (subject === null) return;
    const there = { ...work, buf: subject, from: 0, to: subject.length };
    if (shadow.holder !== InterestKind.Client)
      return this.#addImportedLeaf(there, work, shadow.whose, queue, weight);
    const subscription = this.core.subscriptions.get(shadow.whose);
    if (subscription === undefined || !this.#mayReceive(subscription, there)) return;
    const more = importsOf(work.set);
    if (queue === 0) more.clients.push({ subscription, subject });
    else upsert(more.groups, this.#groupOf(work, queue), () => []).push({ subscription, subject });
  }

  #addImportedLeaf(there: Work, work: Work, id: number, queue: number, weight: number): void {
    const { leafs } = importsOf(work.set);
    const own = upsert(work.importedLeafs, id, (): ImportedLeaf[] => []);
    let imported = own.find(({ subject }) => isSame(subject, there.buf));
    if (imported === undefined) {
      const target = this.#leafTarget(there, id, true);
      if (target === null) return;
      imported = { target, subject: there.buf };
      leafs.push(imported);
      own.push(imported);
    }
    if (queue === 0) imported.target.plain = true;
    else this.#addLeafToGroup(work, there, imported.target, queue, weight);
  }

  /** Returns the leaf node's target, or null if it has disconnected or may not receive this subject. */
  #leafTarget(work: Work, id: number, isImported: boolean): LeafTarget | null {
    const session = this.core.leaf(id);
    if (session?.ready !== true || session.closing !== null) return null;
    if (!check(work, (buf, from, to) => session.maySend(buf, from, to))) return null;
    return { session, isImported, plain: false, chosenBy: NO_NAMES, chosenBytes: 0 };
  }

  #groupOf({ groups }: Work, queue: number): QueueTarget {
    return upsert(groups, queue, () => ({
      name: this.core.queues.bytes(queue),
      members: [],
      routes: [],
      leafs: [],
    }));
  }
}

/** A cached set keeps its checks, so they are created where they cannot capture the message's buffer. */
function clientCheck(out: SubscribeFilter, queue: Uint8Array | null) {
  return (buf: Uint8Array, from: number, to: number) => out.allowsMessage(buf, from, to, queue);
}

function routeCheck(out: RouteSession["out"]) {
  return (buf: Uint8Array, from: number, to: number) => out.allows(buf, afterPrefixes(buf, from, to), to);
}

function addService({ set, buf, from, to }: Work, service: ServiceImport): void {
  importsOf(set).services.push({ service, subject: service.subjectOf(buf, from, to) });
}

function importsOf(set: TargetSet): ImportTargets {
  set.imports ??= new ImportTargets();
  return set.imports;
}

function isSame(a: Uint8Array, b: Uint8Array): boolean {
  return rangeEquals(a, 0, a.length, b);
}

function upsert<K, V>(map: Map<K, V>, key: K, make: () => V): V {
  let value = map.get(key);
  if (value === undefined) {
    value = make();
    map.set(key, value);
  }
  return value;
}

/** Relies on the order of InterestKind: apart from Route, every kind above Hub is an import or internal. */
function isImportOrInternal(holder: number): boolean {
  return holder > InterestKind.Hub && holder !== InterestKind.Route;
}

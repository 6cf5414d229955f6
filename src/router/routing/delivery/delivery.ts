// Delivers a message to a set of receivers. It skips the message's origin, chooses the members of queue
// groups, and remembers the routing prefix of a request's reply. The fast path does the same in
// src/router/routing/fast-path/deliver.as.

import { Crossing, type TrafficMeter } from "../../../access/border/traffic-meter.ts";
import { allowsNamedSubjects } from "../../../access/permissions/named-subjects.ts";
import type { SubscribeFilter } from "../../../access/permissions/subscribe-filter.ts";
import { Kind } from "../../../connection/session/kind.ts";
import type { ReplyPath } from "../../../connection/session/routed-replies.ts";
import { SP } from "../../../lib/ascii.ts";
import { copyBytes, rangeEquals } from "../../../lib/bytes.ts";
import type { Millis } from "../../../lib/clock.ts";
import { Count } from "../../../lib/counters.ts";
import { grown } from "../../../lib/grown.ts";
import { below, type Random } from "../../../lib/random.ts";
import type { Frame } from "../../../protocol/frame.ts";
import type { ClientSession } from "../../client/session.ts";
import type { Subscription } from "../../client/subscriptions.ts";
import type { LeafSession } from "../../leaf/session.ts";
import type { RouteSession } from "../../route/session.ts";
import { LeafRequestInfo } from "../imports/leaf-request-info.ts";
import { RegionRequestInfo } from "../imports/region-request-info.ts";
import type { Clashes } from "../receivers/clashes.ts";
import { isMemberSkipped, isSkipped, isWanted, type Origin } from "../receivers/origin.ts";
import { isListed, longListOf } from "../receivers/queue-list.ts";
import type { ReplyPrefixes } from "../receivers/reply-router.ts";
import type {
  GatewayTarget,
  ImportedSubscription,
  ImportTargets,
  LeafTarget,
  QueueTarget,
  RouteTarget,
  ServerMember,
  TargetSet,
} from "../receivers/targets.ts";
import {
  hasStoredSubject,
  type MessageView,
  type MessageViews,
  newView,
  replyPathForImporter,
  replyPathForImportingLeaf,
  viewAs,
  viewForImporter,
  viewIn,
  viewOf,
} from "./message-view.ts";
import type { MessageWriter } from "./message-writer.ts";
import { mustShowAck, TrustedHeaders } from "./trusted-headers.ts";

/** A sender that is not a gateway. */
export type LocalSender = ClientSession | LeafSession | RouteSession;

/** The initial size in bytes of a buffer for one line's queue group names. */
const NAMES_BYTES = 128;
const NOTHING = new Uint8Array(0);

export class Deliverer {
  readonly #headersForLeafs = new TrustedHeaders({ bindsCaller: true });
  readonly #headersForOthers = new TrustedHeaders({ bindsCaller: false });
  readonly #requestInfo = new LeafRequestInfo();
  readonly #regionRequestInfo = new RegionRequestInfo();
  /** Whether each restricted client may get the current message's stored subject. A client can have any
   *  number of subscriptions, and one check can take thousands of rules. */
  readonly #storedVerdicts = new Map<SubscribeFilter, boolean>();
  /** The subscriptions for which the current message is the last. */
  readonly #usedUp: Subscription[] = [];
  /** These views are reused for each receiver, because a writer does not keep the view that it is given. */
  readonly #unprefixedView = newView();
  readonly #rewrittenView = newView();
  #listed = new Uint8Array(NAMES_BYTES);
  #writer: MessageWriter;

  constructor(
    private readonly random: Random,
    writer: MessageWriter,
    private readonly clashes: Clashes,
  ) {
    this.#writer = writer;
  }

  /** Whether the current message is only traced, so that service imports must not get it. */
  get isTraceOnly(): boolean {
    return this.#writer.traceOnly;
  }

  /** Calls `deliver`, whose messages are written by `writer` unless that is null. */
  through(writer: MessageWriter | null, deliver: () => void): void {
    const usual = this.#writer;
    this.#writer = writer ?? usual;
    try {
      deliver();
    } finally {
      this.#writer = usual;
    }
  }

  /** @hot Delivers to all clients, leaf nodes and routes with interest, and to one member of each queue
   *  group, including those in accounts that import the subject as a stream. Returns the number of receivers.
   *  `from` is the sender, or null for a gateway. With `listed`, only the queue groups that the frame names
   *  get the message. */
  fanOut(
    frame: Frame,
    { plain, queues, leafs, routes, imports }: TargetSet,
    views: MessageViews,
    from: Origin | null,
    listed: boolean,
    now: Millis,
  ): number {
    const { forServers, replyPath } = views;
    const except = from?.echo === true ? null : from;
    if (this.#storedVerdicts.size > 0) this.#storedVerdicts.clear();
    let reached = 0;
    for (let i = 0; i < plain.length; i++) {
      const subscription = plain[i]!;
      if (subscription.session === except || this.#isStoredSubjectDenied(views, subscription)) continue;
      this.#toClient(frame, views, subscription);
      reached++;
    }
    if (!listed || frame.queuesTo > frame.queuesFrom) {
      const long = listed ? longListOf(frame) : null;
      for (let i = 0; i < queues.length; i++) {
        const queue = queues[i]!;
        if (listed && !isListed(frame, queue.name, 0, queue.name.length, long)) continue;
        const imported = imports === null ? undefined : imports.groups.get(queue);
        if (this.#toQueueGroup(frame, views, queue, except, imported)) reached++;
      }
    }
    if (routes.length > 0) reached += this.toRoutes(frame, forServers, routes, from, replyPath);
    if (leafs.length > 0) reached += this.toLeafs(frame, forServers, leafs, from, now, replyPath);
    // Allocates only with stream imports.
    if (imports !== null) reached += this.#toImporters(frame, views, imports, from, now);
    if (this.#usedUp.length > 0) this.#endUsedUp();
    return reached;
  }

  /** @cold */
  #endUsedUp(): void {
    const subscriptions = this.#usedUp.splice(0);
    subscriptions[0]!.session.host.usedUp(subscriptions);
  }

  /** @hot Reports whether this is a consumer's message whose stored subject the client may not receive. The
   *  cached receivers cannot say so, because they depend only on the subject on which the message travels. */
  #isStoredSubjectDenied(views: MessageViews, { session, queue }: Subscription): boolean {
    const { out } = session;
    if (out.isOpen || !hasStoredSubject(views)) return false;
    const { subjectBuf, subjectFrom, subjectTo } = views.forClients;
    if (queue !== 0 && out.namesQueues)
      return !out.allowsStored(subjectBuf, subjectFrom, subjectTo, session.core.queues.bytes(queue));
    const isAllowed =
      this.#storedVerdicts.get(out) ?? out.allowsStored(subjectBuf, subjectFrom, subjectTo, null);
    this.#storedVerdicts.set(out, isAllowed);
    return !isAllowed;
  }

  /** @hot */
  #toClient(frame: Frame, { forClients, replyPath }: MessageViews, subscription: Subscription): void {
    // Allocates only for a request with a routing prefix.
    if (replyPath !== null) subscription.session.prefixed.remember(replyPath);
    this.#writer.toClient(frame, forClients, subscription);
    if (subscription.isUsedUp) this.#usedUp.push(subscription);
  }

  #toImportingClient(
    frame: Frame,
    views: MessageViews,
    { subscription, subject }: ImportedSubscription,
  ): void {
    const { prefixed, account, core } = subscription.session;
    if (views.replyPath !== null) prefixed.remember(replyPathForImporter(views.replyPath, account, core));
    this.#writer.toClient(frame, viewForImporter(views, subject), subscription);
    if (subscription.isUsedUp) this.#usedUp.push(subscription);
  }

  /** Delivers to the subscribers in accounts that import the subject, and returns how many there were. */
  #toImporters(
    frame: Frame,
    views: MessageViews,
    { clients, leafs }: ImportTargets,
    from: Origin | null,
    now: Millis,
  ): number {
    let reached = 0;
    for (const client of clients) {
      if (this.#isStoredSubjectDenied(views, client.subscription)) continue;
      this.#toImportingClient(frame, views, client);
      reached++;
    }
    const { forServers, replyPath } = views;
    for (const { target, subject } of leafs) {
      const { account, core } = target.session;
      const guarded = replyPath === null ? null : replyPathForImportingLeaf(replyPath, account, core);
      reached += this.toLeafs(frame, viewAs(forServers, subject), [target], from, now, guarded);
    }
    return reached;
  }

  /** Delivers to one member of the queue group, preferring clients to leaf nodes. Clients of this server, of
   *  importing accounts and of other servers all have the same chance. A chosen route or leaf node is only
   *  marked here, and toRoutes() or toLeafs() writes its line. Skips `except`, and all members in its leaf
   *  node cluster. */
  #toQueueGroup(
    frame: Frame,
    views: MessageViews,
    queue: QueueTarget,
    except: Origin | null,
    imported: readonly ImportedSubscription[] | undefined,
  ): boolean {
    const { members, routes } = queue;
    const count = members.length + (imported?.length ?? 0);
    const elsewhere = routes.length === 0 ? 0 : weightOf(routes, except);
    const start = count + elsewhere <= 1 ? 0 : below(this.random, count + elsewhere);
    if (start >= count && elsewhere > 0) return this.#chooseServer(queue.name, routes, except);
    for (let i = 0; i < count; i++) {
      const at = (start + i) % count;
      const other = at < members.length ? null : imported![at - members.length]!;
      const member = other === null ? members[at]! : other.subscription;
      if (member.session === except || member.session.egress.full) continue;
      if (this.#isStoredSubjectDenied(views, member)) continue;
      // Allocates only with stream imports.
      if (other === null) this.#toClient(frame, views, member);
      else this.#toImportingClient(frame, views, other);
      return true;
    }
    const { name, leafs } = queue;
    if (this.#chooseServer(name, routes, except) || this.#chooseServer(name, leafs, except)) return true;
    // Every candidate's output is full. Choose one anyway: backpressure will pause the sender, or count the
    // message as dropped.
    return this.#chooseServer(name, routes, except, true) || this.#chooseServer(name, leafs, except, true);
  }

  /** Chooses a route or leaf node at random, by weight. Returns false if none can take the message. */
  #chooseServer(
    name: Uint8Array,
    members: readonly ServerMember[],
    from: Origin | null,
    mayBeFull = false,
  ): boolean {
    const sum = weightOf(members, from, mayBeFull);
    if (sum === 0) return false;
    let left = -1;
    // Allocates only for a queue group with members on other servers.
    for (const member of members) {
      if (!takes(member, from, mayBeFull)) continue;
      // Draw no random number if only one member can take the message. The fast path shares the random
      // generator and draws none in this case, so both paths make the same choices.
      if (left < 0) left = member.weight === sum ? 0 : below(this.random, sum);
      left -= member.weight;
      if (left >= 0) continue;
      mark(member.target, name);
      return true;
    }
    return false;
  }

  /** @hot Delivers to the routes that have plain interest or that a queue group chose, and returns how many
   *  there were. */
  toRoutes(
    frame: Frame,
    view: MessageView,
    routes: readonly RouteTarget[],
    from: Origin | null,
    replyPath: ReplyPath | null = null,
  ): number {
    const origin = from === null ? "" : from.originKey;
    let count = 0;
    for (let i = 0; i < routes.length; i++) {
      const target = routes[i]!;
      const isChosen = target.chosenBytes > 0 || isWanted(target, origin);
      const isSent = isChosen && target.session !== from && !isRefused(target.session, frame);
      const checked = isSent ? this.#headersForOthers.sent(frame, target.session) : null;
      if (checked !== null) {
        // The other server cannot use a routing prefix to reach one of our leaf nodes. So if the request came
        // from a leaf node, the route gets the reply without the prefix. Nor does a nats-server get a guarded
        // prefix, whereas an Isthmus server guards it again.
        const isUnprefixed =
          replyPath !== null &&
          (replyPath.leaf !== 0 || (replyPath.isGuarded === true && !target.session.peer.isIsthmus));
        const seen = isUnprefixed ? this.#unprefixed(view, target, replyPath) : view;
        this.#writer.toRoute(checked, viewIn(checked, frame, seen), target, origin);
        count++;
      }
      target.chosenBytes = 0;
    }
    return count;
  }

  /** @hot Delivers to the leaf nodes that have plain interest or that a queue group chose, and returns how
   *  many there were. */
  toLeafs(
    frame: Frame,
    view: MessageView,
    leafs: readonly LeafTarget[],
    from: Origin | null,
    now: Millis,
    replyPath: ReplyPath | null = null,
  ): number {
    // An echo is a response that a hub sent to a region, and that the region sends back. It arrives from a
    // gateway, or over a route.
    const mayBeEcho = from === null || from.kind === Kind.Route;
    let count = 0;
    for (let i = 0; i < leafs.length; i++) {
      const target = leafs[i]!;
      if (!target.plain && target.chosenBytes === 0) continue;
      const isOmitted = isSkipped(target, from) || (mayBeEcho && isEcho(frame, view, target.session, now));
      const isSent = !isOmitted && !isRefused(target.session, frame);
      const checked = isSent ? this.#headersForLeafs.sent(frame, target.session) : null;
      if (checked !== null) {
        // A hub gets the reply without its routing prefix, because servers without gateways would drop the
        // prefix.
        const isUnprefixed =
          replyPath !== null &&
          (!target.session.peer.isSpoke || replyPath.isGuarded === true || mustShowAck(frame, replyPath));
        const seen = viewIn(checked, frame, isUnprefixed ? this.#unprefixed(view, target, replyPath) : view);
        const sent = this.#requestInfo.sent(checked, seen, target.session);
        this.#writer.toLeaf(
          sent,
          sent === checked ? seen : viewOf(this.#rewrittenView, sent, sent.subjectFrom),
          target,
        );
        count++;
      }
      target.chosenBytes = 0;
    }
    return count;
  }

  /** @hot Subscribes to the reply at the leaf node or route, so that the response comes back here. Returns a
   *  view whose reply has no routing prefix, which is valid until the next call. */
  #unprefixed(view: MessageView, { session }: LeafTarget | RouteTarget, replyPath: ReplyPath): MessageView {
    // Allocates only for a request with a routing prefix, whose reply must be kept until the response.
    session.expectResponse(replyPath);
    const unprefixed = this.#unprefixedView;
    unprefixed.subjectBuf = view.subjectBuf;
    unprefixed.subjectFrom = view.subjectFrom;
    unprefixed.subjectTo = view.subjectTo;
    unprefixed.replyFrom = view.replyFrom + replyPath.prefixBytes;
    unprefixed.replyTo = view.replyTo;
    unprefixed.gateway = view.gateway;
    return unprefixed;
  }

  /** @hot Delivers to remote clusters, and returns how many there were. Unless `prefixes` is null, the reply
   *  gets our routing prefix, in the format that each gateway supports. With `listed`, only the queue groups
   *  that the frame names get the message. Source: gateway.md §7.2. */
  toGateways(
    frame: Frame,
    forServers: MessageView,
    gateways: readonly GatewayTarget[],
    prefixes: ReplyPrefixes | null,
    listed: boolean,
  ): number {
    let count = 0;
    let long: ReadonlySet<string> | null = null;
    for (let i = 0; i < gateways.length; i++) {
      const target = gateways[i]!;
      if (isDenied(target, frame, this.#writer.core.meter)) continue;
      if (this.clashes.dropsDelivery(frame, target.session)) continue;
      const checked = this.#headersForOthers.sent(frame, target.session);
      if (checked === null) continue;
      count++;
      const prefix =
        prefixes === null ? NOTHING : target.session.peer.newReplyPrefix ? prefixes.current : prefixes.old;
      const queues = target.queues ?? NOTHING;
      const seen = viewIn(checked, frame, forServers);
      const sent = this.#regionRequestInfo.sent(checked, seen, target);
      const view = sent === checked ? seen : viewOf(this.#rewrittenView, sent, sent.subjectFrom);
      if (!listed || rangeEquals(frame.buf, frame.queuesFrom, frame.queuesTo, queues)) {
        this.#writer.toGateway(sent, view, target, prefix, queues, queues.length);
        continue;
      }
      long ??= longListOf(frame);
      const listedBytes = this.#list(frame, queues, long);
      if (listedBytes > 0 || target.plain)
        this.#writer.toGateway(sent, view, target, prefix, this.#listed, listedBytes);
    }
    return count;
  }

  /** @hot Copies each queue group name in `names` to #listed if the frame's line also lists it. Names are
   *  separated by spaces. Returns the length of the result in bytes. */
  #list(frame: Frame, names: Uint8Array, long: ReadonlySet<string> | null): number {
    // Allocates only for a list that is longer than all earlier lists.
    if (this.#listed.length < names.length) this.#listed = new Uint8Array(names.length);
    const listed = this.#listed;
    let to = 0;
    for (let from = 0; from < names.length;) {
      let end = from;
      while (end < names.length && names[end] !== SP) end++;
      if (isListed(frame, names, from, end, long)) {
        if (to > 0) listed[to++] = SP;
        to = copyBytes(names, from, end, listed, to);
      }
      from = end + 1;
    }
    return to;
  }
}

/** @hot Returns true, and counts the message as refused, if its reply or headers name a subject that the leaf
 *  node or route is not permitted to receive. */
function isRefused(session: LeafSession | RouteSession, frame: Frame): boolean {
  const { out } = session.kind === Kind.Leaf ? session.rights.permitted : session;
  if (allowsNamedSubjects(out, frame)) return false;
  session.counters[Count.Refused]!++;
  return true;
}

/** @hot Returns true, and counts a hit of the rule, if the message's reply or headers name a subject that a
 *  rule denies to the region. */
function isDenied({ session, state }: GatewayTarget, frame: Frame, meter: TrafficMeter | null): boolean {
  const rule = state.out.ruleAgainstNamed(frame);
  if (rule < 0) return false;
  state.ruleHits = state.ruleHits.with(rule, 1);
  meter?.count(Crossing.DeniedOutbound, session.gateway, state.account, frame, 1);
  return true;
}

/** True if the message is an echo: a response that came from this leaf node, and that the requester's
 *  cluster has now sent back. The leaf node has already delivered it to its own subscribers. */
function isEcho(frame: Frame, view: MessageView, session: LeafSession, now: Millis): boolean {
  const { prefixed } = session;
  if (prefixed.count === 0) return false;
  return prefixed.isEcho(frame.hash, view.subjectBuf, view.subjectFrom, view.subjectTo, now, view.gateway);
}

/** The sum of the weights of the members that can take the message. */
function weightOf(members: readonly ServerMember[], from: Origin | null, mayBeFull = false): number {
  let sum = 0;
  // Allocates only for a queue group with members on other servers.
  for (const member of members) if (takes(member, from, mayBeFull)) sum += member.weight;
  return sum;
}

function takes(member: ServerMember, from: Origin | null, mayBeFull: boolean): boolean {
  return (mayBeFull || !member.target.session.egress.full) && !isMemberSkipped(member, from);
}

/** Records that the queue group chose this leaf node or route, so that the message's line will name the
 *  group. */
function mark(target: LeafTarget | RouteTarget, name: Uint8Array): void {
  const end = target.chosenBytes + name.length + 1;
  if (target.chosenBy.length < end) target.chosenBy = grown(target.chosenBy, Math.max(NAMES_BYTES, end));
  target.chosenBytes = copyBytes(name, 0, name.length, target.chosenBy, target.chosenBytes);
  target.chosenBy[target.chosenBytes++] = SP;
}

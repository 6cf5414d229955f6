// The slow path, which forwards one message to all its receivers. receivers/resolve.ts finds them, and
// delivery/delivery.ts writes to them. This file also applies subject mappings, and notifies the sender when
// there is no receiver. Most messages take the fast path instead; see README.md.

import { Crossing } from "../../access/border/traffic-meter.ts";
import { Kind, Source } from "../../connection/session/kind.ts";
import { InterestCache } from "../../interest/cache.ts";
import { bytesOf, textOf } from "../../lib/bytes.ts";
import type { Millis } from "../../lib/clock.ts";
import { Count } from "../../lib/counters.ts";
import { hashBytes, hashStart } from "../../lib/hash.ts";
import { SeededRandom } from "../../lib/random.ts";
import { Frame } from "../../protocol/frame.ts";
import { inboxPrefixBytes, routingPrefixBytes } from "../../protocol/subject/reserved.ts";
import type { ClientSession } from "../client/session.ts";
import type { GatewayInbound } from "../gateway/inbound.ts";
import type { LeafSession } from "../leaf/session.ts";
import type { RouteSession } from "../route/session.ts";
import { Border } from "./delivery/border.ts";
import { Deliverer, type LocalSender } from "./delivery/delivery.ts";
import {
  type MessageView,
  type MessageViews,
  newView,
  newViews,
  stripReply,
  viewOf,
  viewsOf,
} from "./delivery/message-view.ts";
import { MessageWriter } from "./delivery/message-writer.ts";
import { rewrite } from "./delivery/rewrite.ts";
import { FastPath } from "./fast-path/fast-path.ts";
import type { FastPathMemory } from "./fast-path/memory.ts";
import { ImportRouter } from "./import-router.ts";
import { LeafRequestInfo } from "./imports/leaf-request-info.ts";
import { reportUnbuiltSubject } from "./imports/unbuilt-subject.ts";
import type { RoutingCore } from "./receivers/core.ts";
import type { Origin } from "./receivers/origin.ts";
import { isForAny } from "./receivers/queue-list.ts";
import { othersWant, type ReplyDestination, ReplyRouter } from "./receivers/reply-router.ts";
import { Resolver } from "./receivers/resolve.ts";
import type { Sender } from "./receivers/sender.ts";
import { countOmitted, isUnreachable, meterWithheld, TargetSet } from "./receivers/targets.ts";
import { isTraced } from "./trace/trace.ts";
import { UntracedWriter } from "./trace/trace-writer.ts";
import { type TracePublisher, Tracer } from "./trace/tracer.ts";

const NOTHING = new Uint8Array(0);

/** A connection to another server that sends messages. */
type PeerSender = Exclude<Sender, ClientSession>;

type ForwarderCore = RoutingCore & {
  readonly system: TracePublisher;
  /** The fast path's WebAssembly memory. If it is null, the slow path forwards every message. */
  readonly fastPathMemory: FastPathMemory | null;
};

export class Forwarder {
  readonly importRouter: ImportRouter;
  readonly fastPath: FastPath | null;
  readonly cache: InterestCache<TargetSet>;
  readonly #resolver: Resolver;
  readonly #tracer: Tracer;
  readonly #border: Border;
  readonly #mapper: SubjectMapper;
  readonly #requestInfo = new LeafRequestInfo();
  readonly #noReceivers = new TargetSet();
  readonly delivery: Deliverer;
  readonly replyRouter: ReplyRouter;
  /** The number of responses that were dropped because the requester's cluster or leaf node was not
   *  connected. */
  lostResponses = 0;
  /** The current message as its receivers get it. */
  readonly #views = newViews();
  readonly #responseView = newView();

  constructor(
    private readonly core: ForwarderCore,
    cluster: string,
    serverId: string,
    cacheSlots: number,
  ) {
    this.cache = new InterestCache(cacheSlots, core.generations);
    this.#resolver = new Resolver(core);
    this.#tracer = new Tracer(core);
    this.#mapper = new SubjectMapper(core);
    const { fastPathMemory, generations } = core;
    // The slow path and the fast path share one random generator for choosing queue group members.
    this.delivery = new Deliverer(
      new SeededRandom(core.random.uint32(), fastPathMemory?.randomState),
      new MessageWriter(core),
      core.clashes,
    );
    this.fastPath =
      fastPathMemory === null ? null : new FastPath(fastPathMemory, core, generations, this.#resolver);
    this.importRouter = new ImportRouter(core, this, this.#resolver);
    this.replyRouter = new ReplyRouter(core, cluster, serverId);
    this.#border = new Border(this.replyRouter, core);
  }

  /** Adds the fast path's counts to accounts and servers. Call it before counters are read. */
  flushCounters(): void {
    this.fastPath?.flushCounters();
  }

  /** Like flushCounters(), but also updates the delivery counts of subscriptions. It yields regularly to let
   *  other work run. */
  flushDeliveries(): Iterable<void> {
    return this.fastPath?.flushDeliveries() ?? [];
  }

  // ---- entry points, one for each kind of sender ----

  /** @hot */
  fromClient(from: ClientSession, now: Millis): void {
    const frame = this.#mapper.apply(this.core.frame, from);
    if (from.refuses(frame)) return;
    if (frame.headerBytes > 0 && isTraced(frame)) this.#deliverTraced(from, Source.Local, frame, false, now);
    else this.#publish(from, frame, now);
  }

  /** @hot Source: gateway.md §7.3, §4.4, §4.5. */
  fromGateway(from: GatewayInbound, now: Millis): void {
    const { frame } = this.core;
    const { buf, account } = frame;
    if (account === 0 || !this.core.hasAccount(account)) {
      // Allocates only for an unknown account.
      return from.refuseAccount(textOf(buf, frame.accountFrom, frame.accountTo));
    }
    const subjectFrom = frame.subjectFrom + routingPrefixBytes(buf, frame.subjectFrom, frame.subjectTo);
    const isAccepted = from.accepts(account, buf, subjectFrom, frame.subjectTo, frame.size);
    const entered = isAccepted ? this.#border.enter(frame, from, now) : null;
    const isDenied = entered === null || from.refusesNamed(entered);
    const crossing = isDenied ? Crossing.DeniedInbound : Crossing.Received;
    this.core.meter?.count(crossing, from.gateway, account, frame, 1);
    // Allocates only for a message that is refused.
    if (!isAccepted) from.noInterestFor(account, buf, subjectFrom, frame.subjectTo);
    if (isDenied) return;
    if (this.core.clashes.dropsDelivery(entered, from)) return;
    if (routingPrefixBytes(entered.buf, entered.subjectFrom, entered.subjectTo) > 0)
      return this.routeByPrefix(entered, Source.Gateway, null, now);
    // If a reply tag or routing prefix was removed from the subject, the sending region could not know the
    // queue groups of the real subject. All groups then get the message, not only those that its line lists.
    const listed = entered.subjectTo - entered.subjectFrom === frame.subjectTo - frame.subjectFrom;
    this.#forward(from, Source.Gateway, entered, listed, now);
  }

  /** @hot Source: leafnode.md §18. */
  fromLeaf(from: LeafSession, now: Millis): void {
    const frame = this.#requestInfo.received(this.core.frame, from);
    if (prefixBytesOf(frame) > 0) return this.routeByPrefix(frame, Source.Local, from, now);
    const mapped = this.#mapper.apply(frame, from);
    if (from.prefixed.count > 0 && this.#restorePrefixAndSend(from, mapped, now)) return;
    // A sidecar is a part of its cluster, so the messages that it maps are treated like those of a client.
    this.#forward(from, Source.Local, mapped, !(from.isSidecarLink && this.#mapper.hidesGroups(mapped)), now);
  }

  /** @hot Source: route.md §4. */
  fromRoute(from: RouteSession, now: Millis): void {
    const { frame } = this.core;
    if (frame.account === 0 || !this.core.hasAccount(frame.account)) return;
    if (prefixBytesOf(frame) > 0) return this.routeByPrefix(frame, Source.Route, null, now);
    if (from.prefixed.count > 0 && this.#restorePrefixAndSend(from, frame, now)) return;
    this.#forward(from, Source.Route, frame, true, now);
  }

  // ---- messages that follow interest ----

  /** @hot Delivers a client's message, and reports "no responders" to the client if nobody gets a request. */
  #publish(from: ClientSession, frame: Frame, now: Millis): void {
    if (from.prefixed.count > 0 && this.#restorePrefixAndSend(from, frame, now)) return;
    const set = this.#targets(from, Source.Local, frame);
    const views = viewsOf(this.#views, frame, frame.subjectFrom);
    const reached = this.deliver(frame, set, views, from, from, false, now);
    if (reached === 0 && wantsStatus(from, frame)) sendNoResponders(this.#resolver, frame, from);
  }

  /** @hot With `listed`, the message is only for the queue groups that its line names. */
  #forward(from: PeerSender, source: Source, frame: Frame, listed: boolean, now: Millis): void {
    if (frame.headerBytes > 0 && isTraced(frame)) this.#deliverTraced(from, source, frame, listed, now);
    else this.#relay(from, source, frame, listed, now);
  }

  /** @hot Delivers the message of a region, leaf node or route. */
  #relay(from: PeerSender, source: Source, frame: Frame, listed: boolean, now: Millis): void {
    const set = this.#targets(from, source, frame);
    const views = viewsOf(this.#views, frame, frame.subjectFrom);
    if (from.kind !== Kind.GatewayInbound)
      return void this.deliver(frame, set, views, from, from, listed, now);
    if (set.clash?.blocks(from.gateway) === true) return;
    views.forServers.gateway = from.gateway;
    this.deliver(frame, set, views, from, null, listed, now);
    // Allocates only for a region's message that no client has subscribed to.
    if (set.plain.length === 0) reportIfUnwanted(frame, set, from);
  }

  /**
   * @hot Delivers a message to `set`, and returns the number of receivers. Every message that follows
   * interest takes these steps, whether it arrived in this account, came through a service import, or is this
   * server's own.
   *
   * The message goes to this region, then to other regions, and then to service imports. The regions are
   * chosen before any delivery, because a delivery may end a subscription. Service imports come last, because
   * they deliver further messages, which may overwrite `views`.
   *
   * `from` is the connection on which the message arrived, or null if there is none. `origin` says who must
   * not get it back. With `listed`, it is only for the queue groups that its line names.
   */
  deliver(
    frame: Frame,
    set: TargetSet,
    views: MessageViews,
    from: Sender | null,
    origin: Origin | null,
    listed: boolean,
    now: Millis,
  ): number {
    const { forServers } = views;
    const leaf = from?.kind === Kind.Leaf ? from.id : 0;
    if (frame.replyTo > frame.replyFrom) stripReply(views, frame, leaf, this.core, now);
    if (views.replyPath !== null) views.replyPath = this.replyRouter.guarded(views.replyPath);
    countOmitted(set, 1);
    meterWithheld(this.core.meter, set, frame.account, frame);
    const gateways =
      set.queues.length === 0 ? set.gateways : this.#resolver.gatewaysFor(frame, set, origin, listed);
    // Do not queue a request for disconnected links: it would arrive after the client has given up.
    const isDisconnected = wantsStatus(from, frame) && set.imports === null && gateways.every(isUnreachable);
    // Allocates only while no region with interest is connected.
    if (isDisconnected && hasOnlyDisconnectedLeafs(set)) return 0;
    // If a mapping hides the queue groups, nats-server delivers to every group in this region, but to no
    // group in another region.
    const isListedHere = listed && !this.#mapper.hidesGroups(frame);
    let reached = this.delivery.fanOut(frame, set, views, origin, isListedHere, now);
    if (gateways.length > 0 && (!isDisconnected || reached > 0)) {
      const prefixes = this.replyRouter.prefixesFor(frame, now);
      reached += this.delivery.toGateways(frame, forServers, gateways, prefixes, listed);
    }
    if (set.imports === null) return reached;
    // Allocates only with imports or internal subscriptions.
    return reached + this.importRouter.toServices(frame, forServers.subjectFrom, set.imports, from, now);
  }

  /** @cold Delivers the message and records each target in its trace. */
  #deliverTraced(from: Sender, source: Source, frame: Frame, listed: boolean, now: Millis): void {
    const sent = this.#mapper.hasMapped(frame) ? this.core.frame : frame;
    this.#tracer.run(sent, frame, from, now, (writer) =>
      this.delivery.through(writer, () => {
        if (from.kind === Kind.Client) this.#publish(from, frame, now);
        else this.#relay(from, source, frame, listed, now);
      }),
    );
  }

  // ---- responses that follow a routing prefix ----

  /** Handles a response to a request whose routing prefix we removed: restores the prefix, and sends the
   *  response to the requester. Returns true if nothing more needs to be done, and false if the caller must
   *  also route the message by interest.
   *
   *  A response to an inbox goes only to the requester's cluster, which passes it on to other subscribers.
   *  Any other subject must still reach its subscribers from here. Otherwise a peer could divert a subject's
   *  messages to itself, by naming that subject as the reply of a request. Allocates only for a response. */
  #restorePrefixAndSend(from: LocalSender, frame: Frame, now: Millis): boolean {
    const { account, hash, buf, subjectFrom, subjectTo } = frame;
    const reply = from.prefixed.find(hash, buf, subjectFrom, subjectTo, now);
    if (reply === null) return false;
    const destination = this.replyRouter.toRequester(account, reply);
    if (destination.to === "denied") return false;
    const isExclusive = destination.to !== "lost" && inboxPrefixBytes(buf, subjectFrom, subjectTo) > 0;
    const set = isExclusive ? null : this.lookup(account, Source.Local, hash, buf, subjectFrom, subjectTo);
    // The prefix of another account's peer must not affect any subscriber here, not even the sender itself.
    if (reply.isImported && set !== null && hasReceivers(set)) return false;
    const wanted = set === null ? "none" : othersWant(set, from, destination);
    if (wanted === "with requester" || (wanted === "others" && destination.to === "lost")) return false;
    const view = viewOf(this.#responseView, frame, 0);
    view.subjectBuf = reply.prefixed;
    view.subjectTo = reply.prefixed.length;
    this.#sendTo(frame, view, destination, null, now);
    // The leaf node's cluster has already delivered this response to its own subscribers. The region may send
    // the response back to us, and that echo must not go to the leaf node.
    if (from.kind === Kind.Leaf && destination.to === "region") {
      reply.echoesDue++;
      reply.echoesFrom = isExclusive ? null : destination.target.session.gateway;
    }
    return wanted === "none";
  }

  /** Forwards a response whose subject has a routing prefix. `from` is the leaf node that sent it, if any. */
  routeByPrefix(frame: Frame, source: Source, from: LeafSession | null, now: Millis): void {
    const view = viewOf(this.#responseView, frame, frame.subjectFrom);
    // Allocates only for a response with a routing prefix.
    this.#sendTo(frame, view, this.replyRouter.byPrefix(frame, source), from, now);
  }

  #sendTo(
    frame: Frame,
    view: MessageView,
    destination: ReplyDestination,
    from: LeafSession | null,
    now: Millis,
  ): void {
    const { delivery, replyRouter } = this;
    switch (destination.to) {
      case "here":
        this.#stripPrefixAndDeliver(frame, now);
        break;
      case "region":
        delivery.toGateways(frame, view, [destination.target], replyRouter.prefixesFor(frame, now), false);
        break;
      case "route":
        delivery.toRoutes(frame, view, [destination.target], null);
        break;
      case "leaf":
        delivery.toLeafs(frame, view, [destination.target], null, now);
        break;
      case "interested leafs": {
        const { account, hash, buf, subjectFrom, subjectTo } = frame;
        const { leafs } = this.lookup(account, Source.Local, hash, buf, subjectFrom, subjectTo);
        if (delivery.toLeafs(frame, view, leafs, from, now) === 0) this.lostResponses++;
        break;
      }
      case "lost":
        this.lostResponses++;
        break;
      case "denied":
        break;
    }
  }

  /** Delivers a response without its prefix to all subscribers of the reply. That includes other regions,
   *  because the responder's region has sent the response only to us. Source: gateway.md §4.5. */
  #stripPrefixAndDeliver(frame: Frame, now: Millis): void {
    const { buf, account, subjectTo } = frame;
    const start = frame.subjectFrom + prefixBytesOf(frame);
    const hash = hashBytes(hashStart(this.core.seed, account), buf, start, subjectTo);
    const set = this.lookup(account, Source.PrefixedResponse, hash, buf, start, subjectTo);
    const views = viewsOf(this.#views, frame, start);
    if (frame.headerBytes > 0 && isTraced(frame)) this.#deliverUntraced(frame, set, views, now);
    else this.deliver(frame, set, views, null, null, false, now);
  }

  #deliverUntraced(frame: Frame, set: TargetSet, views: MessageViews, now: Millis): void {
    const writer = new UntracedWriter(this.core);
    this.delivery.through(writer, () => this.deliver(frame, set, views, null, null, false, now));
  }

  // ---- cached receivers ----

  /** An upper bound of the total weight of all cached target sets; see TargetSet.weight. */
  get cachedWeight(): number {
    return this.cache.weight + this.#resolver.sharedWeight;
  }

  /** Removes closed sessions from the caches. It yields regularly to let other work run. */
  *releaseClosed(): Generator<void, void> {
    yield* this.cache.releaseOutdated();
    this.#resolver.releaseOutdated();
    yield* this.fastPath?.releaseClosed() ?? [];
  }

  /** @hot Returns the receivers of the message in the frame. It also offers them to the fast path. That must
   *  happen before the delivery, because a delivery may change the interest. */
  #targets(from: Sender, source: Source, frame: Frame): TargetSet {
    const { account, hash, buf, subjectFrom, subjectTo } = frame;
    // An empty subject means that a mapping has dropped the message.
    if (subjectTo === subjectFrom) return this.#noReceivers;
    const known = this.cache.find(account, source, hash, buf, subjectFrom, subjectTo);
    const set = known ?? this.#resolver.resolve(account, source, buf, subjectFrom, subjectTo);
    if (set.clash !== null) set.clash.usedAt = this.core.now();
    const received = this.#mapper.isFixed(frame) ? this.core.frame : frame;
    if (this.fastPath?.offer(from, received, frame, set) !== true && known === undefined)
      this.cache.put(account, source, hash, buf, subjectFrom, subjectTo, set, set.weight);
    return set;
  }

  /** @hot Returns the receivers of the subject buf[from, to), which has this hash. */
  lookup(
    account: number,
    source: Source,
    hash: number,
    buf: Uint8Array,
    from: number,
    to: number,
  ): TargetSet {
    const found = this.cache.find(account, source, hash, buf, from, to);
    if (found !== undefined) return found;
    const made = this.#resolver.resolve(account, source, buf, from, to);
    this.cache.put(account, source, hash, buf, from, to, made, made.weight);
    return made;
  }
}

function prefixBytesOf({ buf, subjectFrom, subjectTo }: Frame): number {
  return routingPrefixBytes(buf, subjectFrom, subjectTo);
}

/** Applies account subject mappings to messages that clients and leaf nodes publish. This happens first, so
 *  permissions, rules, receivers and errors to the sender all use the new subject.
 *  Source: nats-server 2.15, parser.go, selectMappedSubject. */
class SubjectMapper {
  readonly #frame = new Frame();
  /** True if the mapping that produced #frame always maps a subject to the same new subject. */
  #isFixed = false;

  constructor(private readonly core: RoutingCore) {}

  /** @hot Returns the frame itself if no mapping applies. Otherwise it returns a copy with the mapped
   *  subject, which is valid until the next call. That subject is empty if the mapping drops the message. */
  apply(frame: Frame, from: Sender): Frame {
    // Allocates only for an account with mappings.
    return this.core.traffic.hasMappings(frame.account) ? this.#mapped(frame, from) : frame;
  }

  /** Reports whether the frame is the result of a mapping. */
  hasMapped(frame: Frame): boolean {
    return frame === this.#frame;
  }

  /** @hot Reports whether the frame is the result of a mapping and names no queue group. A leaf node knows
   *  only the mapping's source subject, so it cannot name the groups of the new subject. */
  hidesGroups(frame: Frame): boolean {
    return this.hasMapped(frame) && frame.queuesTo === frame.queuesFrom;
  }

  /** Reports whether the frame is the result of a fixed mapping, which gives all messages with one subject
   *  the same new subject. */
  isFixed(frame: Frame): boolean {
    return this.hasMapped(frame) && this.#isFixed;
  }

  #mapped(frame: Frame, from: Sender): Frame {
    const { account, buf, subjectFrom, subjectTo, replyFrom, replyTo } = frame;
    const mapping = this.core.traffic.mappingOf(account, buf, subjectFrom, subjectTo);
    if (mapping === undefined) return frame;
    this.#isFixed = mapping.isFixed;
    const picked = mapping.pick(buf, subjectFrom, subjectTo, this.core.random);
    if (picked?.length === 0) reportUnbuiltSubject(this.core, account, from);
    const subject = picked ?? NOTHING;
    const reply = buf.subarray(replyFrom, replyTo);
    return rewrite(this.#frame, frame, { account, subject, reply, header: null }, this.core.seed);
  }
}

/** @hot Reports whether the message is a request of a client that wants to know if there is no responder. */
function wantsStatus(from: Sender | null, { replyFrom, replyTo }: Frame): boolean {
  return replyTo > replyFrom && from?.kind === Kind.Client && from.noResponders;
}

/** @cold Sends the 503 "no responders" status to the client's own subscription to the reply. The status does
 *  not count towards the subscription's message limit. Source: client-and-auth.md §1.3. */
function sendNoResponders(resolver: Resolver, frame: Frame, from: ClientSession): void {
  const { account, buf, subjectFrom, subjectTo, replyFrom, replyTo } = frame;
  const { plain } = resolver.resolve(account, Source.Gateway, buf, replyFrom, replyTo);
  const own = plain.find(({ session }) => session === from);
  if (own === undefined) return;
  const status = bytesOf(`NATS/1.0 503\r\nNats-Subject: ${textOf(buf, subjectFrom, subjectTo)}\r\n\r\n`);
  const head = `HMSG ${textOf(buf, replyFrom, replyTo)} ${own.name} ${status.length} ${status.length}\r\n`;
  from.egress.text(`${head}${textOf(status)}\r\n`);
  from.counters[Count.OutMessages]!++;
  from.counters[Count.OutBytes]! += status.length;
}

function hasReceivers({ plain, queues, leafs, routes, gateways, imports }: TargetSet): boolean {
  return (
    imports !== null || plain.length + queues.length + leafs.length + routes.length + gateways.length > 0
  );
}

/** Whether the only receivers in this region are leaf nodes whose link is disconnected. */
function hasOnlyDisconnectedLeafs({ plain, queues, leafs, routes }: TargetSet): boolean {
  const isElsewhere = plain.length + routes.length > 0 || queues.some(({ members }) => members.length > 0);
  return !isElsewhere && leafs.length > 0 && leafs.every(isUnreachable);
}

/** Lets the gateway session answer a message with "no interest", unless an import, leaf node or route has
 *  plain interest in it. Call it for a region's message that matched no client's plain subscription. Source:
 *  gateway.md §7.3. */
function reportIfUnwanted(frame: Frame, set: TargetSet, from: GatewayInbound): void {
  if (set.imports !== null) return;
  for (const { plain } of set.leafs) if (plain) return;
  for (const { origins } of set.routes) if (origins.length > 0) return;
  const { account, buf, subjectFrom, subjectTo } = frame;
  from.noInterestFor(account, buf, subjectFrom, subjectTo, isForAny(frame, set.queues), set.isAdvertised);
}

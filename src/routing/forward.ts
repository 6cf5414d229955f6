// The slow path: forwards a message to all its receivers. resolve.ts finds them, and delivery.ts writes to
// them. Most messages take the fast path instead, in src/routing/fast-path.

import { InterestCache } from "../interest/cache.ts";
import { bytesOf, textOf } from "../lib/bytes.ts";
import type { Millis } from "../lib/clock.ts";
import { hashBytes, hashStart } from "../lib/hash.ts";
import { SeededRandom } from "../lib/random.ts";
import type { Frame } from "../protocol/frame.ts";
import { mappedPrefixBytes } from "../protocol/subject/reserved.ts";
import type { ClientSession } from "../sessions/client/session.ts";
import { Count } from "../sessions/common/counters.ts";
import { Source } from "../sessions/common/kind.ts";
import type { GatewayInbound } from "../sessions/gateway/inbound.ts";
import type { LeafSession } from "../sessions/leaf/session.ts";
import type { RouteSession } from "../sessions/route/session.ts";
import { Delivery } from "./delivery.ts";
import { FastPath } from "./fast-path/fast-path.ts";
import type { RoutingHost } from "./host.ts";
import { ImportRouter } from "./imports/import-router.ts";
import { SubjectMapper } from "./mapper.ts";
import { type MessageView, type MessageViews, newView, stripReplyPrefix, viewOf } from "./message-view.ts";
import { MessageWriter } from "./message-writer.ts";
import { isForAny, isNamed } from "./queue-list.ts";
import { Resolver } from "./resolve.ts";
import { ReplyRouter } from "./routed-replies/reply-router.ts";
import { type GatewayTarget, isUnreachable, type LeafTarget, type Sender, TargetSet } from "./targets.ts";
import { isTraced } from "./trace/trace.ts";
import { Tracer } from "./trace/tracer.ts";

export class Forwarder {
  readonly importRouter: ImportRouter;
  readonly fastPath: FastPath | null;
  readonly cache: InterestCache<TargetSet>;
  readonly #resolver: Resolver;
  readonly #tracer: Tracer;
  readonly #mapper: SubjectMapper;
  readonly #nobody = new TargetSet();
  /** Delivers the current message. A traced message has another one, which also records each target. */
  delivery: Delivery;
  readonly replies: ReplyRouter;
  /** The current message as its receivers get it. */
  readonly #views: MessageViews = { sent: newView(), shown: newView(), route: null };

  constructor(
    private readonly host: RoutingHost,
    cluster: string,
    serverId: string,
    cacheSlots: number,
  ) {
    this.cache = new InterestCache(cacheSlots, host.generations, (set) => set.flushCounters());
    this.#resolver = new Resolver(host);
    this.#tracer = new Tracer(host);
    this.#mapper = new SubjectMapper(host);
    const { fastPathMemory, generations } = host;
    // The fast path uses the same random state.
    this.delivery = new Delivery(
      new SeededRandom(host.random.uint32(), fastPathMemory?.randomState),
      new MessageWriter(),
    );
    this.fastPath =
      fastPathMemory === null ? null : new FastPath(fastPathMemory, host, generations, this.#resolver);
    this.importRouter = new ImportRouter(host, this, host.interest);
    this.replies = new ReplyRouter(this, host, cluster, serverId);
  }

  /** Updates all suppressed counts. Call it before they are read. */
  flushCounters(): void {
    this.fastPath?.flushCounters();
    this.cache.each((set) => set.flushCounters());
  }

  /** @hot The frame is a client's message. */
  fromClient(from: ClientSession, now: Millis): void {
    const frame = this.#mapper.apply(this.host.frame);
    if (from.refuses(frame)) return;
    if (frame.headerBytes <= 0 || !isTraced(frame)) return this.#fromClient(from, frame, now);
    this.#traced(from, frame, now, () => this.#fromClient(from, frame, now));
  }

  /** @hot */
  #fromClient(from: ClientSession, frame: Frame, now: Millis): void {
    if (from.replies.count > 0) {
      const reply = from.replies.find(frame.hash, frame.buf, frame.subjectFrom, frame.subjectTo, now);
      if (reply !== null && this.replies.respond(frame, reply, now)) return;
    }
    const views = this.#views;
    viewOf(views.sent, frame, frame.subjectFrom);
    viewOf(views.shown, frame, frame.subjectFrom);
    views.route = null;
    const set = this.#targets(from, Source.Local, frame);
    set.messages++;
    // Before any delivery, because a member may be removed by the message that it gets.
    const gateways = this.#resolver.gatewaysFor(frame, set, from);
    const isRequest = from.noResponders && frame.replyTo > frame.replyFrom;
    // Behind a link that is away, the client would wait in vain, and the request come too late.
    const isAway = isRequest && set.imports === null && gateways.every(isUnreachable);
    if (isAway && hasOnlyAwayLeafs(set)) return this.#sendNoResponders(frame, from);
    let reached = this.delivery.fanOut(frame, set, views, from, false, now);
    if (isAway && reached === 0) return this.#sendNoResponders(frame, from);
    reached += this.#toGateways(frame, views.sent, gateways, false, now);
    reached += this.#toImports(frame, set, views, from, now);
    if (reached === 0 && isRequest) this.#sendNoResponders(frame, from);
  }

  /** @hot The frame is a message from a remote cluster. Source: gateway.md §7.3, §4.4, §4.5. */
  fromGateway(from: GatewayInbound, now: Millis): void {
    const { frame } = this.host;
    const { buf, account } = frame;
    if (account === 0 || !this.host.hasAccount(account)) {
      return from.refuseAccount(textOf(buf, frame.accountFrom, frame.accountTo));
    }
    const mapped = mappedPrefixBytes(buf, frame.subjectFrom, frame.subjectTo);
    const subjectFrom = frame.subjectFrom + mapped;
    if (!from.accepts(account, buf, subjectFrom, frame.subjectTo, frame.size)) {
      return from.noInterestFor(account, buf, subjectFrom, frame.subjectTo);
    }
    if (mapped > 0) return this.replies.fromRegion(frame, mapped, now);
    if (frame.headerBytes <= 0 || !isTraced(frame)) return this.#fromGateway(from, frame, now);
    this.#traced(from, frame, now, () => this.#fromGateway(from, frame, now));
  }

  /** @hot */
  #fromGateway(from: GatewayInbound, frame: Frame, now: Millis): void {
    const { account, buf } = frame;
    if (this.host.choices.size > 0 && this.#isForOther(frame)) return;
    const set = this.#targets(from, Source.Gateway, frame);
    const views = this.#viewsOf(frame, frame.subjectFrom, null, now);
    this.delivery.fanOut(frame, set, views, null, true, now);
    this.#toImports(frame, set, views, from, now);
    const { plain, imports, leafs, routes } = set;
    const isWanted = leafs.some(isPlain) || routes.some(({ origins }) => origins.length > 0);
    if (plain.length === 0 && imports === null && !isWanted) {
      const isServed = isForAny(frame, set.queues);
      from.noInterestFor(account, buf, frame.subjectFrom, frame.subjectTo, isServed, set.isTold);
    }
  }

  /** @hot The frame is a message from a leaf node. Source: leafnode.md §18. */
  fromLeaf(from: LeafSession, now: Millis): void {
    const { frame: sent } = this.host;
    const { buf, subjectFrom, subjectTo } = sent;
    if (this.host.choices.size > 0 && !from.isHub && this.#isForOther(sent)) return;
    const mapped = mappedPrefixBytes(buf, subjectFrom, subjectTo);
    if (mapped > 0) return this.replies.forward(sent, mapped, from, now);
    if (from.replies.count > 0 && this.#isAnswer(from, sent, now)) return;
    const frame = this.#mapper.apply(sent);
    if (frame.headerBytes <= 0 || !isTraced(frame)) return this.#fromLeaf(from, frame, now);
    this.#traced(from, frame, now, () => this.#fromLeaf(from, frame, now));
  }

  /** Sends the response to a request that a hub or another server got without its routing prefix back to
   *  where the request came from. Returns false if the message is none. */
  #isAnswer({ replies }: LeafSession | RouteSession, frame: Frame, now: Millis): boolean {
    const reply = replies.find(frame.hash, frame.buf, frame.subjectFrom, frame.subjectTo, now);
    if (reply === null || !this.replies.respond(frame, reply, now)) return false;
    if (reply.leaf === 0) {
      reply.echoesDue++;
      this.fastPath?.expectEcho(reply.until);
    }
    return true;
  }

  /** @hot */
  #fromLeaf(from: LeafSession, frame: Frame, now: Millis): void {
    const views = this.#viewsOf(frame, frame.subjectFrom, from, now);
    const set = this.#targets(from, Source.Local, frame);
    set.messages++;
    // Before any delivery, because a member may be removed by the message that it gets.
    const gateways = this.#resolver.gatewaysFor(frame, set, from);
    // The leaf node received interest in the mapping's source only: it cannot list the new subject's groups.
    const listed = frame === this.host.frame || frame.queuesTo > frame.queuesFrom;
    this.delivery.fanOut(frame, set, views, from, listed, now);
    // The hub does not know which other groups a message has to reach beyond us, if we were chosen for it.
    const isChosen = this.host.choices.size > 0 && this.#isChosen(frame);
    this.#toGateways(frame, views.sent, gateways, !isChosen, now);
    this.#toImports(frame, set, views, from, now);
  }

  /** @hot The frame is a message from another server of this cluster. Source: route.md §4. */
  fromRoute(from: RouteSession, now: Millis): void {
    const { frame } = this.host;
    const { account, buf, subjectFrom, subjectTo } = frame;
    if (account === 0 || !this.host.hasAccount(account)) return;
    const mapped = mappedPrefixBytes(buf, subjectFrom, subjectTo);
    if (mapped > 0) return this.replies.deliver(frame, mapped, now);
    if (from.replies.count > 0 && this.#isAnswer(from, frame, now)) return;
    if (frame.headerBytes <= 0 || !isTraced(frame)) return this.#fromRoute(from, frame, now);
    this.#traced(from, frame, now, () => this.#fromRoute(from, frame, now));
  }

  /** @hot */
  #fromRoute(from: RouteSession, frame: Frame, now: Millis): void {
    const set = this.#targets(from, Source.Route, frame);
    const views = this.#viewsOf(frame, frame.subjectFrom, null, now);
    set.messages++;
    this.delivery.fanOut(frame, set, views, from, true, now);
    this.#toGateways(frame, views.sent, set.gateways, true, now);
    this.#toImports(frame, set, views, from, now);
  }

  /** Whether another appliance carries the message, which is taking over from us, or we from it. */
  #isForOther(frame: Frame): boolean {
    return this.host.choices.get(frame.account)?.isExclusive === true && !this.#isChosen(frame);
  }

  /** Whether the message was given to this appliance. */
  #isChosen(frame: Frame): boolean {
    const choice = this.host.choices.get(frame.account);
    return choice !== undefined && isNamed(frame, choice.group);
  }

  /** @hot Returns the receivers of the message in the frame. Only this function adds subjects to the fast
   *  path's cache: with the set of exactly this subject, if it was cached before, and before any delivery,
   *  because a delivery may change the interest. */
  #targets(from: Sender, source: Source, frame: Frame): TargetSet {
    const { account, hash, buf, subjectFrom, subjectTo } = frame;
    // A mapping of the account drops the message.
    if (subjectTo === subjectFrom) return this.#nobody;
    const known = this.cache.find(account, source, hash, buf, subjectFrom, subjectTo);
    if (known === undefined) return this.#resolve(account, source, hash, buf, subjectFrom, subjectTo);
    this.fastPath?.insert(from, source, frame, known);
    return known;
  }

  /** @hot Delivers to remote clusters. Recent replies become routed replies. */
  #toGateways(
    frame: Frame,
    sent: MessageView,
    gateways: readonly GatewayTarget[],
    listed: boolean,
    now: Millis,
  ): number {
    if (gateways.length === 0) return 0;
    return this.delivery.toGateways(frame, sent, gateways, this.replies.prefixesFor(frame, now), listed);
  }

  /** @hot Delivers to receivers in other accounts and to internal subscriptions. Call it last: they may
   *  publish other messages meanwhile. */
  #toImports(
    frame: Frame,
    { imports }: TargetSet,
    views: MessageViews,
    from: Sender | null,
    now: Millis,
  ): number {
    return imports === null ? 0 : this.importRouter.toImports(frame, views, imports, from, now);
  }

  /** @hot Returns a message of a server as its receivers get it: clients get the reply without its routing
   *  prefix. */
  #viewsOf(frame: Frame, subjectFrom: number, from: LeafSession | null, now: Millis): MessageViews {
    const views = this.#views;
    viewOf(views.sent, frame, subjectFrom);
    const { replyTo } = viewOf(views.shown, frame, subjectFrom);
    views.route = null;
    const { buf, replyFrom, account } = frame;
    const prefixBytes = replyTo > replyFrom ? stripReplyPrefix(frame, views.shown) : 0;
    if (prefixBytes > 0) {
      const { replyTo } = views.shown;
      const hash = hashBytes(hashStart(this.host.seed, account), buf, replyFrom + prefixBytes, replyTo);
      views.route = { prefixBytes, replyTo, hash, leaf: from?.id ?? 0, now };
    }
    return views;
  }

  /** @hot Returns the receivers of the subject buf[from, to), which has this hash, in the frame's account. */
  lookup(
    { account }: Frame,
    source: Source,
    hash: number,
    buf: Uint8Array,
    from: number,
    to: number,
  ): TargetSet {
    const found = this.cache.find(account, source, hash, buf, from, to);
    return found ?? this.#resolve(account, source, hash, buf, from, to);
  }

  #resolve(
    account: number,
    source: Source,
    hash: number,
    buf: Uint8Array,
    from: number,
    to: number,
  ): TargetSet {
    const made = this.#resolver.resolve(account, source, buf, from, to);
    this.cache.put(account, source, hash, buf, from, to, made);
    return made;
  }

  /** Delivers a response from another cluster, whose subject begins behind its prefix. */
  deliverReply(
    frame: Frame,
    set: TargetSet,
    subjectFrom: number,
    gateways: readonly GatewayTarget[],
    now: Millis,
  ): void {
    const views = this.#viewsOf(frame, subjectFrom, null, now);
    this.delivery.fanOut(frame, set, views, null, false, now);
    this.delivery.toGateways(frame, views.sent, gateways, null, false);
    this.#toImports(frame, set, views, null, now);
  }

  /** Sends the no-responders status to the sender of a request without receivers. It does not count towards a
   *  subscription's maximum. Source: client-and-auth.md §1.3. */
  #sendNoResponders(
    { account, buf, subjectFrom, subjectTo, replyFrom, replyTo }: Frame,
    from: ClientSession,
  ): void {
    const { plain } = this.#resolver.resolve(account, Source.Gateway, buf, replyFrom, replyTo);
    const own = plain.find(({ session }) => session === from);
    if (own === undefined) return;
    const status = noResponderStatus(textOf(buf, subjectFrom, subjectTo));
    const head = `HMSG ${textOf(buf, replyFrom, replyTo)} ${own.name} ${status.length} ${status.length}\r\n`;
    from.egress.text(`${head}${textOf(status)}\r\n`);
    from.counters[Count.OutMessages]!++;
    from.counters[Count.OutBytes]! += status.length;
  }

  /** Delivers the message and records each target in its trace. */
  #traced(from: Sender, frame: Frame, now: Millis, deliver: () => void): void {
    const usual = this.delivery;
    this.#tracer.run(this.host.frame, frame, from, now, (by) => {
      this.delivery = by ?? usual;
      try {
        deliver();
      } finally {
        this.delivery = usual;
      }
    });
  }
}

function isPlain({ plain }: LeafTarget): boolean {
  return plain;
}

function hasOnlyAwayLeafs({ plain, queues, leafs, routes }: TargetSet): boolean {
  const isElsewhere = plain.length + routes.length > 0 || queues.some(({ members }) => members.length > 0);
  return !isElsewhere && leafs.length > 0 && leafs.every(isUnreachable);
}

function noResponderStatus(subject: string): Uint8Array {
  return bytesOf(`NATS/1.0 503\r\nNats-Subject: ${subject}\r\n\r\n`);
}

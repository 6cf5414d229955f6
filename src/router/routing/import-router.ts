// Forwards messages to other accounts, for stream imports, service requests and their responses. A changed
// message is rewritten once, and then handled like any message in the other account.
// Source: gateway.md §7.5; nats-server 2.15, processServiceImport.

import type { SharedInterest } from "../../connection/session/core.ts";
import { Kind, Source } from "../../connection/session/kind.ts";
import type { Session } from "../../connection/session/session.ts";
import { textOf } from "../../lib/bytes.ts";
import type { Millis } from "../../lib/clock.ts";
import { hashBytes, hashStart } from "../../lib/hash.ts";
import { IMPORT_DEPTH_MAX } from "../../lib/limits.ts";
import { Frame } from "../../protocol/frame.ts";
import { isJetStreamAck, routingPrefixBytes } from "../../protocol/subject/reserved.ts";
import { isValidSubject } from "../../protocol/subject/subject.ts";
import { type MessageView, type MessageViews, newView, viewAs, viewOf } from "./delivery/message-view.ts";
import { rewrite } from "./delivery/rewrite.ts";
import type { Forwarder } from "./forward.ts";
import {
  type ImportedRequest,
  type Requester,
  requestInfoFor,
  withRequestInfo,
} from "./imports/request-info.ts";
import { type PendingResponse, ServiceResponses } from "./imports/service-responses.ts";
import type { RoutingHost } from "./receivers/host.ts";
import { type Origin, originBehindService } from "./receivers/origin.ts";
import type { Resolver } from "./receivers/resolve.ts";
import type { Handler } from "./receivers/system-subscriptions.ts";
import { countOmitted, type ImportTargets, type Sender, type ServiceRoute } from "./receivers/targets.ts";

export interface ImportCounts {
  /** The number of messages dropped because they passed through too many accounts, or through one import
   *  twice. */
  looped: number;
}

/** The largest buffer, in bytes, that publish() retains for the next message. Larger messages are rare. */
const KEPT_BYTES_MAX = 65_536;
const NOTHING = new Uint8Array(0);

export class ImportRouter {
  readonly answers: ServiceResponses;
  readonly counts: ImportCounts = { looped: 0 };
  /** One frame for each level of nested imports, because the frames of outer levels are still in use. */
  readonly #frames: Frame[] = [];
  /** The frame in which publish() builds the messages that this server itself sends. */
  readonly #own = new Frame();
  /** The stack of imports that the current message has passed through. */
  readonly #through: (ImportedRequest | null)[] = [];

  constructor(
    private readonly host: RoutingHost,
    private readonly forwarder: Forwarder,
    private readonly resolver: Resolver,
    interest: SharedInterest,
  ) {
    this.answers = new ServiceResponses(host.random, interest);
  }

  /** Delivers to the receivers in other accounts and to internal subscriptions. Returns how many there were.
   *  `from` is null for responses from other regions. */
  toImports(
    frame: Frame,
    { forServers, forClients }: MessageViews,
    set: ImportTargets,
    from: Sender | null,
    now: Millis,
  ): number {
    if (this.forwarder.delivery.writer.traceOnly) return 0;
    // Copy the views, because the calls below may overwrite the caller's objects.
    const own = { ...forServers };
    let reached = this.#toImporters(frame, { ...forClients }, own, set, from, now);
    if (set.answers && this.#answer(frame, own, now)) reached++;
    // Requests from gateways and routes have already passed the service imports of the server where they were
    // published.
    if (from?.kind === Kind.Client || from?.kind === Kind.Leaf)
      for (const route of set.services) reached += this.#request(frame, own, route, from, now);
    return reached + toHandlers(frame, own, set.handlers, from);
  }

  /** Publishes a message from this server itself, which its own internal subscriptions do not get. The
   *  subject and reply may contain a name from a peer's JSON, so the message is dropped if either is
   *  invalid. */
  publish(account: number, subject: Uint8Array, reply: Uint8Array, payload: Uint8Array, now: Millis): void {
    if (!isValidSubject(subject, 0, subject.length)) return;
    if (reply.length > 0 && !isValidSubject(reply, 0, reply.length)) return;
    const own = this.#own;
    own.buf = payload;
    own.size = payload.length;
    const frame = this.#write(own, account, subject, reply, null);
    own.buf = NOTHING;
    const prefixBytes = routingPrefixBytes(frame.buf, frame.subjectFrom, frame.subjectTo);
    this.#pass(null, () => {
      if (prefixBytes > 0) this.forwarder.routeByPrefix(frame, Source.Local, null, now);
      else this.#publish(frame, null, null, false, now, true);
    });
    if (frame.buf.length > KEPT_BYTES_MAX) frame.buf = NOTHING;
  }

  /** Runs `forward` with `request` pushed on the stack of imports that the message has passed. A null
   *  `request` adds only a nesting level. */
  #pass<T>(request: ImportedRequest | null, forward: () => T): T {
    this.#through.push(request);
    try {
      return forward();
    } finally {
      this.#through.pop();
    }
  }

  /** Reports whether a message from this server would have any receiver besides internal subscriptions. */
  wants(account: number, subject: Uint8Array): boolean {
    const hash = hashBytes(hashStart(this.host.seed, account), subject, 0, subject.length);
    const set = this.forwarder.lookup(account, Source.Local, hash, subject, 0, subject.length);
    const { plain, queues, leafs, routes, gateways, imports } = set;
    const servers = leafs.length + routes.length + gateways.length;
    if (plain.length + queues.length + servers > 0) return true;
    return imports !== null && (imports.answers || imports.clients.length + imports.leafs.length > 0);
  }

  #toImporters(
    frame: Frame,
    shown: MessageView,
    sent: MessageView,
    { clients, leafs }: ImportTargets,
    from: Session | null,
    now: Millis,
  ): number {
    for (const { subscription, subject } of clients) {
      this.forwarder.delivery.writer.toClient(frame, viewAs(shown, subject), subscription);
    }
    let reached = clients.length;
    const sender = from?.kind === Kind.GatewayInbound ? null : from;
    for (const { target, subject } of leafs)
      reached += this.forwarder.delivery.toLeafs(frame, viewAs(sent, subject), [target], sender, now);
    return reached;
  }

  /** Forwards a request to the exporting account. */
  #request(
    frame: Frame,
    view: MessageView,
    { service, subject }: ServiceRoute,
    from: Requester,
    now: Millis,
  ): number {
    if (this.#through.length >= IMPORT_DEPTH_MAX || this.#through.some((each) => each?.service === service)) {
      this.counts.looped++;
      return 0;
    }
    const { exporter, importer, response, thresholdMillis } = service;
    const mapping = this.host.traffic.mappingOf(exporter, subject, 0, subject.length);
    const to = mapping === undefined ? subject : mapping.pick(subject, 0, subject.length, this.host.random);
    if (to === null) return 0;
    const { replyFrom, replyTo } = view;
    const originalReply = frame.buf.slice(replyFrom, replyTo);
    const isKept = originalReply.length === 0 || isJetStreamAck(originalReply, 0, originalReply.length);
    const awaited = { exporter, importer, reply: originalReply, response, thresholdMillis };
    const reply = isKept ? originalReply : this.answers.open(awaited, now);
    const previous = this.#through.at(-1) ?? null;
    const info = requestInfoFor({ frame, from, service, subject: to, previous }, this.host);
    const sent = this.#write(frame, exporter, to, reply, withRequestInfo(frame, info));
    const except = originBehindService(from);
    const reached = this.#pass({ service, info }, () => this.#publish(sent, except, from, !isKept, now));
    if (reached === 0 && !isKept) this.answers.close(reply);
    return reached;
  }

  /** Forwards a response to the account that sent the request. */
  #answer(frame: Frame, view: MessageView, now: Millis): boolean {
    const { subjectBuf, subjectFrom, subjectTo } = view;
    const awaited = this.answers.find(frame.account, subjectBuf, subjectFrom, subjectTo, now);
    if (awaited === undefined || this.#through.length >= IMPORT_DEPTH_MAX) return false;
    const key = subjectBuf.slice(subjectFrom, subjectTo);
    const sent = this.#write(
      frame,
      awaited.importer,
      awaited.reply,
      this.#replyTo(frame, view, awaited, now),
      null,
    );
    const prefixBytes = routingPrefixBytes(sent.buf, sent.subjectFrom, sent.subjectTo);
    const reached = this.#pass(null, () => {
      if (prefixBytes === 0) return this.#publish(sent, null, null, false, now);
      this.forwarder.routeByPrefix(sent, Source.Local, null, now);
      return 1;
    });
    const isOver = awaited.response === "single" || frame.size === 0 || reached === 0;
    if (isOver) this.answers.close(key);
    else this.answers.refresh(key, now);
    return reached > 0;
  }

  /** Returns the reply subject for a response that is passed to the requester's account. A response may have
   *  a reply of its own, and messages to that reply must go back to the responder's account. */
  #replyTo(
    frame: Frame,
    { replyFrom, replyTo }: MessageView,
    awaited: PendingResponse,
    now: Millis,
  ): Uint8Array {
    const reply = frame.buf.slice(replyFrom, replyTo);
    if (reply.length === 0 || isJetStreamAck(reply, 0, reply.length)) return reply;
    const { exporter, importer, response, thresholdMillis } = awaited;
    return this.answers.open(
      { exporter: importer, importer: exporter, reply, response, thresholdMillis },
      now,
    );
  }

  /** Delivers a message as if it had been published in its account, to all subscribers and to one member of
   *  each queue group. With `maps`, the reply always gets a routing prefix on gateways. `isOwn` is true if
   *  this server published the message itself, and false if it came through a service import. Stream imports
   *  forward only the server's own messages. */
  #publish(
    frame: Frame,
    except: Origin | null,
    from: Requester | null,
    maps: boolean,
    now: Millis,
    isOwn = false,
  ): number {
    const view = viewOf(newView(), frame, frame.subjectFrom);
    const { subjectFrom, subjectTo, buf } = frame;
    const all = this.forwarder.lookup(frame.account, Source.Local, frame.hash, buf, subjectFrom, subjectTo);
    countOmitted(all, 1);
    const set = isOwn
      ? all
      : this.resolver.withoutStreamImports(all, frame.account, buf, subjectFrom, subjectTo);
    const { delivery, replyRouter } = this.forwarder;
    const views = { forServers: view, forClients: view, replyPath: null };
    let reached = delivery.fanOut(frame, set, views, except, false, now);
    const prefixes = maps ? replyRouter.prefixes : replyRouter.prefixesFor(frame, now);
    reached += delivery.toGateways(frame, view, set.gateways, prefixes, false);
    const { imports } = set;
    if (imports === null) return reached;
    reached += this.#toImporters(frame, view, view, imports, null, now);
    if (imports.answers && this.#answer(frame, view, now)) reached++;
    if (from !== null) {
      for (const route of imports.services) reached += this.#request(frame, view, route, from, now);
    }
    return isOwn ? reached : reached + toHandlers(frame, view, imports.handlers, from);
  }

  /** Writes the message into a frame of its own, with another account, subject and reply. */
  #write(
    from: Frame,
    account: number,
    subject: Uint8Array,
    reply: Uint8Array,
    header: Uint8Array | null,
  ): Frame {
    const depth = this.#through.length;
    const frame = this.#frames[depth] ?? new Frame();
    this.#frames[depth] = frame;
    return rewrite(frame, from, { account, subject, reply, header }, this.host.seed);
  }
}

/** Calls each handler with a copy of the message, because a handler may respond after the input buffer has
 *  been reused. */
function toHandlers(
  frame: Frame,
  sent: MessageView,
  handlers: readonly Handler[],
  from: Sender | null,
): number {
  const { buf, replyFrom, replyTo, payloadFrom, size } = frame;
  const bodyFrom = payloadFrom + Math.max(0, frame.headerBytes);
  for (const handler of handlers) {
    handler({
      subject: textOf(sent.subjectBuf, sent.subjectFrom, sent.subjectTo),
      reply: buf.slice(replyFrom, replyTo),
      headers: buf.slice(payloadFrom, bodyFrom),
      payload: buf.slice(bodyFrom, payloadFrom + size),
      from,
    });
  }
  return handlers.length;
}

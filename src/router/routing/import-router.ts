// Passes requests and responses through service imports, and publishes this server's own messages. Such a
// message is rewritten once, and then takes the same steps as any other: see Forwarder.deliver().
// Source: rewrites.md §2.

import { Kind, Source } from "../../connection/session/kind.ts";
import { textOf } from "../../lib/bytes.ts";
import type { Millis } from "../../lib/clock.ts";
import { Count } from "../../lib/counters.ts";
import { hashBytes, hashStart } from "../../lib/hash.ts";
import { CHAINED_IMPORTS_MAX, IMPORT_DEPTH_MAX } from "../../lib/limits.ts";
import { Frame } from "../../protocol/frame.ts";
import { headerBlockOf, mentions, withHeader, withoutHeader } from "../../protocol/headers.ts";
import { afterPrefixes, isJetStreamAck, routingPrefixBytes } from "../../protocol/subject/reserved.ts";
import { isValidSubject } from "../../protocol/subject/subject.ts";
import { TRACE_DISABLED } from "../../protocol/subject-headers.ts";
import { newViews, viewsOf } from "./delivery/message-view.ts";
import { type Rewritten, rewrite } from "./delivery/rewrite.ts";
import type { Forwarder } from "./forward.ts";
import type { ServiceImport } from "./imports/imports.ts";
import { namesOnlyImported } from "./imports/named-subjects.ts";
import { isJetStreamCallOnBehalf } from "./imports/on-behalf.ts";
import {
  type ImportedRequest,
  REQUEST_INFO,
  type Requester,
  type RequestInfo,
  requestInfoFor,
  withRequestInfo,
} from "./imports/request-info.ts";
import { type ResponsePath, ServiceResponses } from "./imports/service-responses.ts";
import { reportUnbuiltSubject } from "./imports/unbuilt-subject.ts";
import type { RoutingCore } from "./receivers/core.ts";
import { originBehindService } from "./receivers/origin.ts";
import type { Resolver } from "./receivers/resolve.ts";
import type { Sender } from "./receivers/sender.ts";
import type { Handler } from "./receivers/system-subscriptions.ts";
import type { ImportTargets, ServiceRoute, TargetSet } from "./receivers/targets.ts";
import { DESTINATION, isTraced } from "./trace/trace.ts";

export interface ImportCounts {
  /** The number of messages dropped because they passed through too many imports, or reached one export
   *  twice. */
  looped: number;
}

/** How a message came into an account, if it did not arrive there on a connection. */
type Passage = ImportedRequest | "response" | "own";

/** The largest buffer, in bytes, that publish() retains for the next message. Larger messages are rare. */
const KEPT_BYTES_MAX = 65_536;
const NOTHING = new Uint8Array(0);

export class ImportRouter {
  readonly answers: ServiceResponses;
  readonly counts: ImportCounts = { looped: 0 };
  /** The passages that the current message has taken, outermost first. The list is empty for a message that
   *  has just arrived on a connection. */
  readonly #passages: Passage[] = [];
  /** How often the copies of the current request have passed a further import. Each first import starts a new
   *  count, so that one exporter's imports cannot use up the limit for the other exporters. */
  #chainedCount = 0;
  /** One frame for each passage, because the frames of the outer passages are still in use. */
  readonly #frames: Frame[] = [];
  /** The frame that holds the payload of a message that this server itself sends. */
  readonly #own = new Frame();

  constructor(
    private readonly core: RoutingCore,
    private readonly forwarder: Forwarder,
    private readonly resolver: Resolver,
  ) {
    this.answers = new ServiceResponses(core);
  }

  /** Passes the message to service imports and internal subscriptions, and returns how many receivers it
   *  reached. Its subject begins at `subjectFrom`, after any routing prefix. `from` is null if the sender is
   *  unknown or is this server. */
  toServices(
    frame: Frame,
    subjectFrom: number,
    targets: ImportTargets,
    from: Sender | null,
    now: Millis,
  ): number {
    if (this.forwarder.delivery.isTraceOnly) return 0;
    const passage = this.#passages.at(-1);
    for (const importer of targets.unbuiltStreams) reportUnbuiltSubject(this.core, importer, from);
    let reached = targets.answers ? this.#respond(frame, subjectFrom, from, now) : 0;
    // A request from a gateway or route has already passed the imports of the server where it was published.
    if ((from?.kind === Kind.Client || from?.kind === Kind.Leaf) && typeof passage !== "string") {
      for (const route of targets.services)
        reached += this.#request(frame, route, from, passage ?? null, now);
    }
    return passage === "own" ? reached : reached + toHandlers(frame, subjectFrom, targets.handlers, from);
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
    const frame = this.#rewrite(own, { account, subject, reply, header: null });
    own.buf = NOTHING;
    this.#deliver(frame, "own", null, now);
    if (frame.buf.length > KEPT_BYTES_MAX) frame.buf = NOTHING;
  }

  /** Returns the receivers of a message from this server, whose subject must have no routing prefix. */
  receiversOf(account: number, subject: Uint8Array): TargetSet {
    const hash = hashBytes(hashStart(this.core.seed, account), subject, 0, subject.length);
    return this.forwarder.lookup(account, Source.Local, hash, subject, 0, subject.length);
  }

  /** Reports whether a message from this server would have any receiver besides internal subscriptions. */
  wants(account: number, subject: Uint8Array): boolean {
    const { plain, queues, leafs, routes, gateways, imports } = this.receiversOf(account, subject);
    const servers = leafs.length + routes.length + gateways.length;
    if (plain.length + queues.length + servers > 0) return true;
    return imports !== null && (imports.answers || imports.clients.length + imports.leafs.length > 0);
  }

  /** Passes a request to the exporting account. */
  #request(
    frame: Frame,
    { service, subject: unmapped }: ServiceRoute,
    from: Requester,
    previous: ImportedRequest | null,
    now: Millis,
  ): number {
    if (previous === null) this.#chainedCount = 0;
    else if (this.#endsChain(service)) {
      this.counts.looped++;
      return 0;
    }
    if (unmapped === null) {
      reportUnbuiltSubject(this.core, service.importer, from);
      return 0;
    }
    const { traffic, random } = this.core;
    const mapping = traffic.mappingOf(service.exporter, unmapped, 0, unmapped.length);
    const subject = mapping === undefined ? unmapped : mapping.pick(unmapped, 0, unmapped.length, random);
    if (subject?.length === 0) {
      reportUnbuiltSubject(this.core, service.exporter, from);
      return 0;
    }
    const first = previous?.first ?? frame;
    if (subject === null || isJetStreamCallOnBehalf(subject, this.core.frame, first, from)) return 0;
    if (!namesOnlyImported(frame, service)) {
      from.counters[Count.Refused]!++;
      return 0;
    }
    const info = requestInfoFor({ frame, from, service, subject, previous }, this.core);
    return this.#cross(frame, service, subject, { service, info, first }, from, now);
  }

  /** Reports whether a request that has already been imported must not pass this further import. */
  #endsChain({ exportKey }: ServiceImport): boolean {
    const passages = this.#passages;
    if (passages.some((each) => typeof each !== "string" && each.service.exportKey === exportKey))
      return true;
    return passages.length >= IMPORT_DEPTH_MAX || ++this.#chainedCount > CHAINED_IMPORTS_MAX;
  }

  /** Passes a response to the account that sent the request. */
  #respond(frame: Frame, subjectFrom: number, from: Sender | null, now: Millis): number {
    const pending = this.answers.find(frame.account, frame.buf, subjectFrom, frame.subjectTo, now);
    if (pending === undefined || this.#passages.length >= IMPORT_DEPTH_MAX) return 0;
    // A response may have a reply of its own, and messages to that reply go the opposite way.
    const back = { ...pending, exporter: pending.importer, importer: pending.exporter };
    const key = frame.buf.slice(subjectFrom, frame.subjectTo);
    const reached = this.#cross(frame, back, pending.reply, "response", from, now);
    if (pending.response === "single" || frame.size === 0 || reached === 0) this.answers.close(key);
    else this.answers.refresh(key, now);
    return reached;
  }

  /** Delivers the message on `subject` in the account `path.exporter`. Its reply is replaced by a subject
   *  that leads back to `path.importer`. An acknowledgement subject is kept instead, because clients read a
   *  stored message's metadata from it. It loses any routing prefix, which is valid only in its own
   *  account. */
  #cross(
    frame: Frame,
    path: ResponsePath,
    subject: Uint8Array,
    passage: ImportedRequest | "response",
    from: Sender | null,
    now: Millis,
  ): number {
    const { buf, replyFrom, replyTo } = frame;
    const start = afterPrefixes(buf, replyFrom, replyTo);
    const isKept = replyTo === replyFrom || isJetStreamAck(buf, start, replyTo);
    const reply = isKept
      ? buf.subarray(start, replyTo)
      : this.answers.open(path, buf.slice(replyFrom, replyTo), now);
    const header = headerAcross(frame, passage === "response" ? null : passage.info);
    const crossed = this.#rewrite(frame, { account: path.exporter, subject, reply, header });
    const reached = this.#deliver(crossed, passage, from, now);
    if (reached === 0 && !isKept) this.answers.close(reply);
    return reached;
  }

  /** Delivers a rewritten message as if it had been published in its account, and returns the number of its
   *  receivers. Stream imports pass on only this server's own messages. */
  #deliver(frame: Frame, passage: Passage, from: Sender | null, now: Millis): number {
    const { forwarder, resolver } = this;
    const { account, hash, buf, subjectFrom, subjectTo } = frame;
    this.#passages.push(passage);
    try {
      if (typeof passage === "string" && routingPrefixBytes(buf, subjectFrom, subjectTo) > 0) {
        forwarder.routeByPrefix(frame, Source.Local, null, now);
        return 1;
      }
      const all = forwarder.lookup(account, Source.Local, hash, buf, subjectFrom, subjectTo);
      const set =
        passage === "own" ? all : resolver.withoutStreamImports(all, account, buf, subjectFrom, subjectTo);
      // Use new views, because this server may publish an event in the middle of another delivery.
      const views = viewsOf(newViews(), frame, subjectFrom);
      return forwarder.deliver(frame, set, views, from, originBehindService(from), false, now);
    } finally {
      this.#passages.pop();
    }
  }

  /** Writes the message into the frame for its next passage. */
  #rewrite(from: Frame, changed: Rewritten): Frame {
    const depth = this.#passages.length;
    this.#frames[depth] ??= new Frame();
    return rewrite(this.#frames[depth], from, changed, this.core.seed);
  }
}

/** Returns the header block for another account, or null if it stays unchanged. Any trace destination is
 *  disabled, even one that we consider invalid, because the next server would publish to it in that
 *  account. A response with a reply loses its caller, which would pass for one that an import has written. */
function headerAcross(frame: Frame, info: RequestInfo | null): Uint8Array | null {
  const own = headerBlockOf(frame);
  if (own.length === 0 || !frame.subjectHeaders().mentionsTrusted) return info && withRequestInfo(own, info);
  const untraced = isTraced(frame) ? withHeader(own, 0, own.length, DESTINATION, TRACE_DISABLED) : own;
  if (info !== null) return withRequestInfo(untraced, info);
  const hasCaller = frame.replyTo > frame.replyFrom && mentions(untraced, REQUEST_INFO);
  return hasCaller ? withoutHeader(untraced, REQUEST_INFO) : untraced;
}

/** Calls each handler with a copy of the message, because a handler may respond after the input buffer has
 *  been reused. */
function toHandlers(
  frame: Frame,
  subjectFrom: number,
  handlers: readonly Handler[],
  from: Sender | null,
): number {
  const { buf, subjectTo, replyFrom, replyTo, payloadFrom, size } = frame;
  const bodyFrom = payloadFrom + Math.max(0, frame.headerBytes);
  for (const handler of handlers) {
    const headers = buf.slice(payloadFrom, bodyFrom);
    handler({
      subject: textOf(buf, subjectFrom, subjectTo),
      reply: buf.slice(replyFrom, replyTo),
      headers,
      payload: buf.slice(bodyFrom, payloadFrom + size),
      isImported: mentions(headers, REQUEST_INFO),
      from,
    });
  }
  return handlers.length;
}

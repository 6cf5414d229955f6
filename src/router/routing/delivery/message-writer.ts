// Writes one message to one receiver. It checks the receiver's limits, encodes the line with encode.ts, and
// counts the message as sent or dropped.

import { Crossing } from "../../../access/border/traffic-meter.ts";
import type { ResponsePermissions } from "../../../access/permissions/response-permissions.ts";
import type { SessionCore } from "../../../connection/session/core.ts";
import type { Session } from "../../../connection/session/session.ts";
import { SP } from "../../../lib/ascii.ts";
import { textOf } from "../../../lib/bytes.ts";
import { Count } from "../../../lib/counters.ts";
import { SERVER_LINE_BYTES } from "../../../lib/limits.ts";
import type { Frame } from "../../../protocol/frame.ts";
import { isJetStreamApi } from "../../../protocol/subject/reserved.ts";
import type { Subscription } from "../../client/subscriptions.ts";
import { isWanted } from "../receivers/origin.ts";
import { addVolume, type GatewayTarget, type LeafTarget, type RouteTarget } from "../receivers/targets.ts";
import { leaving } from "./border.ts";
import { LINE_BYTES, writeClient, writeLeaf, writeOrigin, writeRemote } from "./encode.ts";
import type { MessageView } from "./message-view.ts";

const NOTHING = new Uint8Array(0);

export type WriterCore = Pick<SessionCore, "backpressure" | "meter">;

/** trace/trace-writer.ts extends this class to record each receiver of a traced message. */
export class MessageWriter {
  /** True for a trace-only message, which service imports and internal subscriptions must not get. */
  traceOnly = false;

  constructor(readonly core: WriterCore) {}

  /** @hot */
  toClient(frame: Frame, view: MessageView, subscription: Subscription): void {
    const { session } = subscription;
    const { counters } = session;
    if (session.egress.full) {
      counters[Count.Dropped]!++;
      return;
    }
    writeClient(frame, view, subscription);
    counters[Count.OutMessages]!++;
    counters[Count.OutBytes]! += bytesFor(session.headers, frame);
    // Allocates only with allow_responses.
    if (session.answers !== null) grant(session.answers, frame, view);
    this.core.backpressure.written(session);
    subscription.delivered++;
  }

  /** Writes the message to a route. `origin` is the sending leaf node's cluster, or "" for other senders. */
  toRoute(frame: Frame, view: MessageView, target: RouteTarget, origin: string): void {
    const { session, account, chosenBy, chosenBytes } = target;
    const { counters, peer } = session;
    const cluster = session.senderFor(origin);
    const room = roomForNames(view, account.length + (cluster?.length ?? 0));
    const named = namedBytes(session, chosenBy, chosenBytes - 1, room, isWanted(target, origin));
    if (named < 0) return;
    if (cluster === null) writeRemote(frame, view, target, peer.headers, NOTHING, chosenBy, named);
    else writeOrigin(frame, view, target, cluster, chosenBy, named);
    counters[Count.OutMessages]!++;
    counters[Count.OutBytes]! += bytesFor(peer.headers, frame);
    addVolume(target.sent, 1, bytesFor(peer.headers, frame));
    this.core.backpressure.written(session);
  }

  toLeaf(frame: Frame, view: MessageView, target: LeafTarget): void {
    const { session, chosenBy, chosenBytes, plain } = target;
    const { counters, peer } = session;
    if (session.isUnreachable) session.pausedConsumers.queued(session.account, frame, view);
    if (!session.egress.refuses && !session.payload.accepts(frame.size)) {
      counters[Count.Dropped]!++;
      counters[Count.TooLarge]!++;
      return;
    }
    const named = namedBytes(session, chosenBy, chosenBytes - 1, roomForNames(view, 0), plain);
    if (named < 0) return;
    target.chosenBytes = named === 0 ? 0 : named + 1;
    writeLeaf(frame, view, target);
    counters[Count.OutMessages]!++;
    counters[Count.OutBytes]! += bytesFor(peer.headers, frame);
    // Allocates only with allow_responses.
    if (session.rights.answers !== null) grant(session.rights.answers, frame, view);
    this.core.backpressure.written(session);
  }

  /** Writes the message to a gateway, with `prefix` before its reply. The line names the queue groups in
   *  queues[0, queuesBytes). */
  toGateway(
    frame: Frame,
    view: MessageView,
    target: GatewayTarget,
    prefix: Uint8Array,
    queues: Uint8Array,
    queuesBytes: number,
  ): void {
    const { session, state, account, plain } = target;
    if (session.isUnreachable) session.pausedConsumers.queued(state.account, frame, view);
    // Allocates only under an allow list.
    if (state.out.tag !== null) [view, prefix] = leaving(frame, view, prefix, state.out);
    const { counters, peer } = session;
    const room = roomForNames(view, account.length + prefix.length);
    const named = namedBytes(session, queues, queuesBytes, room, plain);
    const { meter } = this.core;
    meter?.count(Crossing.Written, session.gateway, state.account, frame, 1);
    if (named < 0) return meter?.count(Crossing.Dropped, session.gateway, state.account, frame, 1);
    state.wireBytes += writeRemote(frame, view, target, peer.headers, prefix, queues, named);
    counters[Count.OutMessages]!++;
    counters[Count.OutBytes]! += bytesFor(peer.headers, frame);
    state.messages++;
    state.bytes += bytesFor(peer.headers, frame);
    this.core.backpressure.written(session);
  }
}

/** Returns how many bytes of queue group names fit into the line, and counts a drop if not all do. Returns -1
 *  if the message must not be sent at all: the output is full, the line is too long even without names, or no
 *  name fits and the receiver has no plain interest. */
function namedBytes(
  { counters, egress }: Session,
  names: Uint8Array,
  bytes: number,
  room: number,
  isPlain: boolean,
): number {
  if (egress.refuses) {
    counters[Count.Dropped]!++;
    return -1;
  }
  const wanted = Math.max(0, bytes);
  const named = fitting(names, wanted, room);
  if (room >= 0 && named === wanted) return named;
  counters[Count.Dropped]!++;
  counters[Count.TooLarge]!++;
  return room < 0 || (named === 0 && !isPlain) ? -1 : named;
}

/** @hot Returns the message's size as the peer receives it, which excludes the headers if the peer does not
 *  support them. */
function bytesFor(headers: boolean, { headerBytes, size }: Frame): number {
  return headers || headerBytes <= 0 ? size : size - headerBytes;
}

/** Returns how many bytes of a line are left for queue group names. The result is negative if the line is too
 *  long even without them. The limit matters because a server closes the connection whenever it receives a
 *  line longer than SERVER_LINE_BYTES. */
function roomForNames({ subjectFrom, subjectTo, replyFrom, replyTo }: MessageView, more: number): number {
  return SERVER_LINE_BYTES - LINE_BYTES - (subjectTo - subjectFrom) - (replyTo - replyFrom) - more;
}

/** Returns the length of the longest prefix of names[0, bytes) that fits into `room` bytes and contains only
 *  whole names. */
function fitting(names: Uint8Array, bytes: number, room: number): number {
  if (bytes <= room) return bytes;
  let end = Math.max(room, 0);
  while (end > 0 && names[end] !== SP) end--;
  return end;
}

/** Allows the receiver of a request to publish to its reply subject (allow_responses). The JetStream API
 *  is never allowed this way, because the response would call it on the requester's behalf. */
function grant(answers: ResponsePermissions, { buf }: Frame, { replyFrom, replyTo }: MessageView): void {
  if (replyTo > replyFrom && !isJetStreamApi(buf, replyFrom, replyTo))
    answers.grant(textOf(buf, replyFrom, replyTo));
}

// Gives one message to one receiver: checks the receiver's limits, writes the line with encode.ts, and counts
// it as sent or dropped.

import type { ResponsePermissions } from "../../accounts/permissions/response-permissions.ts";
import { SP } from "../../lib/ascii.ts";
import { textOf } from "../../lib/bytes.ts";
import { Count } from "../../lib/counters.ts";
import { SERVER_LINE_BYTES } from "../../lib/limits.ts";
import type { Frame } from "../../protocol/frame.ts";
import type { Subscription } from "../../sessions/client/subscriptions.ts";
import type { Session } from "../../sessions/common/session.ts";
import type { Backpressure } from "../../wan/backpressure.ts";
import { isWanted } from "../receivers/origin.ts";
import { addVolume, type GatewayTarget, type LeafTarget, type RouteTarget } from "../receivers/targets.ts";
import { leaving } from "./border.ts";
import { LINE_BYTES, writeClient, writeLeaf, writeOrigin, writeRemote } from "./encode.ts";
import type { MessageView } from "./message-view.ts";

const NOTHING = new Uint8Array(0);

/** trace/trace-writer.ts extends it to record each receiver. */
export class MessageWriter {
  /** The message is only traced: other accounts and internal subscriptions do not get it. */
  traceOnly = false;

  constructor(private readonly backpressure: Backpressure) {}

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
    counters[Count.OutBytes]! += bytesFor(session, frame);
    if (session.answers !== null) grant(session.answers, frame, view);
    subscription.delivered++;
    if (subscription.max > 0 && subscription.delivered >= subscription.max) session.expire(subscription);
  }

  /** `origin` is that of a leaf node that sent the message, else "". */
  toRoute(frame: Frame, view: MessageView, target: RouteTarget, origin: string): void {
    const { session, account, chosenBy, chosenBytes } = target;
    const { counters } = session;
    const cluster = session.senderFor(origin);
    const room = roomForNames(view, account.length + (cluster?.length ?? 0));
    const named = namedBytes(session, chosenBy, chosenBytes - 1, room, isWanted(target, origin));
    if (named < 0) return;
    if (cluster === null) writeRemote(frame, view, target, NOTHING, chosenBy, named);
    else writeOrigin(frame, view, target, cluster, chosenBy, named);
    counters[Count.OutMessages]!++;
    counters[Count.OutBytes]! += bytesFor(session, frame);
    addVolume(target.sent, 1, bytesFor(session, frame));
    this.backpressure.written(session);
  }

  toLeaf(frame: Frame, view: MessageView, target: LeafTarget): void {
    const { session, chosenBy, chosenBytes, plain } = target;
    const { counters } = session;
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
    counters[Count.OutBytes]! += bytesFor(session, frame);
    if (session.answers !== null) grant(session.answers, frame, view);
    this.backpressure.written(session);
  }

  /** `prefix` goes before the reply. The line names the groups queues[0, queuesBytes). */
  toGateway(
    frame: Frame,
    view: MessageView,
    target: GatewayTarget,
    prefix: Uint8Array,
    queues: Uint8Array,
    queuesBytes: number,
  ): void {
    const { session, state, account, plain } = target;
    // Allocates only under an allow list.
    if (state.out.tag !== null) [view, prefix] = leaving(frame, view, prefix, state.out);
    const { counters } = session;
    const room = roomForNames(view, account.length + prefix.length);
    const named = namedBytes(session, queues, queuesBytes, room, plain);
    if (named < 0) return;
    state.wireBytes += writeRemote(frame, view, target, prefix, queues, named);
    counters[Count.OutMessages]!++;
    counters[Count.OutBytes]! += bytesFor(session, frame);
    state.messages++;
    state.bytes += bytesFor(session, frame);
    this.backpressure.written(session);
  }
}

/** Returns how many bytes of the groups' names fit into the line; less than 0 if it must not be sent at
 *  all: the output is full, the line too long, or it would name no group and there is no plain interest. */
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

/** @hot Returns how many payload bytes a peer gets: without headers if it does not support them. */
function bytesFor({ headers }: { readonly headers: boolean }, { headerBytes, size }: Frame): number {
  return headers || headerBytes <= 0 ? size : size - headerBytes;
}

/** Returns how many bytes of a line are left for names of groups; less than 0 if the line is too long without
 *  any. Servers close the connection over a longer line, and would do so again for each such message. */
function roomForNames({ subjectFrom, subjectTo, replyFrom, replyTo }: MessageView, more: number): number {
  return SERVER_LINE_BYTES - LINE_BYTES - (subjectTo - subjectFrom) - (replyTo - replyFrom) - more;
}

/** Returns the end of the last of the space-separated names that fits. */
function fitting(names: Uint8Array, bytes: number, room: number): number {
  if (bytes <= room) return bytes;
  let end = Math.max(room, 0);
  while (end > 0 && names[end] !== SP) end--;
  return end;
}

/** Allows the receiver of a request to publish to its reply subject (allow_responses). */
function grant(answers: ResponsePermissions, { buf }: Frame, { replyFrom, replyTo }: MessageView): void {
  if (replyTo > replyFrom) answers.grant(textOf(buf, replyFrom, replyTo));
}

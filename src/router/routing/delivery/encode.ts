// Writes a frame as a message for a client, gateway, route or leaf node. Usually it writes only the verb and
// account, and copies the rest of the received message unchanged. Sources: gateway.md §2.3, leafnode.md §4,
// route.md §4, client-and-auth.md §1.1.

import { CR, LF, PIPE, PLUS, SP, ZERO } from "../../../lib/ascii.ts";
import { bytesOf, copyBytes } from "../../../lib/bytes.ts";
import { writeDecimal } from "../../../lib/decimal.ts";
import type { Frame } from "../../../protocol/frame.ts";
import type { Egress } from "../../../wan/queueing/egress.ts";
import type { Subscription } from "../../client/subscriptions.ts";
import type { LeafTarget, RouteTarget } from "../receivers/targets.ts";
import type { MessageView } from "./message-view.ts";

const MSG = bytesOf("MSG ");
const HMSG = bytesOf("HMSG ");
const RMSG = bytesOf("RMSG ");
const LMSG = bytesOf("LMSG ");
const NOTHING = new Uint8Array(0);
/** The number of bytes that a line needs for its verb, spaces, two sizes and line endings. */
export const LINE_BYTES = 48;

/** @hot Writes MSG or HMSG to the client's output buffer. */
export function writeClient(frame: Frame, view: MessageView, subscription: Subscription): void {
  const { session, sidLength } = subscription;
  const { egress } = session;
  const { replyFrom, replyTo } = view;
  const strip = frame.headerBytes > 0 && !session.headers;
  const subjectBytes = view.subjectTo - view.subjectFrom;
  egress.reserve(LINE_BYTES + subjectBytes + sidLength + (replyTo - replyFrom) + frame.size);
  const target = egress.buf;
  let at = egress.to;
  at = frame.headerBytes > 0 && !strip ? copyBytes(HMSG, 0, 5, target, at) : copyBytes(MSG, 0, 4, target, at);
  at = copyBytes(view.subjectBuf, view.subjectFrom, view.subjectTo, target, at);
  target[at++] = SP;
  at = subscription.copySid(target, at);
  target[at++] = SP;
  if (replyTo > replyFrom) {
    at = copyBytes(frame.buf, replyFrom, replyTo, target, at);
    target[at++] = SP;
  }
  egress.to = writeTail(frame, strip, target, at);
  egress.mark();
}

/** A gateway or route as a receiver: its message lines name the account. */
interface RemoteServer {
  readonly session: { readonly egress: Egress };
  /** The account name and a space, as written in the line. */
  readonly account: Uint8Array;
}

/** @hot Writes RMSG or HMSG to the output buffer of an outbound gateway or a route, and returns the number of
 *  bytes written. `prefix` is put before the reply and may be empty. The groups to name are
 *  queues[0, queuesBytes). `headers` says whether the peer supports headers. */
export function writeRemote(
  frame: Frame,
  view: MessageView,
  { session, account }: RemoteServer,
  headers: boolean,
  prefix: Uint8Array,
  queues: Uint8Array,
  queuesBytes: number,
): number {
  const { egress } = session;
  const { replyFrom, replyTo } = view;
  const strip = frame.headerBytes > 0 && !headers;
  const replyBytes = prefix.length + (replyTo - replyFrom);
  const subjectBytes = view.subjectTo - view.subjectFrom;
  egress.reserve(LINE_BYTES + account.length + subjectBytes + replyBytes + queuesBytes + frame.size);
  const target = egress.buf;
  const start = egress.to;
  const hasHeader = frame.headerBytes > 0 && !strip;
  let at = copyBytes(hasHeader ? HMSG : RMSG, 0, 5, target, start);
  at = copyBytes(account, 0, account.length, target, at);
  if (frame.canonical && !strip && queuesBytes === 0 && prefix.length === 0 && isWhole(frame, view)) {
    egress.to = copyBytes(frame.buf, view.subjectFrom, frame.end, target, at);
  } else {
    at = writeNames(frame, view, prefix, queues, queuesBytes, target, at);
    egress.to = writeTail(frame, strip, target, at);
  }
  egress.mark();
  return egress.to - start;
}

/** Writes LMSG to a route's output buffer. The line names `origin`, the cluster of the leaf node that sent
 *  the message, and always includes the header size, even if that is 0. */
export function writeOrigin(
  frame: Frame,
  view: MessageView,
  { session, account }: RouteTarget,
  origin: string,
  queues: Uint8Array,
  queuesBytes: number,
): void {
  const { egress, peer } = session;
  // Allocates only for a leaf node's message on a route.
  const head = bytesOf(`LMSG ${origin} `);
  const strip = frame.headerBytes > 0 && !peer.headers;
  const names = view.subjectTo - view.subjectFrom + (view.replyTo - view.replyFrom) + queuesBytes;
  egress.reserve(LINE_BYTES + head.length + account.length + names + frame.size);
  const target = egress.buf;
  let at = copyBytes(head, 0, head.length, target, egress.to);
  at = copyBytes(account, 0, account.length, target, at);
  at = writeNames(frame, view, NOTHING, queues, queuesBytes, target, at);
  if (frame.headerBytes <= 0 || strip) {
    target[at++] = ZERO;
    target[at++] = SP;
  }
  egress.to = writeTail(frame, strip, target, at);
  egress.mark();
}

/** @hot Writes the subject, reply and queue groups, each followed by a space. */
function writeNames(
  { buf }: Frame,
  view: MessageView,
  prefix: Uint8Array,
  queues: Uint8Array,
  queuesBytes: number,
  target: Uint8Array,
  from: number,
): number {
  const { replyFrom, replyTo } = view;
  let at = copyBytes(view.subjectBuf, view.subjectFrom, view.subjectTo, target, from);
  target[at++] = SP;
  if (queuesBytes > 0) {
    target[at++] = replyTo > replyFrom ? PLUS : PIPE;
    target[at++] = SP;
  }
  if (replyTo > replyFrom) {
    at = copyBytes(prefix, 0, prefix.length, target, at);
    at = copyBytes(buf, replyFrom, replyTo, target, at);
    target[at++] = SP;
  }
  if (queuesBytes > 0) {
    at = copyBytes(queues, 0, queuesBytes, target, at);
    target[at++] = SP;
  }
  return at;
}

/** @hot Writes LMSG or HMSG to a leaf node's output buffer, naming the queue groups that chose this leaf
 *  node. */
export function writeLeaf(frame: Frame, view: MessageView, to: LeafTarget): void {
  const { session, chosenBy, chosenBytes } = to;
  const { egress } = session;
  const { replyFrom, replyTo } = view;
  const strip = frame.headerBytes > 0 && !session.peer.headers;
  const subjectBytes = view.subjectTo - view.subjectFrom;
  egress.reserve(LINE_BYTES + subjectBytes + (replyTo - replyFrom) + chosenBytes + frame.size);
  const target = egress.buf;
  const hasHeader = frame.headerBytes > 0 && !strip;
  let at = copyBytes(hasHeader ? HMSG : LMSG, 0, 5, target, egress.to);
  if (frame.canonical && !strip && chosenBytes === 0 && isWhole(frame, view)) {
    egress.to = copyBytes(frame.buf, view.subjectFrom, frame.end, target, at);
    return egress.mark();
  }
  // Each name in the list is followed by a space.
  at = writeNames(frame, view, NOTHING, chosenBy, Math.max(0, chosenBytes - 1), target, at);
  egress.to = writeTail(frame, strip, target, at);
  egress.mark();
}

/** True if the received line can be copied from the view's subject on: the view changes nothing, except that
 *  it may skip a prefix of the subject. */
function isWhole(frame: Frame, view: MessageView): boolean {
  return (
    view.subjectBuf === frame.buf &&
    view.subjectTo === frame.subjectTo &&
    view.replyFrom === frame.replyFrom &&
    view.replyTo === frame.replyTo
  );
}

/** @hot Writes the sizes and the payload. `strip` omits the header block, for a peer without header
 *  support. */
function writeTail(frame: Frame, strip: boolean, target: Uint8Array, from: number): number {
  if (frame.tailCanonical && !strip) return copyBytes(frame.buf, frame.sizesFrom, frame.end, target, from);
  let at = from;
  const header = strip ? frame.headerBytes : 0;
  if (frame.headerBytes > 0 && !strip) {
    at = writeDecimal(frame.headerBytes, target, at);
    target[at++] = SP;
  }
  at = writeDecimal(frame.size - header, target, at);
  target[at++] = CR;
  target[at++] = LF;
  return copyBytes(frame.buf, frame.payloadFrom + header, frame.end, target, at);
}

// The subject and reply as a receiver gets them: the frame's own, or replacements.

import type { Millis } from "../../lib/clock.ts";
import { hashBytes, hashStart } from "../../lib/hash.ts";
import type { Frame } from "../../protocol/frame.ts";
import { ackSubjectAt, routingPrefixBytes } from "../../protocol/subject/reserved.ts";
import type { SessionCore } from "../../sessions/common/core.ts";
import type { WayBack } from "../../sessions/common/routed-replies.ts";

/** The subject and reply that the receiver gets instead of the frame's own, as ranges of `buf`. */
export interface MessageView {
  /** The frame's buffer, or another one when only the subject is replaced. */
  subjectBuf: Uint8Array;
  subjectFrom: number;
  subjectTo: number;
  replyFrom: number;
  replyTo: number;
  /** The gateway from which the message came; "" if it came from none. */
  gateway: string;
}

/** A message as its receivers get it. */
export interface MessageViews {
  /** As regions, routes and leaf nodes get it. */
  readonly forServers: MessageView;
  /** As clients get it. */
  readonly forClients: MessageView;
  /** null: the reply has no routing prefix. */
  wayBack: WayBack | null;
}

const NOTHING = new Uint8Array(0);

export const newView = (): MessageView => ({
  subjectBuf: NOTHING,
  subjectFrom: 0,
  subjectTo: 0,
  replyFrom: 0,
  replyTo: 0,
  gateway: "",
});

/** @hot Sets the frame's own reply and its subject from `subjectFrom` on. */
export function viewOf(view: MessageView, frame: Frame, subjectFrom: number): MessageView {
  view.subjectBuf = frame.buf;
  view.subjectFrom = subjectFrom;
  view.subjectTo = frame.subjectTo;
  view.replyFrom = frame.replyFrom;
  view.replyTo = frame.replyTo;
  view.gateway = "";
  return view;
}

/** @hot Sets both views to the frame's own reply, and to its subject from `subjectFrom` on. */
export function viewsOf(views: MessageViews, frame: Frame, subjectFrom: number): MessageViews {
  viewOf(views.forServers, frame, subjectFrom);
  viewOf(views.forClients, frame, subjectFrom);
  views.wayBack = null;
  return views;
}

/** Removes from the clients' view what servers add to a reply: the routing prefix, which becomes `wayBack`,
 *  and the subject behind a JetStream acknowledgement, which becomes the message's subject. `leaf` is as in
 *  WayBack. Call it right before the delivery: it ends the fast path's entry for a reply that receivers will
 *  remember. */
export function stripReply(
  views: MessageViews,
  frame: Frame,
  leaf: number,
  core: SessionCore,
  now: Millis,
): void {
  const { buf, account, replyFrom, replyTo } = frame;
  const view = views.forClients;
  const prefixBytes = routingPrefixBytes(buf, replyFrom, replyTo);
  view.replyFrom += prefixBytes;
  const at = ackSubjectAt(buf, view.replyFrom, replyTo);
  if (at > 0) {
    view.subjectFrom = at + 1;
    view.subjectTo = replyTo;
    view.replyTo = at;
  }
  if (prefixBytes === 0) return;
  const hash = hashBytes(hashStart(core.seed, account), buf, view.replyFrom, view.replyTo);
  core.generations.bumpSubject(core.generations.counterOf(account, hash, buf, view.replyFrom, view.replyTo));
  views.wayBack = { account, buf, from: replyFrom, to: view.replyTo, prefixBytes, hash, leaf, now };
}

/** The same message under another subject. */
export function viewAs(view: MessageView, subject: Uint8Array): MessageView {
  return { ...view, subjectBuf: subject, subjectFrom: 0, subjectTo: subject.length };
}

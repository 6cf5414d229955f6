// A *view* is a message's subject and reply as one kind of receiver sees them. Views let the router strip a
// prefix or replace the subject without copying the message.

import type { SessionCore } from "../../../connection/session/core.ts";
import type { ReplyPath } from "../../../connection/session/routed-replies.ts";
import type { Millis } from "../../../lib/clock.ts";
import { hashBytes, hashStart } from "../../../lib/hash.ts";
import type { Frame } from "../../../protocol/frame.ts";
import {
  ackSubjectAt,
  afterPrefixes,
  inboxPrefixBytes,
  routingPrefixBytes,
} from "../../../protocol/subject/reserved.ts";

/** The subject (a range of `subjectBuf`) and the reply (a range of the frame's buffer) for a receiver. */
export interface MessageView {
  /** The frame's buffer, or another one when only the subject is replaced. */
  subjectBuf: Uint8Array;
  subjectFrom: number;
  subjectTo: number;
  replyFrom: number;
  replyTo: number;
  /** The gateway that the message came from, or "" for other senders. */
  gateway: string;
}

/** The views of one message for each kind of receiver. */
export interface MessageViews {
  /** The view for regions, routes and leaf nodes. */
  readonly forServers: MessageView;
  /** The view for clients. */
  readonly forClients: MessageView;
  /** The routing prefix that receivers must remember for the response, or null if the reply has none. */
  replyPath: ReplyPath | null;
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

export const newViews = (): MessageViews => ({
  forServers: newView(),
  forClients: newView(),
  replyPath: null,
});

/** @hot Points the view at the frame's own reply, and at the frame's subject from `subjectFrom` on. */
export function viewOf(view: MessageView, frame: Frame, subjectFrom: number): MessageView {
  view.subjectBuf = frame.buf;
  view.subjectFrom = subjectFrom;
  view.subjectTo = frame.subjectTo;
  view.replyFrom = frame.replyFrom;
  view.replyTo = frame.replyTo;
  view.gateway = "";
  return view;
}

/** @hot Points both views at the frame's own reply, and at the frame's subject from `subjectFrom` on. */
export function viewsOf(views: MessageViews, frame: Frame, subjectFrom: number): MessageViews {
  viewOf(views.forServers, frame, subjectFrom);
  viewOf(views.forClients, frame, subjectFrom);
  views.replyPath = null;
  return views;
}

/** Removes from the clients' view what servers add to a reply. The routing prefix moves to `replyPath`, and
 *  the subject after the `@` of a JetStream acknowledgement becomes the message's subject. `leaf` is the id
 *  of the leaf node that sent the message, or 0. Call it right before the delivery. */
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
  const hash = expectResponse(core, account, buf, view.replyFrom, view.replyTo);
  // Allocates only for a request with a routing prefix.
  views.replyPath = { account, buf, from: replyFrom, to: view.replyTo, prefixBytes, hash, leaf, now };
}

/** Returns the reply path for a client that gets the request through a stream import. Its response stays in
 *  its own `account`, and goes to the region that the prefix names. It must not go to the leaf node that sent
 *  the request, because that connection belongs to the exporting account. Source: rewrites.md §1. */
export function replyPathForImporter(path: ReplyPath, account: number, core: SessionCore): ReplyPath {
  const hash = expectResponse(core, account, path.buf, path.from + path.prefixBytes, path.to);
  return { ...path, account, hash, leaf: 0, isImported: true };
}

/** Like replyPathForImporter(), for a leaf node. Returns null if the reply is an inbox, whose prefix the leaf
 *  node may see. Any other reply loses all its prefixes. A spoke would put them before its clients' next
 *  messages on that subject, so a peer in the exporting account could divert the importer's messages. */
export function replyPathForImportingLeaf(
  path: ReplyPath,
  account: number,
  core: SessionCore,
): ReplyPath | null {
  const { buf, from, to } = path;
  const start = afterPrefixes(buf, from, to);
  if (inboxPrefixBytes(buf, start, to) > 0) return null;
  return replyPathForImporter({ ...path, prefixBytes: start - from, isGuarded: true }, account, core);
}

/** Invalidates the fast path's cache entry for the reply buf[from, to), because only the slow path can
 *  restore a routing prefix on the response. Returns the hash of the reply. */
function expectResponse(
  core: SessionCore,
  account: number,
  buf: Uint8Array,
  from: number,
  to: number,
): number {
  const hash = hashBytes(hashStart(core.seed, account), buf, from, to);
  core.generations.bumpSubject(core.generations.counterOf(account, hash, buf, from, to));
  return hash;
}

/** Returns a copy of the view with another subject. */
export function viewAs(view: MessageView, subject: Uint8Array): MessageView {
  return { ...view, subjectBuf: subject, subjectFrom: 0, subjectTo: subject.length };
}

/** @hot Converts a view of `frame` to a view of `copy`, which rewrite() has given the same subject and reply.
 *  It allocates only if they are different frames. */
export function viewIn(copy: Frame, frame: Frame, view: MessageView): MessageView {
  // Allocates only for a message whose headers were rewritten.
  return copy === frame ? view : shifted(copy, frame, view);
}

function shifted(copy: Frame, frame: Frame, view: MessageView): MessageView {
  const replyBy = copy.replyFrom - frame.replyFrom;
  return {
    ...viewAs(view, view.subjectBuf.subarray(view.subjectFrom, view.subjectTo)),
    replyFrom: view.replyFrom + replyBy,
    replyTo: view.replyTo + replyBy,
  };
}

/** Returns the view for a client that gets the message through a stream import, which names it `subject`. A
 *  consumer's message keeps its stored subject instead. Source: rewrites.md §5. */
export function viewForImporter(views: MessageViews, subject: Uint8Array): MessageView {
  return hasStoredSubject(views) ? views.forClients : viewAs(views.forClients, subject);
}

/** @hot Reports whether stripReply() has found a consumer's message, and has given clients its stored
 *  subject. */
export function hasStoredSubject({ forServers, forClients }: MessageViews): boolean {
  return forClients.replyTo < forServers.replyTo;
}

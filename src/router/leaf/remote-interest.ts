// Applies the LS+ and LS- lines by which a leaf node or hub sends us its interest. Source:
// leafnode.md §3, §6, §8.

import { rangeEquals, textOf } from "../../lib/bytes.ts";
import type { Frame } from "../../protocol/frame.ts";
import {
  hasRoutingPrefix,
  isLoopSubject,
  isSystemSubject,
  USER_INFO,
} from "../../protocol/subject/reserved.ts";
import { isLiteral, isSubscribable } from "../../protocol/subject/subject.ts";
import type { LeafSession } from "./session.ts";

const NOTHING = new Uint8Array(0);

/** The fields of an LS+ or LS- line. */
export type LeafInterestLine = Pick<
  Frame,
  "buf" | "subjectFrom" | "subjectTo" | "queuesFrom" | "queuesTo" | "weight"
>;

/** Handles the LS+ in the frame. */
export function addInterest(session: LeafSession): void {
  const { frame } = session.core;
  const { buf, subjectFrom: from, subjectTo: to } = frame;
  if (!isSubscribable(buf, from, to)) return session.egress.text("-ERR 'Invalid Subscription'\r\n");
  if (isLoopSubject(buf, from, to) && rangeEquals(buf, from, to, session.host.loopSubject(session.account)))
    return session.closeForLoop();
  if (!session.takesInterest(frame, true)) storeInterest(session, frame);
}

/** Adds interest with a valid subject to the store, which passes it on to other peers. */
export function storeInterest(session: LeafSession, frame: LeafInterestLine): void {
  const { core } = session;
  const { buf, subjectFrom: from, subjectTo: to } = frame;
  if (!mayWant(session, buf, from, to)) return;
  const hasQueue = frame.queuesTo > frame.queuesFrom;
  const queue = hasQueue ? session.groupId(session.account, buf, frame.queuesFrom, frame.queuesTo) : 0;
  const hasNoId = hasQueue && queue === 0;
  const row = hasNoId
    ? "full"
    : session.rows.add(interestOf(session, frame, queue), frame.weight, session.rights.interestMax);
  if (row === "full") session.refuseInterest();
  // A reply subject gets a gateway routing prefix while it matches recently added interest. A change of
  // weight must not count as such an addition, or the subject could keep getting the prefix for ever.
  if (row === "new" && core.hasGateways)
    core.recentInterest(session.account, buf, from, to, session.lastActivity);
}

/** Handles the LS- in the frame. */
export function removeInterest(session: LeafSession): void {
  const { frame } = session.core;
  if (!session.takesInterest(frame, false)) removeStored(session, frame);
}

export function removeStored(session: LeafSession, frame: LeafInterestLine): void {
  const { core } = session;
  const { buf } = frame;
  const hasQueue = frame.queuesTo > frame.queuesFrom;
  const queue = hasQueue ? core.queues.find(buf, frame.queuesFrom, frame.queuesTo) : 0;
  if (hasQueue && queue === 0) return;
  session.rows.remove(interestOf(session, frame, queue));
}

/** Removes one of the peer's rows from the store, and returns a function that adds it again. If there is no
 *  longer room for the row, that function closes the connection, so that the peer sends its interest anew. */
export function withdrawStored(session: LeafSession, row: number): () => void {
  const line = storedLine(session, row);
  removeStored(session, line);
  return () => {
    if (session.closing !== null) return;
    const { ignoredInterestCount } = session;
    storeInterest(session, line);
    if (session.ignoredInterestCount > ignoredInterestCount) session.close("Maximum Subscriptions Exceeded");
  };
}

/** Reconstructs the LS+ line that added this row to the store. */
export function storedLine({ core: { store, queues } }: LeafSession, row: number): LeafInterestLine {
  const group = store.rowGroup(row);
  const node = store.groupNode(group);
  const queue = store.groupQueue(group) === 0 ? NOTHING : queues.bytes(store.groupQueue(group));
  const subjectTo = store.subjectLength(node);
  const buf = new Uint8Array(subjectTo + queue.length);
  store.copySubject(node, buf, 0);
  buf.set(queue, subjectTo);
  const weight = store.rowWeight(row);
  return { buf, subjectFrom: 0, subjectTo, queuesFrom: subjectTo, queuesTo: buf.length, weight };
}

/** Whether to keep the peer's interest. If a spoke that connected to us subscribes to a denied literal
 *  subject, its connection is closed. */
function mayWant(session: LeafSession, buf: Uint8Array, from: number, to: number): boolean {
  if (isLoopSubject(buf, from, to) || hasRoutingPrefix(buf, from, to)) return true;
  if (session.staysInDomain(buf, from, to)) return false;
  if (isAnsweredHere(session, buf, from, to)) return false;
  if (session.rights.out.isOpen || session.rights.out.allowsInterest(buf, from, to)) return true;
  if (!session.solicited && session.peer.isSpoke && isLiteral(buf, from, to)) {
    session.closeForViolation("Subscription", textOf(buf, from, to));
  }
  return false;
}

/** Reports whether to ignore the peer's interest in a system subject of an ordinary account. Only a user's
 *  own server can say who the user is. A sidecar ignores all such interest of its cluster, because each
 *  region answers the system requests of its own clients. */
function isAnsweredHere(session: LeafSession, buf: Uint8Array, from: number, to: number): boolean {
  if (!isSystemSubject(buf, from, to) || session.core.isSystem(session.account)) return false;
  return session.isSidecarLink || textOf(buf, from, to) === USER_INFO;
}

function interestOf(session: LeafSession, line: LeafInterestLine, queue: number) {
  const { buf, subjectFrom: from, subjectTo: to } = line;
  return { account: session.account, buf, from, to, queue, holder: session.holder, owner: session.id };
}

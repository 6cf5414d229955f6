
import { textOf } from "../../lib/bytes.ts";
import { behindPrefixes, isJetStreamOwn, isServiceReply } from "../../protocol/subject/reserved.ts";
import type { LeafSession } from "./session.ts";

/** @hot Whether the peer may send us a message with this subject. `_R_.` passes unchecked, as in nats-server
 *  2.15.4 (leafnode.md §8). A routed reply is checked by the subject after its prefixes. If it comes from a
 *  hub that we dialed, only our own deny_imports applies, because the message was already checked at its
 *  origin. A peer that connected to us and merely claims to be a hub is held to its login's permissions. */
export function mayReceive(link: LeafSession, buf: Uint8Array, start: number, to: number): boolean {
  const from = behindPrefixes(buf, start, to);
  if (from > start && link.solicited && !link.isHub && link.imports.allows(buf, from, to)) return true;
  if (link.in.allows(buf, from, to) || isServiceReply(buf, from, to)) return true;
  // Allocates only with allow_responses.
  return link.answers?.use(textOf(buf, start, to)) ?? false;
}

/** Whether a message with this literal subject may be sent to the peer. Routed replies are checked too,
 *  because the peer may close the connection for a denied one. */
export function maySend(link: LeafSession, buf: Uint8Array, start: number, to: number): boolean {
  const from = behindPrefixes(buf, start, to);
  if (isJetStreamOwn(buf, from, to)) return false;
  if (link.out.isOpen) return true;
  return link.out.allows(buf, from, to) || isServiceReply(buf, from, to);
}

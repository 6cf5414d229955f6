// A message never returns to its origin: the leaf node that sent it, and the other servers of that leaf
// node's cluster, which have it already. Source: leafnode.md §18.

import type { Session } from "../sessions/common/session.ts";
import type { LeafSession } from "../sessions/leaf/session.ts";
import type { RouteTarget, ServerMember } from "./targets.ts";

/** @hot Reports whether the connection is the source itself or has the same origin. */
export function isOfOrigin(link: LeafSession, source: Session | null): boolean {
  return link === source || (source !== null && link.originKey === source.originKey);
}

/** @hot Whether clients of the other server want the message, or leaf nodes of another cluster than the one
 *  it comes from. */
export function isWanted({ origins }: RouteTarget, from: string): boolean {
  for (let i = 0; i < origins.length; i++) if (origins[i] === "" || origins[i] !== from) return true;
  return false;
}

/** @hot Whether this member of a queue group is the source itself or has the same origin. */
export function isFrom({ target, origin }: ServerMember, source: Session | null): boolean {
  return target.session === source || (source !== null && origin !== "" && origin === source.originKey);
}

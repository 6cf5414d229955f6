// Which leaf nodes a message of a leaf node skips. It never returns to its origin: the leaf node that sent
// it, and the other servers of that leaf node's cluster, which have it already. And it reaches no isolated
// leaf node, except from a hub to a spoke: the hub is the cluster beside this server.
// Source: leafnode.md §12, §18.

import type { ClientSession } from "../../sessions/client/session.ts";
import { Kind } from "../../sessions/common/kind.ts";
import type { LeafSession } from "../../sessions/leaf/session.ts";
import type { LeafTarget, RouteTarget, ServerMember } from "./targets.ts";

/** The sender of a message; each session is one. */
export interface Origin {
  readonly kind: Kind;
  /** The cluster of the leaf node that sent it, also behind a route; "" for others. */
  readonly originKey: string;
  /** A service import has brought the request into this account. Isolation does not apply to it. */
  readonly isServiceRequest?: boolean;
}

/** @hot Whether the leaf node must not get a message of this sender. A stream import may bring a message
 *  back to its origin, which has not seen it in the other account. Only a hub does not get a hub's message
 *  back: it would import it again. */
export function isSkipped({ session, isImported }: LeafTarget, from: Origin | null): boolean {
  if (from === null || from.originKey === "") return false;
  const isFromHub = from.kind === Kind.Leaf && !(from as LeafSession).isHub;
  if (session.isolated && from.isServiceRequest !== true && !(isFromHub && session.isHub)) return true;
  if (session.originKey !== from.originKey) return false;
  return !isImported || (!session.isHub && isFromHub);
}

/** @hot The same for a member of a queue group, which may be behind a route. */
export function isMemberSkipped({ target, origin }: ServerMember, from: Origin | null): boolean {
  if ("plain" in target) return isSkipped(target, from);
  return target.session === from || (origin !== "" && origin === from?.originKey);
}

/** @hot Whether clients of the other server want the message, or leaf nodes of another cluster than the one
 *  it comes from. */
export function isWanted({ origins }: RouteTarget, from: string): boolean {
  for (let i = 0; i < origins.length; i++) if (origins[i] === "" || origins[i] !== from) return true;
  return false;
}

/** The origin of a request in the account that exports the service. A spoke may get its own request back, but
 *  a hub would import it again. */
export function originBehindService(from: ClientSession | LeafSession): Origin | null {
  const { kind, originKey } = from;
  return kind === Kind.Leaf && !from.isHub ? { kind, originKey, isServiceRequest: true } : null;
}

// Decides which leaf nodes must not get a message that came from a leaf node. The message never returns to
// its origin: the sending leaf node and the other servers of its cluster, which already have it. The message
// also never reaches an isolated leaf node, with one exception: a message from our hub does reach our spokes,
// because the hub is the cluster that this server belongs to. Source: leafnode.md §12, §18.

import { Kind } from "../../../connection/session/kind.ts";
import type { Sender } from "./sender.ts";
import type { LeafTarget, RouteTarget, ServerMember } from "./targets.ts";

/** The sender of a message. */
export type Origin = OriginFields & ((Sender & { readonly isBehindService?: never }) | HubBehindService);

interface OriginFields {
  /** The cluster of the leaf node that sent the message, directly or through a route. It is "" for other
   *  senders. */
  readonly originKey: string;
  /** True if the sender is a client that wants to receive its own messages. */
  readonly echo?: boolean;
}

/** Stands for a hub whose message a service import brought into this account. Leaf node isolation does not
 *  apply to it. */
interface HubBehindService {
  readonly kind: typeof Kind.Leaf;
  readonly isBehindService: true;
}

/** @hot Whether the leaf node must not get a message from this sender. Through a stream import, a spoke's
 *  cluster may get its own message back, because it has not seen the message in the importing account. A hub
 *  must not, because it would apply the import again. */
export function isSkipped({ session, isImported }: LeafTarget, from: Origin | null): boolean {
  if (from === null || from.originKey === "") return false;
  const isFromHub = from.kind === Kind.Leaf && (from.isBehindService === true || !from.peer.isSpoke);
  const { isolated, isSpoke } = session.peer;
  if (isolated && from.isBehindService !== true && !(isFromHub && isSpoke)) return true;
  if (session.originKey !== from.originKey) return false;
  return !isImported || (!isSpoke && isFromHub);
}

/** @hot Like isSkipped(), for a queue group member, which may be behind a leaf node or a route. */
export function isMemberSkipped({ target, origin }: ServerMember, from: Origin | null): boolean {
  if ("plain" in target) return isSkipped(target, from);
  return target.session === from || (origin !== "" && origin === from?.originKey);
}

/** @hot Reports whether the route has plain interest from clients, or from leaf nodes of a cluster other than
 *  `from`, the message's origin. */
export function isWanted({ origins }: RouteTarget, from: string): boolean {
  for (let i = 0; i < origins.length; i++) if (origins[i] === "" || origins[i] !== from) return true;
  return false;
}

/** Returns the origin to skip when a service import brings a message into another account, or null if there
 *  is none. A spoke may get its own message back, but a hub must not, because it would apply the import
 *  again. */
export function originBehindService(from: Sender | null): Origin | null {
  if (from?.kind === Kind.Client) return from;
  if (from?.kind !== Kind.Leaf || from.peer.isSpoke) return null;
  return { kind: from.kind, originKey: from.originKey, isBehindService: true };
}

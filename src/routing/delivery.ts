// Delivers a message to its receivers: chooses queue group members, checks limits and counts. `fanOut` and
// `toGateways` are the only loops over receivers in TypeScript. The fast path has one too, in `deliver` of
// src/routing/fast-path/deliver.as.

import type { ResponsePermissions } from "../accounts/response-permissions.ts";
import { SP } from "../lib/ascii.ts";
import { copyBytes, rangeEquals, textOf } from "../lib/bytes.ts";
import type { Millis } from "../lib/clock.ts";
import { grown } from "../lib/grown.ts";
import { SERVER_LINE_BYTES } from "../lib/limits.ts";
import { below, type Random } from "../lib/random.ts";
import type { Frame } from "../protocol/frame.ts";
import type { ClientSession } from "../sessions/client/session.ts";
import type { Subscription } from "../sessions/client/subscriptions.ts";
import { Count } from "../sessions/common/counters.ts";
import { Kind } from "../sessions/common/kind.ts";
import type { Session } from "../sessions/common/session.ts";
import type { LeafSession } from "../sessions/leaf/session.ts";
import type { RouteSession } from "../sessions/route/session.ts";
import { LINE_BYTES, writeClient, writeLeaf, writeOrigin, writeRemote } from "./encode.ts";
import { type MessageView, type MessageViews, type ReplyRoute, viewAs } from "./message-view.ts";
import { isFrom, isOfOrigin, isWanted } from "./origin.ts";
import { isListed, longListOf } from "./queue-list.ts";
import type { ReplyPrefixes } from "./routed-replies/reply-router.ts";
import {
  countFlow,
  type GatewayTarget,
  type ImportedSubscription,
  type LeafTarget,
  type QueueTarget,
  type RouteTarget,
  type ServerMember,
  type TargetSet,
} from "./targets.ts";

/** The receivers in this cluster. `imports` are those of the queue groups' members that are in other
 *  accounts. */
export type LocalTargets = Pick<TargetSet, "plain" | "queues" | "leafs" | "routes" | "imports">;

/** A connection that does not get its own messages back. */
export type LocalSender = ClientSession | LeafSession | RouteSession;

/** Initial size for the names of groups on one line; most lines have few. */
const NAMES_BYTES = 128;
const NOTHING = new Uint8Array(0);

export class Delivery {
  /** True if nothing is delivered to other accounts or to internal subscriptions (trace only). */
  traceOnly = false;
  /** The client that got the last group's message; null for a leaf node, or a client of another account. */
  #chosen: ClientSession | null = null;
  #listed = new Uint8Array(NAMES_BYTES);

  constructor(private readonly random: Random) {}

  /** @hot Delivers to all clients, leaf nodes and other servers of the cluster with interest, and to one
   *  member of each queue group. Returns how many receivers there were. `from` sent the message; null for a
   *  gateway. With `listed`, only groups that the frame names get it. */
  fanOut(
    frame: Frame,
    { plain, queues, leafs, routes, imports }: LocalTargets,
    { sent, shown, route }: MessageViews,
    from: LocalSender | null,
    listed: boolean,
    now: Millis,
  ): number {
    const except = from?.kind === Kind.Client && from.echo ? null : from;
    let reached = 0;
    for (let i = 0; i < plain.length; i++) {
      const subscription = plain[i]!;
      if (subscription.session === except) continue;
      if (route !== null) remember(subscription.session, frame, shown, route);
      this.toClient(frame, shown, subscription);
      reached++;
    }
    if (!listed || frame.queuesTo > frame.queuesFrom) {
      const long = listed ? longListOf(frame) : null;
      for (let i = 0; i < queues.length; i++) {
        const queue = queues[i]!;
        if (listed && !isListed(frame, queue.name, 0, queue.name.length, long)) continue;
        const imported = imports === null ? undefined : imports.groups.get(queue);
        if (this.#toQueueGroup(frame, shown, queue, except, imported)) reached++;
        if (route !== null && this.#chosen !== null) remember(this.#chosen, frame, shown, route);
      }
    }
    if (routes.length > 0) reached += this.toRoutes(frame, sent, routes, from, now, route);
    return leafs.length === 0 ? reached : reached + this.toLeafs(frame, sent, leafs, from, now, route);
  }

  /** @hot */
  toClient(frame: Frame, seen: MessageView, subscription: Subscription): void {
    const { session } = subscription;
    const { counters } = session;
    if (session.egress.full) {
      counters[Count.Dropped]!++;
      return;
    }
    writeClient(frame, seen, subscription);
    counters[Count.OutMessages]!++;
    counters[Count.OutBytes]! += bytesFor(session, frame);
    if (session.answers !== null) grant(session.answers, frame, seen);
    subscription.delivered++;
    if (subscription.max > 0 && subscription.delivered >= subscription.max) session.expire(subscription);
  }

  /** Delivers to one member of the group: a client, else a leaf node. Other servers and leaf nodes are only
   *  marked here. All clients have the same chance: those of this server, of other accounts and of other
   *  servers. Skips `except` and everything of its origin. */
  #toQueueGroup(
    frame: Frame,
    shown: MessageView,
    queue: QueueTarget,
    except: Session | null,
    imported: readonly ImportedSubscription[] | undefined,
  ): boolean {
    const { members, routes } = queue;
    this.#chosen = null;
    const count = members.length + (imported?.length ?? 0);
    const elsewhere = routes.length === 0 ? 0 : weightOf(routes, except);
    const start = count + elsewhere <= 1 ? 0 : below(this.random, count + elsewhere);
    if (start >= count && elsewhere > 0) return this.#chooseServer(queue.name, routes, elsewhere, except);
    for (let i = 0; i < count; i++) {
      const at = (start + i) % count;
      const other = at < members.length ? null : imported![at - members.length]!;
      const member = other === null ? members[at]! : other.subscription;
      if (member.session === except || member.session.egress.full) continue;
      if (other === null) this.#chosen = member.session;
      this.toClient(frame, other === null ? shown : viewAs(shown, other.subject), member);
      return true;
    }
    const [others, weight] =
      elsewhere > 0 ? [routes, elsewhere] : [queue.leafs, weightOf(queue.leafs, except)];
    return weight > 0 && this.#chooseServer(queue.name, others, weight, except);
  }

  /** Chooses another server among those that can take the message, whose weights have this sum. */
  #chooseServer(
    name: Uint8Array,
    members: readonly ServerMember[],
    sum: number,
    from: Session | null,
  ): boolean {
    let left = members.length === 1 ? 0 : below(this.random, sum);
    for (const member of members) {
      if (!takes(member, from)) continue;
      left -= member.weight;
      if (left >= 0) continue;
      mark(member.target, name);
      return true;
    }
    return false;
  }

  /** @hot Delivers to other servers of this cluster with plain interest, and to those that a group chose.
   *  Returns how many. */
  toRoutes(
    frame: Frame,
    seen: MessageView,
    routes: readonly RouteTarget[],
    from: LocalSender | null,
    now: Millis,
    route: ReplyRoute | null = null,
  ): number {
    const isThere = from === null && isEcho(frame, seen, routes[0]!.session, now);
    const origin = from === null ? "" : from.originKey;
    let count = 0;
    for (let i = 0; i < routes.length; i++) {
      const target = routes[i]!;
      const isChosen = target.chosenBytes > 0 || isWanted(target, origin);
      if (isChosen && !isThere && target.session !== from) {
        const isUnprefixed = route !== null && (target.session.isBridge || route.leaf !== 0);
        if (isUnprefixed) this.#withoutPrefix(frame, seen, target, origin, route);
        else this.routeLine(frame, seen, target, origin);
        count++;
      }
      target.chosenBytes = 0;
    }
    return count;
  }

  /** Sends another server the reply without its routing prefix, after interest in the response: it has no
   *  gateways, or the prefix names a cluster that only our leaf node knows. */
  #withoutPrefix(
    frame: Frame,
    seen: MessageView,
    target: RouteTarget,
    origin: string,
    { prefixBytes, replyTo, hash, leaf, now }: ReplyRoute,
  ): void {
    const { replyFrom } = seen;
    const { account, buf } = frame;
    target.session.expectResponse(account, hash, buf, replyFrom, replyTo, prefixBytes, leaf, now);
    seen.replyFrom += prefixBytes;
    this.routeLine(frame, seen, target, origin);
    seen.replyFrom = replyFrom;
  }

  /** `origin` is that of a leaf node that sent the message, else "". */
  protected routeLine(frame: Frame, seen: MessageView, target: RouteTarget, origin: string): void {
    const { session, account, chosenBy, chosenBytes } = target;
    const { counters } = session;
    const cluster = session.senderFor(origin);
    const room = roomForNames(seen, account.length + (cluster?.length ?? 0));
    const named = this.#roomFor(session, chosenBy, chosenBytes - 1, room, isWanted(target, origin));
    if (named < 0) return;
    if (cluster === null) writeRemote(frame, seen, target, NOTHING, chosenBy, named);
    else writeOrigin(frame, seen, target, cluster, chosenBy, named);
    counters[Count.OutMessages]!++;
    counters[Count.OutBytes]! += bytesFor(session, frame);
    countFlow(target.sent, 1, bytesFor(session, frame));
  }

  /** Returns how many bytes of the groups' names fit into the line; less than 0 if it must not be sent at
   *  all: the output is full, the line too long, or it would name no group and there is no plain interest. */
  #roomFor(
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

  /** @hot Delivers to all leaf nodes with plain interest and to those that a group chose. Returns how
   *  many. */
  toLeafs(
    frame: Frame,
    seen: MessageView,
    leafs: readonly LeafTarget[],
    from: Session | null,
    now: Millis,
    route: ReplyRoute | null = null,
  ): number {
    // A region's message may come over another server of the cluster.
    const mayBeEcho = from === null || from.kind === Kind.Route;
    let count = 0;
    for (let i = 0; i < leafs.length; i++) {
      const target = leafs[i]!;
      if (!target.plain && target.chosenBytes === 0) continue;
      const isBack =
        isOfOrigin(target.session, from) || (mayBeEcho && isEcho(frame, seen, target.session, now));
      if (!isBack) {
        if (route !== null && !target.session.isHub) this.#toHub(frame, seen, target, route);
        else this.leafLine(frame, seen, target);
        count++;
      }
      target.chosenBytes = 0;
    }
    return count;
  }

  /** Sends a hub the reply without its routing prefix, which the hub would remove for its clients anyway, and
   *  subscribes there to the response. */
  #toHub(
    frame: Frame,
    seen: MessageView,
    target: LeafTarget,
    { prefixBytes, replyTo, hash, leaf, now }: ReplyRoute,
  ): void {
    const { replyFrom } = seen;
    target.session.expectResponse(hash, frame.buf, replyFrom, replyTo, prefixBytes, leaf, now);
    seen.replyFrom += prefixBytes;
    this.leafLine(frame, seen, target);
    seen.replyFrom = replyFrom;
  }

  protected leafLine(frame: Frame, seen: MessageView, target: LeafTarget): void {
    const { session, chosenBy, chosenBytes, plain } = target;
    const { counters } = session;
    if (!session.egress.refuses && !session.payload.accepts(frame.size)) {
      counters[Count.Dropped]!++;
      counters[Count.TooLarge]!++;
      return;
    }
    const named = this.#roomFor(session, chosenBy, chosenBytes - 1, roomForNames(seen, 0), plain);
    if (named < 0) return;
    target.chosenBytes = named === 0 ? 0 : named + 1;
    writeLeaf(frame, seen, target);
    counters[Count.OutMessages]!++;
    counters[Count.OutBytes]! += bytesFor(session, frame);
    if (session.answers !== null) grant(session.answers, frame, seen);
  }

  /** @hot Delivers to remote clusters. Returns how many there were. `prefixes` are put before the reply; null
   *  leaves it unchanged. With `listed`, only groups that the frame names get the message. Source: gateway.md
   *  §7.2. */
  toGateways(
    frame: Frame,
    sent: MessageView,
    gateways: readonly GatewayTarget[],
    prefixes: ReplyPrefixes | null,
    listed: boolean,
  ): number {
    for (let i = 0; i < gateways.length; i++) {
      const target = gateways[i]!;
      const prefix =
        prefixes === null ? NOTHING : target.session.newReplyPrefix ? prefixes.current : prefixes.old;
      const queues = target.queues ?? NOTHING;
      if (!listed || rangeEquals(frame.buf, frame.queuesFrom, frame.queuesTo, queues)) {
        this.gatewayLine(frame, sent, target, prefix, queues, queues.length);
        continue;
      }
      const listedBytes = this.#list(frame, queues);
      if (listedBytes > 0 || target.plain)
        this.gatewayLine(frame, sent, target, prefix, this.#listed, listedBytes);
    }
    return gateways.length;
  }

  /** @hot Copies those of the space-separated names that are in the frame's list too. Returns their length in
   *  bytes. */
  #list(frame: Frame, names: Uint8Array): number {
    if (this.#listed.length < names.length) this.#listed = new Uint8Array(names.length);
    const listed = this.#listed;
    const long = longListOf(frame);
    let to = 0;
    for (let from = 0; from < names.length; ) {
      let end = from;
      while (end < names.length && names[end]! > SP) end++;
      if (isListed(frame, names, from, end, long)) {
        if (to > 0) listed[to++] = SP;
        to = copyBytes(names, from, end, listed, to);
      }
      from = end + 1;
    }
    return to;
  }

  protected gatewayLine(
    frame: Frame,
    seen: MessageView,
    target: GatewayTarget,
    prefix: Uint8Array,
    queues: Uint8Array,
    queuesBytes: number,
  ): void {
    const { session, state, account, plain } = target;
    const { counters } = session;
    const room = roomForNames(seen, account.length + prefix.length);
    const named = this.#roomFor(session, queues, queuesBytes, room, plain);
    if (named < 0) return;
    state.wireBytes += writeRemote(frame, seen, target, prefix, queues, named);
    counters[Count.OutMessages]!++;
    counters[Count.OutBytes]! += bytesFor(session, frame);
    state.messages++;
    state.bytes += bytesFor(session, frame);
  }
}

/** Remembers the reply as the client sees it: without routing prefix and without the subject that JetStream
 *  adds. The response goes back to the leaf node or cluster that the request came from. */
function remember(
  session: ClientSession,
  { buf, replyFrom }: Frame,
  { replyTo }: MessageView,
  route: ReplyRoute,
): void {
  session.replies.remember(route.hash, buf, replyFrom, replyTo, route.prefixBytes, route.leaf, route.now);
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

/** True if the hub, or the cluster beside a bridge, has already delivered this response to its own
 *  subscribers, and the requester's cluster sends it back here. */
function isEcho(frame: Frame, seen: MessageView, session: LeafSession | RouteSession, now: Millis): boolean {
  const { replies } = session;
  if (replies.count === 0 || (session.kind === Kind.Leaf && session.isHub)) return false;
  return replies.isEcho(frame.hash, seen.subjectBuf, seen.subjectFrom, seen.subjectTo, now);
}

/** The sum of the weights of those that can take the message. */
function weightOf(members: readonly ServerMember[], from: Session | null): number {
  let sum = 0;
  for (const member of members) if (takes(member, from)) sum += member.weight;
  return sum;
}

function takes(member: ServerMember, from: Session | null): boolean {
  return !member.target.session.egress.full && !isFrom(member, from);
}

/** Adds the group to those for which the server gets the message. */
function mark(target: LeafTarget | RouteTarget, name: Uint8Array): void {
  const end = target.chosenBytes + name.length + 1;
  if (target.chosenBy.length < end) target.chosenBy = grown(target.chosenBy, Math.max(NAMES_BYTES, end));
  target.chosenBytes = copyBytes(name, 0, name.length, target.chosenBy, target.chosenBytes);
  target.chosenBy[target.chosenBytes++] = SP;
}

/** Allows the receiver of a request to publish to its reply subject (allow_responses). */
function grant(answers: ResponsePermissions, { buf }: Frame, { replyFrom, replyTo }: MessageView): void {
  if (replyTo > replyFrom) answers.grant(textOf(buf, replyFrom, replyTo));
}

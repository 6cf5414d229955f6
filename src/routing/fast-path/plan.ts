// Decides which messages the fast path may serve, and builds the targets and line prefixes for them. The slow
// path handles messages that need another subject, subscriptions with a maximum, and leaf nodes that several
// groups may choose.

import { bytesOf, textOf } from "../../lib/bytes.ts";
import { SERVER_LINE_BYTES } from "../../lib/limits.ts";
import type { Frame } from "../../protocol/frame.ts";
import type { ClientSession } from "../../sessions/client/session.ts";
import type { Subscription } from "../../sessions/client/subscriptions.ts";
import { Kind, Source } from "../../sessions/common/kind.ts";
import type { Session } from "../../sessions/common/session.ts";
import type { GatewayOutbound } from "../../sessions/gateway/outbound.ts";
import type { OutboundAccount } from "../../sessions/gateway/outbound-account.ts";
import type { LeafSession } from "../../sessions/leaf/session.ts";
import type { RouteSession } from "../../sessions/route/session.ts";
import { isFrom, isOfOrigin, isWanted } from "../origin.ts";
import { isListed, longListOf, type QueueList } from "../queue-list.ts";
import type { GatewayTarget, LeafTarget, RouteTarget, ServerMember, TargetSet, Volume } from "../targets.ts";

export interface FastPathTarget {
  readonly session: ClientSession | LeafSession | RouteSession | GatewayOutbound;
  /** The line up to what follows the subject, in its form with headers. */
  readonly prefix: Uint8Array;
  /** Offset of the subject in the prefix. */
  readonly subjectAt: number;
  /** The groups that the line names, each followed by a space. */
  readonly names: Uint8Array;
  /** The first byte of a line without headers; 0 if such a line begins with the second byte of the prefix. */
  readonly first: number;
  /** Lines have the size of the headers, also if there are none. */
  readonly sizesHeaders: boolean;
  /** Size of the largest message that the output may send, in bytes. */
  readonly sizeMax: number;
  /** The subscription that counts deliveries; null for none. */
  readonly subscription: Subscription | null;
  readonly state: OutboundAccount | null;
  /** Counts the messages of the account over all routes; null for other targets. */
  readonly sent: Volume | null;
}

/** The part of a frame that decides who receives it. */
export type MessageKey = QueueList & Pick<Frame, "subjectFrom" | "subjectTo">;

type ServerTarget = LeafTarget | RouteTarget;

/** The receivers of each message. */
export interface FastPathPlan {
  readonly targets: readonly FastPathTarget[];
  /** One member of each of these groups receives it too. */
  readonly groups: readonly (readonly FastPathTarget[])[];
  /** A receiver may have the message already, if it is a response that comes back. */
  readonly mayEcho: boolean;
}

const HMSG = bytesOf("HMSG ");
const BLANK = bytesOf(" ");
const R = 0x52;
const L = 0x4c;
const ANY_SIZE = Number.MAX_SAFE_INTEGER;
/** Sets with more targets take the slow path, which is as fast for them. */
const TARGETS_MAX = 256;
/** Maximum length of prefix and names. The rest of a line that servers accept is left for the reply. */
const HEAD_BYTES_MAX = SERVER_LINE_BYTES / 2;
const PLAIN = {
  sizesHeaders: false,
  subjectAt: HMSG.length,
  names: new Uint8Array(0),
  sizeMax: ANY_SIZE,
  subscription: null,
  state: null,
  sent: null,
};

/** Returns the receivers of messages like this one from this source; null if they must take the slow path. */
export function fastPathPlan(
  set: TargetSet,
  source: Source,
  frame: MessageKey,
  from: Session,
): FastPathPlan | null {
  const { plain, queues, leafs, routes, gateways, imports } = set;
  if (imports !== null) return null;
  const origin = from.kind === Kind.Leaf ? from.originKey : "";
  // Servers name the groups that a message is for; a client's message is for all groups.
  const long = from.kind === Kind.Client ? null : longListOf(frame);
  const isNamed = (name: Uint8Array): boolean =>
    from.kind === Kind.Client || isListed(frame, name, 0, name.length, long);
  const isBack = ({ session }: LeafTarget): boolean => from.kind === Kind.Leaf && isOfOrigin(session, from);
  // Before any target is built: each message to a set without a plan comes here again.
  if (plain.length + leafs.filter((leaf) => leaf.plain && !isBack(leaf)).length > TARGETS_MAX) return null;
  const subject = frame.buf.subarray(frame.subjectFrom, frame.subjectTo);
  const served = new Map<ServerTarget, Uint8Array[]>();
  const choices: { name: Uint8Array; clients: readonly Subscription[]; able: readonly ServerMember[] }[] = [];
  const groups: FastPathTarget[][] = [];
  let members = 0;
  for (const { name, members: clients, routes: elsewhere, leafs: behind } of queues) {
    if (!isNamed(name)) continue;
    members += clients.length;
    if (members > TARGETS_MAX) return null;
    if (elsewhere.length === 0 && clients.length > 0)
      groups.push(clients.map((member) => toClient(member, subject)));
    else {
      const able =
        elsewhere.length > 0
          ? elsewhere
          : behind.filter((member) => from.kind !== Kind.Leaf || !isFrom(member, from));
      // A region may have members; the slow path looks for them.
      if (able.length === 0) return null;
      if (able.length + clients.length > 1) {
        choices.push({ name, clients, able });
        // Each member is a target of its own, and the server itself reports how many it has.
        for (const { weight } of able) members += weight;
        if (members > TARGETS_MAX) return null;
      } else {
        const names = served.get(able[0]!.target);
        if (names === undefined) served.set(able[0]!.target, [name]);
        else names.push(name);
      }
    }
  }
  const chosen = choices.flatMap(({ able }) => able.map(({ target }) => target));
  if (new Set(chosen).size < chosen.length) return null;
  if (chosen.some((one) => isPlain(one, origin) || served.has(one))) return null;
  for (const { name, clients, able } of choices) {
    groups.push([
      ...clients.map((member) => toClient(member, subject)),
      ...byWeight(able, subject, name, origin),
    ]);
  }
  const targets = [
    ...plain.map((subscription) => toClient(subscription, subject)),
    ...leafs
      .filter((leaf) => served.has(leaf) || (leaf.plain && !isBack(leaf)))
      .map((leaf) => toServer(leaf, subject, served.get(leaf) ?? [], origin)),
    ...routes
      .filter((route) => served.has(route) || isPlain(route, origin))
      .map((route) => toServer(route, subject, served.get(route) ?? [], origin)),
    ...gateways.flatMap((gateway) => toGateway(gateway, subject, isNamed)),
  ];
  return usable({ targets, groups, mayEcho: source !== Source.Local && hasOwnResponses(set) }, source);
}

/** Returns the plan, and marks its subscriptions; null if the fast path cannot serve its targets. */
function usable(plan: FastPathPlan, source: Source): FastPathPlan | null {
  const all = [...plan.targets, ...plan.groups.flat()];
  // The slow path answers the region with "no interest".
  if (source === Source.Gateway && all.length === 0) return null;
  if (all.length > TARGETS_MAX || all.some(isUnusual)) return null;
  for (const { subscription } of all) if (subscription !== null) subscription.onFastPath = true;
  return plan;
}

/** Our hub, or the cluster beside a bridge, delivers a response itself before it comes back from a region. */
function hasOwnResponses({ leafs, routes }: TargetSet): boolean {
  return leafs.some(({ session }) => !session.isHub) || routes.some(({ session }) => session.isBridge);
}

/** Returns the same plan for all subjects of the set: line prefixes end before the subject, and names contain
 *  what follows it. Returns null if lines have anything between the reply and the sizes. */
export function sharedPlan(plan: FastPathPlan, subjectBytes: number): FastPathPlan | null {
  const { targets, groups } = plan;
  const isSplit = targets.some(({ names, sizesHeaders }) => names.length > 0 || sizesHeaders);
  if (groups.length > 0 || isSplit) return null;
  const shared = targets.map((target) => {
    const { prefix, subjectAt } = target;
    const names = prefix.subarray(subjectAt + subjectBytes + BLANK.length);
    return { ...target, prefix: prefix.subarray(0, subjectAt), names };
  });
  return { ...plan, targets: shared };
}

/** Which messages take the slow path although an entry exists. */
export function refusalsOf({ targets, groups }: FastPathPlan): {
  reply: boolean;
  freshReply: boolean;
  headers: boolean;
} {
  const sessions = [...targets, ...groups.flat()].map(({ session }) => session);
  return {
    // A receiver may get permission to respond, or the sender gets a no-responders status.
    reply:
      sessions.length === 0 || sessions.some((session) => "answers" in session && session.answers !== null),
    freshReply: targets.some(({ state }) => state !== null),
    headers: !sessions.every(({ headers }) => headers),
  };
}

/** True if the target's deliveries are counted one by one, or its prefix is too long for the fast path. */
function isUnusual({ subscription, prefix, names }: FastPathTarget): boolean {
  return (subscription?.max ?? 0) > 0 || prefix.length + names.length > HEAD_BYTES_MAX;
}

function toClient(subscription: Subscription, subject: Uint8Array): FastPathTarget {
  const prefix = Buffer.concat([HMSG, line(subject, subscription.sidBytes)]);
  return { ...PLAIN, session: subscription.session, prefix, first: 0, subscription };
}

/** `origin` is that of a leaf node that sends the message, else "". */
function isPlain(target: ServerTarget, origin: string): boolean {
  return "plain" in target ? target.plain : isWanted(target, origin);
}

function toServer(
  target: ServerTarget,
  subject: Uint8Array,
  names: readonly Uint8Array[],
  origin: string,
): FastPathTarget {
  if ("plain" in target) {
    const { session } = target;
    const prefix = Buffer.concat([HMSG, line(subject)]);
    return { ...PLAIN, session, prefix, names: line(...names), first: L, sizeMax: session.payload.unchecked };
  }
  const { session, account, sent } = target;
  const cluster = session.senderFor(origin);
  const verb = cluster === null ? HMSG : bytesOf(`LMSG ${cluster} `);
  const subjectAt = verb.length + account.length;
  const prefix = Buffer.concat([verb, account, line(subject)]);
  const how = cluster === null ? { first: R } : { first: L, sizesHeaders: true };
  return { ...PLAIN, session, prefix, subjectAt, names: line(...names), sent, ...how };
}

/** A server with more members is chosen more often. */
function byWeight(
  able: readonly ServerMember[],
  subject: Uint8Array,
  name: Uint8Array,
  origin: string,
): FastPathTarget[] {
  return able.flatMap(({ target, weight }) => {
    const one = toServer(target, subject, [name], origin);
    return Array.from({ length: weight }, () => one);
  });
}

/** Returns nothing if the gateway serves none of the named groups and has no plain interest. */
function toGateway(
  { session, state, account, plain, queues }: GatewayTarget,
  subject: Uint8Array,
  isNamed: (name: Uint8Array) => boolean,
): FastPathTarget[] {
  const all = queues === null ? [] : textOf(queues, 0, queues.length).split(" ").map(bytesOf);
  const names = all.filter(isNamed);
  if (!plain && names.length === 0) return [];
  const prefix = Buffer.concat([HMSG, account, line(subject)]);
  const subjectAt = PLAIN.subjectAt + account.length;
  return [{ ...PLAIN, session, prefix, subjectAt, names: line(...names), first: R, state }];
}

/** Joins the parts, each followed by a space. */
function line(...parts: readonly Uint8Array[]): Uint8Array {
  return Buffer.concat(parts.flatMap((part) => [part, BLANK]));
}

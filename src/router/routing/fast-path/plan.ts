// Decides which messages the fast path may serve, and builds their *plan*. A plan lists the targets, and the
// text that precedes the subject in each target's lines. The slow path handles imports, subscriptions with a
// message limit, and subjects for which several queue groups may choose the same leaf node or route.

import { Kind } from "../../../connection/session/kind.ts";
import { bytesOf, textOf } from "../../../lib/bytes.ts";
import { SERVER_LINE_BYTES } from "../../../lib/limits.ts";
import type { ClientSession } from "../../client/session.ts";
import type { Subscription } from "../../client/subscriptions.ts";
import type { GatewayOutbound } from "../../gateway/outbound.ts";
import type { OutboundAccount } from "../../gateway/outbound-account.ts";
import type { LeafSession } from "../../leaf/session.ts";
import type { RouteSession } from "../../route/session.ts";
import { LINE_BYTES } from "../delivery/encode.ts";
import { isMemberSkipped, isSkipped, isWanted } from "../receivers/origin.ts";
import { isListed, longListOf, type QueueList } from "../receivers/queue-list.ts";
import type { Sender } from "../receivers/sender.ts";
import {
  type GatewayTarget,
  type LeafTarget,
  NONE,
  type Omitted,
  type RouteTarget,
  type ServerMember,
  type TargetSet,
  type Volume,
} from "../receivers/targets.ts";

export interface FastPathTarget {
  readonly session: ClientSession | LeafSession | RouteSession | GatewayOutbound;
  /** The line up to the subject, as written for a message with headers. */
  readonly prefix: Uint8Array;
  /** The queue groups that the line names, each followed by a space. */
  readonly names: Uint8Array;
  /** The first byte of a line without headers, which replaces the prefix's `H`. It is 0 if the `H` is just
   *  omitted. */
  readonly first: number;
  /** True if lines always include the header size, even for messages without headers. */
  readonly sizesHeaders: boolean;
  /** The size in bytes of the largest message that the fast path may write to this target. */
  readonly sizeMax: number;
  /** A client's subscription, which counts its deliveries. It is null for a server. */
  readonly subscription: Subscription | null;
  readonly state: OutboundAccount | null;
  /** The account's volume sent over all routes. It is null unless the target is a route. */
  readonly sent: Volume | null;
}

type ServerTarget = LeafTarget | RouteTarget;

/** The receivers of each message. */
export interface FastPathPlan {
  readonly targets: readonly FastPathTarget[];
  /** The queue groups. One member of each also receives the message. */
  readonly groups: readonly (readonly FastPathTarget[])[];
  /** The message's subject after a mapping, or null if no mapping applies. Each target's prefix ends with
   *  this subject. */
  readonly mapped: Uint8Array | null;
  /** Whether the sender is a region. */
  readonly isOfRegion: boolean;
  /** The gateway names of the regions among the targets. */
  readonly regions: readonly string[];
  /** True if server-generated replies such as `$JS.ACK.…@subject` can be forwarded unchanged and
   *  unchecked. */
  readonly takesServerReplies: boolean;
  /** Whether the sender or a receiver is a region with an allow list, so that replies may need a tag. */
  readonly tagsReplies: boolean;
  /** The regions that do not get the messages, for lack of interest or because of a rule, or null if there
   *  are none. */
  readonly omitted: Omitted | null;
}

/** The messages for which a plan is made. */
export interface PlanUse {
  readonly from: Sender;
  readonly account: number;
  /** The queue groups that the messages name. */
  readonly list: QueueList;
  /** The messages' subject after a mapping, or null if no mapping applies. */
  readonly mapped: Uint8Array | null;
}

type Receivers = Pick<FastPathPlan, "targets" | "groups">;

const NO_OTHERS: Receivers = { targets: NONE, groups: NONE };
const HMSG = bytesOf("HMSG ");
const BLANK = bytesOf(" ");
const R = 0x52;
const L = 0x4c;
const ANY_SIZE = Number.MAX_SAFE_INTEGER;
/** Subjects with more receivers than this take the slow path, which is just as fast for so many. */
const TARGETS_MAX = 256;
/** The maximum length in bytes of a target's prefix plus names, and of a received line. Their sum stays
 *  within the line length that servers accept. */
const HEAD_BYTES_MAX = SERVER_LINE_BYTES / 2;
export const LINE_BYTES_MAX = SERVER_LINE_BYTES - HEAD_BYTES_MAX - LINE_BYTES;
const PLAIN = {
  sizesHeaders: false,
  names: new Uint8Array(0),
  sizeMax: ANY_SIZE,
  subscription: null,
  state: null,
  sent: null,
};

/** Returns the plan for these messages, or null if they must take the slow path. */
export function fastPathPlan(set: TargetSet, use: PlanUse): FastPathPlan | null {
  const { from, account, mapped } = use;
  const { plain, queues, leafs, routes, gateways, imports, suppressed, refused, withheld } = set;
  // Check the cheap conditions first: a set that gets no plan is checked again for every message.
  if (imports !== null || set.isTagged || set.clash !== null || plain.length > TARGETS_MAX) return null;
  // Skip the work for servers and queue groups in the common case, where all receivers are plain
  // subscriptions of clients.
  const hasOthers = queues.length + leafs.length + routes.length + gateways.length > 0;
  const others = hasOthers ? serversAndGroups(set, use) : NO_OTHERS;
  if (others === null) return null;
  // Unlike a spread, concat() allocates no spare capacity. That saves memory, because each of many subjects
  // may keep such a list.
  const targets = hasOthers ? plain.map(toClient).concat(others.targets) : plain.map(toClient);
  const omitted = suppressed.length + refused.length === 0 ? null : { suppressed, refused, withheld };
  const isOfRegion = from.kind === Kind.GatewayInbound;
  const tagsReplies =
    gateways.some(({ state }) => state.out.opposite.hasAllowList) ||
    (isOfRegion && from.accounts.state(account).in.tag !== null);
  const receivers =
    mapped === null ? { targets, groups: others.groups } : withSubject(targets, others.groups, mapped);
  const all = allTargets(receivers);
  // A region's message without receivers needs the slow path, which answers with "no interest".
  if ((isOfRegion && all.length === 0) || all.length > TARGETS_MAX || all.some(isUnusual)) return null;
  for (const { subscription } of all) if (subscription !== null) subscription.onFastPath = true;
  const takesServerReplies =
    (isOfRegion || (from.kind !== Kind.Client && !filtersOf(from).in.hasAllowList)) &&
    all.every(takesServerReply);
  const regions = gateways.length === 0 ? NONE : targets.flatMap(gatewayNameOf);
  const subject = mapped === null ? null : Uint8Array.from(mapped);
  return { ...receivers, mapped: subject, isOfRegion, regions, takesServerReplies, tagsReplies, omitted };
}

function gatewayNameOf({ session }: FastPathTarget): string[] {
  return session.kind === Kind.GatewayOutbound ? [session.gateway] : [];
}

function withSubject(
  targets: Receivers["targets"],
  groups: Receivers["groups"],
  subject: Uint8Array,
): Receivers {
  const mapped = (list: readonly FastPathTarget[]): FastPathTarget[] =>
    list.map((target) => ({ ...target, prefix: Buffer.concat([target.prefix, subject, BLANK]) }));
  return { targets: mapped(targets), groups: groups.map(mapped) };
}

function takesServerReply({ session, state }: FastPathTarget): boolean {
  if (session.kind === Kind.Client) return false;
  return !(session.kind === Kind.GatewayOutbound ? state! : filtersOf(session)).out.hasAllowList;
}

function filtersOf(session: LeafSession | RouteSession) {
  return session.kind === Kind.Leaf ? session.rights : session;
}

/** Returns all receivers other than clients' plain subscriptions, or null if they need the slow path. */
function serversAndGroups(set: TargetSet, { from, list, mapped }: PlanUse): Receivers | null {
  const { plain, queues, leafs, routes, gateways } = set;
  const origin = from.kind === Kind.Leaf ? from.originKey : "";
  // A client's message is for all queue groups, and a server's message only for those that its line names. If
  // we map the subject, the server cannot know the new subject's groups, so a line without names is then for
  // all groups in this region. If it comes from a sidecar's cluster, it is also for those in other regions.
  const isForAllHere = mapped !== null && list.queuesTo === list.queuesFrom;
  const isForAll =
    from.kind === Kind.Client || (isForAllHere && from.kind === Kind.Leaf && from.isSidecarLink);
  const long = isForAll ? null : longListOf(list);
  const isNamed = (name: Uint8Array): boolean => isForAll || isListed(list, name, 0, name.length, long);
  const isOmitted = (leaf: LeafTarget): boolean => from.kind === Kind.Leaf && isSkipped(leaf, from);
  if (plain.length + leafs.filter((leaf) => leaf.plain && !isOmitted(leaf)).length > TARGETS_MAX) return null;
  const served = new Map<ServerTarget, Uint8Array[]>();
  const choices: { name: Uint8Array; clients: readonly Subscription[]; able: readonly ServerMember[] }[] = [];
  const groups: FastPathTarget[][] = [];
  let members = 0;
  for (const { name, members: clients, routes: elsewhere, leafs: behind } of queues) {
    if (!isForAllHere && !isNamed(name)) continue;
    members += clients.length;
    if (members > TARGETS_MAX) return null;
    if (elsewhere.length === 0 && clients.length > 0) groups.push(clients.map(toClient));
    else {
      const able =
        elsewhere.length > 0
          ? elsewhere
          : behind.filter((member) => from.kind !== Kind.Leaf || !isMemberSkipped(member, from));
      // No member in this region can take the message. Another region may have members, which only the slow
      // path looks for.
      if (able.length === 0) return null;
      if (able.length + clients.length > 1) {
        choices.push({ name, clients, able });
        // The plan gets one target for each unit of weight. The peer chooses the weight, so the total must be
        // limited.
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
    groups.push([...clients.map(toClient), ...byWeight(able, name, origin)]);
  }
  const targets = [
    ...leafs
      .filter((leaf) => served.has(leaf) || (leaf.plain && !isOmitted(leaf)))
      .map((leaf) => toServer(leaf, served.get(leaf) ?? [], origin)),
    ...routes
      .filter((route) => served.has(route) || isPlain(route, origin))
      .map((route) => toServer(route, served.get(route) ?? [], origin)),
    ...gateways.flatMap((gateway) => toGateway(gateway, isNamed)),
  ];
  return { targets, groups: groups.length === 0 ? NONE : groups };
}

/** Returns the targets and the members of all groups. */
export function allTargets({ targets, groups }: Receivers): readonly FastPathTarget[] {
  return groups.length === 0 ? targets : targets.concat(...groups);
}

/** True if the target needs the slow path: its subscription has a message limit, or its prefix and names are
 *  too long. */
function isUnusual({ subscription, prefix, names }: FastPathTarget): boolean {
  const headBytes = prefix.length + names.length + (subscription?.sidLength ?? 0);
  return (subscription?.max ?? 0) > 0 || headBytes > HEAD_BYTES_MAX;
}

function toClient(subscription: Subscription): FastPathTarget {
  return { ...PLAIN, session: subscription.session, prefix: HMSG, first: 0, subscription };
}

/** Reports whether the target has plain interest. `origin` is the sending leaf node's cluster, or "". */
function isPlain(target: ServerTarget, origin: string): boolean {
  return "plain" in target ? target.plain : isWanted(target, origin);
}

function toServer(target: ServerTarget, names: readonly Uint8Array[], origin: string): FastPathTarget {
  if ("plain" in target) {
    const { session } = target;
    return {
      ...PLAIN,
      session,
      prefix: HMSG,
      names: line(...names),
      first: L,
      sizeMax: session.payload.unchecked,
    };
  }
  const { session, account, sent } = target;
  const cluster = session.senderFor(origin);
  const verb = cluster === null ? HMSG : bytesOf(`LMSG ${cluster} `);
  const prefix = Buffer.concat([verb, account]);
  const how = cluster === null ? { first: R } : { first: L, sizesHeaders: true };
  return { ...PLAIN, session, prefix, names: line(...names), sent, ...how };
}

/** Returns one target per remote member, so that a server with more members is chosen more often. */
function byWeight(able: readonly ServerMember[], name: Uint8Array, origin: string): FastPathTarget[] {
  return able.flatMap(({ target, weight }) => {
    const one = toServer(target, [name], origin);
    return Array.from({ length: weight }, () => one);
  });
}

/** Returns the gateway's target, or nothing if the gateway serves none of the named groups and has no plain
 *  interest. */
function toGateway(
  { session, state, account, plain, queues }: GatewayTarget,
  isNamed: (name: Uint8Array) => boolean,
): FastPathTarget[] {
  const all = queues === null ? [] : textOf(queues, 0, queues.length).split(" ").map(bytesOf);
  const names = all.filter(isNamed);
  if (!plain && names.length === 0) return [];
  const prefix = Buffer.concat([HMSG, account]);
  return [{ ...PLAIN, session, prefix, names: line(...names), first: R, state }];
}

/** Joins the parts, each followed by a space. */
function line(...parts: readonly Uint8Array[]): Uint8Array {
  return parts.length === 0 ? PLAIN.names : Buffer.concat(parts.flatMap((part) => [part, BLANK]));
}

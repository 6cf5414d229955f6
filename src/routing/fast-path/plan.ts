// Decides which messages the fast path may serve, and builds their plan: targets and line prefixes, without
// the subject. The slow path handles imports, subscriptions with a maximum, and leaf nodes that several
// groups may choose.

import { bytesOf, textOf } from "../../lib/bytes.ts";
import { SERVER_LINE_BYTES } from "../../lib/limits.ts";
import type { ClientSession } from "../../sessions/client/session.ts";
import type { Subscription } from "../../sessions/client/subscriptions.ts";
import { Kind } from "../../sessions/common/kind.ts";
import { isSwitchoverGroup } from "../../sessions/common/switchover-group.ts";
import type { GatewayOutbound } from "../../sessions/gateway/outbound.ts";
import type { OutboundAccount } from "../../sessions/gateway/outbound-account.ts";
import type { LeafSession } from "../../sessions/leaf/session.ts";
import type { RouteSession } from "../../sessions/route/session.ts";
import { LINE_BYTES } from "../delivery/encode.ts";
import { isMemberSkipped, isSkipped, isWanted } from "../receivers/origin.ts";
import { isListed, longListOf, type QueueList } from "../receivers/queue-list.ts";
import {
  type GatewayTarget,
  type LeafTarget,
  NONE,
  type Omitted,
  type RouteTarget,
  type Sender,
  type ServerMember,
  type TargetSet,
  type Volume,
} from "../receivers/targets.ts";

export interface FastPathTarget {
  readonly session: ClientSession | LeafSession | RouteSession | GatewayOutbound;
  /** The line up to the subject, in its form with headers. */
  readonly prefix: Uint8Array;
  /** The groups that the line names, each followed by a space. */
  readonly names: Uint8Array;
  /** The first byte of a line without headers; 0 if such a line begins with the second byte of the prefix. */
  readonly first: number;
  /** Lines have the size of the headers, also if there are none. */
  readonly sizesHeaders: boolean;
  /** Size of the largest message that the output may send, in bytes. */
  readonly sizeMax: number;
  /** The subscription of a client, which counts deliveries; null for a server. */
  readonly subscription: Subscription | null;
  readonly state: OutboundAccount | null;
  /** Counts the messages of the account over all routes; null for other targets. */
  readonly sent: Volume | null;
}

type ServerTarget = LeafTarget | RouteTarget;

/** The receivers of each message. */
export interface FastPathPlan {
  readonly targets: readonly FastPathTarget[];
  /** One member of each of these groups receives it too. */
  readonly groups: readonly (readonly FastPathTarget[])[];
  /** The prefixes of the targets end with the subject that a mapping gives the message. */
  readonly isMapped: boolean;
  /** Replies such as `$JS.ACK.…@subject` stay as they are, and no allow list applies to them. */
  readonly takesServerReplies: boolean;
  /** The sender or a receiver is a region with an allow list, so replies may need a tag. */
  readonly tagsReplies: boolean;
  /** null if no region counts the messages as not sent. */
  readonly omitted: Omitted | null;
}

/** The messages for which a plan is made. */
export interface PlanUse {
  readonly from: Sender;
  readonly account: number;
  /** The queue groups that they name. */
  readonly list: QueueList;
  /** Their subject after a mapping; null without one. */
  readonly mapped: Uint8Array | null;
}

type Receivers = Pick<FastPathPlan, "targets" | "groups">;

const NO_OTHERS: Receivers = { targets: NONE, groups: NONE };
const HMSG = bytesOf("HMSG ");
const BLANK = bytesOf(" ");
const R = 0x52;
const L = 0x4c;
const ANY_SIZE = Number.MAX_SAFE_INTEGER;
/** Sets with more targets take the slow path, which is as fast for them. */
const TARGETS_MAX = 256;
/** Maximum lengths of prefix and names, and of a received line. Together they fit in a line that servers
 *  accept. */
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

/** Returns the receivers of these messages; null if they must take the slow path. */
export function fastPathPlan(set: TargetSet, use: PlanUse): FastPathPlan | null {
  const { from, account, mapped } = use;
  const { plain, queues, leafs, routes, gateways, imports, suppressed, refused } = set;
  // Before any target is built: each message to a set without a plan comes here again.
  if (imports !== null || set.isTagged || set.clash !== null || plain.length > TARGETS_MAX) return null;
  // Most subjects with a plan of their own have only plain subscriptions of clients.
  const hasOthers = queues.length + leafs.length + routes.length + gateways.length > 0;
  const others = hasOthers ? serversAndGroups(set, use) : NO_OTHERS;
  if (others === null) return null;
  // Unlike a spread, concat() leaves no spare room in the list, which may be kept for each of many subjects.
  const targets = hasOthers ? plain.map(toClient).concat(others.targets) : plain.map(toClient);
  const omitted = suppressed.length + refused.length === 0 ? null : { suppressed, refused };
  const isOfRegion = from.kind === Kind.GatewayInbound;
  const tagsReplies =
    gateways.some(({ state }) => state.out.opposite.hasAllowList) ||
    (isOfRegion && from.accounts.state(account).in.tag !== null);
  const receivers =
    mapped === null ? { targets, groups: others.groups } : withSubject(targets, others.groups, mapped);
  const all = allTargets(receivers);
  // The slow path answers the region with "no interest".
  if ((isOfRegion && all.length === 0) || all.length > TARGETS_MAX || all.some(isUnusual)) return null;
  for (const { subscription } of all) if (subscription !== null) subscription.onFastPath = true;
  const takesServerReplies =
    (isOfRegion || (from.kind !== Kind.Client && !from.in.hasAllowList)) && all.every(takesServerReply);
  return { ...receivers, isMapped: mapped !== null, takesServerReplies, tagsReplies, omitted };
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
  return !(session.kind === Kind.GatewayOutbound ? state! : session).out.hasAllowList;
}

/** Returns the receivers besides plain subscriptions of clients; null if they need the slow path. */
function serversAndGroups(set: TargetSet, { from, list, mapped }: PlanUse): Receivers | null {
  const { plain, queues, leafs, routes, gateways } = set;
  const origin = from.kind === Kind.Leaf ? from.originKey : "";
  // Servers name the groups that a message is for, but cannot know those of a mapped subject.
  const isForAll = from.kind === Kind.Client || (mapped !== null && list.queuesTo === list.queuesFrom);
  const long = isForAll ? null : longListOf(list);
  const isNamed = (name: Uint8Array): boolean => isForAll || isListed(list, name, 0, name.length, long);
  const isOmitted = (leaf: LeafTarget): boolean => from.kind === Kind.Leaf && isSkipped(leaf, from);
  if (plain.length + leafs.filter((leaf) => leaf.plain && !isOmitted(leaf)).length > TARGETS_MAX) return null;
  const served = new Map<ServerTarget, Uint8Array[]>();
  const choices: { name: Uint8Array; clients: readonly Subscription[]; able: readonly ServerMember[] }[] = [];
  const groups: FastPathTarget[][] = [];
  let members = 0;
  for (const { name, members: clients, routes: elsewhere, leafs: behind } of queues) {
    if (!isNamed(name)) continue;
    members += clients.length;
    if (members > TARGETS_MAX) return null;
    if (elsewhere.length === 0 && clients.length > 0) groups.push(clients.map(toClient));
    else {
      const able =
        elsewhere.length > 0
          ? elsewhere
          : behind.filter((member) => from.kind !== Kind.Leaf || !isMemberSkipped(member, from));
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

/** True if the target's deliveries are counted one by one, or its prefix is too long for the fast path. */
function isUnusual({ subscription, prefix, names }: FastPathTarget): boolean {
  const headBytes = prefix.length + names.length + (subscription?.sidLength ?? 0);
  return (subscription?.max ?? 0) > 0 || headBytes > HEAD_BYTES_MAX;
}

function toClient(subscription: Subscription): FastPathTarget {
  return { ...PLAIN, session: subscription.session, prefix: HMSG, first: 0, subscription };
}

/** `origin` is that of a leaf node that sends the message, else "". */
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

/** A server with more members is chosen more often. */
function byWeight(able: readonly ServerMember[], name: Uint8Array, origin: string): FastPathTarget[] {
  return able.flatMap(({ target, weight }) => {
    const one = toServer(target, [name], origin);
    return Array.from({ length: weight }, () => one);
  });
}

/** Returns nothing if the gateway serves none of the named groups and has no plain interest. */
function toGateway(
  { session, state, account, plain, queues }: GatewayTarget,
  isNamed: (name: Uint8Array) => boolean,
): FastPathTarget[] {
  const all = queues === null ? [] : textOf(queues, 0, queues.length).split(" ").map(bytesOf);
  const names = all.filter((name) => isNamed(name) || isSwitchoverGroup(name, 0, name.length));
  if (!plain && names.length === 0) return [];
  const prefix = Buffer.concat([HMSG, account]);
  return [{ ...PLAIN, session, prefix, names: line(...names), first: R, state }];
}

/** Joins the parts, each followed by a space. */
function line(...parts: readonly Uint8Array[]): Uint8Array {
  return parts.length === 0 ? PLAIN.names : Buffer.concat(parts.flatMap((part) => [part, BLANK]));
}

// Defines the *target set*, which lists all receivers of one subject in one account.

import type { Crossing, MeteredMessage, TrafficMeter } from "../../../access/border/traffic-meter.ts";
import type { Millis } from "../../../lib/clock.ts";
import type { Subscription } from "../../client/subscriptions.ts";
import type { GatewayOutbound } from "../../gateway/outbound.ts";
import type { OutboundAccount } from "../../gateway/outbound-account.ts";
import type { LeafSession } from "../../leaf/session.ts";
import type { InterestSource } from "../../route/remote-interest.ts";
import type { RouteSession } from "../../route/session.ts";
import type { ServiceImport } from "../imports/imports.ts";
import type { Handler } from "./system-subscriptions.ts";

/** A count of messages and of their payload bytes. */
export interface Volume {
  msgs: number;
  bytes: number;
}

/** @hot */
export function addVolume(volume: Volume, msgs: number, bytes: number): void {
  volume.msgs += msgs;
  volume.bytes += bytes;
}

/** What one account received and sent over one kind of connection. */
export interface Volumes {
  readonly received: Volume;
  readonly sent: Volume;
}

/** The other servers of this cluster. */
export interface RouteTable {
  /** The routes that have completed their handshake. */
  readonly ready: readonly RouteSession[];
  volumesOf(account: number): Volumes;
  /** Returns the route and origin that an interest row's owner id stands for, or undefined if that owner has
   *  no rows left. */
  source(owner: number): InterestSource | undefined;
}

/** Another server with members of a queue group. */
export interface ServerMember {
  readonly target: LeafTarget | RouteTarget;
  readonly weight: number;
  /** The name of the leaf node cluster that the members are in, or "" if they are clients of the other
   *  server. A message from that cluster must not be sent back to it. */
  readonly origin: string;
}

/** A queue group with members in this region, one of which gets the message. */
export interface QueueTarget {
  readonly name: Uint8Array;
  /** Clients of this server. */
  readonly members: Subscription[];
  /** Other servers of this cluster with clients in the group, which are as likely to be chosen as local
   *  clients. */
  readonly routes: ServerMember[];
  /** Leaf nodes that are connected to this server or to another server in the cluster. They are chosen only
   *  if no client can take the message. */
  readonly leafs: ServerMember[];
}

/** A leaf node, which gets one line for all its subscriptions and groups. */
export interface LeafTarget {
  readonly session: LeafSession;
  /** True if the leaf node is in another account, and gets the message through a stream import. */
  readonly isImported: boolean;
  /** Whether the leaf node has plain interest, and so gets the message even if no queue group chooses it. */
  plain: boolean;
  /** Scratch space for one message: the groups that chose this leaf node, each followed by a space. */
  chosenBy: Uint8Array;
  chosenBytes: number;
}

/** Another server of this cluster, which gets one line for all its subscriptions and groups. */
export interface RouteTarget {
  readonly session: RouteSession;
  /** The account name and a space, as written in the line. It is empty on a route dedicated to this
   *  account. */
  readonly account: Uint8Array;
  /** The account's volume sent over all routes. */
  readonly sent: Volume;
  /** The origins with plain interest on that server. Each is a leaf node cluster, or "" for clients. */
  readonly origins: string[];
  /** Scratch space for one message: the groups that chose this route, each followed by a space. */
  chosenBy: Uint8Array;
  chosenBytes: number;
}

/** A remote cluster, which gets one line for all its subscriptions and groups. */
export interface GatewayTarget {
  readonly session: GatewayOutbound;
  readonly state: OutboundAccount;
  /** The account name and a space, as written in the line. */
  readonly account: Uint8Array;
  /** Whether the remote cluster has plain interest. */
  readonly plain: boolean;
  /** The names of the queue groups whose messages go to this remote cluster, separated by spaces, or null if
   *  there are none. */
  readonly queues: Uint8Array | null;
}

/** Reports whether the resumable link to the other server has been without a connection for a second. */
export function isUnreachable({ session }: GatewayTarget | LeafTarget): boolean {
  return session.isUnreachable;
}

/** A subscription in another account that gets the message through a stream import. */
export interface ImportedSubscription {
  readonly subscription: Subscription;
  /** The message's subject in that account. */
  readonly subject: Uint8Array;
}

/** A leaf node in another account that gets the message through a stream import. */
export interface ImportedLeaf {
  readonly target: LeafTarget;
  readonly subject: Uint8Array;
}

/** A service import that takes the message as a request. */
export interface ServiceRoute {
  readonly service: ServiceImport;
  /** The request's subject in the exporting account, or null if the import cannot build it. */
  readonly subject: Uint8Array | null;
}

/** The receivers in other accounts, and internal subscriptions. Few subjects have any. */
export class ImportTargets {
  readonly clients: ImportedSubscription[] = [];
  readonly leafs: ImportedLeaf[] = [];
  /** For each queue group of the target set, its members in importing accounts. */
  readonly groups = new Map<QueueTarget, ImportedSubscription[]>();
  /** The importing accounts that miss the message, because a stream import cannot build its subject. */
  readonly unbuiltStreams: number[] = [];
  readonly services: ServiceRoute[] = [];
  /** Internal subscriptions of the system account. */
  readonly handlers: Handler[] = [];
  /** True if the subject is a reply subject for imported requests. */
  answers = false;
  /** Caches the result of Resolver.withoutStreamImports(). */
  withoutStreams: TargetSet | null = null;

  /** Whether a stream import takes the message. */
  get hasStreams(): boolean {
    return this.clients.length + this.leafs.length + this.groups.size + this.unbuiltStreams.length > 0;
  }
}

/** A region to which a rule denies a subject, with the index of the rule. */
export interface Refusal {
  readonly state: OutboundAccount;
  readonly rule: number;
}

/** The regions that do not get a message. */
export type Omitted = Pick<TargetSet, "suppressed" | "refused" | "withheld">;

/** @hot Counts messages for the regions that did not get them. */
export function countOmitted({ suppressed, refused }: Omitted, messages: number): void {
  for (let i = 0; i < suppressed.length; i++) suppressed[i]!.suppressed += messages;
  for (let i = 0; i < refused.length; i++) {
    const { state, rule } = refused[i]!;
    state.ruleHits = state.ruleHits.with(rule, messages);
  }
}

/** A region that does not get a message through any of its gateways, and the reason. */
export interface Withheld {
  readonly region: string;
  readonly crossing: Crossing.DeniedOutbound | Crossing.Unwanted;
}

/** @hot Reports a message to the meter for the regions that did not get it. */
export function meterWithheld(
  meter: TrafficMeter | null,
  { withheld }: Omitted,
  account: number,
  message: MeteredMessage,
  weight = 1,
): void {
  for (let i = 0; meter !== null && i < withheld.length; i++)
    meter.count(withheld[i]!.crossing, withheld[i]!.region, account, message, weight);
}

/** A rule or permission that was applied to a subject, and its result. */
interface SubjectCheck {
  readonly test: (buf: Uint8Array, from: number, to: number) => unknown;
  readonly result: unknown;
}

/** The subject buf[from, to), whose set is being built. */
export interface Resolving {
  readonly set: TargetSet;
  readonly buf: Uint8Array;
  readonly from: number;
  readonly to: number;
}

/** Applies a rule or permission to the subject. It also records the check and its result in the set, so that
 *  only subjects with the same results share the set. Every decision that depends on the subject's bytes must
 *  therefore go through this function. */
export function check<T>(
  { set, buf, from, to }: Resolving,
  test: (buf: Uint8Array, from: number, to: number) => T,
): T {
  const result = test(buf, from, to);
  set.checks.push({ test, result });
  return result;
}

/** The shared empty list. It saves allocations, because an uncached subject needs a new set for each
 *  message. */
export const NONE = [] as const;

/** The receivers of a subject. A set is valid until a generation counter that it depends on changes. */
export class TargetSet {
  readonly plain: Subscription[] = [];
  queues: readonly QueueTarget[] = NONE;
  leafs: readonly LeafTarget[] = NONE;
  routes: readonly RouteTarget[] = NONE;
  gateways: readonly GatewayTarget[] = NONE;
  /** The receivers in other accounts, and internal subscriptions. It is null for nearly all subjects. */
  imports: ImportTargets | null = null;
  /** Gateways without interest. */
  suppressed: readonly OutboundAccount[] = NONE;
  /** Gateways to which a rule denies the subject. */
  refused: readonly Refusal[] = NONE;
  /** The regions in `suppressed` and `refused`, except those that get the subject through another of their
   *  gateways. */
  withheld: readonly Withheld[] = NONE;
  /** Set if the subject names a JetStream consumer or bucket that several regions claim; see clashes.ts. */
  clash: ClashingName | null = null;
  /** True if the subject's JetStream name keeps its messages from crossing any gateway. */
  isRegionLocal = false;
  /** True if we have advertised plain interest that matches the subject to other regions. We must then not
   *  answer them with "no interest", even if the subscriber is not permitted to get this message. */
  isAdvertised = false;
  /** Whether the subject has a reply tag to remove on the way to a region; see delivery/border.ts. */
  isTagged = false;
  /** Whether other subjects may use the same set; see shared-sets.ts. */
  isShared = false;
  /** A measure of the set's size, which counts towards the cache's limit CACHED_GROUPS_MAX. It is 0 unless
   *  the subject matches unusually many patterns, queue groups or subscriptions. */
  weight = 0;
  readonly checks: SubjectCheck[] = [];
}

/** The name of a JetStream consumer or bucket that several regions claim. */
export interface ClashingName {
  /** When a message last used the name, or null if none has. */
  usedAt: Millis | null;
  /** Whether messages with the name must not pass between this region and that gateway. */
  blocks(gateway: string): boolean;
}

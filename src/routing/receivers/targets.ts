// The target set: all receivers of one subject in one account.

import type { ClientSession } from "../../sessions/client/session.ts";
import type { Subscription } from "../../sessions/client/subscriptions.ts";
import type { GatewayInbound } from "../../sessions/gateway/inbound.ts";
import type { GatewayOutbound } from "../../sessions/gateway/outbound.ts";
import type { OutboundAccount } from "../../sessions/gateway/outbound-account.ts";
import type { LeafSession } from "../../sessions/leaf/session.ts";
import type { InterestSource } from "../../sessions/route/remote-interest.ts";
import type { RouteSession } from "../../sessions/route/session.ts";
import type { ServiceImport } from "../imports/imports.ts";
import type { Clash } from "./clash.ts";
import type { Handler } from "./system-subscriptions.ts";

/** A connection from which messages come. */
export type Sender = ClientSession | GatewayInbound | LeafSession | RouteSession;

/** Messages and bytes of their payloads. */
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
  /** Connections whose handshake is done. */
  readonly ready: readonly RouteSession[];
  volumesOf(account: number): Volumes;
  /** The owner of interest rows; undefined if it has none any more. */
  source(owner: number): InterestSource | undefined;
}

/** Another server with members of a queue group. */
export interface ServerMember {
  readonly target: LeafTarget | RouteTarget;
  readonly weight: number;
  /** The cluster of leaf nodes, which does not get its own messages back; "" for clients. */
  readonly origin: string;
}

/** A queue group with members on this side; one of them gets the message. */
export interface QueueTarget {
  readonly name: Uint8Array;
  /** Clients of this server. */
  readonly members: Subscription[];
  /** Other servers of this cluster with clients in the group, which have the same chance. */
  readonly routes: ServerMember[];
  /** Leaf nodes, of this server or behind another one. They are chosen if there is no client. */
  readonly leafs: ServerMember[];
}

/** A leaf node, which gets one line for all its subscriptions and groups. */
export interface LeafTarget {
  readonly session: LeafSession;
  /** It is in another account, which imports the message by a stream. */
  readonly isImported: boolean;
  /** True if it has plain interest: it gets the message even if no group chooses it. */
  plain: boolean;
  /** Scratch space for one message: the groups that chose this leaf node, each followed by a space. */
  chosenBy: Uint8Array;
  chosenBytes: number;
}

/** Another server of this cluster, which gets one line for all its subscriptions and groups. */
export interface RouteTarget {
  readonly session: RouteSession;
  /** `account ` as it is in the line; empty if the connection is for this account alone. */
  readonly account: Uint8Array;
  /** Counts the messages of the account over all routes. */
  readonly sent: Volume;
  /** The origins with plain interest there: "" for clients, else clusters of leaf nodes. */
  readonly origins: string[];
  /** As for a leaf node. */
  chosenBy: Uint8Array;
  chosenBytes: number;
}

/** A remote cluster, which gets one line for all its subscriptions and groups. */
export interface GatewayTarget {
  readonly session: GatewayOutbound;
  readonly state: OutboundAccount;
  /** `account ` as it is in the line. */
  readonly account: Uint8Array;
  /** True if it has plain interest. */
  readonly plain: boolean;
  /** The groups that this line serves, separated by spaces; null for none. */
  readonly queues: Uint8Array | null;
}

/** The stream to the other server has been without a connection for a second. */
export function isUnreachable({ session }: GatewayTarget | LeafTarget): boolean {
  return session.isUnreachable;
}

/** A subscription of another account, by a stream import. */
export interface ImportedSubscription {
  readonly subscription: Subscription;
  /** The message's subject in that account. */
  readonly subject: Uint8Array;
}

/** A leaf node of another account, by a stream import. */
export interface ImportedLeaf {
  readonly target: LeafTarget;
  readonly subject: Uint8Array;
}

/** A service import that takes the message as a request. */
export interface ServiceRoute {
  readonly service: ServiceImport;
  /** The request's subject in the exporting account. */
  readonly subject: Uint8Array;
}

/** Receivers in other accounts and internal subscriptions; few subjects have any. */
export class ImportTargets {
  readonly clients: ImportedSubscription[] = [];
  readonly leafs: ImportedLeaf[] = [];
  /** Members of the set's groups in other accounts. */
  readonly groups = new Map<QueueTarget, ImportedSubscription[]>();
  readonly services: ServiceRoute[] = [];
  /** Internal subscriptions of the system account. */
  readonly handlers: Handler[] = [];
  /** True if the subject is a reply subject for imported requests. */
  answers = false;
  /** Caches the result of Resolver.withoutStreamImports(). */
  withoutStreams: TargetSet | null = null;
}

/** A region to which a rule denies a subject, with the index of the rule. */
export interface Refusal {
  readonly state: OutboundAccount;
  readonly rule: number;
}

/** The regions that do not get a message. */
export type Omitted = Pick<TargetSet, "suppressed" | "refused">;

/** @hot Counts messages for the regions that did not get them. */
export function countOmitted({ suppressed, refused }: Omitted, messages: number): void {
  for (let i = 0; i < suppressed.length; i++) suppressed[i]!.suppressed += messages;
  for (let i = 0; i < refused.length; i++) {
    const { state, rule } = refused[i]!;
    state.ruleHits = state.ruleHits.with(rule, messages);
  }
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

/** Applies a rule or permission to the subject. Every decision that reads the subject itself must be made
 *  here, so that only subjects with the same results share the set. */
export function check<T>(
  { set, buf, from, to }: Resolving,
  test: (buf: Uint8Array, from: number, to: number) => T,
): T {
  const result = test(buf, from, to);
  set.checks.push({ test, result });
  return result;
}

/** Stands for each empty list: a subject that is not cached needs a new set for each message. */
export const NONE = [] as const;

/** Valid until a generation changes. */
export class TargetSet {
  readonly plain: Subscription[] = [];
  queues: readonly QueueTarget[] = NONE;
  leafs: readonly LeafTarget[] = NONE;
  routes: readonly RouteTarget[] = NONE;
  gateways: readonly GatewayTarget[] = NONE;
  /** null for nearly all subjects. */
  imports: ImportTargets | null = null;
  /** Gateways without interest. */
  suppressed: readonly OutboundAccount[] = NONE;
  /** Gateways to which a rule denies the subject. */
  refused: readonly Refusal[] = NONE;
  /** The subject has a name of JetStream that several regions claim; see name-clashes.ts. */
  clash: Clash | null = null;
  /** Because of its name of JetStream, it passes between this side and no region. */
  isKeptApart = false;
  /** Regions have received plain interest that matches, so they must not get "no interest" for the subject.
   *  Also true if the subscriber may not get this message. */
  isAnnounced = false;
  /** The subject loses its tag on the way to a region; see border.ts. */
  isTagged = false;
  /** Other subjects may have the same set; see shared-sets.ts. */
  isShared = false;
  /** What it counts towards CACHED_GROUPS_MAX; 0 for nearly all subjects. */
  weight = 0;
  readonly checks: SubjectCheck[] = [];
}

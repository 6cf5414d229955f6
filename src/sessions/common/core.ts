// What sessions of every protocol use of the server: its tables, its buffers and the interest of all peers.
// Sessions are on a lower layer than the server, so they know it by this interface and by the host of their
// protocol.

import type { SharedFilters } from "../../accounts/permissions/permission.ts";
import type { Refusals } from "../../border/budgets/refusals.ts";
import type { ReplyKeys } from "../../border/reply-keys.ts";
import type { Generations } from "../../interest/generation.ts";
import type { InterestRow, InterestStore } from "../../interest/store.ts";
import type { Arena } from "../../lib/arena.ts";
import type { Millis } from "../../lib/clock.ts";
import type { NameTable } from "../../lib/intern.ts";
import type { Random } from "../../lib/random.ts";
import type { Frame } from "../../protocol/frame.ts";
import type { LineReader } from "../../protocol/line-reader.ts";
import type { S2Buffers } from "../../protocol/s2/s2-buffers.ts";
import type { Backpressure } from "../../wan/backpressure.ts";
import type { Inboxes } from "../../wan/lanes/inboxes.ts";
import type { InterestKind } from "./kind.ts";
import type { Session } from "./session.ts";
import type { SwitchoverGroup } from "./switchover-group.ts";

export interface SessionCore {
  readonly arena: Arena;
  /** The message or line that was read last, of all connections. */
  readonly frame: Frame;
  readonly random: Random;
  readonly replyKeys: ReplyKeys;
  readonly filters: SharedFilters;
  readonly s2Buffers: S2Buffers;
  readonly refusals: Refusals;
  readonly backpressure: Backpressure;
  readonly inboxes: Inboxes;
  /** Seed of the subject hashes. */
  readonly seed: number;
  readonly accounts: NameTable;
  /** Names of queue groups. */
  readonly queues: NameTable;
  readonly store: InterestStore;
  readonly generations: Generations;
  readonly interest: SharedInterest & VisibleInterest;
  /** Delivers the message in the frame: src/routing/forward.ts. */
  readonly forwarder: {
    fromClient(from: Session, now: Millis): void;
    fromGateway(from: Session, now: Millis): void;
    fromLeaf(from: Session, now: Millis): void;
  };
  /** null if it is not available. */
  readonly fastPath: SessionFastPath | null;
  /** The ids of the accounts that exist on this server. */
  readonly ownAccounts: ReadonlySet<number>;
  /** By account. */
  readonly switchoverGroups: Map<number, SwitchoverGroup>;
  /** Whether routed replies arrive here; leaf nodes then get interest in them. */
  readonly hasGateways: boolean;
  now(): Millis;
  /** Whether the account exists on this server. */
  hasAccount(account: number): boolean;
  isSystem(account: number): boolean;
  /** Remembers a new subscription, because replies to it may arrive soon. */
  recentInterest(account: number, buf: Uint8Array, from: number, to: number, now: Millis): void;
  /** Invalidates cached routes of the account and of the accounts from which it imports. */
  stale(account: number): void;
}

/** Each `from` call forwards messages from the front of the input, and returns how many. */
interface SessionFastPath {
  fromClient(from: Session, input: LineReader, now: Millis): number;
  fromGateway(from: Session, account: number, input: LineReader, now: Millis): number;
  fromLeaf(from: Session, input: LineReader, now: Millis): number;
  /** Call it before a client's subscription gets a maximum: it updates the count of its deliveries. */
  onMaxMessages(subscription: { readonly delivered: number }): void;
}

/** A row of the interest store whose class is known. */
export interface Interest extends InterestRow {
  holder: InterestKind;
}

/** The interest of all peers. Changes are also sent to the peers that must know them. */
export interface SharedInterest {
  /** Adds a row to the interest store and returns it; see InterestStore.add. Returns 0 if the row is refused,
   *  because the account's interest would become too costly to match. */
  add(interest: Interest): number;
  /** The same, unless the owner has a row with this pattern, queue and holder: then returns 0 too. */
  addOnce(interest: Interest): number;
  /** Reads the next lines of a gateway's plain interest from the batch reader, and returns how many. Reads
   *  none if each line must be sent to other peers. `room`: see InterestBatchReader. */
  receiveInterest(owner: number, room: number): number;
  /** `isSilent`: the removal of another member of the same queue group follows, and reports the weight. */
  remove(row: number, isSilent?: boolean): void;
  /** Changes the number of queue group members behind this row. */
  changeWeight(row: number, weight: number): void;
}

/** What a peer may see of that interest. */
interface VisibleInterest {
  /** Number of members for a subject and queue group of the store, as this leaf node may see it. */
  weightFor(leaf: Session, node: number, queue: number): number;
  /** Calls `advertise` with each part of that interest that this route gets. `origin` is null for clients,
   *  else the cluster of leaf nodes. */
  advertiseToRoute(
    route: Session,
    node: number,
    queue: number,
    advertise: (origin: string | null, weight: number) => void,
  ): void;
}

// The parts of the server that sessions of every protocol use: its tables, its buffers and the interest of
// all peers. Sessions are on a lower layer than the server, so they reach it only through this interface and
// the host interface of their protocol.

import type { ReplyKeys } from "../../access/border/reply-keys.ts";
import type { TrafficMeter } from "../../access/border/traffic-meter.ts";
import type { Refusals } from "../../access/budgets/refusals.ts";
import type { SharedFilters } from "../../access/permissions/permission.ts";
import type { Generations } from "../../interest/generation.ts";
import type { InterestRow, InterestStore } from "../../interest/store.ts";
import type { Arena } from "../../lib/arena.ts";
import type { Millis } from "../../lib/clock.ts";
import type { NameTable } from "../../lib/intern.ts";
import type { Random } from "../../lib/random.ts";
import type { Frame } from "../../protocol/frame.ts";
import type { LineReader } from "../../protocol/line-reader.ts";
import type { S2Buffers } from "../../protocol/s2/s2-buffers.ts";
import type { S2Compressor } from "../../protocol/s2/s2-compressor.ts";
import type { Backpressure } from "../../wan/queueing/backpressure.ts";
import type { DirtyList } from "../../wan/queueing/egress.ts";
import type { InterestKind, Kind } from "./kind.ts";
import type { ReadGate } from "./read-gate.ts";
import type { Session } from "./session.ts";

/** A session of one kind. The classes of the sessions are on a higher layer, so they cannot be named here. */
type SessionOf<Name extends keyof typeof Kind> = Session & { readonly kind: (typeof Kind)[Name] };

/** The parts that a router and a tunnel both provide. */
export interface SessionBase {
  readonly arena: Arena;
  /** The message or line that was parsed last. All connections share this one frame. */
  readonly frame: Frame;
  readonly gate: ReadGate;
  readonly random: Random;
  readonly replyKeys: ReplyKeys;
  readonly filters: SharedFilters;
  readonly refusals: Refusals;
  readonly backpressure: Backpressure;
  readonly dirties: DirtyList;
  /** Counts traffic by subject, and is null if that is turned off. Monitoring replaces the meter every few
   *  seconds. */
  readonly meter: TrafficMeter | null;
  /** Seed of the subject hashes. */
  readonly seed: number;
  readonly accounts: NameTable;
  now(): Millis;
  /** Flushes the connections that have at least this many bytes of output. */
  flushLarge(leastBytes: number): void;
  isSystem(account: number): boolean;
}

/** The additional parts that a router provides. */
export interface SessionCore extends SessionBase {
  readonly s2Buffers: S2Buffers;
  readonly s2Compressor: S2Compressor;
  /** Names of queue groups. */
  readonly queues: NameTable;
  readonly store: InterestStore;
  readonly generations: Generations;
  readonly interest: SharedInterest & VisibleInterest;
  /** Delivers the message in the frame: src/router/routing/forward.ts. */
  readonly forwarder: {
    fromClient(from: SessionOf<"Client">, now: Millis): void;
    fromGateway(from: SessionOf<"GatewayInbound">, now: Millis): void;
    fromLeaf(from: SessionOf<"Leaf">, now: Millis): void;
  };
  /** The WebAssembly fast path; null if it is not available. */
  readonly fastPath: SessionFastPath | null;
  /** Spreads work over this turn and later ones: src/router/peers/interest-cleanup.ts. */
  readonly cleanup: {
    inSlices(change: () => boolean): void;
    inBackground(change: () => number | null): void;
  };
  /** The ids of the accounts that exist on this server. */
  readonly ownAccounts: ReadonlySet<number>;
  /** Whether this server has gateways. If so, it receives routed replies (`_GR_.…`), and advertises interest
   *  in them to leaf nodes. */
  readonly hasGateways: boolean;
  /** Whether the account exists on this server. */
  hasAccount(account: number): boolean;
  /** Records a new subscription as recent. It may be the inbox for a request, whose response may be sent
   *  before other regions have learned of the subscription. */
  recentInterest(account: number, buf: Uint8Array, from: number, to: number, now: Millis): void;
  /** Invalidates the cached receivers of the account, and of the accounts from which it imports streams. */
  stale(account: number): void;
}

/** The fast path as sessions use it. Each `from…` method forwards messages from the front of the input, and
 *  returns how many it forwarded. */
interface SessionFastPath {
  fromClient(from: SessionOf<"Client">, input: LineReader, now: Millis): number;
  fromGateway(from: SessionOf<"GatewayInbound">, account: number, input: LineReader, now: Millis): number;
  fromLeaf(from: SessionOf<"Leaf">, input: LineReader, now: Millis): number;
  /** Call it before a client's subscription gets a maximum number of messages. It brings `delivered` up to
   *  date, because the fast path counts its deliveries separately. */
  onMaxMessages(subscription: { readonly delivered: number }): void;
}

/** One subscription in the interest store. InterestKind lists who may hold it. */
export interface Interest extends InterestRow {
  holder: InterestKind;
}

/** The interest of all peers. Changes are also sent to the peers that must know them. */
export interface SharedInterest {
  /** Adds a row to the interest store and returns it; see InterestStore.add. Returns 0 if the row is refused,
   *  because its pattern exceeds PATTERN_BYTES_MAX or the account's interest would become too costly to
   *  match. */
  add(interest: Interest): number;
  /** Like add(), but also returns 0 if the owner already has a row with this pattern, queue and holder. */
  addOnce(interest: Interest): number;
  /** Stores a gateway's next non-queue interest lines in one batch, and returns the number of bytes read.
   *  Reads nothing if the account has leaf nodes, because each line must then be passed on to them. `room` is
   *  how much of the interest budget the new rows may use; see InterestBatchReader. */
  receiveInterest(owner: number, room: number): number;
  /** Removes a row. Set `isSilent` if another member of the same queue group is removed next: only that later
   *  removal then advertises the new weight. */
  remove(row: number, isSilent?: boolean): void;
  /** Changes the number of subscribers behind this row. A row with a weight of 0 is not advertised. */
  changeWeight(row: number, weight: number): void;
}

/** The part of the stored interest that a given peer may see. */
interface VisibleInterest {
  /** Returns the weight to advertise to this leaf node for a subject (a node of the store) and a queue group:
   *  the number of members whose interest the leaf node may see. */
  weightFor(leaf: SessionOf<"Leaf">, node: number, queue: number): number;
  /** Finds the interest in a subject and queue group that this route may see, and calls `advertise` once for
   *  each origin of that interest. `origin` is null for our clients; for leaf nodes it is the name of their
   *  cluster. */
  advertiseToRoute(
    route: SessionOf<"Route">,
    node: number,
    queue: number,
    advertise: (origin: string | null, weight: number) => void,
  ): void;
}

// A region's budget limits the memory that all its connections together may use in this process, and the
// interest that they may send. See docs/develop/decisions/0050-one-budget-for-each-region.md.

import type { Millis } from "../../lib/clock.ts";
import {
  LINK_CONTEXTS_MAX,
  REPLY_MAPPING_MILLIS,
  SERVER_LINE_BYTES,
  SMALL_DECODER_BYTES,
} from "../../lib/limits.ts";
import { Allowance, Charge } from "./allowance.ts";
import { ClusterBacklog } from "./cluster-backlog.ts";
import { InterestCharge } from "./interest-charge.ts";
import type { Refusals } from "./refusals.ts";
import type { UnfinishedMessage } from "./unfinished-message.ts";

export interface BudgetOptions {
  readonly memoryBytes: number;
  /** The budget for interest, in bytes as InterestCharge counts them. */
  readonly interestBytes: number;
  /** Whether the region is under an allow list, for any account and in either direction. */
  readonly isUntrusted: boolean;
}

/** The default `memoryBytes` allows messages of 64 MiB. It also has room to queue a million of our interest
 *  lines for each server of a region with ten servers. `interestBytes` holds a million subscriptions four
 *  times over, which leaves room for both sidecars of a region to advertise them during a failover. */
export const DEFAULT_BUDGET: BudgetOptions = {
  memoryBytes: 1024 ** 3,
  interestBytes: 8 * 1024 ** 3,
  isUntrusted: false,
};

/** The default for a region under an allow list, which is trusted with neither our memory nor the cluster's.
 *  It allows messages of 2 MiB, twice nats-server's default max_payload. */
export const UNTRUSTED_BUDGET: BudgetOptions = {
  memoryBytes: 128 * 1024 ** 2,
  interestBytes: 512 * 1024 ** 2,
  isUntrusted: true,
};

export const MEMORY_KEY = "gateway.budget.memory";
export const INTEREST_KEY = "gateway.budget.interest";

/** Fractions of `memoryBytes`. One half is for copies of the messages that are arriving. The other half is
 *  shared by the connections, the tables of unknown accounts and unwanted subjects, and the interest that
 *  rules deny (withheld). The connections may use whatever the last two leave free. */
const CONNECTIONS_SHARE = 1 / 2;
const TABLES_SHARE = 1 / 16;
const WITHHELD_SHARE = 1 / 16;
/** The additional fraction for a tunnel's cache of the region's interest. */
const CACHED_SHARE = 1 / 4;
/** The fraction for our output that waits on one connection to the region. Messages count only under an
 *  allow list. With the default budget, that is then 32 MiB: as much as a JetStream consumer may send before
 *  it waits for flow control. */
export const PENDING_SHARE = 1 / 4;
/** The fraction for the region's messages that our cluster has not read yet. */
const CLUSTER_BACKLOG_SHARE = 1 / 8;
/** The fraction that limits the size of a payload. It is small because a message is copied up to four times
 *  on its way, and because each copy is made in one step, during which other connections wait. */
const PAYLOAD_SHARE = 1 / 16;
/** The lower payload limit that applies under an allow list. The allocator is slow to return the memory of
 *  freed copies, so a flood of maximum-size messages uses 30 times the size of one message. */
const UNTRUSTED_PAYLOAD_SHARE = 1 / 64;
/** The fraction for all messages that are being received at one time. It fits two of the maximum size. */
const ARRIVING_SHARE = 2 * PAYLOAD_SHARE;
/** The fraction of the interest budget for long subjects, which could otherwise quickly use all of it. */
const LONG_SHARE = 1 / 128;

/** The memory that a resumable link may use for its initial zstd contexts, its buffers, and the input of one
 *  read. */
const LINK_BYTES = 4 * 1024 ** 2;
/** The fractions that resumable links may reserve for their peers' fragmented messages and additional
 *  compression contexts. Their sum is only three quarters of CONNECTIONS_SHARE, so a region that uses all its
 *  reservations stays within its budget. */
const UNFINISHED_SHARE = 1 / 4;
const CONTEXTS_SHARE = 1 / 8;
/** A new resumable link gets at most this fraction of the memory that other links have not reserved, which
 *  leaves some for later links. */
const LINK_SHARE = 1 / 4;

export class RegionBudget {
  /** The allowance for partly received messages. Each is charged at its full size. */
  readonly messages = new Allowance();
  /** The allowance for table entries about unknown accounts, and about subjects without interest. */
  readonly tables = new Allowance();
  /** The allowance for denied interest, which is retained in case the rules change. It is separate so that
   *  denied interest takes no room from allowed interest. */
  readonly withheld = new Allowance();
  /** The allowance for a tunnel's cache of the plain interest that it has passed to its nats-servers. */
  readonly cached = new Allowance();
  readonly usualInterest = new Allowance();
  readonly longInterest = new Allowance();
  /** The messages that are waiting for room, oldest first. */
  readonly waiting = new Set<UnfinishedMessage>();
  readonly clusterBacklog = new ClusterBacklog();
  isUntrusted = false;
  /** The memory that resumable links have reserved for their peers' fragmented messages and compression
   *  contexts. */
  readonly #unfinished = new Allowance();
  readonly #contexts = new Allowance();
  #memoryBytes = 0;
  /** What the reply subjects of the region's requests cost in the interest budget, for the current period and
   *  the previous one. tick() releases the older charge when a period ends. */
  readonly #replies = [new InterestCharge(this), new InterestCharge(this)];
  #periodEndsAt: Millis = 0;

  constructor(
    /** The region's name in `gateway.gateways`, or "*" for all unlisted regions. */
    readonly region: string,
    /** The id under which a NameTable counts the names that this region adds to it. */
    readonly id: number,
    private readonly refusals: Refusals,
  ) {}

  /** Applies new limits. Memory that is in use stays charged, even if it exceeds a lowered limit. */
  configure({ memoryBytes, interestBytes, isUntrusted }: BudgetOptions): void {
    this.isUntrusted = isUntrusted;
    this.clusterBacklog.max = memoryBytes * CLUSTER_BACKLOG_SHARE;
    this.#memoryBytes = memoryBytes;
    this.messages.max = memoryBytes * ARRIVING_SHARE + 2 * SERVER_LINE_BYTES;
    this.#unfinished.max = memoryBytes * UNFINISHED_SHARE;
    this.#contexts.max = memoryBytes * CONTEXTS_SHARE;
    this.tables.max = memoryBytes * TABLES_SHARE;
    this.withheld.max = memoryBytes * WITHHELD_SHARE;
    this.cached.max = memoryBytes * CACHED_SHARE;
    this.longInterest.max = interestBytes * LONG_SHARE;
    this.usualInterest.max = interestBytes - this.longInterest.max;
    this.admitWaiting();
  }

  /** The maximum size of one message in bytes, including its control line. */
  get messageBytesMax(): number {
    return (
      this.#memoryBytes * (this.isUntrusted ? UNTRUSTED_PAYLOAD_SHARE : PAYLOAD_SHARE) + SERVER_LINE_BYTES
    );
  }

  /** The maximum number of bytes that the region's connections may use. What is charged to `messages`,
   *  `tables` and `withheld` is counted separately. */
  get connectionBytesMax(): number {
    const { tables, withheld } = this;
    const stored = Math.min(tables.used, tables.max) + Math.min(withheld.used, withheld.max);
    return this.#memoryBytes * CONNECTIONS_SHARE - stored;
  }

  /** Returns false, and records a refusal, if the region cannot afford this many resumable links. Measuring
   *  their memory at the next tick would be too late, because a few kilobytes of input can fill a link's zstd
   *  window. */
  admitsLinks(count: number, now: Millis): boolean {
    if (count * LINK_BYTES <= this.connectionBytesMax) return true;
    this.refuse("connections", MEMORY_KEY, now);
    return false;
  }

  /** Reserves memory for a new resumable link, until `release` is called. Returns the link's limits on the
   *  bytes of fragmented messages and on the number of compression contexts. */
  reserveLink(): { unfinishedBytesMax: number; contextsMax: number; release(): void } {
    const [unfinished, contexts] = [new Charge(this.#unfinished), new Charge(this.#contexts)];
    unfinished.add(Math.floor(Math.min(this.messageBytesMax, this.#unfinished.room * LINK_SHARE)));
    const affordable = Math.floor((this.#contexts.room * LINK_SHARE) / SMALL_DECODER_BYTES);
    const further = Math.min(LINK_CONTEXTS_MAX - 1, affordable);
    contexts.add(further * SMALL_DECODER_BYTES);
    const release = (): void => {
      unfinished.clear();
      contexts.clear();
    };
    return { unfinishedBytesMax: unfinished.bytes, contextsMax: 1 + further, release };
  }

  /** Gives free room to the messages that wait for it. */
  admitWaiting(): void {
    for (const message of this.waiting) message.retry();
  }

  /** @hot Charges the interest budget for a request's reply subject, because we may advertise it to the
   *  cluster as a temporary subscription. Returns false, and records a refusal, if there is no room. */
  takeReply(buf: Uint8Array, from: number, to: number, now: Millis): boolean {
    if (this.#replies[0]!.take(buf, from, to, 0)) return true;
    this.refuse("subscriptions for replies", INTEREST_KEY, now);
    return false;
  }

  /** Expires waiting messages and the charges for reply subjects. Call it several times a second. */
  tick(now: Millis): void {
    for (const message of this.waiting) message.tick(now);
    if (now < this.#periodEndsAt) return;
    this.#periodEndsAt = now + REPLY_MAPPING_MILLIS;
    this.#replies.reverse()[0]!.clear();
  }

  /** @cold Records a refusal of this region. `what` is a plural noun, such as "messages". */
  refuse(what: string, key: string, now: Millis): void {
    this.refusals.add({ region: this.region, account: "", what, key }, now);
  }
}

// The budget of one region: the memory that all its connections together may use here, and the interest
// that they may send. The reasons are in docs/develop/decisions/0050-one-budget-for-each-region.md.

import type { Millis } from "../../lib/clock.ts";
import { REPLY_MAPPING_MILLIS, SERVER_LINE_BYTES } from "../../lib/limits.ts";
import { Allowance } from "./allowance.ts";
import { ClusterBacklog } from "./cluster-backlog.ts";
import { InterestCharge } from "./interest-charge.ts";
import type { Refusals } from "./refusals.ts";
import type { UnfinishedMessage } from "./unfinished-message.ts";

export interface BudgetOptions {
  readonly memoryBytes: number;
  /** As InterestCharge counts them. */
  readonly interestBytes: number;
  /** The region is under an allow list, for any account and in either direction. */
  readonly isUntrusted: boolean;
}

/** The memory allows messages of 64 MiB, and a burst of a million subscriptions that waits for each of ten
 *  servers. The interest has room for a million subscriptions, which a pair of sidecars advertises four times
 *  during its switchover. */
export const DEFAULT_BUDGET: BudgetOptions = {
  memoryBytes: 1024 ** 3,
  interestBytes: 8 * 1024 ** 3,
  isUntrusted: false,
};

/** The default of a region under an allow list, which is not trusted with our memory or that of the cluster.
 *  It allows messages of 2 MiB, twice nats-server's default max_payload. */
export const UNTRUSTED_BUDGET: BudgetOptions = {
  memoryBytes: 128 * 1024 ** 2,
  interestBytes: 512 * 1024 ** 2,
  isUntrusted: true,
};

export const MEMORY_KEY = "gateway.budget.memory";
export const INTEREST_KEY = "gateway.budget.interest";

/** Parts of the memory. Connections may use what tables leave of their half. The other half is for the copies
 *  of the messages that are arriving. */
const CONNECTIONS_PART = 1 / 2;
const TABLES_PART = 1 / 16;
/** The limit for our messages on one connection. Under an allow list it is the 32 MiB that a consumer of
 *  JetStream may send before it waits for flow control. */
export const PENDING_PART = 1 / 4;
/** Its messages that our cluster has not read yet. */
const CLUSTER_BACKLOG_PART = 1 / 8;
/** The largest payload. A message is copied up to four times on its way, in steps that cannot be divided. */
const PAYLOAD_PART = 1 / 16;
/** The allocator returns freed copies late, so a flood of the largest messages takes 30 times their size. */
const UNTRUSTED_PAYLOAD_PART = 1 / 64;
/** The messages that arrive at the same time: two of PAYLOAD_PART, or more smaller ones. */
const ARRIVING_PART = 2 * PAYLOAD_PART;
/** The part of the interest that is for long subjects. A few megabytes of them would otherwise take all. */
const LONG_PART = 1 / 128;

/** What a resumable link may hold: its zstd contexts, its buffers, and the input of one read. */
const LINK_BYTES = 4 * 1024 ** 2;

export class RegionBudget {
  /** Messages that have begun to arrive, with their full size. */
  readonly messages = new Allowance();
  /** Accounts that this server does not have, and subjects without interest. */
  readonly tables = new Allowance();
  readonly usualInterest = new Allowance();
  readonly longInterest = new Allowance();
  /** Messages that wait for room, the oldest first. */
  readonly waiting = new Set<UnfinishedMessage>();
  readonly clusterBacklog = new ClusterBacklog();
  isUntrusted = false;
  #memoryBytes = 0;
  /** The replies of this period, and those of the period before. */
  readonly #replies = [new InterestCharge(this), new InterestCharge(this)];
  #periodEndsAt: Millis = 0;

  constructor(
    /** The entry of `gateway.gateways`; "*" for all regions that are not listed. */
    readonly region: string,
    /** The owner of the names that the region adds to a NameTable. */
    readonly id: number,
    private readonly refusals: Refusals,
  ) {}

  /** What is in use stays, also above a lower limit. */
  configure({ memoryBytes, interestBytes, isUntrusted }: BudgetOptions): void {
    this.isUntrusted = isUntrusted;
    this.clusterBacklog.max = memoryBytes * CLUSTER_BACKLOG_PART;
    this.#memoryBytes = memoryBytes;
    this.messages.max = memoryBytes * ARRIVING_PART + 2 * SERVER_LINE_BYTES;
    this.tables.max = memoryBytes * TABLES_PART;
    this.longInterest.max = interestBytes * LONG_PART;
    this.usualInterest.max = interestBytes - this.longInterest.max;
    this.admitWaiting();
  }

  /** Maximum size of one message, with its line. */
  get messageBytesMax(): number {
    return this.#memoryBytes * (this.isUntrusted ? UNTRUSTED_PAYLOAD_PART : PAYLOAD_PART) + SERVER_LINE_BYTES;
  }

  /** Maximum bytes that the connections may hold besides messages and tables. */
  get connectionBytesMax(): number {
    return this.#memoryBytes * CONNECTIONS_PART - Math.min(this.tables.used, this.tables.max);
  }

  /** Returns false, and reports it, if the region cannot have this many resumable links. Measuring them at
   *  the next tick would be too late: a few kilobytes on each fill its zstd window. */
  admitsLinks(count: number, now: Millis): boolean {
    if (count * LINK_BYTES <= this.connectionBytesMax) return true;
    this.refuse("connections", MEMORY_KEY, now);
    return false;
  }

  /** Gives free room to the messages that wait for it. */
  admitWaiting(): void {
    for (const message of this.waiting) message.retry();
  }

  /** @hot Charges a reply for which the cluster may get a temporary subscription. Returns false, and reports
   *  it, if there is no room. */
  takeReply(buf: Uint8Array, from: number, to: number, now: Millis): boolean {
    if (this.#replies[0]!.take(buf, from, to, 0)) return true;
    this.refuse("subscriptions for replies", INTEREST_KEY, now);
    return false;
  }

  /** Call it several times a second. */
  tick(now: Millis): void {
    for (const message of this.waiting) message.tick(now);
    if (now < this.#periodEndsAt) return;
    this.#periodEndsAt = now + REPLY_MAPPING_MILLIS;
    this.#replies.reverse()[0]!.clear();
  }

  /** `what` is a plural, such as "messages". */
  refuse(what: string, key: string, now: Millis): void {
    this.refusals.add({ region: this.region, account: "", what, key }, now);
  }
}

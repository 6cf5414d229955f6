// Tracks the memory that an inbound gateway connection uses, and charges it to the region's budget.

import { Charge } from "../../access/budgets/allowance.ts";
import type { RegionBudget } from "../../access/budgets/region-budget.ts";
import { UnfinishedMessage } from "../../access/budgets/unfinished-message.ts";
import type { Millis } from "../../lib/clock.ts";
import { Count } from "../../lib/counters.ts";
import { routingPrefixBytes } from "../../protocol/subject/reserved.ts";
import type { GatewayInbound } from "./inbound.ts";
import { chargeName } from "./no-interest.ts";

/** Estimated memory in bytes of an idle session, and of its state for one local account. */
const SESSION_BYTES = 32 * 1024;
const ACCOUNT_BYTES = 400;

export class InboundMemory {
  readonly message: UnfinishedMessage;
  readonly tables: Charge;
  /** The accounts for which A- was sent. */
  readonly #refused = new Set<string>();

  constructor(
    private readonly session: GatewayInbound,
    readonly budget: RegionBudget,
  ) {
    this.message = new UnfinishedMessage(budget);
    this.tables = new Charge(budget.tables);
    session.source.isUntrustedRegion = budget.isUntrusted;
    session.source.isShared = true;
    session.source.clusterBacklog = budget.clusterBacklog;
  }

  /** Bytes that the connection holds in addition to those already charged to the budget. An inbound
   *  connection sends no messages, so its pending output consists of control lines and of the
   *  changes of interest that are deferred. */
  get heldBytes(): number {
    const { reader, egress, resumable, accounts, interestSender } = this.session;
    // While a message waits for room, count only the bytes received: the unused rest of its buffer takes no
    // memory yet.
    const buffered = this.message.awaitsRoom ? reader.to - reader.from : reader.heldBytes;
    const input = Math.max(0, buffered - this.message.reservedBytes);
    const output = egress.pendingBytes + interestSender.heldBytes + (resumable?.sent?.unconfirmedBytes ?? 0);
    return SESSION_BYTES + accounts.size * ACCOUNT_BYTES + input + output + this.session.link.heldBytes;
  }

  /** Records that A- is sent for an account. Returns false if A- was sent before, or if the name cannot be
   *  stored. */
  addRefused(account: string): boolean {
    if (this.#refused.has(account) || !chargeName(this.tables, account)) return false;
    this.#refused.add(account);
    return true;
  }

  /** Call it when the connection has ended. */
  clearTables(): void {
    this.#refused.clear();
    this.tables.clear();
  }

  /** @hot Decides whether to buffer the incomplete message in the frame; `bytes` includes its control line. A
   *  message that is not buffered is counted here, as denied or dropped. */
  keeps(bytes: number, now: Millis): boolean {
    const { session } = this;
    // Skip a denied message without buffering its payload, unless an observer needs to see that payload.
    if (!session.isObserved && this.#isDenied()) {
      session.onMessage(now);
      return false;
    }
    if (this.message.keeps(bytes, now)) return true;
    session.counters[Count.Dropped]!++;
    return false;
  }

  /** @hot Whether Forwarder.fromGateway refuses the message by its account and subject alone. */
  #isDenied(): boolean {
    const { core, accounts } = this.session;
    const { account, buf, subjectFrom, subjectTo } = core.frame;
    if (account === 0 || !core.hasAccount(account)) return true;
    const from = subjectFrom + routingPrefixBytes(buf, subjectFrom, subjectTo);
    return !accounts.state(account).in.passes(buf, from, subjectTo);
  }
}

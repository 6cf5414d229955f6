// Tracks the memory that an outbound gateway connection uses, and charges it to the region's budget.

import { Charge } from "../../access/budgets/allowance.ts";
import { InterestCharge } from "../../access/budgets/interest-charge.ts";
import type { RegionBudget } from "../../access/budgets/region-budget.ts";
import type { ProtocolSession } from "../../connection/session/protocol-session.ts";

export class OutboundMemory {
  readonly interest: InterestCharge;
  readonly tables: Charge;
  /** The memory charged for interest that the rules deny. We keep such interest in case a reload allows
   *  it. */
  readonly withheld: Charge;
  /** The ids of the accounts whose denied interest we discarded for lack of memory. If a reload allows that
   *  interest, we must reconnect to get it again. The id 0 stands for accounts of which we could not even
   *  store the name. */
  readonly forgotten = new Set<number>();
  /** The configuration keys of the limits that have refused interest. A peer sends its interest only once, so
   *  the refused interest stays missing until this connection ends. */
  readonly reachedKeys = new Set<string>();

  constructor(
    private readonly session: ProtocolSession,
    readonly budget: RegionBudget,
  ) {
    this.interest = new InterestCharge(budget);
    this.tables = new Charge(budget.tables);
    this.withheld = new Charge(budget.withheld);
  }

  /** Bytes that the connection holds in addition to those already charged to the budget: an incomplete line,
   *  and the output that the peer has not taken or acknowledged. The queued messages of a trusted region are
   *  left out, because `max_backlog` limits them. */
  get heldBytes(): number {
    const { reader, egress, resumable, isUntrusted } = this.session;
    const output = isUntrusted ? egress.heldBytes : egress.bytesBeforeLines;
    return reader.heldBytes + output + (resumable?.sent?.unconfirmedBytes ?? 0);
  }

  /** Reports interest that a limit has refused. `what` is a plural noun, such as "subscriptions", and `key`
   *  is the limit's configuration key. */
  refuse(what: string, key: string): void {
    this.reachedKeys.add(key);
    this.budget.refuse(what, key, this.session.lastActivity);
  }
}

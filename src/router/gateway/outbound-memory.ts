// The memory that an outbound gateway connection uses, which counts against its region's budget.

import { Charge } from "../../access/budgets/allowance.ts";
import { InterestCharge } from "../../access/budgets/interest-charge.ts";
import type { RegionBudget } from "../../access/budgets/region-budget.ts";
import type { GatewayOutbound } from "./outbound.ts";

export class OutboundMemory {
  readonly interest: InterestCharge;
  readonly tables: Charge;
  readonly withheld: Charge;
  /** The accounts in which denied interest was discarded instead of kept for a later change of the rules,
   *  because `withheld` had no room for it. The id 0 means that there was no room even for the name of a
   *  denied account. If the rules of such an account change, only a new connection brings the discarded
   *  interest back. */
  readonly forgotten = new Set<number>();
  /** The configuration keys of the limits that have refused interest. A peer sends its interest only once, so
   *  the refused interest stays missing until this connection ends. */
  readonly reachedKeys = new Set<string>();

  constructor(
    private readonly session: GatewayOutbound,
    readonly budget: RegionBudget,
  ) {
    this.interest = new InterestCharge(budget);
    this.tables = new Charge(budget.tables);
    this.withheld = new Charge(budget.withheld);
    session.isUntrusted = budget.isUntrusted;
  }

  /** Bytes that the connection holds in addition to those already charged to the budget: an incomplete line,
   *  and the output that the peer has not taken or acknowledged. */
  get heldBytes(): number {
    const { reader, egress, resumable } = this.session;
    return reader.heldBytes + egress.pendingBytes + (resumable?.sent?.unconfirmedBytes ?? 0);
  }

  /** Reports interest that is not stored. `what` is a plural noun, such as "subscriptions". */
  refuse(what: string, key: string): void {
    this.reachedKeys.add(key);
    this.budget.refuse(what, key, this.session.lastActivity);
  }
}

// What an outbound gateway connection uses of its region's budget.

import { Charge } from "../../border/budgets/allowance.ts";
import { InterestCharge } from "../../border/budgets/interest-charge.ts";
import type { RegionBudget } from "../../border/budgets/region-budget.ts";
import type { GatewayOutbound } from "./outbound.ts";

export class OutboundMemory {
  readonly interest: InterestCharge;
  readonly tables: Charge;
  /** The keys of the limits that have refused interest. A peer sends its interest only once, so this
   *  connection lacks it until it ends. */
  readonly reachedKeys = new Set<string>();

  constructor(
    private readonly session: GatewayOutbound,
    readonly budget: RegionBudget,
  ) {
    this.interest = new InterestCharge(budget);
    this.tables = new Charge(budget.tables);
    session.isUntrusted = budget.isUntrusted;
  }

  /** Bytes that the connection holds besides its charges: an incomplete line, and the output that the peer
   *  has not taken or acknowledged. */
  get heldBytes(): number {
    const { reader, egress, resumable } = this.session;
    return reader.heldBytes + egress.pendingBytes + (resumable?.sent?.unconfirmedBytes ?? 0);
  }

  /** Reports interest that is not stored. `what` is a plural. */
  refuse(what: string, key: string): void {
    this.reachedKeys.add(key);
    this.budget.refuse(what, key, this.session.lastActivity);
  }
}

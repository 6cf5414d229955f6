// What an outbound gateway connection uses of its region's budget.

import { Charge } from "../../border/allowance.ts";
import { InterestCharge } from "../../border/interest-charge.ts";
import type { RegionBudget } from "../../border/region-budget.ts";
import type { GatewayOutbound } from "./outbound.ts";

export class OutboundMemory {
  readonly interest: InterestCharge;
  readonly tables: Charge;
  /** The keys of the limits that have refused interest. A peer sends its interest only once, so this
   *  connection lacks it until it ends. */
  readonly reachedKeys = new Set<string>();
  /** Bytes of all PONGs that were written. */
  pongBytes = 0;

  constructor(
    private readonly session: GatewayOutbound,
    readonly budget: RegionBudget,
  ) {
    this.interest = new InterestCharge(budget);
    this.tables = new Charge(budget.tables);
  }

  /** Bytes that the peer makes the connection hold besides its charges: an incomplete line, and PONGs that it
   *  does not take. Our messages have the limits `max_pending` and `resume.max_bytes`. */
  get heldBytes(): number {
    const { reader, egress, resumable } = this.session;
    const output = egress.pendingBytes + (resumable?.sent?.unconfirmedBytes ?? 0);
    return reader.heldBytes + Math.min(output, this.pongBytes);
  }

  /** Reports interest that is not stored. `what` is a plural. */
  refuse(what: string, key: string): void {
    this.reachedKeys.add(key);
    this.budget.refuse(what, key, this.session.lastActivity);
  }
}

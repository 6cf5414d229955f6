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
  /** Upper bound of the bytes of PONGs that the peer has not taken. */
  pongBytes = 0;
  /** Whether our messages count too. If not, only `max_pending` and `resume.max_bytes` limit them. */
  isBacklogCharged = false;

  constructor(
    private readonly session: GatewayOutbound,
    readonly budget: RegionBudget,
  ) {
    this.interest = new InterestCharge(budget);
    this.tables = new Charge(budget.tables);
  }

  /** Bytes that the peer has not taken or acknowledged. */
  get backlogBytes(): number {
    const { egress, resumable } = this.session;
    return egress.pendingBytes + (resumable?.sent?.unconfirmedBytes ?? 0);
  }

  /** Bytes that the peer makes the connection hold besides its charges: an incomplete line, and PONGs that it
   *  does not take, or its whole backlog. */
  get heldBytes(): number {
    const { backlogBytes } = this;
    // Otherwise the PONGs of months would be counted as soon as our messages wait.
    this.pongBytes = Math.min(backlogBytes, this.pongBytes);
    return this.session.reader.heldBytes + (this.isBacklogCharged ? backlogBytes : this.pongBytes);
  }

  /** Reports interest that is not stored. `what` is a plural. */
  refuse(what: string, key: string): void {
    this.reachedKeys.add(key);
    this.budget.refuse(what, key, this.session.lastActivity);
  }
}

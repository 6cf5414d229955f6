// The levels among which the scheduler divides a link: priorities, their bands, and the shares of accounts.

import { assert } from "../../lib/assert.ts";
import type { Flow } from "./backlog.ts";
import { LIVE_WEIGHT } from "./constants.ts";
import { RoundRobin } from "./round-robin.ts";

/** The live traffic or the catch-up traffic of one priority. */
export class Band {
  readonly accounts = new RoundRobin<Share>(({ waitingFlows }) => waitingFlows === 0);
  waitingFlows = 0;

  constructor(
    readonly priority: Priority,
    readonly weight: number,
  ) {}
}

export class Priority {
  readonly live: Band = new Band(this, LIVE_WEIGHT);
  readonly catchUp: Band = new Band(this, 1);
  readonly bands = new RoundRobin<Band>(({ waitingFlows }) => waitingFlows === 0);
  /** The number of non-empty flows, excluding the system account's. */
  tenantFlows = 0;
}

/** One account's live flows, or its catch-up flows, at one priority. They divide the account's part of the
 *  link equally. */
export class Share {
  readonly flows: RoundRobin<Flow> = new RoundRobin<Flow>(
    (flow) => flow.share !== this,
    (flow) => flow.backlog.forget(flow),
  );
  waitingFlows = 0;

  /** `bands` are the bands in which this share competes. A tenant has one. The system account has one for
   *  each priority. */
  constructor(
    readonly weight: number,
    private readonly bands: readonly Band[],
    private readonly isSystem: boolean,
  ) {}

  /** Bytes that the account has sent beyond its share. */
  get debtBytes(): number {
    return this.bands[0]!.accounts.debtOf(this);
  }

  /** Must be called when a flow enters this share. */
  add(flow: Flow): void {
    this.count(1);
    this.flows.join(flow);
    for (const each of this.bands) {
      each.accounts.join(this, this.weight);
      each.priority.bands.join(each, each.weight);
    }
  }

  /** @hot */
  count(flows: 1 | -1): void {
    this.waitingFlows += flows;
    assert(this.waitingFlows >= 0, "a flow leaves only a share that it has entered");
    for (let i = 0; i < this.bands.length; i++) this.bands[i]!.waitingFlows += flows;
    if (!this.isSystem) this.bands[0]!.priority.tenantFlows += flows;
  }
}

export interface BandShares {
  readonly live: Share;
  readonly catchUp: Share;
}

// Decides the order in which queued messages leave a congested link. Scheduler.next() chooses a flow in four
// steps, and that flow sends its oldest message:
//
//   1. Priority: the highest traffic class priority in which a tenant has messages. The system account takes
//      part in every priority, so no tenant can starve it.
//   2. Band: live traffic or catch-up traffic, in the ratio LIVE_WEIGHT to 1.
//   3. Account: the accounts within that band, by their configured weights.
//   4. Flow: the account's flows, in equal shares.
//
// Steps 2 to 4 use deficit round robin (round-robin.ts). If the chosen flow must wait for an older message in
// another flow, that other flow sends in its place (see Flow).

import { assert } from "../../lib/assert.ts";
import type { Flow, TrafficClass, WaitingAccount } from "./backlog.ts";
import type { LinkOptions } from "./options.ts";
import { type Band, type BandShares, Priority, Share } from "./shares.ts";

export class Scheduler {
  /** Highest first. */
  readonly #priorities: readonly Priority[];
  readonly #byNumber: ReadonlyMap<number, Priority>;
  /** What next() has chosen on each level. */
  #band!: Band;
  #share!: Share;
  #flow!: Flow;
  /** Set if the chosen flow is waiting for a possibly forged call in its account's name. It is the share of
   *  the account that queued that call. See Backlog.claim(). */
  #claimant: Share | null = null;

  constructor(private readonly options: LinkOptions) {
    const numbers = options.trafficClasses.map(({ priority }) => priority).sort((a, b) => b - a);
    this.#byNumber = new Map(numbers.map((number) => [number, new Priority()]));
    this.#priorities = [...this.#byNumber.values()];
  }

  /** Returns the shares for the account's messages in this traffic class. Traffic classes with the same
   *  priority use the same shares. */
  sharesOf({ name, isSystem, backlogs }: WaitingAccount, { options }: TrafficClass): BandShares {
    const known = backlogs
      .values()
      .find(({ trafficClass }) => trafficClass.options.priority === options.priority);
    if (known !== undefined) return known.shares;
    const priorities = isSystem ? this.#priorities : [this.#byNumber.get(options.priority)!];
    const weight = this.options.weights.get(name) ?? 1;
    const shareOf = (traffic: keyof BandShares): Share => {
      const bands = priorities.map((priority) => priority[traffic]);
      return new Share(weight, bands, isSystem);
    };
    return { live: shareOf("live"), catchUp: shareOf("catchUp") };
  }

  /** @hot Moves the flow to the right band. It must be called after a message was added, sent completely or
   *  dropped. */
  update(flow: Flow): void {
    const { live, catchUp } = flow.backlog.shares;
    const share = flow.isEmpty ? null : flow.isCatchingUp ? catchUp : live;
    if (share === flow.share) return;
    flow.share?.count(-1);
    flow.share = share;
    // Allocates only when a flow enters a share.
    share?.add(flow);
  }

  /** @hot Returns the flow that sends next. At least one message must be queued. */
  next(): Flow {
    let at = 0;
    while (at < this.#priorities.length - 1 && this.#priorities[at]!.tenantFlows === 0) at++;
    this.#band = this.#priorities[at]!.bands.next();
    this.#share = this.#band.accounts.next();
    this.#flow = this.#share.flows.next();
    const { backlog, leader } = this.#flow;
    this.#claimant = leader?.backlog.hasClaimed(backlog) ? leader.backlog.shares.live : null;
    let sender = this.#flow;
    for (let next = leader; next !== null; next = next.leader) sender = next;
    assert(!sender.isEmpty, "the scheduled flow has a message");
    return sender;
  }

  /** @hot Charges the sent bytes to the flow that next() chose, even if another flow sent in its place. So an
   *  account cannot use up another's share by waiting for it. If we were waiting for a possibly forged call,
   *  the account that queued the call is charged too. Otherwise forging would gain it bandwidth. */
  sent(bytes: number): void {
    const { accounts, priority } = this.#band;
    this.#share.flows.charge(this.#flow, bytes);
    accounts.charge(this.#share, bytes);
    priority.bands.charge(this.#band, bytes);
    if (this.#claimant !== null) priority.live.accounts.charge(this.#claimant, bytes);
  }
}

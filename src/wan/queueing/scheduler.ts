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
// another flow, that other flow sends in its place (flow.ts).

import type { Backlog } from "./backlog.ts";
import { LIVE_WEIGHT } from "./constants.ts";
import type { Flow } from "./flow.ts";
import type { LinkOptions } from "./options.ts";
import { RoundRobin } from "./round-robin.ts";
import type { TrafficClass } from "./traffic-class.ts";

/** The state of an account that has messages waiting for a link. */
export interface WaitingAccount {
  readonly name: string;
  readonly isSystem: boolean;
  /** The traffic classes that its messages may belong to, in the order of the configuration. */
  readonly trafficClasses: readonly TrafficClass[];
  readonly backlogs: Map<TrafficClass, Backlog>;
  /** The bytes and the messages in all its backlogs. */
  bytes: number;
  messages: number;
  /** The total size of its messages that are being sent in fragments. */
  inFlightBytes: number;
  /** After one of its messages was refused, further ones are refused while the link holds more than this many
   *  bytes. Infinity while nothing is refused. */
  refusesAbove: number;
}

/** The live traffic or the catch-up traffic of one priority. */
class Band {
  readonly accounts = new RoundRobin<Share>(({ waitingFlows }) => waitingFlows === 0);
  waitingFlows = 0;

  constructor(
    readonly priority: Priority,
    readonly weight: number,
  ) {}
}

class Priority {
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
    for (let i = 0; i < this.bands.length; i++) this.bands[i]!.waitingFlows += flows;
    if (!this.isSystem) this.bands[0]!.priority.tenantFlows += flows;
  }
}

export interface BandShares {
  readonly live: Share;
  readonly catchUp: Share;
}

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

// The fair queue in three levels. Live traffic goes before catch-up traffic, which gets the rest of the link
// and a guaranteed minimum. Within each of these two bands, accounts share the link by weight, and the
// flows of an account divide its share equally. Traffic classes of a higher priority have all three levels of
// their own, and are served first. The system account takes part in every priority, so none can starve it.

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
  /** Full size of its messages that cross in fragments now. */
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
  /** The flows in which messages wait, without those of the system account. */
  tenantFlows = 0;
}

/** One account's flows in one band of one priority. */
export class Share {
  readonly flows: RoundRobin<Flow> = new RoundRobin<Flow>(
    (flow) => flow.share !== this,
    (flow) => flow.backlog.forget(flow),
  );
  waitingFlows = 0;

  /** `bands` has one entry for a tenant, and one for each priority for the system account. */
  constructor(
    readonly weight: number,
    private readonly bands: readonly Band[],
    private readonly isSystem: boolean,
  ) {}

  /** Bytes that the account has sent beyond its share. */
  get debtBytes(): number {
    return this.bands[0]!.accounts.debtOf(this);
  }

  /** Call it when the flow begins to wait in this share. */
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
  /** The account whose unproven call that flow waits for; null if there is none. */
  #claimant: Share | null = null;

  constructor(private readonly options: LinkOptions) {
    const numbers = options.trafficClasses.map(({ priority }) => priority).sort((a, b) => b - a);
    this.#byNumber = new Map(numbers.map((number) => [number, new Priority()]));
    this.#priorities = [...this.#byNumber.values()];
  }

  /** Returns the shares in which the account's messages of this traffic class wait. */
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

  /** @hot Call it after a message was added to the flow, sent completely, or dropped. */
  update(flow: Flow): void {
    const { live, catchUp } = flow.backlog.shares;
    const share = flow.isEmpty ? null : flow.isCatchingUp ? catchUp : live;
    if (share === flow.share) return;
    flow.share?.count(-1);
    flow.share = share;
    share?.add(flow);
  }

  /** @hot Returns the flow that sends next. A message must wait. */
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

  /** @hot Charges the flow that next() has chosen, even if its leader has sent. So no account can use up the
   *  share of another one by following it. A claimant pays too, or a forged header would enlarge its
   *  share. */
  sent(bytes: number): void {
    const { accounts, priority } = this.#band;
    this.#share.flows.charge(this.#flow, bytes);
    accounts.charge(this.#share, bytes);
    priority.bands.charge(this.#band, bytes);
    if (this.#claimant !== null) priority.live.accounts.charge(this.#claimant, bytes);
  }
}

// The fair queue in two levels: accounts share the link by weight, and the flows of an account divide its
// share equally. Lanes of a higher priority have a round robin of their own, which is served first. The
// system account takes part in all of them, so no priority can starve it.

import type { Backlog } from "./backlog.ts";
import type { Flow } from "./flow.ts";
import type { Lane } from "./lane.ts";
import type { LinkOptions } from "./options.ts";
import { RoundRobin } from "./round-robin.ts";

/** The state of an account that has messages waiting for a link. */
export interface WaitingAccount {
  readonly name: string;
  readonly isSystem: boolean;
  /** The lanes that its messages may belong to, in the order of the configuration. */
  readonly lanes: readonly Lane[];
  readonly backlogs: Map<Lane, Backlog>;
  /** Bytes in all its backlogs. */
  bytes: number;
  /** Full size of its messages that cross in parts now. */
  begunBytes: number;
  /** After one of its messages was refused, further ones are refused while the link holds more than this many
   *  bytes. Infinity while nothing is refused. */
  refusesAbove: number;
}

/** The accounts with messages of one priority. */
class Priority {
  readonly accounts = new RoundRobin<Share>(({ messages }) => messages === 0);
  /** Waiting messages of all accounts but the system account. */
  messages = 0;
}

/** One account's flows of one priority. */
export class Share {
  readonly flows = new RoundRobin<Flow>(
    ({ isEmpty }) => isEmpty,
    (flow) => flow.backlog.forget(flow),
  );
  messages = 0;

  /** `priority`: null for the system account. */
  constructor(
    readonly weight: number,
    readonly priority: Priority | null,
  ) {}

  /** Bytes that the account has sent beyond its share. */
  get debtBytes(): number {
    return this.priority?.accounts.debtOf(this) ?? 0;
  }
}

export class Scheduler {
  /** Highest first. */
  readonly #priorities: readonly Priority[];
  readonly #byNumber: ReadonlyMap<number, Priority>;
  /** What next() has chosen. */
  #priority!: Priority;
  #chosen!: Flow;
  /** The account whose unproven call that flow waits for; null if there is none. */
  #claimant: Share | null = null;

  constructor(private readonly options: LinkOptions) {
    const numbers = options.lanes.map(({ priority }) => priority).sort((a, b) => b - a);
    this.#byNumber = new Map(numbers.map((number) => [number, new Priority()]));
    this.#priorities = [...this.#byNumber.values()];
  }

  /** Returns the share in which the account's messages of this lane wait. */
  of({ name, isSystem, backlogs }: WaitingAccount, { options }: Lane): Share {
    const priority = isSystem ? null : this.#byNumber.get(options.priority)!;
    const known = backlogs.values().find(({ share }) => share.priority === priority);
    return known?.share ?? new Share(this.options.weights.get(name) ?? 1, priority);
  }

  /** Call it before a message is added to the flow. */
  added(flow: Flow): void {
    const { share } = flow.backlog;
    if (flow.isEmpty) share.flows.join(flow);
    if (share.priority !== null) share.priority.messages++;
    if (share.messages++ > 0) return;
    for (const { accounts } of share.priority === null ? this.#priorities : [share.priority])
      accounts.join(share, share.weight);
  }

  /** @hot Call it when a message of the flow was sent completely, or dropped. */
  removed({ backlog: { share } }: Flow): void {
    share.messages--;
    if (share.priority !== null) share.priority.messages--;
  }

  /** @hot Returns the flow that sends next. A message must wait. */
  next(): Flow {
    let at = 0;
    while (at < this.#priorities.length - 1 && this.#priorities[at]!.messages === 0) at++;
    this.#priority = this.#priorities[at]!;
    this.#chosen = this.#priority.accounts.next().flows.next();
    const { backlog, leader } = this.#chosen;
    this.#claimant = leader?.backlog.hasClaimed(backlog) ? leader.backlog.share : null;
    let sender = this.#chosen;
    for (let next = leader; next !== null; next = next.leader) sender = next;
    return sender;
  }

  /** @hot Charges the flow that next() has chosen, even if its leader has sent. So no account can use up the
   *  share of another one by following it. A claimant pays too, or a forged header would enlarge its
   *  share. */
  sent(bytes: number): void {
    const { share } = this.#chosen.backlog;
    share.flows.charge(this.#chosen, bytes);
    this.#priority.accounts.charge(share, bytes);
    if (this.#claimant !== null) this.#priority.accounts.charge(this.#claimant, bytes);
  }
}

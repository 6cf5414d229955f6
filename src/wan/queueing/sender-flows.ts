// Gives each client and edge server a flow of its own within its account's backlog, and keeps the order of a
// publisher that reconnects while its messages wait. The reasons are in decision 60.

import type { Backlog, Flow } from "./backlog.ts";
import { TABLE_BYTES } from "./backlog-bound.ts";
import { SENDERS_MAX } from "./constants.ts";
import type { FlowSender } from "./sender.ts";

interface Entry {
  readonly flow: Flow;
  /** The delivery of the sender's last message in this flow. */
  delivery: number;
  /** The earlier connection for which the flow waits. It is null once there is none left, and undefined until
   *  the flow has had its first turn. */
  predecessor?: Entry | null;
}

export class SenderFlows {
  /** The flow of all senders that find no room for one of their own. */
  readonly shared: Flow;
  readonly #entries = new Map<FlowSender, Entry>();
  /** The senders that have used `shared`, whose earlier connections that flow already waits for. */
  readonly #sharing = new WeakSet<FlowSender>();
  /** No flow with messages has an earlier `delivery`. A sender that began before it needs no search. */
  #leastDelivery = Number.POSITIVE_INFINITY;

  constructor(
    private readonly backlog: Pick<Backlog, "account" | "tables" | "bound">,
    private readonly newFlow: (sender: FlowSender | null) => Flow,
  ) {
    this.shared = newFlow(null);
    backlog.tables.bytes += TABLE_BYTES.flow;
  }

  get all(): Flow[] {
    return [this.shared, ...Array.from(this.#entries.values(), ({ flow }) => flow)];
  }

  /** @hot Chooses the flow for the message with this sequence number. */
  flowFor(sender: FlowSender, number: number): Flow {
    const entry = this.#entries.get(sender) ?? this.#add(sender);
    if (entry === null) return this.#share(sender, number);
    entry.delivery = sender.queuedDelivery;
    this.#leastDelivery = Math.min(this.#leastDelivery, entry.delivery);
    return entry.flow;
  }

  /** Returns null if there is no room. */
  #add(sender: FlowSender): Entry | null {
    const { account, tables, bound } = this.backlog;
    if (this.#entries.size >= SENDERS_MAX || !bound.senderFlows.take(account.name, TABLE_BYTES.flow))
      return null;
    const entry = { flow: this.newFlow(sender), delivery: 0 };
    this.#entries.set(sender, entry);
    tables.bytes += TABLE_BYTES.flow;
    entry.flow.follow(this.shared);
    return entry;
  }

  #share(sender: FlowSender, number: number): Flow {
    if (this.#sharing.has(sender)) return this.shared;
    this.#sharing.add(sender);
    if (!sender.beganAfter(this.#leastDelivery)) return this.shared;
    for (const { flow, delivery } of this.#entries.values())
      if (sender.mayContinue(flow.sender!, delivery)) this.shared.follow(flow, flow.lastNumber, number);
    this.#findLeastDelivery();
    return this.shared;
  }

  /** @hot Returns the flow of an earlier connection that must send before this sender's flow, or null. Only
   *  one such flow is remembered at a time, because thousands of connections may each wait for thousands. */
  predecessorOf(flow: Flow): Flow | null {
    const own = this.#entries.get(flow.sender!)!;
    if (own.predecessor === null) return null;
    if (own.predecessor === undefined || !precedes(own.predecessor, flow)) own.predecessor = this.#find(flow);
    return own.predecessor?.flow ?? null;
  }

  #find(later: Flow): Entry | null {
    if (!later.sender!.beganAfter(this.#leastDelivery)) return null;
    for (const entry of this.#entries.values()) if (precedes(entry, later)) return entry;
    this.#findLeastDelivery();
    return null;
  }

  #findLeastDelivery(): void {
    this.#leastDelivery = Number.POSITIVE_INFINITY;
    for (const { flow, delivery } of this.#entries.values())
      if (!flow.isEmpty) this.#leastDelivery = Math.min(this.#leastDelivery, delivery);
  }

  /** Must be called when the scheduler has discarded an empty flow. */
  forget(flow: Flow): void {
    if (this.#entries.get(flow.sender!)?.flow !== flow) return;
    this.#entries.delete(flow.sender!);
    this.backlog.tables.bytes -= TABLE_BYTES.flow;
    this.#giveBack(1);
    flow.forgetLeaders();
  }

  /** Must be called when the whole backlog is discarded. */
  release(): void {
    this.#giveBack(this.#entries.size);
  }

  #giveBack(flows: number): void {
    this.backlog.bound.senderFlows.give(this.backlog.account.name, flows * TABLE_BYTES.flow);
  }
}

/** @hot */
function precedes({ flow, delivery }: Entry, later: Flow): boolean {
  return flow.oldestNumber < later.oldestNumber && later.sender!.mayContinue(flow.sender!, delivery);
}

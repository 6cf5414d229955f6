// Gives each client and edge server a flow of its own within its account's backlog, and keeps the order of a
// publisher that reconnects while its messages wait. The reasons are in decision 60.

import type { Backlog, Flow } from "./backlog.ts";
import { TABLE_BYTES } from "./backlog-bound.ts";
import { PAUSED_INPUT_BYTES, SENDERS_MAX } from "./constants.ts";
import type { FlowSender } from "./sender.ts";

interface Entry {
  readonly flow: Flow;
  /** The last delivery at which the sender is known to have been publishing to this flow. */
  delivery: number;
  /** After a pause, this delivery becomes `delivery` once the flow has had `lateBytes` more. */
  lateDelivery: number;
  lateBytes: number;
  /** The earlier connection for which the flow waits. It is null once there is none left, and undefined until
   *  the flow has had its first turn. */
  predecessor?: Entry | null;
}

export class SenderFlows {
  /** The flow of all senders that find no room for one of their own. */
  readonly shared: Flow;
  readonly #entries = new Map<FlowSender, Entry>();
  /** The sequence number of each sender's last message in `shared`. That flow already waits for the earlier
   *  connections of these senders. */
  readonly #sharing = new WeakMap<FlowSender, number>();
  /** The least connection id and the first delivery in `shared` since it was last empty. A sender that cannot
   *  continue these cannot continue any sender in that flow. */
  readonly #earliestShared = { connection: 0, delivery: 0 };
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
    advance(entry, sender);
    this.#leastDelivery = Math.min(this.#leastDelivery, entry.delivery);
    return entry.flow;
  }

  /** @cold Returns null if there is no room. */
  #add(sender: FlowSender): Entry | null {
    const { account, tables, bound } = this.backlog;
    if (this.#entries.size >= SENDERS_MAX || !bound.senderFlows.take(account.name, TABLE_BYTES.flow))
      return null;
    const delivery = sender.queuedDelivery;
    const entry = { flow: this.newFlow(sender), delivery, lateDelivery: delivery, lateBytes: 0 };
    this.#entries.set(sender, entry);
    tables.bytes += TABLE_BYTES.flow;
    // The shared flow may be waiting for a large backlog, so only those follow it whose order depends on it.
    const earliest = this.#earliestShared;
    const lastOfEarlier = sender.mayContinue(earliest, earliest.delivery) ? this.shared.lastNumber : 0;
    entry.flow.follow(this.shared, this.#sharing.get(sender) ?? lastOfEarlier);
    return entry;
  }

  #share(sender: FlowSender, number: number): Flow {
    const earliest = this.#earliestShared;
    if (this.shared.isEmpty) earliest.delivery = sender.queuedDelivery;
    if (this.shared.isEmpty || sender.connection < earliest.connection)
      earliest.connection = sender.connection;
    const isKnown = this.#sharing.has(sender);
    this.#sharing.set(sender, number);
    if (isKnown || !sender.beganAfter(this.#leastDelivery)) return this.shared;
    // Allocates only for a sender's first message in the shared flow.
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
    // Allocates only for a sender that may continue another's messages.
    for (const entry of this.#entries.values()) if (precedes(entry, later)) return entry;
    this.#findLeastDelivery();
    return null;
  }

  /** @cold */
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

/** @hot Must be called before each message is added. What we read after a pause may have been waiting in the
 *  socket since before its publisher reconnected. So the connection counts as active at a delivery only once
 *  it has sent more since then than the sockets could have held. */
function advance(entry: Entry, { queuedDelivery, pausedDelivery }: FlowSender): void {
  if (pausedDelivery < entry.delivery) {
    entry.delivery = queuedDelivery;
  } else {
    if (entry.flow.count > 0) entry.lateBytes -= entry.flow.newestBytes;
    if (entry.lateBytes > 0) return;
    entry.delivery = entry.lateDelivery;
  }
  entry.lateDelivery = queuedDelivery;
  entry.lateBytes = PAUSED_INPUT_BYTES;
}

/** @hot */
function precedes({ flow, delivery }: Entry, later: Flow): boolean {
  return flow.oldestNumber < later.oldestNumber && later.sender!.mayContinue(flow.sender!, delivery);
}

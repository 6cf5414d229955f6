// Gives each client and edge server a flow of its own within its account's backlog, and keeps the order of a
// publisher that reconnects while its messages wait. The reasons are in decision 60.

import type { Flow } from "./backlog.ts";
import { TABLE_BYTES, type Tables } from "./backlog-bound.ts";
import { SENDERS_MAX } from "./constants.ts";
import type { FlowSender } from "./sender.ts";

export class SenderFlows {
  /** Holds the messages of the senders that find the table full, and the first message of a sender that must
   *  wait for earlier connections. Sharing one flow keeps the memory linear if thousands reconnect. */
  readonly shared: Flow;
  readonly #flows = new Map<FlowSender, Flow>();
  /** The senders with messages in `shared`, each with the sequence number of its last one, lowest first. */
  readonly #sharing = new Map<FlowSender, number>();
  /** The flows for which `shared` waits, and the senders on whose behalf it does so. */
  readonly #awaited = new Map<Flow, FlowSender>();

  constructor(
    private readonly newFlow: (sender: FlowSender | null) => Flow,
    private readonly tables: Tables,
  ) {
    this.shared = newFlow(null);
  }

  get all(): Flow[] {
    return [this.shared, ...this.#flows.values()];
  }

  find(sender: FlowSender): Flow | undefined {
    return this.#flows.get(sender);
  }

  /** Chooses the flow for a message with this sequence number, whose sender has no flow at present. */
  flowFor(sender: FlowSender, number: number): Flow {
    this.#forgetSent();
    const sharedUpTo = this.#sharing.get(sender);
    const mustWait = sharedUpTo === undefined && this.#awaitEarlierConnections(sender, number);
    if (mustWait || this.#flows.size >= SENDERS_MAX) {
      if (!this.#sharing.delete(sender)) this.tables.bytes += TABLE_BYTES.entry;
      this.#sharing.set(sender, number);
      return this.shared;
    }
    const flow = this.newFlow(sender);
    this.#flows.set(sender, flow);
    this.tables.bytes += TABLE_BYTES.flow;
    if (sharedUpTo !== undefined) flow.follow(this.shared, sharedUpTo);
    return flow;
  }

  /** Makes the message with this number in `shared` wait for the connections that may have been this
   *  sender's. Returns whether any of them has messages waiting. */
  #awaitEarlierConnections(sender: FlowSender, number: number): boolean {
    let hasEarlier = false;
    for (const [other, flow] of this.#flows) {
      if (flow.isEmpty || !other.mayPrecede(sender)) continue;
      this.shared.follow(flow, flow.lastNumber, number);
      this.#awaited.set(flow, sender);
      hasEarlier = true;
    }
    return hasEarlier || this.#sharing.keys().some((other) => other.mayPrecede(sender));
  }

  #forgetSent(): void {
    for (const [sender, number] of this.#sharing) {
      if (number >= this.shared.oldestNumber) return;
      this.#sharing.delete(sender);
      this.tables.bytes -= TABLE_BYTES.entry;
    }
  }

  /** Stops waiting for the connections that have gone on publishing, and so are other publishers. It must be
   *  called regularly. */
  review(): void {
    this.#forgetSent();
    for (const [flow, sender] of this.#awaited) {
      if (flow.sender!.mayPrecede(sender)) continue;
      this.shared.unfollow(flow);
      this.#awaited.delete(flow);
    }
  }

  /** Must be called when the scheduler has discarded an empty flow. */
  forget(flow: Flow): void {
    if (this.#flows.get(flow.sender!) !== flow) return;
    this.#flows.delete(flow.sender!);
    this.#awaited.delete(flow);
    this.tables.bytes -= TABLE_BYTES.flow;
    flow.forgetLeaders();
  }
}

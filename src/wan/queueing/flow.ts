// A flow is a sequence of queued messages that are always sent in their order of arrival. Each message has a
// sequence number that is unique within its queue.
//
// A flow can also follow other flows, its leaders, which means that it must not overtake certain of their
// messages. When the scheduler chooses such a flow, the leader sends in its place.

import type { Millis } from "../../lib/clock.ts";
import type { Backlog } from "./backlog.ts";
import { TABLE_BYTES } from "./backlog-bound.ts";
import { CLAIM_STEPS_MAX } from "./constants.ts";
import type { Redeliveries } from "./redeliveries.ts";
import type { Share } from "./scheduler.ts";
import { WaitingMessages } from "./waiting-messages.ts";

/** A large message that is being sent in fragments. It is no longer in its flow's list, so no limit can drop
 *  it. */
export interface InFlightMessage {
  readonly flow: Flow;
  readonly channel: number;
  readonly message: Uint8Array;
  readonly number: number;
  readonly since: Millis;
  sentBytes: number;
}

export class Flow extends WaitingMessages {
  /** The flow's oldest message, while it is being sent in fragments. */
  inFlight: InFlightMessage | null = null;
  /** The share in which the flow is scheduled, or null while it is empty. Only the scheduler sets it. */
  share: Share | null = null;
  /** The sequence number of the last message that is catch-up traffic. */
  lastCatchUp = 0;
  /** Null unless a consumer has repeated a delivery in this flow. */
  redeliveries: Redeliveries | null = null;
  /** The flows that this flow follows. This flow's messages from sequence number `first` on must not overtake
   *  the leader's messages up to `last`. */
  #leaders: Map<Flow, { readonly first: number; readonly last: number }> | null = null;

  constructor(
    readonly backlog: Backlog,
    readonly key: number,
  ) {
    super();
  }

  get isEmpty(): boolean {
    return this.count === 0 && this.inFlight === null;
  }

  /** The flow is live again as soon as its last catch-up message has left. */
  get isCatchingUp(): boolean {
    return this.oldestNumber <= this.lastCatchUp;
  }

  /** The oldest message's sequence number, or Infinity if the flow is empty. */
  get oldestNumber(): number {
    return this.inFlight?.number ?? (this.count > 0 ? this.nextNumber : Number.POSITIVE_INFINITY);
  }

  /** Keeps this flow's messages from `first` on behind the leader's older messages up to `last`. This
   *  preserves the order of messages that may come from one publisher but are in different flows. */
  follow(leader: Flow, last = leader.lastNumber, first = 0): void {
    if (leader === this || leader.oldestNumber > last) return;
    this.#leaders ??= new Map();
    const known = this.#leaders.get(leader);
    if (known === undefined) this.backlog.tables.bytes += TABLE_BYTES.entry;
    if (known === undefined || leader.oldestNumber > known.last) this.#leaders.set(leader, { first, last });
    else if (first < known.first || last > known.last)
      this.#leaders.set(leader, { first: Math.min(first, known.first), last: Math.max(last, known.last) });
  }

  /** Keeps this flow's messages from `first` on behind everything that a new message in `other` would wait
   *  for. */
  followNextOf(other: Flow, first: number): void {
    this.follow(other, other.lastNumber, first);
    for (const [leader, { last }] of other.#leaders ?? []) this.follow(leader, last, first);
  }

  /** The leader with the oldest message that must be sent before this flow's next message, or null if there
   *  is none. The leader sends in this flow's place, so no flow is ever blocked. Its message is always older,
   *  so there can be no cycle. */
  get leader(): Flow | null {
    if (this.#leaders === null) return null;
    const own = this.oldestNumber;
    let oldest: Flow = this;
    for (const [leader, { first, last }] of this.#leaders) {
      if (leader.oldestNumber > last) this.#unfollow(leader);
      else if (own >= first && leader.oldestNumber < oldest.oldestNumber) oldest = leader;
    }
    if (this.#leaders.size === 0) this.#leaders = null;
    return oldest === this ? null : oldest;
  }

  /** Must be called after a message has left. An empty flow has caught up and holds no redundant copies. */
  forgetRedeliveriesIfEmpty(): void {
    if (this.redeliveries === null || !this.isEmpty) return;
    this.redeliveries.clear();
    this.redeliveries = null;
  }

  /** Must be called when the flow is discarded, to release its bookkeeping memory. */
  forgetLeaders(): void {
    for (const leader of this.#leaders?.keys() ?? []) this.#unfollow(leader);
  }

  /** Stops following the flows whose oldest message arrived before `time`. */
  forgetLeadersOlderThan(time: Millis): void {
    for (const leader of this.#leaders?.keys() ?? [])
      if (leader.isEmpty || (leader.inFlight?.since ?? leader.nextSince) < time) this.#unfollow(leader);
  }

  #unfollow(leader: Flow): void {
    this.#leaders!.delete(leader);
    this.backlog.tables.bytes -= TABLE_BYTES.entry;
  }

  /** Whether this flow and its direct and indirect leaders together hold more than `bytesMax`. The flow
   *  `except` is not visited. Tenants control the number of leaders, so the result is also true if there are
   *  too many to visit. */
  exceeds(bytesMax: number, except: Flow): boolean {
    const flows = new Set<Flow>([this]);
    let sum = 0;
    let steps = 0;
    for (const flow of flows) {
      sum +=
        flow.bytes + (flow.inFlight === null ? 0 : flow.inFlight.message.length - flow.inFlight.sentBytes);
      steps += flow.#leaders?.size ?? 0;
      if (sum > bytesMax || steps > CLAIM_STEPS_MAX) return true;
      for (const [leader, { last }] of flow.#leaders ?? [])
        if (leader !== except && leader.oldestNumber <= last) flows.add(leader);
    }
    return false;
  }
}

// A flow is a sequence of queued messages that are always sent in their order of arrival. Each message has a
// sequence number that is unique within its queue.
//
// A flow can also follow other flows, which are called its leaders. It must then wait until each leader has
// sent certain older messages. If the scheduler chooses a flow that is waiting, its leader sends instead.

import type { Millis } from "../../lib/clock.ts";
import type { Backlog } from "./backlog.ts";
import { TABLE_BYTES } from "./backlog-bound.ts";
import { CLAIM_STEPS_MAX } from "./constants.ts";
import type { Redeliveries } from "./redeliveries.ts";
import type { Share } from "./scheduler.ts";
import { WaitingMessages } from "./waiting-messages.ts";

/** A large message that is being sent in fragments. It has been taken out of its flow's list of waiting
 *  messages, so the queue's age and size limits can no longer drop it. */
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
  /** The scheduler's group of flows to which this flow currently belongs, or null while the flow is empty.
   *  Only the scheduler sets it. */
  share: Share | null = null;
  /** The sequence number of the last message that is catch-up traffic. */
  lastCatchUp = 0;
  /** The recently sent deliveries, for detecting redundant copies. It is null until a redelivery enters this
   *  flow. */
  redeliveries: Redeliveries | null = null;
  /** The flows that this flow must not overtake. For each, our messages with a sequence number of `first` or
   *  higher wait until that flow has sent its older messages up to number `last`. */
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

  /** Whether the flow still holds catch-up traffic, such as a lagging consumer's deliveries. */
  get isCatchingUp(): boolean {
    return this.oldestNumber <= this.lastCatchUp;
  }

  /** The oldest message's sequence number, or Infinity if the flow is empty. */
  get oldestNumber(): number {
    return this.inFlight?.number ?? (this.count > 0 ? this.nextNumber : Number.POSITIVE_INFINITY);
  }

  /** Makes this flow wait for the flow `leader`. Our messages numbered `first` or higher will not overtake
   *  its older messages up to number `last`. This keeps one publisher's messages in order across two
   *  flows. */
  follow(leader: Flow, last = leader.lastNumber, first = 0): void {
    if (leader === this || leader.oldestNumber > last) return;
    this.#leaders ??= new Map();
    const known = this.#leaders.get(leader);
    if (known === undefined) this.backlog.tables.bytes += TABLE_BYTES.entry;
    if (known === undefined || leader.oldestNumber > known.last) this.#leaders.set(leader, { first, last });
    else if (first < known.first || last > known.last)
      this.#leaders.set(leader, { first: Math.min(first, known.first), last: Math.max(last, known.last) });
  }

  /** Makes our messages numbered `first` or higher wait for everything now queued in `other`, and for the
   *  messages that `other` is itself waiting for. */
  followNextOf(other: Flow, first: number): void {
    this.follow(other, other.lastNumber, first);
    for (const [leader, { last }] of other.#leaders ?? []) this.follow(leader, last, first);
  }

  /** The flow that must send before this one, or null if there is none. Of several such flows, it is the one
   *  with the oldest message. A flow only ever waits for older messages, so there can be no cycle. */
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

  /** Whether more than `bytesMax` is queued in this flow and in all flows that it waits for, directly or
   *  indirectly. The flow `except` is left out. To bound the work that a tenant can cause, it also returns
   *  true if there are too many flows to visit. */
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

// A flow: waiting messages that are sent in the order of their arrival.

import type { Millis } from "../../lib/clock.ts";
import type { Backlog } from "./backlog.ts";
import { TABLE_BYTES } from "./backlog-bound.ts";
import { CLAIM_STEPS_MAX } from "./constants.ts";
import type { Redeliveries } from "./redeliveries.ts";
import type { Share } from "./scheduler.ts";
import { WaitingMessages } from "./waiting-messages.ts";

/** A large message that crosses in fragments. It has left its flow's messages, so nothing can drop it. */
export interface InFlightMessage {
  readonly flow: Flow;
  readonly channel: number;
  readonly message: Uint8Array;
  readonly number: number;
  readonly since: Millis;
  sentBytes: number;
}

export class Flow extends WaitingMessages {
  /** The flow's oldest message, if a fragment of it was sent. */
  inFlight: InFlightMessage | null = null;
  /** The share in which the flow waits; null while it is empty. Only the scheduler sets it. */
  share: Share | null = null;
  /** The number of the last message that is catch-up traffic. */
  lastCatchUp = 0;
  /** Null unless a consumer has repeated a delivery in this flow. */
  redeliveries: Redeliveries | null = null;
  /** The flows that this flow follows. Its messages from the number `first` on must not pass those of the
   *  leader up to the number `last`. */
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

  /** The sequence number of the oldest message; Infinity without one. */
  get oldestNumber(): number {
    return this.inFlight?.number ?? (this.count > 0 ? this.nextNumber : Number.POSITIVE_INFINITY);
  }

  /** Keeps this flow's messages from `first` on behind the older ones of `leader` up to `last`. It is for
   *  messages that may have one publisher, although they wait in two flows. */
  follow(leader: Flow, last = leader.lastNumber, first = 0): void {
    if (leader === this || leader.oldestNumber > last) return;
    this.#leaders ??= new Map();
    const known = this.#leaders.get(leader);
    if (known === undefined) this.backlog.tables.bytes += TABLE_BYTES.entry;
    if (known === undefined || leader.oldestNumber > known.last) this.#leaders.set(leader, { first, last });
    else if (first < known.first || last > known.last)
      this.#leaders.set(leader, { first: Math.min(first, known.first), last: Math.max(last, known.last) });
  }

  /** Keeps this flow's messages from `first` on behind all that a new message of `other` would wait for. */
  followNextOf(other: Flow, first: number): void {
    this.follow(other, other.lastNumber, first);
    for (const [leader, { last }] of other.#leaders ?? []) this.follow(leader, last, first);
  }

  /** The flow with the oldest message that must be sent before this flow's next one; null if there is none.
   *  It sends in this flow's place, so no flow is ever blocked. Its message is older, so there is no
   *  cycle. */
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

  /** Call it when a message has left. An empty flow has caught up, and holds no redundant copy. */
  forgetRedeliveriesIfEmpty(): void {
    if (this.redeliveries === null || !this.isEmpty) return;
    this.redeliveries.clear();
    this.redeliveries = null;
  }

  /** Call it for a flow that gets no further messages. */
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

  /** Whether this flow holds more than `bytesMax`, with all flows that it follows except through `except`.
   *  Tenants decide how many those are, so the answer is also yes if there are too many to visit. */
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

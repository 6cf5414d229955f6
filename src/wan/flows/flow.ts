// A flow: waiting messages that are sent in the order of their arrival.

import type { Millis } from "../../lib/clock.ts";
import type { Backlog } from "./backlog.ts";
import { WaitingMessages } from "./waiting-messages.ts";

/** A large message that crosses in parts. It has left its flow's messages, so nothing can drop it. */
export interface BegunMessage {
  readonly flow: Flow;
  readonly channel: number;
  readonly message: Uint8Array;
  readonly number: number;
  readonly since: Millis;
  sentBytes: number;
}

export class Flow extends WaitingMessages {
  /** The flow's oldest message, if a part of it was sent. */
  begun: BegunMessage | null = null;
  /** The flows that this flow follows, each with the number of the last message that it must not pass. */
  #leaders: Map<Flow, number> | null = null;

  constructor(
    readonly backlog: Backlog,
    readonly key: number,
  ) {
    super();
  }

  get isEmpty(): boolean {
    return this.count === 0 && this.begun === null;
  }

  /** The sequence number of the oldest message; Infinity without one. */
  get oldestNumber(): number {
    return this.begun?.number ?? (this.count > 0 ? this.nextNumber : Number.POSITIVE_INFINITY);
  }

  /** Keeps this flow from passing the messages of `leader` up to the number `last`. It is for messages that
   *  may have one publisher, although they wait in two flows. */
  follow(leader: Flow, last = leader.lastNumber): void {
    if (leader === this || leader.oldestNumber > last) return;
    this.#leaders ??= new Map();
    this.#leaders.set(leader, Math.max(last, this.#leaders.get(leader) ?? 0));
  }

  /** Returns the flow that sends in this flow's turn: this one, or a leader with an older message. So no flow
   *  is ever blocked. Each step leads to an older message, so there is no cycle. */
  get sender(): Flow {
    let flow: Flow = this;
    for (let leader = flow.#oldestLeader(); leader !== null; leader = flow.#oldestLeader()) flow = leader;
    return flow;
  }

  #oldestLeader(): Flow | null {
    if (this.#leaders === null) return null;
    let oldest: Flow = this;
    for (const [leader, last] of this.#leaders) {
      if (leader.oldestNumber > last) this.#leaders.delete(leader);
      else if (leader.oldestNumber < oldest.oldestNumber) oldest = leader;
    }
    if (this.#leaders.size === 0) this.#leaders = null;
    return oldest === this ? null : oldest;
  }
}

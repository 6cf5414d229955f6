// The messages of one account in one lane. Events and awaited messages wait apart, so that events can be
// dropped from between the others, and are sent in the order in which they came.

import type { Millis } from "../../lib/clock.ts";
import type { Lane } from "./lane.ts";
import type { Loss } from "./losses.ts";
import type { LaneSender, Turns } from "./turns.ts";
import { WaitingMessages } from "./waiting-messages.ts";

/** What a link knows of an account while its messages wait. */
export interface WaitingAccount {
  readonly id: number;
  readonly name: string;
  /** The lanes that its messages may belong to, in the order of the configuration. */
  readonly lanes: readonly Lane[];
  readonly backlogs: Map<Lane, Backlog>;
  readonly senders: Map<Turns, LaneSender>;
  /** Bytes of its awaited messages in all lanes. */
  awaitedBytes: number;
}

export class Backlog {
  readonly events = new WaitingMessages();
  readonly awaited = new WaitingMessages();
  /** A message waited for too long, and since then the backlog was never empty. */
  isOverloaded = false;
  /** An awaited message was refused, and further ones are until the link has no more than this many bytes of
   *  them; Infinity while none is refused. */
  refusesAbove = Number.POSITIVE_INFINITY;
  /** The last count to which dropped messages were added. */
  loss: Loss | null = null;

  constructor(
    readonly account: WaitingAccount,
    readonly lane: Lane,
    readonly sender: LaneSender,
  ) {}

  get count(): number {
    return this.events.count + this.awaited.count;
  }

  get bytes(): number {
    return this.events.bytes + this.awaited.bytes;
  }

  /** Since when the oldest message waits. There must be one. */
  get since(): Millis {
    return this.withOldest.nextSince;
  }

  /** The queue that has the oldest message. */
  get withOldest(): WaitingMessages {
    const { events, awaited } = this;
    if (events.count === 0 || awaited.count === 0) return awaited.count === 0 ? events : awaited;
    return isBefore(events.numberAt(0), awaited.numberAt(0)) ? events : awaited;
  }

  /** The queue that has the newest message. */
  get withNewest(): WaitingMessages {
    const { events, awaited } = this;
    if (events.count === 0 || awaited.count === 0) return this.withOldest;
    return isBefore(events.numberAt(events.count - 1), awaited.numberAt(awaited.count - 1))
      ? awaited
      : events;
  }
}

/** Sequence numbers have 32 bits, and wrap around. */
function isBefore(one: number, other: number): boolean {
  return ((one - other) | 0) < 0;
}

// The messages of one account in one lane. Events and awaited messages (see inboxes.ts) have separate queues,
// so that events can be dropped on their own. Both kinds are sent in the order of their arrival.

import type { Millis } from "../../lib/clock.ts";
import type { Lane } from "./lane.ts";
import type { Loss } from "./losses.ts";
import type { LaneSender, Turns } from "./turns.ts";
import { WaitingMessages } from "./waiting-messages.ts";

/** The state of an account that has messages waiting in the lanes of a link. */
export interface WaitingAccount {
  readonly id: number;
  readonly name: string;
  /** The lanes that its messages may belong to, in the order of the configuration. */
  readonly lanes: readonly Lane[];
  readonly backlogs: Map<Lane, Backlog>;
  readonly senders: Map<Turns, LaneSender>;
  /** Bytes of the account's awaited messages in all lanes. */
  awaitedBytes: number;
}

export class Backlog {
  readonly events = new WaitingMessages();
  readonly awaited = new WaitingMessages();
  /** True from when a message expires until the backlog is empty. See OVERLOADED in limits.ts. */
  isOverloaded = false;
  /** After an awaited message was refused, further ones are refused while the link holds more than this many
   *  bytes of awaited messages. Infinity while nothing is refused. */
  refusesAbove = Number.POSITIVE_INFINITY;
  /** The loss record to which this backlog's dropped messages were last added. */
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

  /** Arrival time of the oldest message. The backlog must not be empty. */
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

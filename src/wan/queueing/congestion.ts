// Decides whether a link to a region is congested, so that queue groups should prefer their members in other
// regions. A nats-server prefers the region with the shortest round trip, and its PINGs wait behind any
// backlog. Ours overtake the backlog, so tunnels and routers both look at the queue instead.

import type { Millis } from "../../lib/clock.ts";
import type { FlowQueue } from "./flow-queue.ts";

/** A link is congested if messages wait this much longer than the network requires. It stays congested for
 *  CONGESTED_FOR_MILLIS, so that queue messages do not flap between regions. For comparison, a nats-server
 *  reconsiders its choice every 15 s. */
const CONGESTED_DELAY_MILLIS: Millis = 500;
const CONGESTED_FOR_MILLIS: Millis = 5_000;

/** The interval at which the queue is searched for its oldest message. */
const CHECK_MILLIS: Millis = 500;

export class Congestion {
  isCongested = false;
  #congestedAt: Millis = Number.NEGATIVE_INFINITY;
  #checksAt: Millis = 0;

  /** Updates `isCongested`, and returns whether it has changed. Call it several times per second.
   *  `laterDelayMillis` is the delay beyond the queue, if the caller measures one. */
  update(queue: FlowQueue, now: Millis, laterDelayMillis: Millis = 0): boolean {
    const isDue = queue.bytes > 0 && now >= this.#checksAt;
    if (isDue) this.#checksAt = now + CHECK_MILLIS;
    const isDelayed = isDue && queue.ageMillis() >= CONGESTED_DELAY_MILLIS;
    if (isDelayed || laterDelayMillis >= CONGESTED_DELAY_MILLIS) this.#congestedAt = now;
    const before = this.isCongested;
    this.isCongested = now - this.#congestedAt < CONGESTED_FOR_MILLIS;
    return this.isCongested !== before;
  }
}

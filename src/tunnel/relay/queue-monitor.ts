// Watches the WAN queue of an outbound connection for congestion and overdue messages. It keeps a short
// history, because the backlog comes and goes even under a steady overload, and a single sample could miss
// it.

import type { Millis } from "../../lib/clock.ts";
import type { FlowQueue } from "../../wan/queueing/flow-queue.ts";
import { type Overdue, overdueIn } from "../../wan/queueing/overdue.ts";
import type { RoundTrips } from "../base/round-trips.ts";

const CHECK_MILLIS: Millis = 500;

/** Overdue messages are reported once they have been seen for this long, with no gap longer than KEPT_MILLIS.
 *  A single burst is not an overload. */
const LASTING_MILLIS: Millis = 3_000;
const KEPT_MILLIS: Millis = 5_000;

/** The queue counts as full at this fraction of its limit. Under backpressure the backlog hovers around the
 *  limit, as the nats-server's socket is paused and resumed. */
const FULL_SHARE = 0.9;

/** A region is congested if messages wait this much longer than the network requires. It stays congested for
 *  CONGESTED_FOR_MILLIS, so that queue messages do not flap between regions. For comparison, a nats-server
 *  reconsiders its choice every 15 s. */
const CONGESTED_DELAY_MILLIS: Millis = 500;
const CONGESTED_FOR_MILLIS: Millis = 5_000;

export class QueueMonitor {
  /** When the queue was last at its share of `max_backlog`, which pauses the nats-server's socket. */
  fullAt: Millis = Number.NEGATIVE_INFINITY;
  #overdue: (Overdue & { readonly since: Millis; readonly lastAt: Millis }) | null = null;
  #checksAt: Millis = 0;
  #congestedAt: Millis = Number.NEGATIVE_INFINITY;
  /** When the failover last held the messages. Time spent waiting for a peer does not make a message
   *  overdue. */
  #heldAt: Millis = 0;

  /** Describes the messages that have been overdue for at least LASTING_MILLIS, or is null if there are
   *  none. */
  get overdue(): (Overdue & { readonly since: Millis }) | null {
    const overdue = this.#overdue;
    return overdue !== null && overdue.lastAt - overdue.since >= LASTING_MILLIS ? overdue : null;
  }

  isCongested(now: Millis): boolean {
    return now - this.#congestedAt < CONGESTED_FOR_MILLIS;
  }

  /** Samples the queue. `roundTrips` measures the heartbeats to the remote server, which reveal a backlog
   *  further along the path. */
  tick(queue: FlowQueue, roundTrips: RoundTrips, now: Millis): void {
    if (queue.isHeld) this.#heldAt = now;
    const extraMillis = roundTrips.latestMillis(now) - roundTrips.shortestMillis;
    if (extraMillis >= CONGESTED_DELAY_MILLIS) this.#congestedAt = now;
    if (now - (this.#overdue?.lastAt ?? now) >= KEPT_MILLIS) this.#overdue = null;
    if (queue.bytes === 0 || now < this.#checksAt) return;
    this.#checksAt = now + CHECK_MILLIS;
    const isFull = queue.heldBytes >= FULL_SHARE * queue.host.backlogBound.linkBytesMax();
    if (isFull && !queue.sheds) this.fullAt = now;
    if (queue.ageMillis() >= CONGESTED_DELAY_MILLIS) this.#congestedAt = now;
    const found = overdueIn(queue, this.#heldAt, now);
    if (found !== null) this.#overdue = { ...found, since: this.#overdue?.since ?? now, lastAt: now };
  }
}

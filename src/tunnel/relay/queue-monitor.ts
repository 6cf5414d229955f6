// Watches the WAN queue of an outbound connection for congestion and overdue messages. It keeps a short
// history, because the backlog comes and goes even under a steady overload, and a single sample could miss
// it.

import type { Millis } from "../../lib/clock.ts";
import { Congestion } from "../../wan/queueing/congestion.ts";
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

export class QueueMonitor {
  /** When the queue was last at its share of `max_backlog`, which pauses the nats-server's socket. */
  fullAt: Millis = Number.NEGATIVE_INFINITY;
  #overdue: (Overdue & { readonly since: Millis; readonly lastAt: Millis }) | null = null;
  #checksAt: Millis = 0;
  readonly #congestion = new Congestion();
  /** When the failover last held the messages. Time spent waiting for a peer does not make a message
   *  overdue. */
  #heldAt: Millis = 0;

  /** Describes the messages that have been overdue for at least LASTING_MILLIS, or is null if there are
   *  none. */
  get overdue(): (Overdue & { readonly since: Millis }) | null {
    const overdue = this.#overdue;
    return overdue !== null && overdue.lastAt - overdue.since >= LASTING_MILLIS ? overdue : null;
  }

  get isCongested(): boolean {
    return this.#congestion.isCongested;
  }

  /** Samples the queue. `roundTrips` measures the heartbeats to the remote server, which reveal a backlog
   *  further along the path. */
  tick(queue: FlowQueue, roundTrips: RoundTrips, now: Millis): void {
    if (queue.isHeld) this.#heldAt = now;
    this.#congestion.update(queue, now, roundTrips.latestMillis(now) - roundTrips.shortestMillis);
    if (now - (this.#overdue?.lastAt ?? now) >= KEPT_MILLIS) this.#overdue = null;
    if (queue.bytes === 0 || now < this.#checksAt) return;
    this.#checksAt = now + CHECK_MILLIS;
    const isFull = queue.heldBytes >= FULL_SHARE * queue.core.backlogBound.linkBytesMax(queue);
    if (isFull && !queue.sheds) this.fullAt = now;
    const found = overdueIn(queue, this.#heldAt, now);
    if (found !== null) this.#overdue = { ...found, since: this.#overdue?.since ?? now, lastAt: now };
  }
}

// Remembers what the queue of an outbound connection has done to its messages. Even under a steady overload
// the backlog comes and goes, so one look would not tell.

import type { Millis } from "../../lib/clock.ts";
import type { FlowQueue } from "../../sending/flow-queue.ts";
import { type Overdue, overdueIn } from "../../sending/overdue.ts";
import type { RoundTrips } from "../common/round-trips.ts";

const CHECK_MILLIS: Millis = 500;

/** Messages must be overdue for this long, with no gap longer than KEPT_MILLIS. One burst is no overload. */
const LASTING_MILLIS: Millis = 3_000;
const KEPT_MILLIS: Millis = 5_000;

/** The socket of the nats-server is paused and resumed while the link holds about its bound. */
const FULL_SHARE = 0.9;

/** A region is congested if messages wait this much longer than the network requires, and stays so for a
 *  while, or queue messages would move back and forth. A nats-server reconsiders its choice every 15 s. */
const CONGESTED_DELAY_MILLIS: Millis = 500;
const CONGESTED_FOR_MILLIS: Millis = 5_000;

export class QueueMonitor {
  /** When the link last held all that `max_backlog` allows it, and so paused its nats-server. */
  fullAt: Millis = Number.NEGATIVE_INFINITY;
  #overdue: (Overdue & { readonly since: Millis; readonly lastAt: Millis }) | null = null;
  #checksAt: Millis = 0;
  #congestedAt: Millis = Number.NEGATIVE_INFINITY;
  /** A wait for a peer is not the fault of the queue. */
  #heldAt: Millis = 0;

  /** The messages that have been overdue for a while; null if there are none. */
  get overdue(): (Overdue & { readonly since: Millis }) | null {
    const overdue = this.#overdue;
    return overdue !== null && overdue.lastAt - overdue.since >= LASTING_MILLIS ? overdue : null;
  }

  isCongested(now: Millis): boolean {
    return now - this.#congestedAt < CONGESTED_FOR_MILLIS;
  }

  /** `roundTrips`: those of the heartbeats to the remote server, which show a backlog beyond our queue. */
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

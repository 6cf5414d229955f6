// Decides whether a router may pause the sources of a link that is over its limit. That depends on how fast
// the link sends its backlog. The reasons are in docs/develop/decisions/0052-backpressure.md.

import type { Millis } from "../../lib/clock.ts";
import { INPUT_PAUSE_MILLIS } from "../../lib/limits.ts";
import {
  FAST_WINDOW_BYTES,
  FAST_WINDOW_MILLIS,
  PAUSING_DRAIN_MILLIS_MAX,
  STALL_MILLIS,
  UNPAUSED_FRACTION,
} from "./constants.ts";
import type { FlowCore } from "./core.ts";

interface Queue {
  readonly core: FlowCore;
  readonly bytes: number;
  isFull(moreBytes: number, pendingMax: number): boolean;
}

export class PausePolicy {
  /** The bytes that have arrived from sources that were not paused since the link went over its limit. */
  #unpausedBytes = 0;
  #pausedAt: Millis = Number.NEGATIVE_INFINITY;
  #backlogSince: Millis = 0;
  #windowFrom: Millis = 0;
  #windowBytes = 0;
  /** When the link last completed a window at full speed. */
  #fastAt: Millis = Number.NEGATIVE_INFINITY;
  /** The time up to which the link has kept the pace that sends its backlog in PAUSING_DRAIN_MILLIS_MAX. */
  #onPaceUntil: Millis = 0;
  /** What the link has sent since it fell INPUT_PAUSE_MILLIS behind, as time at that pace. */
  #regainedMillis: Millis = 0;

  constructor(private readonly queue: Queue) {}

  /** Whether a source has recently been kept paused for this link. */
  get isPausing(): boolean {
    return this.queue.core.now() - this.#pausedAt < STALL_MILLIS;
  }

  /** Whether a source may be paused that last delivered to another receiver at `otherReceiverAt`. Only a fast
   *  link may hold up messages for other receivers. No source is paused if the link hardly drains, or if
   *  sources that are not paused keep it over its limit, because the pause might never end. */
  allows(otherReceiverAt: Millis): boolean {
    if (this.#unpausedBytes > this.#unpausedBytesMax) return false;
    const now = this.queue.core.now();
    const delaysOthers = otherReceiverAt >= this.#backlogSince;
    return delaysOthers ? this.#isFast(now) || this.#mayBeBurst(now) : this.#isDraining(now);
  }

  /** Must be called when the first message enters the empty queue. */
  beginBacklog(now: Millis): void {
    this.#backlogSince = this.#windowFrom = this.#onPaceUntil = now;
    this.#windowBytes = this.#regainedMillis = 0;
    this.#fastAt = Number.NEGATIVE_INFINITY;
  }

  /** @hot Must be called whenever the transport takes bytes. */
  noteSent(bytes: number, now: Millis): void {
    const wasFast = this.#isFast(now);
    this.#countInWindow(bytes, now);
    // The sources that a slow link could not pause can be paused from now on.
    if (this.#isFast(now) !== wasFast) this.#unpausedBytes = 0;
    this.noteDrained(bytes, now);
  }

  /** @hot Counts bytes that were sent, or that the peer has acknowledged while the socket was full. */
  noteDrained(bytes: number, now: Millis): void {
    const millis = (bytes / Math.max(1, this.queue.bytes)) * PAUSING_DRAIN_MILLIS_MAX;
    if (this.#isDraining(now)) {
      this.#onPaceUntil = Math.min(now, this.#onPaceUntil + millis);
      return;
    }
    this.#regainedMillis += millis;
    if (this.#regainedMillis < INPUT_PAUSE_MILLIS) return;
    this.#onPaceUntil = now;
    this.#regainedMillis = this.#unpausedBytes = 0;
  }

  notePaused(): void {
    this.#pausedAt = this.queue.core.now();
  }

  /** Counts a message that has arrived over the limit without pausing its source. */
  noteUnpaused(bytes: number): void {
    this.#unpausedBytes += bytes;
  }

  /** @hot Forgets the unpaused sources once the backlog is so small that they cannot be keeping it full. */
  noteLevel(isFull: boolean): void {
    if (this.#unpausedBytes === 0) return;
    if (!isFull || !this.queue.isFull(this.#unpausedBytesMax, Number.POSITIVE_INFINITY))
      this.#unpausedBytes = 0;
  }

  get #unpausedBytesMax(): number {
    return this.queue.core.backlogBound.bytesMax * UNPAUSED_FRACTION;
  }

  /** @hot */
  #countInWindow(bytes: number, now: Millis): void {
    if (now - this.#windowFrom >= FAST_WINDOW_MILLIS) {
      this.#windowFrom = now;
      this.#windowBytes = 0;
    }
    this.#windowBytes += bytes;
    if (this.#windowBytes < FAST_WINDOW_BYTES) return;
    this.#windowFrom = this.#fastAt = now;
    this.#windowBytes = 0;
  }

  /** Stalls count, so a receiver cannot appear fast by reading in short bursts. */
  #isFast(now: Millis): boolean {
    return now - this.#fastAt < FAST_WINDOW_MILLIS;
  }

  #isDraining(now: Millis): boolean {
    return now - this.#onPaceUntil < INPUT_PAUSE_MILLIS;
  }

  /** Whether a new backlog may still prove to be a burst on a fast link. It gets as long as a fast link would
   *  need for all its bytes, and at most one window. With more time, a receiver whose share is small could
   *  throttle its sources by starting one backlog after another. */
  #mayBeBurst(now: Millis): boolean {
    const windows = Math.min(1, (this.#windowBytes + this.queue.bytes) / FAST_WINDOW_BYTES);
    return now - this.#backlogSince < windows * FAST_WINDOW_MILLIS;
  }
}

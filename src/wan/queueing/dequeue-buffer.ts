// The buffer in which the queue collects the next bytes for the transport. Its size follows the link's rate.

import { freeBytes } from "../../lib/bytes.ts";
import type { Millis } from "../../lib/clock.ts";
import { DEQUEUE_BYTES_MAX, DEQUEUE_BYTES_MIN, DEQUEUE_MILLIS } from "./constants.ts";

/** How often the size is adjusted to the rate of the link. */
const RATE_MILLIS: Millis = 20;

export class DequeueBuffer {
  buf = new Uint8Array(0);
  /** How many bytes the queue passes to the transport at a time. Fragments of a large message have this size
   *  too. */
  bytes = DEQUEUE_BYTES_MIN;
  /** Bytes given to the transport since `#rateSince`. */
  #rateBytes = 0;
  #rateSince: Millis = 0;
  /** Whether the backlog has waited only for our CPU time since `#rateSince`. */
  #waitsForCpu = false;

  /** Whether `size` more bytes fit after `to`. An empty buffer always has room: it grows if the message is
   *  larger than `bytes`, and that message is then sent alone. */
  hasRoom(to: number, size: number): boolean {
    const wanted = Math.max(this.bytes, size);
    if (to === 0 && this.buf.length !== wanted) {
      if (this.buf.length > DEQUEUE_BYTES_MAX) freeBytes(this.buf);
      this.buf = new Uint8Array(wanted);
    }
    return to + size <= this.buf.length;
  }

  /** Records that `bytes` were passed to the transport, and adjusts the buffer's size to the link's rate.
   *  `waitsForCpu` means that a backlog remains although the transport has refused nothing since the last
   *  call. A low rate is then our own fault, and smaller batches would lower it further. */
  followRate(bytes: number, now: Millis, waitsForCpu = false): void {
    const millis = now - this.#rateSince;
    this.#waitsForCpu &&= waitsForCpu;
    if (millis >= RATE_MILLIS) {
      const wanted = this.#waitsForCpu ? DEQUEUE_BYTES_MAX : (this.#rateBytes / millis) * DEQUEUE_MILLIS;
      if (wanted >= this.bytes * 2) this.bytes = Math.min(this.bytes * 2, DEQUEUE_BYTES_MAX);
      else if (wanted < this.bytes) this.bytes = Math.max(this.bytes / 2, DEQUEUE_BYTES_MIN);
      this.#rateBytes = 0;
      this.#rateSince = now;
      this.#waitsForCpu = waitsForCpu;
    }
    this.#rateBytes += bytes;
  }
}

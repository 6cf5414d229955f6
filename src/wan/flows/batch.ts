// The buffer in which the queue collects the next bytes for the transport. Its size follows the link's rate.

import { freeBytes } from "../../lib/bytes.ts";
import type { Millis } from "../../lib/clock.ts";

/** A batch holds as many bytes as the link sends in this time, so an urgent message waits at most this long
 *  behind one. Batches are not smaller because each costs a system call: a fast link with a backlog would
 *  make one call for every few messages. */
const BATCH_MILLIS: Millis = 5;
const BATCH_BYTES_MIN = 4 * 1024;
const BATCH_BYTES_MAX = 32 * 1024;
/** How often the batch size is adjusted to the rate of the link. */
const RATE_MILLIS: Millis = 20;

export class Batch {
  buf = new Uint8Array(0);
  /** The size of a batch, and of a part of a large message. */
  bytes = BATCH_BYTES_MIN;
  /** Bytes given to the transport since `#rateSince`. */
  #rateBytes = 0;
  #rateSince: Millis = 0;

  /** Whether `size` more bytes fit behind `to`. A message that is larger than a batch is sent alone. */
  hasRoom(to: number, size: number): boolean {
    const wanted = Math.max(this.bytes, size);
    if (to === 0 && this.buf.length !== wanted) {
      if (this.buf.length > BATCH_BYTES_MAX) freeBytes(this.buf);
      this.buf = new Uint8Array(wanted);
    }
    return to + size <= this.buf.length;
  }

  /** Records that the transport gets a batch of this many bytes, and adjusts the batch size to the rate. */
  followRate(bytes: number, now: Millis): void {
    const millis = now - this.#rateSince;
    if (millis >= RATE_MILLIS) {
      const wanted = (this.#rateBytes / millis) * BATCH_MILLIS;
      if (wanted >= this.bytes * 2) this.bytes = Math.min(this.bytes * 2, BATCH_BYTES_MAX);
      else if (wanted < this.bytes) this.bytes = Math.max(this.bytes / 2, BATCH_BYTES_MIN);
      this.#rateBytes = 0;
      this.#rateSince = now;
    }
    this.#rateBytes += bytes;
  }
}

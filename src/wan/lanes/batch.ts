// The buffer in which the transport gets its next bytes from the lanes. Its size follows the link's rate.

import { freeBytes } from "../../lib/bytes.ts";
import type { Millis } from "../../lib/clock.ts";

/** The transport gets as many bytes at a time as the link sends in this time: what is more urgent waits no
 *  longer than for these. Each batch costs a system call, which a fast link with a backlog would pay for
 *  every few messages. */
const BATCH_MILLIS: Millis = 5;
const BATCH_BYTES_MIN = 4 * 1024;
const BATCH_BYTES_MAX = 32 * 1024;
/** How often the batches follow the rate of the link. */
const RATE_MILLIS: Millis = 20;

export class Batch {
  buf = new Uint8Array(0);
  #bytes = BATCH_BYTES_MIN;
  /** What the transport was given since then. */
  #rateBytes = 0;
  #rateSince: Millis = 0;

  /** Whether `size` more bytes fit behind `to`. A message that is larger than a batch is sent alone. */
  hasRoom(to: number, size: number): boolean {
    const wanted = Math.max(this.#bytes, size);
    if (to === 0 && this.buf.length !== wanted) {
      if (this.buf.length > BATCH_BYTES_MAX) freeBytes(this.buf);
      this.buf = new Uint8Array(wanted);
    }
    return to + size <= this.buf.length;
  }

  /** The transport gets a batch of this many bytes. */
  followRate(bytes: number, now: Millis): void {
    const millis = now - this.#rateSince;
    if (millis >= RATE_MILLIS) {
      const wanted = (this.#rateBytes / millis) * BATCH_MILLIS;
      if (wanted >= this.#bytes * 2) this.#bytes = Math.min(this.#bytes * 2, BATCH_BYTES_MAX);
      else if (wanted < this.#bytes) this.#bytes = Math.max(this.#bytes / 2, BATCH_BYTES_MIN);
      this.#rateBytes = 0;
      this.#rateSince = now;
    }
    this.#rateBytes += bytes;
  }
}

// Keeps the kernel's queue of one socket as short as 20 ms of its link, so that what waits for a slow link
// waits in the lanes of its connection, where urgent messages and protocol lines overtake it. A fast link has
// a long queue, which saves system calls.

import { type Clock, type Millis, NEVER } from "../../lib/clock.ts";

/** Time for which the link is busy with the bytes in the queue. */
const QUEUE_MILLIS = 20;
/** At 1 Mbit/s, half of it lasts while we are busy for 50 ms. With a third of it, such a link often stood
 *  still on a busy machine. */
const BYTES_MIN = 12 * 1024;
/** Shorter times are errors of the clock. */
const MEASURED_MILLIS_MIN = 0.01;
/** What the kernel takes at most without this limit, by default. */
const BYTES_MAX = 4 * 1024 * 1024;

/** What can limit the unsent bytes of a socket. */
export interface UnsentLimiter {
  limitUnsent(fd: number, bytes: number): void;
}

export class UnsentLimit {
  #bytes = BYTES_MIN;
  /** Since when the queue is full, and how many bytes it took since then. */
  #fullSince: Millis = NEVER;
  #taken = 0;

  constructor(
    private readonly limiter: UnsentLimiter,
    private readonly fd: number,
    private readonly clock: Clock,
  ) {
    limiter.limitUnsent(fd, BYTES_MIN);
  }

  /** The socket took `taken` of `offered` bytes. */
  wrote(taken: number, offered: number): void {
    if (this.#fullSince !== NEVER) {
      this.#taken += Math.max(0, taken);
      if (this.clock.now() - this.#fullSince >= QUEUE_MILLIS) this.#adapt(this.#taken);
    }
    if (taken >= offered || this.#fullSince !== NEVER) return;
    this.#fullSince = this.clock.now();
    this.#taken = 0;
  }

  /** The socket has room again, because half of the queue was sent. */
  drained(): void {
    if (this.#fullSince !== NEVER) this.#adapt(this.#taken + this.#bytes / 2);
  }

  /** The link has sent `sent` bytes since the queue was full. */
  #adapt(sent: number): void {
    const millis = Math.max(this.clock.now() - this.#fullSince, MEASURED_MILLIS_MIN);
    this.#fullSince = NEVER;
    // At most twice as much at once: a link that was idle takes the first bytes faster than the next ones.
    const wanted = Math.min((sent * QUEUE_MILLIS) / millis, this.#bytes * 2, BYTES_MAX);
    const bytes = Math.max(BYTES_MIN, Math.round(wanted));
    // Small changes are not worth a system call.
    if (bytes > this.#bytes / 2 && bytes < this.#bytes * 1.5) return;
    this.#bytes = bytes;
    this.limiter.limitUnsent(this.fd, bytes);
  }
}

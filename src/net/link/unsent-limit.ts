// Keeps the kernel's queue of one socket at about 20 ms of sending time, so that the backlog of a slow link
// stays in the connection's fair queue, where other flows and protocol lines overtake it. A fast link has a
// long queue, which saves system calls.

import { type Clock, type Millis, NEVER } from "../../lib/clock.ts";

/** Target length of the queue, as the time that the link needs to send it. */
const QUEUE_MILLIS = 20;
/** The smallest limit. The kernel asks for more when half of the queue is sent. At 1 Mbit/s, the other half
 *  keeps the link busy for 50 ms, in case this process is late. With a third of this value, such a link was
 *  often idle on a busy machine. */
const BYTES_MIN = 12 * 1024;
/** Lower bound for a measured interval; anything shorter is an error of the clock. */
const MEASURED_MILLIS_MIN = 0.01;
/** The largest limit: the kernel's default maximum for a send buffer. */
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

  /** Adjusts the limit to the link's rate. The link has sent `sent` bytes since the queue became full. */
  #adapt(sent: number): void {
    const millis = Math.max(this.clock.now() - this.#fullSince, MEASURED_MILLIS_MIN);
    this.#fullSince = NEVER;
    // At most double the limit in one step: after being idle, a link takes its first bytes unusually fast.
    const wanted = Math.min((sent * QUEUE_MILLIS) / millis, this.#bytes * 2, BYTES_MAX);
    const bytes = Math.max(BYTES_MIN, Math.round(wanted));
    // Small changes are not worth a system call.
    if (bytes > this.#bytes / 2 && bytes < this.#bytes * 1.5) return;
    this.#bytes = bytes;
    this.limiter.limitUnsent(this.fd, bytes);
  }
}

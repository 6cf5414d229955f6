// Keeps the kernel's queue of one socket at about 20 ms of sending time. A slow link's backlog then stays in
// our fair queue, where other flows and control lines can overtake it. On a fast link, 20 ms is many bytes,
// which saves system calls.

import { type Clock, type Millis, NEVER } from "../../lib/clock.ts";
import { UNSENT_BYTES_MAX, UNSENT_BYTES_MIN, UNSENT_MILLIS } from "./constants.ts";

/** The lower bound for a measured interval. Anything shorter is a clock artifact. */
const MEASURED_MILLIS_MIN = 0.01;

/** Sets the kernel's limit on a socket's unsent bytes, and reads the size of its send buffer. */
export interface UnsentLimiter {
  limitUnsent(fd: number, bytes: number): void;
  sendBufferBytes(fd: number): number;
}

export class UnsentLimit {
  #bytes = UNSENT_BYTES_MIN;
  /** When the kernel's queue became full, and how many bytes it has accepted since then. */
  #fullSince: Millis = NEVER;
  #taken = 0;

  constructor(
    private readonly limiter: UnsentLimiter,
    private readonly fd: number,
    private readonly clock: Clock,
    private readonly bytesMax = UNSENT_BYTES_MAX,
  ) {
    limiter.limitUnsent(fd, UNSENT_BYTES_MIN);
  }

  /** Roughly the number of bytes that the kernel would accept without this limit. */
  get sendBufferBytes(): number {
    return this.limiter.sendBufferBytes(this.fd);
  }

  /** Records that the socket accepted `taken` of the `offered` bytes. */
  wrote(taken: number, offered: number): void {
    if (this.#fullSince !== NEVER) {
      this.#taken += Math.max(0, taken);
      if (this.clock.now() - this.#fullSince >= UNSENT_MILLIS) this.#adapt(this.#taken);
    }
    if (taken >= offered || this.#fullSince !== NEVER) return;
    this.#fullSince = this.clock.now();
    this.#taken = 0;
  }

  /** Records that the socket has room again, which means that half of the kernel's queue was sent. */
  drained(): void {
    if (this.#fullSince !== NEVER) this.#adapt(this.#taken + this.#bytes / 2);
  }

  /** Adjusts the limit to the link's rate. The link has sent `sent` bytes since the queue became full. */
  #adapt(sent: number): void {
    const millis = Math.max(this.clock.now() - this.#fullSince, MEASURED_MILLIS_MIN);
    this.#fullSince = NEVER;
    // At most double the limit in one step: after being idle, a link takes its first bytes unusually fast.
    const wanted = Math.min((sent * UNSENT_MILLIS) / millis, this.#bytes * 2, this.bytesMax);
    const bytes = Math.max(UNSENT_BYTES_MIN, Math.round(wanted));
    // Small changes are not worth a system call.
    if (bytes > this.#bytes / 2 && bytes < this.#bytes * 1.5) return;
    this.#bytes = bytes;
    this.limiter.limitUnsent(this.fd, bytes);
  }
}

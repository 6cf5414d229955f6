// Keeps the kernel's queue of one socket at about 20 ms of sending time. A slow link's backlog then stays in
// our fair queue, where other flows and control lines can overtake it. On a fast link, 20 ms is many bytes,
// which saves system calls.

import { after, type Clock, type Millis, NEVER } from "../../lib/clock.ts";
import {
  THIN_BYTES_MIN,
  THIN_MILLIS,
  UNSENT_BYTES_MAX,
  UNSENT_BYTES_MIN,
  UNSENT_MILLIS,
  UNSENT_RETRY_MILLIS_MAX,
} from "./constants.ts";

/** The lower bound for a measured interval. Anything shorter is a clock artifact. */
const MEASURED_MILLIS_MIN = 0.01;
/** A write that is held back waits for at least this fraction of the time that it has waited already, so that
 *  a peer that stops reading causes few wake-ups. */
const BACKOFF_FRACTION = 1 / 4;
/** Stands for the bytes that a link would have sent if its full queue had not run empty before we came back.
 *  What it did send says only how late we were, and a smaller limit would make a busy server send ever
 *  less. */
const RAN_EMPTY = Number.POSITIVE_INFINITY;
/** After a retry has run late, the server counts as busy for this time. A slow link then gets what it sends
 *  in THIN_MILLIS, because it would otherwise be idle for most of each long turn. */
const BUSY_MILLIS: Millis = 1_000;

/** Sets the kernel's limit on a socket's unsent bytes, and reads the state of its send buffer. */
export interface UnsentLimiter {
  limitUnsent(fd: number, bytes: number): void;
  sendBufferBytes(fd: number): number;
  tcpInfo(fd: number): { readonly unsentBytes: number; readonly pacingBytesPerSecond: number };
}

export class UnsentLimit {
  #bytes = UNSENT_BYTES_MIN;
  /** When the kernel's queue became full, and how many bytes it has accepted since then. */
  #fullSince: Millis = NEVER;
  #taken = 0;
  /** How many more bytes may be written before isExceeded() asks the kernel again. */
  #uncheckedBytes = 0;
  /** Cancels the timer for `retry`. It is null while no write is held back. */
  #cancelRetry: (() => void) | null = null;
  #heldBackSince: Millis = NEVER;
  #busyUntil: Millis = 0;

  /** `retry` must handle the socket as if it had reported room for more output. */
  constructor(
    private readonly limiter: UnsentLimiter,
    private readonly fd: number,
    private readonly clock: Clock,
    private readonly retry: () => void,
    private readonly bytesMax = UNSENT_BYTES_MAX,
  ) {
    limiter.limitUnsent(fd, UNSENT_BYTES_MIN);
  }

  /** Roughly the number of bytes that the kernel would accept without this limit. */
  get sendBufferBytes(): number {
    return this.limiter.sendBufferBytes(this.fd);
  }

  /** Whether a write must be held back until `retry` is called. Linux checks its limit only when it begins a
   *  new segment, and lets the last one grow to 64 KiB, which is ten seconds at 50 kbit/s. So we enforce the
   *  limit ourselves on a link that needs more than UNSENT_MILLIS for UNSENT_BYTES_MIN. Source:
   *  tcp_sendmsg_locked() in net/ipv4/tcp.c. */
  isExceeded(): boolean {
    if (this.#uncheckedBytes > 0) return false;
    if (this.#cancelRetry !== null) return true;
    const { unsentBytes, pacingBytesPerSecond } = this.limiter.tcpInfo(this.fd);
    if (unsentBytes === 0 && this.#fullSince !== NEVER) this.#adapt(RAN_EMPTY);
    const bytesPerMilli = pacingBytesPerSecond / 1_000 || Number.POSITIVE_INFINITY;
    const promptBytes = bytesPerMilli * UNSENT_MILLIS;
    const now = this.clock.now();
    const thinBytes = Math.max(bytesPerMilli * THIN_MILLIS, THIN_BYTES_MIN);
    const limit = now < this.#busyUntil ? thinBytes : Math.min(thinBytes, UNSENT_BYTES_MIN);
    this.#uncheckedBytes = promptBytes > UNSENT_BYTES_MIN ? promptBytes : limit - unsentBytes;
    if (this.#uncheckedBytes > 0) return false;
    this.#heldBackSince = Math.min(this.#heldBackSince, now);
    const halfSentMillis = (unsentBytes - limit / 2) / bytesPerMilli;
    const millis = Math.max(halfSentMillis, (now - this.#heldBackSince) * BACKOFF_FRACTION);
    this.#retryIn(Math.min(millis, UNSENT_RETRY_MILLIS_MAX));
    return true;
  }

  #retryIn(millis: Millis): void {
    const lateAt = this.clock.now() + millis + UNSENT_MILLIS;
    this.#cancelRetry = after(this.clock, millis, () => {
      const now = this.clock.now();
      if (now > lateAt) this.#busyUntil = now + BUSY_MILLIS;
      this.retry();
    });
  }

  /** Records that the socket accepted `taken` of the `offered` bytes. */
  wrote(taken: number, offered: number): void {
    this.#uncheckedBytes = taken < offered ? 0 : this.#uncheckedBytes - taken;
    this.#heldBackSince = NEVER;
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
    this.#cancelRetry?.();
    this.#cancelRetry = null;
    if (this.#fullSince === NEVER) return;
    const isEmpty = this.limiter.tcpInfo(this.fd).unsentBytes === 0;
    this.#adapt(isEmpty ? RAN_EMPTY : this.#taken + this.#bytes / 2);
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

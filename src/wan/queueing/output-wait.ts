// Measures how long a link's output has waited, and for what. Output that waits for the link belongs in the
// fair queue. Output that waits for our own CPU time does not: sorting it takes more of that time, so an
// overloaded server would fall further behind, and do less work than at its peak.

import { type Millis, NEVER } from "../../lib/clock.ts";
import {
  POSTPONED_BYTES_MAX,
  POSTPONED_CPU_MILLIS_MAX,
  POSTPONED_MILLIS_MAX,
  UNSORTED_MILLIS,
} from "./constants.ts";
import type { FlowCore } from "./core.ts";

export class OutputWait {
  /** All bytes before this stream position were written by `#seenAt`. */
  #seenPosition = 0;
  #seenAt: Millis = 0;
  /** The thread's CPU time when those bytes were first found to be late, or null if they have not been. */
  #lateCpuMillis: Millis | null = null;
  /** Since when the transport has refused bytes, or NEVER if it may have room. */
  #blockedSince: Millis = 0;
  /** For how long it has refused them between `#seenAt` and `#blockedSince`. */
  #blockedMillis: Millis = 0;
  #wasRefused = true;

  /** Records that the transport takes no more bytes. */
  block(now: Millis): void {
    this.#blockedSince = Math.min(this.#blockedSince, now);
    this.#wasRefused = true;
  }

  /** Returns whether the transport has refused bytes since the last call. */
  takeRefusal(): boolean {
    const wasRefused = this.#wasRefused;
    this.#wasRefused = this.#blockedSince !== NEVER;
    return wasRefused;
  }

  /** Records that the transport has room, so that any output waits only for its flush. */
  unblock(now: Millis): void {
    this.#blockedMillis = this.#linkMillis(now);
    this.#blockedSince = NEVER;
  }

  /** Whether the pending output, which lies between these stream positions, must move to the fair queue. */
  isOver(sentBytes: number, position: number, core: FlowCore): boolean {
    const now = core.now();
    if (sentBytes >= this.#seenPosition) {
      this.#seenPosition = position;
      this.#seenAt = now;
      this.#lateCpuMillis = null;
      this.#blockedMillis = 0;
    }
    const millis = now - this.#seenAt;
    if (millis < UNSORTED_MILLIS) return false;
    if (position - sentBytes > POSTPONED_BYTES_MAX || millis >= POSTPONED_MILLIS_MAX) return true;
    if (this.#linkMillis(now) >= UNSORTED_MILLIS) return true;
    const cpuMillis = core.cpuMillis();
    this.#lateCpuMillis ??= cpuMillis;
    return cpuMillis - this.#lateCpuMillis >= POSTPONED_CPU_MILLIS_MAX;
  }

  #linkMillis(now: Millis): Millis {
    return this.#blockedMillis + Math.max(0, now - Math.max(this.#blockedSince, this.#seenAt));
  }
}

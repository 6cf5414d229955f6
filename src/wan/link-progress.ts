// Holds what the network driver measures on a connection to another server, for monitoring: whether the
// connection makes progress, and which bottleneck keeps it from sending messages as fast as they arrive.

import { type Millis, NEVER } from "../lib/clock.ts";

/** A stall begins after this many consecutive checks, one per second, in which no sent bytes were
 *  acknowledged. This is shorter than a write deadline, so we detect the stall before that deadline closes
 *  the connection. */
const STALLED_CHECKS = 5;

/** Shorter stalls are not reported: on a slow link with a long round trip, TCP can need this long to recover
 *  from packet loss. */
const SHOWN_STALL_MILLIS: Millis = 15_000;

/** A stall carries over to the next session if the same server reconnects within this time. Otherwise the
 *  link is simply down. */
export const RECONNECT_MILLIS: Millis = 5_000;

/** What limits the throughput of a TCP connection, with the measurements of the last few seconds. Only causes
 *  that an operator can remedy are reported. */
export interface Bottleneck {
  readonly cause: "send buffer" | "receive window" | "packet loss";
  readonly since: Millis;
  readonly bytesPerSecond: number;
  readonly rttMillis: Millis;
  /** The fraction of sent bytes that were retransmissions, from 0 to 1. */
  readonly retransmitted: number;
}

/** The kernel's statistics for a TCP connection. Rates and fractions are averaged over the last few
 *  seconds. */
export interface TcpSample {
  /** True if nothing was acknowledged for a second, although the peer's receive window was open. */
  readonly isStuck: boolean;
  /** When the present series of stuck samples began, or NEVER. */
  readonly stuckSince: Millis;
  /** The present size of the socket's send buffer. */
  readonly sendBufferBytes: number;
  readonly rttMillis: Millis;
  readonly shortestRttMillis: Millis;
  readonly bytesPerSecond: number;
  /** The fraction of sent bytes that were retransmissions, from 0 to 1. */
  readonly retransmitted: number;
}

export class LinkProgress {
  /** The latest sample, which remains after the connection has closed. It is null before the first sample, or
   *  if the system provides none. */
  tcp: TcpSample | null = null;
  /** TCP's congestion control algorithm, such as "bbr", or "" if it is unknown. */
  congestionControl = "";
  /** What limits the connection's throughput. It is null if there is no backlog or no known cause. */
  bottleneck: Bottleneck | null = null;
  /** When the stall was detected. It is NEVER while the link makes progress or has nothing to send. */
  stalledSince: Millis = NEVER;
  /** True if the stall is reported: it has lasted SHOWN_STALL_MILLIS, or was inherited from the previous
   *  session. */
  isStalled = false;
  #stuckChecks = 0;
  /** The number of further checks that must find progress before an inherited stall can end. */
  #probationChecks = 0;

  /** Must be called once per second while there is a connection. `isStuck` means that bytes are in flight and
   *  none were acknowledged since the last call. `hasAnswered` means that the peer has answered one of this
   *  session's PINGs. */
  check(isStuck: boolean, hasAnswered: boolean, now: Millis): void {
    this.#stuckChecks = isStuck ? this.#stuckChecks + 1 : 0;
    if (this.#stuckChecks >= STALLED_CHECKS) this.stalledSince = Math.min(this.stalledSince, now);
    else if (!isStuck && --this.#probationChecks <= 0 && hasAnswered) this.stalledSince = NEVER;
    this.isStalled = this.isStalled
      ? this.stalledSince !== NEVER
      : now - this.stalledSince >= SHOWN_STALL_MILLIS;
  }

  /** Continues a stall that began in the previous session with the same server. check() ends it only after
   *  the peer's first PONG, because earlier signs of health can mislead. A handshake's small packets pass
   *  even an MTU black hole, and the link may be idle only because the peer's interest is stuck in
   *  transit. */
  inherit(stalledSince: Millis): void {
    this.stalledSince = stalledSince;
    this.isStalled = true;
    this.#probationChecks = STALLED_CHECKS;
  }
}

// What the network driver measures on a connection to a gateway or leaf node, for monitoring: whether it
// makes progress, and which bottleneck keeps it from sending messages as fast as they arrive.

import { type Millis, NEVER } from "../lib/clock.ts";

/** A stall begins after this many consecutive checks, one per second, in which no sent bytes were
 *  acknowledged. This is shorter than a write deadline, so the stall is detected before the connection is
 *  closed, and the next session can inherit it. */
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
  /** Retransmitted bytes as a part of all that were sent, 0 to 1. */
  readonly retransmitted: number;
}

/** What the kernel says of a TCP connection. Rates and shares are averages of the last few seconds. */
export interface TcpSample {
  /** Nothing was acknowledged for a second, although the peer's window let bytes go. */
  readonly isStuck: boolean;
  /** The present size of the socket's send buffer. */
  readonly sendBufferBytes: number;
  readonly rttMillis: Millis;
  readonly shortestRttMillis: Millis;
  readonly bytesPerSecond: number;
  /** Retransmitted bytes as a part of all that were sent, 0 to 1. */
  readonly retransmitted: number;
}

export class LinkProgress {
  /** The last sample, which outlasts its connection; null before the first, or if the system gives none. */
  tcp: TcpSample | null = null;
  /** TCP's congestion control algorithm, such as "bbr"; "" if it is not known. */
  congestionControl = "";
  /** null if there is no backlog, or if it has none of the causes in Bottleneck. */
  bottleneck: Bottleneck | null = null;
  /** When the link was found to make no progress; NEVER while it makes progress, or has nothing to send. */
  stalledSince: Millis = NEVER;
  /** True if the stall is reported: it has lasted SHOWN_STALL_MILLIS, or was inherited from the previous
   *  session. */
  isStalled = false;
  #stuckChecks = 0;
  /** How many more checks must find the link not stuck before an inherited stall can end. */
  #probationChecks = 0;

  /** Call it each second while there is a connection. `isStuck`: bytes are in flight, and none were
   *  acknowledged since the last call. `hasAnswered`: the peer has answered a PING of this session. */
  check(isStuck: boolean, hasAnswered: boolean, now: Millis): void {
    this.#stuckChecks = isStuck ? this.#stuckChecks + 1 : 0;
    if (this.#stuckChecks >= STALLED_CHECKS) this.stalledSince = Math.min(this.stalledSince, now);
    else if (!isStuck && --this.#probationChecks <= 0 && hasAnswered) this.stalledSince = NEVER;
    this.isStalled = this.isStalled
      ? this.stalledSince !== NEVER
      : now - this.stalledSince >= SHOWN_STALL_MILLIS;
  }

  /** Takes over the stall in which the previous session with the same server ended. A successful handshake
   *  does not prove that the stall is over, because small packets pass an MTU black hole. Nor does an idle
   *  link: if the peer's interest is stuck in transit, we send it no messages. So check() waits for the
   *  peer's first PONG, which arrives after that interest. */
  inherit(stalledSince: Millis): void {
    this.stalledSince = stalledSince;
    this.isStalled = true;
    this.#probationChecks = STALLED_CHECKS;
  }
}

// What the driver finds out about the connection to a gateway or leaf node, for monitoring: whether it makes
// progress, and what keeps it slower than messages come.

import { type Millis, NEVER } from "../lib/clock.ts";

/** Checks in a row, one each second, in which sent bytes stay unacknowledged before a stall begins. That is
 *  less than a write deadline, so the next session can inherit the stall. */
const STALLED_CHECKS = 5;

/** A shorter stall is not shown: on a thin link with a long round trip, TCP needs it to repair a loss. */
const SHOWN_STALL_MILLIS: Millis = 15_000;

/** A stall goes on if the same server answers again within this time. Otherwise the link is simply down. */
export const RECONNECT_MILLIS: Millis = 5_000;

/** A limit of TCP that an operator can raise, with the figures of the last few seconds. */
export interface Bottleneck {
  readonly cause: "send buffer" | "receive window" | "packet loss";
  readonly since: Millis;
  readonly bytesPerSecond: number;
  readonly rttMillis: Millis;
  /** Retransmitted bytes as a part of all that were sent, 0 to 1. */
  readonly retransmitted: number;
}

export class LinkProgress {
  /** TCP's algorithm, such as "bbr"; "" if it is not known. */
  congestionControl = "";
  /** null: messages do not wait, or for none of these causes. */
  bottleneck: Bottleneck | null = null;
  /** When the link was found to make no progress; NEVER while it does, or has nothing to send. */
  stalledSince: Millis = NEVER;
  /** The stall has lasted SHOWN_STALL_MILLIS, or has ended the previous session. */
  isStalled = false;
  #stuckChecks = 0;
  /** Checks that must pass before an inherited stall ends. */
  #probationChecks = 0;

  /** Call it each second while there is a connection. `isStuck`: bytes are under way, and none were
   *  acknowledged since the last call. `hasAnswered`: the peer has answered a PING of this session. */
  check(isStuck: boolean, hasAnswered: boolean, now: Millis): void {
    this.#stuckChecks = isStuck ? this.#stuckChecks + 1 : 0;
    if (this.#stuckChecks >= STALLED_CHECKS) this.stalledSince = Math.min(this.stalledSince, now);
    else if (!isStuck && --this.#probationChecks <= 0 && hasAnswered) this.stalledSince = NEVER;
    this.isStalled = this.isStalled
      ? this.stalledSince !== NEVER
      : now - this.stalledSince >= SHOWN_STALL_MILLIS;
  }

  /** The previous session with the same server ended in a stall. A handshake does not show that it is over:
   *  small packets pass an MTU black hole. Nor does an idle link: if the peer's interest is stuck, nothing
   *  is sent to it. The peer's first PONG is behind that interest. */
  inherit(stalledSince: Millis): void {
    this.stalledSince = stalledSince;
    this.isStalled = true;
    this.#probationChecks = STALLED_CHECKS;
  }
}

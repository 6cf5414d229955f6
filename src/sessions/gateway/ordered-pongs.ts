// Answers a PING from an Isthmus server only after the messages that were already queued for that server, as
// a nats-server does. A switchover relies on this order: the PONG confirms that all earlier messages have
// arrived. The delay does not trip the peer's keepalive, because the messages count as activity.

import type { Millis } from "../../lib/clock.ts";
import { PONG_LINE } from "../../protocol/gateway-writer.ts";
import type { Egress } from "../../sending/egress.ts";
import { OutputBarrier } from "../inter-server/output-barrier.ts";

/** Maximum number of PINGs that wait for their PONG. Beyond it, the oldest is answered at once. An Isthmus
 *  server sends one for each `ping_interval`, and one for each step of a switchover. */
const WAITING_MAX = 64;

export class OrderedPongs {
  readonly #barriers: OutputBarrier[] = [];

  constructor(private readonly egress: Egress) {}

  pinged(now: Millis): void {
    this.#barriers.push(new OutputBarrier(this.egress));
    this.writeDue(now);
  }

  /** Call it after each flush. */
  writeDue(now: Millis): void {
    const barriers = this.#barriers;
    while (barriers.length > WAITING_MAX || barriers[0]?.isPassed(now) === true) {
      barriers.shift();
      this.egress.bytes(PONG_LINE);
    }
  }
}

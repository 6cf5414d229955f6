// Answers the PINGs of an Isthmus server behind the messages that wait for it, as a nats-server does. Its
// switchover relies on that: the PONG says that all earlier messages have arrived. Its keepalive does not
// mind the delay, because the messages are a sign of life.

import type { Millis } from "../../lib/clock.ts";
import { PONG_LINE } from "../../protocol/gateway-writer.ts";
import type { Egress } from "../common/egress.ts";
import { OutputBarrier } from "../inter-server/output-barrier.ts";

/** If more PINGs wait, the oldest is answered at once. An Isthmus server sends one for each `ping_interval`,
 *  and one for each step of a switchover. */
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

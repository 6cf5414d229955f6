// Answers a PING from an Isthmus server only after the messages that were already queued for that server, as
// a nats-server does. A sidecar that has stood down relies on this order: without the PONG, it closes the
// connection before it forwards again, because old messages may still arrive there. The delay does not trip
// the peer's keepalive, because the messages count as activity.

import { type Millis, NEVER } from "../../lib/clock.ts";
import { PONG_LINE } from "../../protocol/gateway-writer.ts";
import type { Egress } from "../../wan/queueing/egress.ts";

/** Maximum number of PINGs that wait for their PONG. Beyond it, the oldest is answered at once. An Isthmus
 *  server sends one for each `ping_interval`, and one for each time that it stands down. */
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

/** A point in the output of a connection. Protocol lines overtake the messages that wait in its queue, so a
 *  line that must arrive after earlier messages is written only when its barrier is passed. */
class OutputBarrier {
  readonly #position: number;
  /** When isPassed() first found messages in the queue; NEVER until then. By that time, each message before
   *  the barrier had either been sent or moved to the queue. So once the queue holds only newer messages, the
   *  barrier is passed. */
  #sortedAt: Millis = NEVER;

  constructor(private readonly egress: Egress) {
    this.#position = egress.position;
  }

  /** Whether each earlier message was sent or dropped. Later messages may still wait. */
  isPassed(now: Millis): boolean {
    const { queue, sentBytes, pendingBytes } = this.egress;
    if (queue === null || pendingBytes === 0) return true;
    if (queue.bytes === 0) return this.#sortedAt !== NEVER || sentBytes >= this.#position;
    this.#sortedAt = Math.min(this.#sortedAt, now);
    return queue.ageMillis() < now - this.#sortedAt;
  }
}

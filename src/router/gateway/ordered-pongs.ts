// Delays the PONG to an Isthmus server until the messages that were queued before its PING have been sent,
// which is the order that a nats-server keeps. A sidecar that has become a standby takes this PONG as proof
// that no old message can still arrive. Without it, that sidecar closes the connection before it forwards
// again. The delay does not trip the peer's keepalive, because the messages count as activity.

import { type Millis, NEVER } from "../../lib/clock.ts";
import { PONG_LINE } from "../../protocol/gateway-writer.ts";
import type { Egress } from "../../wan/queueing/egress.ts";

/** The maximum number of PINGs that wait for their PONG. Above it, the oldest is answered immediately. An
 *  Isthmus server sends one PING per `ping_interval`, and one each time it becomes a standby. */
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

// A point in the output of a connection. Protocol lines overtake the messages that wait in its queue, so a
// line that must arrive after earlier messages is written only when its barrier is passed.

import { type Millis, NEVER } from "../../lib/clock.ts";
import type { Egress } from "../../sending/egress.ts";

export class OutputBarrier {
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

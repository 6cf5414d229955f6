// Decides when a connection's write deadline begins. A nats-server's write blocks only once the socket's send
// buffer is full. We keep that buffer almost empty, so that urgent messages can overtake, and our writes
// block much earlier. The deadline therefore does not run while the pending output would fit into the buffer.

import { type Millis, NEVER } from "../../lib/clock.ts";
import type { Egress } from "../../wan/queueing/egress.ts";
import type { SessionLink } from "./session-link.ts";

/** Returns how long a write to another server may block. With TLS, the first write that times out ends the
 *  connection. Without TLS, nats-server tries again if that write has sent anything. That depends on how the
 *  kernel has divided its buffer, so we always wait for the second attempt, and never drop messages that
 *  nats-server would have kept. Source: handleWriteTimeout in client.go of nats-server. */
export function serverWriteMillisMax(writeDeadlineMillis: Millis, isTls: boolean): Millis {
  return writeDeadlineMillis * (isTls ? 1 : 2);
}

export class BlockedWrite {
  /** When the output that the transport refuses would last have fitted into the send buffer. */
  #fittedAt: Millis = Number.NEGATIVE_INFINITY;

  /** Call it at each tick, before checking the deadline. */
  observe(link: SessionLink, { pendingBytes, queue }: Egress, now: Millis): void {
    if (link.blockedSince === NEVER || queue === null) return;
    // A queue that drops messages stops growing, although they would have gone on filling the buffer.
    const hasDropped = queue.drops.losses.lastAt >= link.blockedSince;
    if (!hasDropped && pendingBytes <= link.spareBufferBytes) this.#fittedAt = now;
  }

  /** Returns the time since which a nats-server's write would have been blocked, or NEVER. */
  since(link: SessionLink): Millis {
    return Math.max(link.blockedSince, this.#fittedAt);
  }
}

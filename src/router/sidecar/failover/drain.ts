// Delivers or drops the messages that a yielding server has accepted but not yet delivered. The standby has
// its own connections, so its messages could overtake them. Before the standby may take over, each connection
// must therefore confirm with a PONG that the remote end has read everything. A connection that does not
// confirm in time is reset.

import type { Session } from "../../../connection/session/session.ts";
import { type Millis, NEVER } from "../../../lib/clock.ts";
import { DRAIN_MILLIS } from "./times.ts";

export class Drain {
  /** The connections that have not confirmed yet, and whether each has been sent its PING. */
  readonly #links: Map<Session, boolean>;
  readonly #endsAt: Millis;

  /** `links`: connections to which no further messages are forwarded. */
  constructor(links: readonly Session[], now: Millis) {
    this.#links = new Map(links.map((link) => [link, false]));
    this.#endsAt = now + DRAIN_MILLIS;
  }

  /** Returns true once each connection has confirmed or is closing. With `mustEnd`, unconfirmed connections
   *  are reset at once. */
  tick(now: Millis, mustEnd: boolean): boolean {
    for (const [link, isPinged] of this.#links) {
      if (link.closing !== null || (isPinged && link.isSynced)) this.#links.delete(link);
      else if (mustEnd || now >= this.#endsAt || link.disconnectedAt !== NEVER) {
        drop(link);
        this.#links.delete(link);
      } else if (!isPinged && link.egress.pendingBytes === 0) {
        // A PING would overtake the messages in the queue, so it is sent only when the queue is empty.
        link.sync();
        this.#links.set(link, true);
      }
    }
    return this.#links.size === 0;
  }
}

/** Closes the connection by a reset, which also discards what the kernel still holds. The messages that were
 *  queued or unacknowledged are counted as lost. */
export function drop(session: Session): void {
  session.close("Standby", null, true);
}

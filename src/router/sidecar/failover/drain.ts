// Delivers or drops the messages that a yielding server has accepted but not yet delivered. The standby has
// its own connections, so its messages could overtake them. Before the standby may take over, each connection
// must therefore confirm with a PONG that the remote end has read everything that was sent.
//
// A reset is no substitute for that confirmation. It does not recall what the receiver's kernel holds, and a
// receiver that was busy reads its sockets in any order. So a connection is reset without a confirmation only
// if its receiver seems to have failed.

import type { Session } from "../../../connection/session/session.ts";
import { type Millis, NEVER } from "../../../lib/clock.ts";

/** A connection to which no further messages are forwarded, and its two time limits. */
export interface DrainedLink {
  readonly session: Session;
  /** The time limit for sending the queued messages. Any that remain are dropped. */
  readonly sendMillis: Millis;
  /** How much longer to wait for the confirmation, because the receiver may be busy. The result can change
   *  during the drain. */
  graceMillis(): Millis;
}

/** - `sending`: messages are still queued.
 *  - `confirming`: the PING has followed the last message.
 *  - `truncated`: the PING has followed the last message that could be sent in time, and the rest is held. */
type LinkState = "sending" | "confirming" | "truncated";

export class Drain {
  /** The connections that have not confirmed yet. */
  readonly #links: Map<DrainedLink, LinkState>;

  constructor(
    links: readonly DrainedLink[],
    private readonly since: Millis,
  ) {
    this.#links = new Map(links.map((link) => [link, "sending"]));
  }

  /** Returns true once each connection has confirmed or is closing. With `mustEnd`, unconfirmed connections
   *  are reset at once. */
  tick(now: Millis, mustEnd: boolean): boolean {
    const millis = now - this.since;
    for (const [link, state] of this.#links) {
      const { session, sendMillis, graceMillis } = link;
      const isConfirmed = state !== "sending" && session.isSynced;
      const isGivenUp = mustEnd || millis >= sendMillis + graceMillis() || session.disconnectedAt !== NEVER;
      if (session.closing !== null || isConfirmed || isGivenUp) {
        if (!isConfirmed || state === "truncated") drop(session);
        this.#links.delete(link);
      } else if (state === "sending") this.#pingIfDue(link, millis >= sendMillis);
    }
    return this.#links.size === 0;
  }

  /** A PING overtakes the messages in the queue, so it is sent only when no more of them will follow. */
  #pingIfDue(link: DrainedLink, isLate: boolean): void {
    const { session } = link;
    const isEmpty = session.egress.pendingBytes === 0;
    if (!isEmpty && !isLate) return;
    if (!isEmpty) session.egress.holdMessages(true);
    session.sync();
    this.#links.set(link, isEmpty ? "confirming" : "truncated");
  }

  /** Call it if the role changes before the drain has ended. Resets the connections that hold messages. */
  abandon(): void {
    for (const [{ session }, state] of this.#links) if (state === "truncated") drop(session);
  }
}

/** Closes the connection by a reset, which also discards what the kernel still holds. The messages that were
 *  queued or unacknowledged are counted as lost. */
export function drop(session: Session): void {
  session.close("Standby", null, true);
}

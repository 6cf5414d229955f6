// Selects the sessions that a tick must check. A sidecar has a connection for each account, and nearly all of
// them are idle: checking each one ten times a second would be most of the server's work.

import type { Millis } from "../../lib/clock.ts";
import type { Session } from "../session/session.ts";

/** Interval at which every session is checked. This catches deadlines that were set while the session had no
 *  input or output. */
const SWEEP_MILLIS: Millis = 1_000;

export class DueSessions {
  readonly #sessions = new Set<Session>();
  #sweepsAt: Millis = 0;

  /** Makes the session due at the next tick. Call it when the session has had input or output. */
  add(session: Session): void {
    this.#sessions.add(session);
  }

  /** Yields the sessions for this tick. `all` lists the open sessions. A session stays due for the next tick
   *  in four cases: it has pending output; its peer has logged in and may be in another region; it has a
   *  resumable link; or its deadline comes before the next check of all sessions. */
  *take(all: Iterable<Session>, now: Millis): Generator<Session, void> {
    if (now >= this.#sweepsAt) {
      this.#sweepsAt = now + SWEEP_MILLIS;
      for (const session of all) this.#sessions.add(session);
    }
    for (const session of this.#sessions) {
      if (!session.ended) yield session;
      const isWanLink = session.isLongDistance && !session.isUnauthenticated;
      const isBusy = session.egress.pendingBytes > 0 || isWanLink || session.resumable !== null;
      if (session.ended || (!isBusy && session.deadline > this.#sweepsAt)) this.#sessions.delete(session);
    }
  }
}

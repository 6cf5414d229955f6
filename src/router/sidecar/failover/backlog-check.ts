// Finds out whether a yield would drop a backlog, while the server still forwards.
//
// Most backlogs are not in this process. They wait in a kernel, in a nats-server that has paused, or in a
// region's queue for us. So the check sends a PING on each connection: the PONG follows both what we have
// sent and what the remote end has queued for us.

import type { Session } from "../../../connection/session/session.ts";
import type { Millis } from "../../../lib/clock.ts";

export interface CheckedLink {
  readonly session: Session;
  /** Names the connection for an operator, such as `the link to "west"`. */
  readonly name: string;
  /** How long the link may take to deliver its pending data. */
  readonly limitMillis: Millis;
}

export interface LinkBacklog extends CheckedLink {
  /** The bytes that are queued in this process, and the age of the oldest. Both are 0 if the backlog is
   *  elsewhere. */
  readonly pendingBytes: number;
  readonly ageMillis: Millis;
}

export class BacklogCheck {
  /** The links that have not yet delivered the data that was pending when the check began. */
  #links: readonly CheckedLink[];
  /** The number of the PING that this check sent on each link. `Session.isSynced` would not do, because it
   *  waits for the latest PING, so two checks at a time could keep each other from ever succeeding. */
  readonly #pings = new Map<Session, number>();

  /** Writes the PINGs. The caller must schedule a flush. */
  constructor(
    links: readonly CheckedLink[],
    private readonly since: Millis,
  ) {
    this.#links = links;
    for (const { session } of links) {
      session.sync();
      this.#pings.set(session, session.keepalive.pings);
    }
  }

  /** Returns the links that have exceeded their limit, largest backlog first. The list is empty if all links
   *  have caught up. Returns null while it is too early to tell. */
  result(now: Millis): LinkBacklog[] | null {
    const millis = now - this.since;
    // The PING overtakes the messages in our own queue, so its PONG says nothing about those.
    const hasCaughtUp = ({ session }: CheckedLink): boolean =>
      session.closing !== null ||
      (session.keepalive.pongs >= this.#pings.get(session)! && ageOf(session, now) < millis);
    this.#links = this.#links.filter((link) => !hasCaughtUp(link));
    const late = this.#links.filter(({ limitMillis }) => millis >= limitMillis);
    if (late.length === 0 && this.#links.length > 0) return null;
    return late.map((link) => backlogOf(link, now)).sort((a, b) => b.pendingBytes - a.pendingBytes);
  }
}

function ageOf({ pendingAge, egress }: Session, now: Millis): Millis {
  return pendingAge.millis(egress, now);
}

function backlogOf(link: CheckedLink, now: Millis): LinkBacklog {
  const ageMillis = ageOf(link.session, now);
  return { ...link, pendingBytes: ageMillis > 0 ? link.session.egress.pendingBytes : 0, ageMillis };
}

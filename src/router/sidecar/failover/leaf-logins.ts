// Delays the logins of leaf nodes after a failover, while the cluster removes the old server's interest.
//
// That interest includes the subscriptions of all the old server's leaf nodes, and looks like the cluster's
// own. A leaf node that logged in now would be sent each of these subscriptions, and then its removal, even
// if it is isolated. With thousands of leaf nodes, that work delays the removals, so that ever more leaf
// nodes are affected. The cluster does not say when it is done, so we watch its interest shrink.

import type { Session } from "../../../connection/session/session.ts";
import { type Millis, NEVER } from "../../../lib/clock.ts";
import type { HubSession } from "../../leaf/hub-session.ts";
import type { Hub } from "./hub.ts";
import { FORGET_MILLIS, LEAF_LOGIN_DELAY_MILLIS_MAX } from "./times.ts";

/** Fewer subscriptions than this are not worth waiting for, and fewer removals do not count as progress. */
const MANY_SUBSCRIPTIONS = 100;
/** This many logins after a failover do not wait, because a few leaf nodes cause little work. */
const UNDELAYED_LOGINS = 32;
/** At most this many delayed logins continue in one tick. Thousands at once would stall the server for so
 *  long that it stands down. */
const RESUMED_MAX = 100;
const TICK_MILLIS: Millis = 50;

export class LeafLogins {
  deadline: Millis = NEVER;
  /** The connections to the cluster that may still have much of the old server's interest. */
  #hubs: readonly HubSession[] = [];
  readonly #waiting = new Set<Session>();
  #tookOverAt: Millis = 0;
  #loginCount = 0;
  /** When the interest of `#hubs` last shrank, and the number of subscriptions that were left. */
  #shrankAt: Millis = 0;
  #count = 0;

  /** Call it when this server has become active. */
  tookOver(hubs: readonly Hub[], now: Millis): void {
    this.#hubs = hubs.filter((hub) => hub.wasClaimed && hasMany(hub.session)).map(({ session }) => session);
    this.#count = Number.POSITIVE_INFINITY;
    this.#tookOverAt = now;
    this.#loginCount = 0;
    if (this.#hubs.length > 0) this.deadline = now;
  }

  /** Returns true if the leaf node's login must wait. A later tick() then resumes the session. */
  delays(session: Session): boolean {
    if (this.#hubs.length === 0 || ++this.#loginCount <= UNDELAYED_LOGINS) return false;
    this.#waiting.add(session);
    return true;
  }

  /** Call it when a session has ended. A nats-server gives up its login after 2 s, and connects again. */
  remove(session: Session): void {
    this.#waiting.delete(session);
  }

  tick(now: Millis): void {
    if (now < this.deadline) return;
    this.deadline = now + TICK_MILLIS;
    if (now - this.#tookOverAt < LEAF_LOGIN_DELAY_MILLIS_MAX && this.#expectsRemovals(now)) return;
    this.#hubs = [];
    for (const session of this.#waiting.values().take(RESUMED_MAX)) {
      this.#waiting.delete(session);
      session.resume();
    }
    if (this.#waiting.size === 0) this.deadline = NEVER;
  }

  #expectsRemovals(now: Millis): boolean {
    const hubs = this.#hubs.filter(hasMany);
    const count = hubs.reduce((sum, { interestCount }) => sum + interestCount, 0);
    // A connection that does not forward yet may be waiting for its fence, and the removals begin only after
    // that.
    if (count <= this.#count - MANY_SUBSCRIPTIONS || hubs.some(({ ready }) => !ready)) {
      this.#count = count;
      this.#shrankAt = now;
    }
    const hasUnreadInput = hubs.some(({ link }) => link.deferredAt === NEVER);
    return hasUnreadInput || (count > 0 && now - this.#shrankAt < FORGET_MILLIS);
  }
}

function hasMany({ interestCount }: HubSession): boolean {
  return interestCount >= MANY_SUBSCRIPTIONS;
}

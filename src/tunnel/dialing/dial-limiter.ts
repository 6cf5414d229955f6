// Limits the dials that unauthenticated peers can cause. In the gateway protocol the acceptor speaks first,
// so a tunnel must dial its destination to get an INFO before it knows who the peer is. Peers over the limit
// are not refused, because an attacker could then lock a region out. Instead, they share the INFO of one
// dial, and get a socket of their own after they have logged in.
//
// An INFO is never cached for later peers, because remote tunnels take it as proof that the server responds.

import type { ServerUrl } from "../../connection/dialing/server-url.ts";
import type { DialFailure } from "../../connection/session/close.ts";
import { type Millis, NEVER } from "../../lib/clock.ts";
import type { GreetedSession } from "../sockets/dialed-session.ts";
import type { DialEvents } from "./dial.ts";

/** In each time window, this many peers get a dial of their own. Each dial holds a file descriptor until the
 *  login timeout, so together they must fit into the reserve in connection/net/descriptors.ts. */
const DEDICATED_DIALS_MAX = 10;
const WINDOW_MILLIS: Millis = 1_000;

/** The minimum interval between shared dials. */
const SHARED_DIAL_MILLIS: Millis = 100;

export interface GreetingEvents extends DialEvents {
  /** Called instead of greeted() when the dial serves several peers. The session is closed after the call. */
  shared(session: GreetedSession, now: Millis): void;
}

/** What the limiter needs from its Destination. */
interface LimitedDestination {
  inOrder(now: Millis): ServerUrl[];
  tryUrls(urls: readonly ServerUrl[], events: DialEvents, now: Millis): () => void;
  probeSoon(): void;
}

export class DialLimiter {
  #dedicatedDials = 0;
  #windowEndsAt: Millis = Number.NEGATIVE_INFINITY;
  /** The peers that are waiting for the next shared dial. */
  readonly #waiting = new Set<GreetingEvents>();
  /** The earliest time for the next shared dial. It is NEVER while one is in progress. */
  #sharedDialAt: Millis = 0;

  constructor(private readonly destination: LimitedDestination) {}

  /** Obtains an INFO for one peer, and calls exactly one of the callbacks in `events`. Returns a function
   *  that cancels the request. */
  request(events: GreetingEvents, now: Millis): () => void {
    if (now >= this.#windowEndsAt) [this.#dedicatedDials, this.#windowEndsAt] = [0, now + WINDOW_MILLIS];
    if (++this.#dedicatedDials <= DEDICATED_DIALS_MAX)
      return this.dial(this.destination.inOrder(now), events, now);
    this.#waiting.add(events);
    return () => this.#waiting.delete(events);
  }

  /** Dials these URLs until one answers, and returns a function that cancels the attempt. A failure may be
   *  the result of a connection flood, so it only triggers a probe and does not mark the destination as
   *  down. */
  dial(urls: readonly ServerUrl[], events: DialEvents, now: Millis): () => void {
    const failed = (failure: DialFailure, at: Millis): void => {
      this.destination.probeSoon();
      events.failed(failure, at);
    };
    return this.destination.tryUrls(urls, { ...events, failed }, now);
  }

  get deadline(): Millis {
    return this.#waiting.size === 0 ? NEVER : this.#sharedDialAt;
  }

  tick(now: Millis): void {
    if (now < this.deadline) return;
    this.#sharedDialAt = NEVER;
    const finish = (): GreetingEvents[] => {
      const waiting = [...this.#waiting];
      this.#waiting.clear();
      this.#sharedDialAt = now + SHARED_DIAL_MILLIS;
      return waiting;
    };
    const greeted = (session: GreetedSession, at: Millis): void => {
      for (const events of finish()) events.shared(session, at);
      release();
      session.reset("Client Closed");
    };
    const failed = (failure: DialFailure, at: Millis): void => {
      for (const events of finish()) events.failed(failure, at);
    };
    const release = this.dial(this.destination.inOrder(now), { greeted, failed }, now);
  }
}

// Gets the first INFO for peers that have not logged in yet. The acceptor of a gateway connection speaks
// first, so the destination must be dialed before anything is known about the peer, and anyone who reaches
// the port can cause such dials. Their rate is therefore limited. No peer is refused for that, because an
// attacker could then keep a region out: peers over the limit share the INFO of one dial instead.
//
// An INFO is never kept for later peers, because remote tunnels take it as proof that the server responds.

import { type Millis, NEVER } from "../../lib/clock.ts";
import type { DialFailure } from "../../sessions/common/close.ts";
import type { ServerUrl } from "../../sessions/dialing/server-url.ts";
import type { GreetedSession } from "../sockets/dialed-session.ts";
import type { DialEvents } from "./dial.ts";

/** This many peers per window get a dial of their own. Each holds a file descriptor until its login timeout,
 *  so together they must fit into the reserve of net/descriptors.ts. */
const DEDICATED_DIALS_MAX = 10;
const WINDOW_MILLIS: Millis = 1_000;

/** The minimum interval between shared dials. */
const SHARED_DIAL_MILLIS: Millis = 100;

export interface GreetingEvents extends DialEvents {
  /** Called instead of greeted() with a session that serves several peers. It is closed after the call. */
  shared(session: GreetedSession, now: Millis): void;
}

/** What a greeter uses of its Destination. */
interface LimitedDestination {
  inOrder(now: Millis): ServerUrl[];
  tryUrls(urls: readonly ServerUrl[], events: DialEvents, now: Millis): () => void;
  probeSoon(): void;
}

export class DialLimiter {
  #dedicatedDials = 0;
  #windowEndsAt: Millis = Number.NEGATIVE_INFINITY;
  /** The peers that get the result of the next shared dial. */
  readonly #waiting = new Set<GreetingEvents>();
  /** The earliest time for that dial; NEVER while it is under way. */
  #sharedDialAt: Millis = 0;

  constructor(private readonly destination: LimitedDestination) {}

  /** Calls exactly one of `events`, unless the returned function is called first. */
  request(events: GreetingEvents, now: Millis): () => void {
    if (now >= this.#windowEndsAt) [this.#dedicatedDials, this.#windowEndsAt] = [0, now + WINDOW_MILLIS];
    if (++this.#dedicatedDials <= DEDICATED_DIALS_MAX) return this.dial(this.destination.inOrder(now), events, now);
    this.#waiting.add(events);
    return () => this.#waiting.delete(events);
  }

  /** A failure does not mark the destination as down, because a flood of peers may be its cause. It only
   *  asks for a probe. Returns a function that ends the attempts. */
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

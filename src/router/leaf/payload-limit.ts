// Tracks the maximum message size that a leaf node connection's peer accepts, because a server closes the
// connection when it receives a larger message. Two kinds of peers do not announce their limit: a leaf node
// without a leaf node listener, and a hub whose limit for our account or user is below its max_payload.
// Unless our own configuration or credentials state the limit, it is learned from refused messages.

import { AgedMap } from "../../lib/aged-map.ts";
import { type Millis, NEVER } from "../../lib/clock.ts";
import { REFUSED_SIZE_MILLIS, REFUSED_SIZES_MAX, WATCHED_PAYLOAD_BYTES } from "../../lib/limits.ts";
import type { LeafSession } from "./session.ts";

const ANY_SIZE = Number.MAX_SAFE_INTEGER;

/** A message size that the peer has refused, and the time at which this record expires. */
interface Refusal {
  readonly size: number;
  readonly until: Millis;
}

const NO_REFUSAL: Refusal = { size: Number.POSITIVE_INFINITY, until: NEVER };

/** The limit of one connection. Sizes are in bytes and include headers. */
export class PayloadLimit {
  /** The largest message that may be sent. */
  max = ANY_SIZE;
  #announced = ANY_SIZE;
  #configured = ANY_SIZE;
  #refusal = NO_REFUSAL;
  /** The largest size for which `accepts` returned true. */
  #largest = 0;

  /** Messages up to this size may be sent without calling accepts(), as the fast path does. */
  get unchecked(): number {
    return Math.min(
      this.max,
      this.#refusal.size > WATCHED_PAYLOAD_BYTES ? WATCHED_PAYLOAD_BYTES : this.#largest,
    );
  }

  /** The size to record when the peer refuses a message. We do not know which message it refused, so this is
   *  an upper bound on the size of all messages sent so far. The peer would refuse this size too. */
  get refused(): number {
    return Math.max(this.#largest, this.unchecked);
  }

  /** Applies the `max_payload` of an INFO; 0 if the INFO has none. Returns true if `max` has changed. */
  announce(bytes: number): boolean {
    if (bytes > 0) this.#announced = bytes;
    return this.#update();
  }

  /** Like announce(), for limits that the peer does not announce in INFO. A value of 0 or less means no
   *  limit. */
  configure(...limits: readonly number[]): boolean {
    this.#configured = Math.min(ANY_SIZE, ...limits.filter((bytes) => bytes > 0));
    return this.#update();
  }

  assume(refusal: Refusal): void {
    this.#refusal = refusal;
    this.#update();
  }

  /** Forgets an old refusal. It needs no deadline of its own: the session calls it at least at each keepalive
   *  PING. */
  expire(now: Millis): void {
    if (now >= this.#refusal.until) this.assume(NO_REFUSAL);
  }

  #update(): boolean {
    const before = this.max;
    this.max = Math.min(this.#announced, this.#configured, this.#refusal.size - 1);
    return this.max !== before;
  }

  /** @hot */
  accepts(size: number): boolean {
    if (size > this.max) return false;
    if (size > this.#largest) this.#largest = size;
    return true;
  }
}

/** Sizes that peers refused, kept for their next connections. */
export class RefusedSizes {
  readonly #sizes = new AgedMap<string, Refusal>(REFUSED_SIZES_MAX, (peer) => peer.length);

  add(peer: string, { refused: size }: PayloadLimit, now: Millis): void {
    if (size === 0) return;
    this.#sizes.dropWhile(() => !this.#sizes.hasRoom(peer.length));
    if (this.#sizes.hasRoom(peer.length)) this.#sizes.set(peer, { size, until: now + REFUSED_SIZE_MILLIS });
  }

  /** If the peer has recently refused a size, limits the session to smaller messages and reports a
   *  problem. */
  apply(peer: string, session: LeafSession, now: Millis): void {
    const known = this.#sizes.get(peer);
    if (known === undefined || now >= known.until) return;
    session.payload.assume(known);
    session.tooLargeAt = known.until - REFUSED_SIZE_MILLIS;
  }
}

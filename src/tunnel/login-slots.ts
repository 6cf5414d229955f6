// Limits the dials that peers cause before their login. The acceptor of a gateway connection speaks first, so
// a tunnel must dial the other side before it can learn who has connected.

import type { Millis } from "../lib/clock.ts";

/** Maximum number of such dials, in all and for one IP address. Further connections wait. */
const SLOTS_MAX = 256;
const ADDRESS_SLOTS_MAX = 16;

/** A connection that ends without a login keeps its slot for this time, which limits the rate of dials. */
const HELD_MILLIS: Millis = 1_000;

interface Holder {
  readonly remote: { readonly ip: string };
  readonly ended: boolean;
}

export class LoginSlots {
  /** When each took its slot. */
  readonly #holders = new Map<Holder, Millis>();

  /** Returns false if the connection must wait. */
  take(holder: Holder, now: Millis): boolean {
    let sameAddress = 0;
    for (const [other, at] of this.#holders) {
      if (other.ended && now - at >= HELD_MILLIS) this.#holders.delete(other);
      else if (other.remote.ip === holder.remote.ip) sameAddress++;
    }
    if (this.#holders.size >= SLOTS_MAX || sameAddress >= ADDRESS_SLOTS_MAX) return false;
    this.#holders.set(holder, now);
    return true;
  }

  /** The connection has logged in. */
  release(holder: Holder): void {
    this.#holders.delete(holder);
  }
}

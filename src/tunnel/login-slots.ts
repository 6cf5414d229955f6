// Limits how many dials to one destination can be caused by peers that have not logged in yet. The acceptor
// of a gateway connection speaks first, so a tunnel must dial the other side before it can learn who has
// connected.

import type { Millis } from "../lib/clock.ts";
import { TUNNEL_ADDRESS_LOGINS_MAX, TUNNEL_LOGINS_MAX } from "../lib/limits.ts";

/** A connection that ends without a login keeps its slot for this time, which limits the rate of dials. */
const HELD_MILLIS: Millis = 1_000;

interface Holder {
  readonly remote: { readonly ip: string };
  readonly ended: boolean;
}

export class LoginSlots {
  /** When each connection took its slot. */
  readonly #holders = new Map<Holder, Millis>();
  /** The number of slots by IP address. */
  readonly #counts = new Map<string, number>();

  /** Returns false if the connection must wait. */
  take(holder: Holder, now: Millis): boolean {
    const count = this.#counts.get(holder.remote.ip) ?? 0;
    if (this.#holders.size >= TUNNEL_LOGINS_MAX || count >= TUNNEL_ADDRESS_LOGINS_MAX) return false;
    this.#holders.set(holder, now);
    this.#counts.set(holder.remote.ip, count + 1);
    return true;
  }

  /** Frees the slot. Call it when the destination has accepted the login: the tunnel's own check is not
   *  enough, because the tunnel may have no password configured. */
  release(holder: Holder): void {
    if (!this.#holders.delete(holder)) return;
    const { ip } = holder.remote;
    const count = this.#counts.get(ip)! - 1;
    if (count === 0) this.#counts.delete(ip);
    else this.#counts.set(ip, count);
  }

  tick(now: Millis): void {
    for (const [holder, at] of this.#holders)
      if (holder.ended && now - at >= HELD_MILLIS) this.release(holder);
  }
}

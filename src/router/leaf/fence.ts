// Fencing makes the cluster disconnect another server, so that no message arrives twice even if that server
// was wrongly thought to have failed. This server logs in with the other server's name and cluster name. The
// hub treats that as a reconnect, and closes the older connection. Source: leafnode.md §7.

import type { DialFailure } from "../../connection/session/close.ts";

/** The names with which a server logs in at the cluster. */
export interface HubLogin {
  readonly name: string;
  readonly cluster: string;
}

/** A login at one particular server of the cluster. `hub` is that server's id. */
export interface HubIdentity extends HubLogin {
  readonly hub: string;
}

export interface FenceOrder {
  /** The login to take over. If its `hub` is "", the fence logs in at every hub. */
  readonly seat: HubIdentity;
  isNeeded(): boolean;
}

export class Fence {
  #hasLoggedIn = false;

  /** `attempts` is the number of URLs to try. `done` is called once, at the end. Its arguments say whether
   *  any login succeeded, and why the last attempt ended. */
  constructor(
    private readonly order: FenceOrder,
    private attempts: number,
    private readonly done: (hasLoggedIn: boolean, failure?: DialFailure) => void,
  ) {}

  get seat(): HubIdentity {
    return this.order.seat;
  }

  /** Whether an attempt that has waited in the login queue is still needed. */
  get isNeeded(): boolean {
    return this.attempts > 0 && this.order.isNeeded();
  }

  isFor(hub: string): boolean {
    return this.seat.hub === "" || this.seat.hub === hub;
  }

  attemptEnded(hasLoggedIn: boolean, failure?: DialFailure): void {
    if (this.attempts === 0) return;
    this.#hasLoggedIn ||= hasLoggedIn;
    this.attempts = hasLoggedIn && this.seat.hub !== "" ? 0 : this.attempts - 1;
    if (this.attempts === 0) this.done(this.#hasLoggedIn, failure);
  }
}

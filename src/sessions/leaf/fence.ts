// The fence: a login at the cluster with the names of another server. The hub takes it for a reconnect and
// closes that server's connection, so nothing arrives twice, even after a false alarm. Source: leafnode.md
// §7.

import type { HubSeat } from "../../region/mark.ts";

export class Fence {
  #hasLoggedIn = false;

  /** `seat.hub` is "" to log in at all hubs. Only a connection tells which hub a URL leads to, so each URL
   *  gets an attempt. `done` is called once. */
  constructor(
    readonly seat: HubSeat,
    private attempts: number,
    private readonly done: (hasLoggedIn: boolean) => void,
  ) {}

  isFor(hub: string): boolean {
    return this.seat.hub === "" || this.seat.hub === hub;
  }

  attemptEnded(hasLoggedIn: boolean): void {
    if (this.attempts === 0) return;
    this.#hasLoggedIn ||= hasLoggedIn;
    this.attempts = hasLoggedIn && this.seat.hub !== "" ? 0 : this.attempts - 1;
    if (this.attempts === 0) this.done(this.#hasLoggedIn);
  }
}

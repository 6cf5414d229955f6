// The fence: a login at the cluster with the names of another server. The hub takes it for a reconnect and
// closes that server's connection, so nothing arrives twice, even after a false alarm. Source: leafnode.md
// §7.

/** The names with which a server logs in at the cluster. */
export interface HubLogin {
  readonly name: string;
  readonly cluster: string;
}

/** A login at one server of the cluster, by its id. */
export interface HubSeat extends HubLogin {
  readonly hub: string;
}

export interface FenceOrder {
  /** `hub` is "" to log in at all hubs. */
  readonly seat: HubSeat;
  isNeeded(): boolean;
}

export class Fence {
  #hasLoggedIn = false;

  /** Each URL gets an attempt. `done` is called once. */
  constructor(
    private readonly order: FenceOrder,
    private attempts: number,
    private readonly done: (hasLoggedIn: boolean) => void,
  ) {}

  get seat(): HubSeat {
    return this.order.seat;
  }

  /** Whether an attempt that has waited should still begin. */
  get isNeeded(): boolean {
    return this.attempts > 0 && this.order.isNeeded();
  }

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

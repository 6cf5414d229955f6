// Limits how many connections or TLS handshakes a listener begins per second. Connections over the limit are
// closed before they get a session. It counts in fixed windows without smoothing, as nats-server does for
// handshakes.

import { after, type Clock, type Millis } from "../../lib/clock.ts";
import type { ListenerKind } from "../tls/settings.ts";

const WINDOW_MILLIS = 1_000;

export class RateLimit {
  /** The number of connections refused since the server started. */
  refused = 0;
  #max: number | null;
  #admitted = 0;
  /** The number of connections refused since the last report. */
  #unreported = 0;
  #until: Millis = Number.NEGATIVE_INFINITY;

  /** `max` connections may begin within one second, counted from the first of them. null means no limit. */
  constructor(max: number | null = null) {
    this.#max = max;
  }

  set max(max: number | null) {
    if (max !== this.#max) this.#until = Number.NEGATIVE_INFINITY;
    this.#max = max;
  }

  /** Whether one more connection may begin. One second after a first refusal, `report` is called with the
   *  number of connections refused in that second. */
  admit(clock: Clock, report: (refused: number) => void): boolean {
    if (this.#max === null) return true;
    const now = clock.now();
    if (now >= this.#until) {
      this.#admitted = 0;
      this.#until = now + WINDOW_MILLIS;
    }
    if (this.#admitted < this.#max) {
      this.#admitted += 1;
      return true;
    }
    this.refused += 1;
    if (this.#unreported++ > 0) return false;
    after(clock, WINDOW_MILLIS, () => {
      report(this.#unreported);
      this.#unreported = 0;
    });
    return false;
  }
}

/** The limit on new connections of each listener. */
export class ConnectionRates implements Readonly<Record<ListenerKind, RateLimit>> {
  readonly client = new RateLimit();
  readonly gateway = new RateLimit();
  readonly leaf = new RateLimit();
  readonly route = new RateLimit();
  readonly websocket = new RateLimit();

  /** Sets the limits, in connections per second. null means no limit. */
  set(rates: Readonly<Record<ListenerKind, number | null>>): void {
    for (const kind of Object.keys(rates) as ListenerKind[]) this[kind].max = rates[kind];
  }

  /** Returns the number of connections that each listener has refused since the server started. */
  refused(): Readonly<Record<ListenerKind, number>> {
    const { client, gateway, leaf, route, websocket } = this;
    return {
      client: client.refused,
      gateway: gateway.refused,
      leaf: leaf.refused,
      route: route.refused,
      websocket: websocket.refused,
    };
  }
}

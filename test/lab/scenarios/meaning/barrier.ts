// Waits until the servers have passed on everything that they were sent in an account. A step can then say
// that a message did not arrive, without waiting for a timeout.
//
// Every server has a probe in every account. Each probe sends a marker to each other probe of its account,
// and the markers travel behind all earlier messages and subscriptions.

import type { NatsConnection, Subscription } from "@nats-io/transport-node";
import { DEADLINE_MILLIS } from "../../wait.ts";

const RESEND_MILLIS = { min: 5, max: 50 };

export interface Probe {
  readonly server: string;
  /** Equal for all probes that can reach each other. */
  readonly network: string;
  readonly connection: NatsConnection;
}

export class Barrier {
  readonly #subscriptions = new Map<Probe, Subscription>();
  /** The markers of the current round that have not arrived, by their payload. */
  readonly #missing = new Map<string, { from: Probe; to: Probe }>();
  #round = 0;
  #onComplete = (): void => {};

  constructor(
    private readonly account: string,
    private readonly probes: readonly Probe[],
  ) {}

  /** Gives the probes new subjects. On a gateway, interest travels on another connection than messages, so
   *  only a marker to a new subscription shows that the earlier subscriptions have arrived. */
  async resubscribe(): Promise<void> {
    const onMarker = (marker: string): void => {
      if (this.#missing.delete(marker) && this.#missing.size === 0) this.#onComplete();
    };
    for (const probe of this.probes) {
      this.#subscriptions.get(probe)?.unsubscribe();
      const subscription = probe.connection.subscribe(`sync.${probe.server}.${this.#round}`, {
        callback: (error, marker) => void (error || onMarker(marker.string())),
      });
      this.#subscriptions.set(probe, subscription);
    }
    await Promise.all(this.probes.map(({ connection }) => connection.flush()));
  }

  /** Sends markers until each has arrived. Throws if one has not after `DEADLINE_MILLIS`. */
  async pass(): Promise<void> {
    this.#round++;
    this.#missing.clear();
    for (const from of this.probes)
      for (const to of this.probes.filter((each) => each !== from && each.network === from.network))
        this.#missing.set(`${this.#round} ${from.server} ${to.server}`, { from, to });
    const deadline = performance.now() + DEADLINE_MILLIS;
    for (let pauseMillis = RESEND_MILLIS.min; this.#missing.size > 0; pauseMillis *= 2) {
      if (performance.now() > deadline) {
        const pairs = [...this.#missing.values()].map(
          ({ from, to }) => `from ${from.server} to ${to.server}`,
        );
        throw new Error(`no message of ${this.account} arrives ${pairs.join(", ")}`);
      }
      for (const [marker, { from, to }] of this.#missing)
        from.connection.publish(this.#subscriptions.get(to)!.getSubject(), marker);
      const { promise, resolve } = Promise.withResolvers<void>();
      this.#onComplete = resolve;
      const timer = setTimeout(resolve, Math.min(pauseMillis, RESEND_MILLIS.max));
      await promise;
      clearTimeout(timer);
    }
  }
}

// Lame duck mode: closes clients and leaf nodes one by one, so that they do not all reconnect to the other
// servers at once. nats-server closes leaf nodes only at the end and without notice. We treat them like
// clients, because they carry most of the load. Source: nats-server 2.15, lameDuckMode.

import type { Session } from "../../connection/session/session.ts";
import { type Millis, NEVER } from "../../lib/clock.ts";
import { below } from "../../lib/random.ts";
import { ClientSession } from "../client/session.ts";
import { LeafAccepted } from "../leaf/accepted.ts";
import type { PeerEnvironment } from "./core.ts";

/** Maximum time between two closes, so that closing a few connections does not take minutes. Source:
 *  lameDuckMode. */
const GAP_MILLIS_MAX = 1_000;

/** The time for closing all connections if the grace period takes up the whole duration. Source:
 *  lameDuckMode. */
const SPREAD_MILLIS_MIN = 1_000;

export interface LameDuckTimes {
  readonly durationMillis: Millis;
  readonly gracePeriodMillis: Millis;
}

export class LameDuck {
  /** The connections that remain to be closed, in reverse order. */
  readonly #left: Session[];
  readonly #gapMillis: Millis;
  #next: Millis;
  #isGrace = true;
  #isOver = false;

  /** `over` is called from tick when no connection is left. The caller must accept no new connections. */
  constructor(
    private readonly environment: Pick<PeerEnvironment, "log" | "random">,
    open: readonly Session[],
    { durationMillis, gracePeriodMillis }: LameDuckTimes,
    now: Millis,
    private readonly over: () => void,
  ) {
    const clients = open.filter((session) => session instanceof ClientSession);
    const leafs = open.filter((session) => session instanceof LeafAccepted);
    this.#left = [...clients, ...leafs].reverse();
    const spread = durationMillis - gracePeriodMillis;
    const each = (spread > 0 ? spread : SPREAD_MILLIS_MIN) / Math.max(1, this.#left.length);
    this.#gapMillis = Math.min(each, GAP_MILLIS_MAX);
    this.#next = now + gracePeriodMillis;
    for (const client of clients) client.asyncInfo.changed({ ldm: true });
    for (const leaf of leafs) leaf.announceLameDuck();
  }

  get deadline(): Millis {
    return this.#isOver ? NEVER : this.#isEmpty ? 0 : this.#next;
  }

  tick(now: Millis): void {
    if (this.#isOver) return;
    if (this.#isGrace && this.#next <= now && !this.#isEmpty) {
      this.#isGrace = false;
      this.environment.log.info("Closing existing clients");
    }
    while (this.#next <= now && !this.#isEmpty) {
      this.#left.pop()!.close("Server Shutdown");
      this.#next += (this.#gapMillis * (100 + below(this.environment.random, 100))) / 200;
    }
    if (!this.#isEmpty) return;
    this.#isOver = true;
    this.over();
  }

  /** Whether no connection is left to close. Discards those that have closed by themselves. */
  get #isEmpty(): boolean {
    while (this.#left.length > 0 && this.#left.at(-1)!.closing !== null) this.#left.pop();
    return this.#left.length === 0;
  }
}

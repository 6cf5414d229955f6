// Finds out whether messages cross, without asking Isthmus: a client at each server publishes probes, and
// expects those of all the others.

import { connect, type NatsConnection } from "@nats-io/transport-node";
import { seededBytes } from "../../seed.ts";
import { loginOf } from "../../topology/description.ts";

const EVERY_MILLIS = 500;
/** A probe that takes longer counts as lost. */
export const LATE_MILLIS = 5_000;
/** A probe needs a packet of full size, even on a link that compresses. */
const PROBE_BYTES = 2_000;
const NOISE = seededBytes(1 << 22);

interface Round {
  readonly sentAt: number;
  /** The paths, such as "gw-1 → west-2", on which the probe has not arrived. */
  readonly missing: Set<string>;
}

export class Probes implements AsyncDisposable {
  readonly #rounds: Round[] = [];
  readonly #clients: NatsConnection[] = [];
  readonly #publishers = new Map<string, NatsConnection>();
  #timer: Timer | undefined;

  /** `points`: the client address of each server by its name. A server that refuses the login loses all. */
  async start(points: ReadonlyMap<string, string>, publisherAccount: string): Promise<void> {
    for (const [name, address] of points) {
      const receiver = await this.#connect(address, "APP");
      receiver?.subscribe("probe.>", {
        callback: (_, { subject }) => {
          const [, from, round] = subject.split(".");
          const probed = this.#rounds[Number(round)]!;
          if (performance.now() - probed.sentAt < LATE_MILLIS) probed.missing.delete(`${from} → ${name}`);
        },
      });
      const publisher =
        publisherAccount === "APP" ? receiver : await this.#connect(address, publisherAccount);
      if (publisher !== null) this.#publishers.set(name, publisher);
    }
    const names = [...points.keys()];
    const paths = names.flatMap((from) => names.flatMap((to) => (from === to ? [] : `${from} → ${to}`)));
    this.#timer = setInterval(() => this.#publish(paths), EVERY_MILLIS);
  }

  /** Whether one of the latest rounds has arrived on all paths. */
  get allArrive(): boolean {
    return this.#rounds.slice(-4).some(({ missing }) => missing.size === 0);
  }

  /** The rounds with a lost probe that were sent after this time of `performance.now()`. */
  lostSince(time: number): Round[] {
    const due = performance.now() - LATE_MILLIS;
    return this.#rounds.filter(({ sentAt, missing }) => sentAt > time && sentAt < due && missing.size > 0);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    clearInterval(this.#timer);
    await Promise.all(this.#clients.map((client) => client.close()));
  }

  #publish(paths: readonly string[]): void {
    const round = this.#rounds.push({ sentAt: performance.now(), missing: new Set(paths) }) - 1;
    for (const [index, [name, client]] of [...this.#publishers].entries()) {
      const at = ((round * this.#publishers.size + index) * PROBE_BYTES) % (NOISE.length - PROBE_BYTES);
      if (!client.isClosed()) client.publish(`probe.${name}.${round}`, NOISE.subarray(at, at + PROBE_BYTES));
    }
  }

  async #connect(servers: string, account: string): Promise<NatsConnection | null> {
    try {
      const options = { servers, ...loginOf(account), ignoreClusterUpdates: true, maxReconnectAttempts: -1 };
      this.#clients.push(await connect(options));
      return this.#clients.at(-1)!;
    } catch (error) {
      if (/Authorization Violation/i.test((error as Error).message)) return null;
      throw error;
    }
  }
}

// The clients of docs/how-to/region-failover.md: publishers and a worker for the stream ORDERS.

import { jetstream, jetstreamManager } from "@nats-io/jetstream";
import type { NatsConnection } from "@nats-io/transport-node";
import { until } from "../../lab/wait.ts";

const RETRY_MILLIS = 100;
const PUBLISH_EVERY_MILLIS = 25;
/** One at a time, thousands of orders would take a round trip each, and hold up the new ones. */
const RESENT_AT_ONCE = 100;

/** Publishes numbered orders until its client closes. An order's body is its message ID. */
export class Publisher {
  /** The JetStream domain that first acknowledged each order, by its ID. */
  readonly acknowledged = new Map<string, string>();
  /** The number of orders that a stream recognized when they were sent once more. */
  recognized = 0;
  readonly #client: NatsConnection;
  readonly #running: Promise<void>;
  #isStopping = false;

  /** Without `resends`, it ignores the guide's third rule, like a publisher that fails with its region. */
  constructor(client: NatsConnection, name: string, { resends }: { resends: boolean }) {
    this.#client = client;
    this.#running = this.#run(name, resends);
  }

  /** Waits until a domain has acknowledged so many more new orders. */
  async reaches(domain: string, more: number): Promise<void> {
    const count = () => [...this.acknowledged.values()].filter((by) => by === domain).length;
    const goal = count() + more;
    await until(`${domain} acknowledges ${more} orders`, () => count() >= goal, 60_000);
  }

  /** Finishes the current order. */
  stop(): Promise<void> {
    this.#isStopping = true;
    return this.#running;
  }

  async #run(name: string, resends: boolean): Promise<void> {
    const kept: string[] = [];
    let previous: string | undefined;
    for (let number = 1; !this.#isStopping && !this.#client.isClosed(); number++) {
      const id = `${name}-${number}`;
      const domain = (await this.#publish(id))?.domain;
      if (domain === undefined) return;
      if (resends && domain !== previous) await this.#resend(kept);
      this.acknowledged.set(id, domain);
      kept.push(id);
      previous = domain;
      await Bun.sleep(PUBLISH_EVERY_MILLIS);
    }
  }

  /** Empties `kept`. */
  async #resend(kept: string[]): Promise<void> {
    while (kept.length > 0) {
      const acks = await Promise.all(kept.splice(0, RESENT_AT_ONCE).map((id) => this.#publish(id)));
      this.recognized += acks.filter((ack) => ack?.duplicate).length;
    }
  }

  async #publish(id: string) {
    while (!this.#client.isClosed()) {
      try {
        return await jetstream(this.#client).publish("orders.new", id, { msgID: id, timeout: 1_000 });
      } catch {
        await Bun.sleep(RETRY_MILLIS);
      }
    }
    return undefined;
  }
}

/** Pulls from the consumer in both domains until its client closes. */
export class Worker {
  /** The domains that have delivered each order, by its ID, with an entry for each delivery. */
  readonly received = new Map<string, string[]>();

  constructor(client: NatsConnection) {
    for (const domain of ["east", "west"]) void this.#run(client, domain);
  }

  async #run(client: NatsConnection, domain: string): Promise<void> {
    while (!client.isClosed()) {
      try {
        const consumer = await jetstream(client, { domain, timeout: 1_000 }).consumers.get(
          "ORDERS",
          "packer",
        );
        for await (const order of await consumer.fetch({ max_messages: 500, expires: 1_000 })) {
          this.received.set(order.string(), [...(this.received.get(order.string()) ?? []), domain]);
          order.ack();
        }
      } catch {
        await Bun.sleep(RETRY_MILLIS);
      }
    }
  }
}

/** Returns the IDs of the orders that a domain's stream holds now, sorted, with an entry for each copy. */
export async function storedIn(client: NatsConnection, domain: string): Promise<string[]> {
  const { streams } = await jetstreamManager(client, { domain, checkAPI: false });
  const { last_seq } = (await streams.info("ORDERS")).state;
  const reader = await jetstream(client, { domain }).consumers.get("ORDERS");
  const ids: string[] = [];
  try {
    for await (const message of await reader.consume({ max_messages: 1_000, expires: 2_000 })) {
      if (message.subject === "orders.new") ids.push(message.string());
      if (message.seq >= last_seq) break;
    }
  } finally {
    await reader.delete();
  }
  return ids.sort();
}

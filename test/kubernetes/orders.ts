// Orders that clients store in a stream and that a worker reads from it, all the time.

import { AckPolicy, jetstream, jetstreamManager } from "@nats-io/jetstream";
import { type NatsConnection, nanos } from "@nats-io/transport-node";
import { until } from "../lab/wait.ts";

const OPTIONS = { domain: "hub", timeout: 1_000, checkAPI: false };
const PAUSE_MILLIS = 50;
const WAIT_MILLIS = 90_000;

export class Orders {
  /** The orders that the stream has acknowledged, and those that the worker has received. */
  readonly #acknowledged = new Set<string>();
  readonly #received = new Set<string>();
  /** For each publisher, when its latest acknowledged order was sent. */
  readonly #lastSentAt = new Map<NatsConnection, number>();
  readonly #loops: Promise<void>[] = [];
  #count = 0;
  #isStopped = false;

  /** Creates the stream, which has three replicas, and starts the worker. */
  async start(worker: NatsConnection): Promise<void> {
    const { streams, consumers } = await jetstreamManager(worker, OPTIONS);
    const stream = { name: "ORDERS", subjects: ["orders"], num_replicas: 3 };
    const packer = { durable_name: "packer", ack_policy: AckPolicy.Explicit, ack_wait: nanos(5_000) };
    await until("the stream exists", () => streams.add(stream), WAIT_MILLIS);
    const info = await until("the consumer exists", () => consumers.add("ORDERS", packer), WAIT_MILLIS);
    const consumer = jetstream(worker, OPTIONS).consumers.getConsumerFromInfo(info);
    this.#repeat(async () => {
      for await (const message of await consumer.fetch({ expires: 1_000 })) {
        this.#received.add(message.string());
        message.ack();
      }
    });
  }

  publishFrom(client: NatsConnection): void {
    const stream = jetstream(client, OPTIONS);
    this.#lastSentAt.set(client, 0);
    this.#repeat(async () => {
      const [order, sentAt] = [`${this.#count++}`, performance.now()];
      await stream.publish("orders", order);
      this.#acknowledged.add(order);
      this.#lastSentAt.set(client, sentAt);
    });
  }

  /** Waits until each publisher has stored a new order, and the worker has all that were acknowledged. */
  async areComplete(): Promise<void> {
    await this.areStored();
    const acknowledged = new Set(this.#acknowledged);
    await until("the worker has all orders", () => acknowledged.isSubsetOf(this.#received), WAIT_MILLIS);
  }

  /** Waits until each publisher has stored a new order. */
  async areStored(withinMillis = WAIT_MILLIS): Promise<void> {
    const now = performance.now();
    const haveAll = () => this.#lastSentAt.values().every((sentAt) => sentAt > now);
    await until("each publisher has stored an order", haveAll, withinMillis);
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#loops);
  }

  /** A step fails while its client, or a server on its way, reconnects. */
  #repeat(step: () => Promise<void>): void {
    const loop = async (): Promise<void> => {
      while (!this.#isStopped) {
        await step().catch(() => {});
        await Bun.sleep(PAUSE_MILLIS);
      }
    };
    this.#loops.push(loop());
  }
}

// The application that the demo measures: a shop in east and its warehouse in west, both ordinary NATS
// clients.

import type { NatsConnection } from "@nats-io/transport-node";
import { eventOf } from "./events.ts";
import { STEP_MILLIS, until } from "./wait.ts";

const TICK_MILLIS = 20;
const TICKS_PER_REQUEST = 5;

export class Shop {
  /** The number of orders that were sent, which is also the number of the next one. */
  ordered = 0;
  /** Called with the number of each order that the warehouse gets. */
  onOrder: (number: number) => void = () => {};
  /** Called for each request with its latency in milliseconds, which is infinite if no response comes. */
  onRequest: (millis: Promise<number>) => void = () => {};

  /** Resolves when the warehouse has answered a request. */
  static async open(client: NatsConnection, warehouse: NatsConnection): Promise<Shop> {
    const shop = new Shop(client);
    warehouse.subscribe("orders.created", {
      callback: (_, order) => shop.onOrder(order.json<{ id: number }>().id),
    });
    warehouse.subscribe("stock.check", { callback: (_, request) => void request.respond('{"in_stock":42}') });
    await until("the warehouse did not respond", async () => Number.isFinite(await shop.#request("", 2_000)));
    return shop;
  }

  /** Sends the same 50 orders and 10 requests per second from each shop. Returns a function that stops
   *  them. */
  static run(shops: readonly Shop[]): () => void {
    let id = 0;
    const timer = setInterval(() => {
      const event = eventOf(id++);
      for (const shop of shops) {
        shop.client.publish("orders.created", event);
        shop.ordered = id;
        if (id % TICKS_PER_REQUEST === 0) shop.onRequest(shop.#request(event));
      }
    }, TICK_MILLIS);
    return () => clearInterval(timer);
  }

  private constructor(private readonly client: NatsConnection) {}

  /** Sends a request to the warehouse. Returns its latency in milliseconds, or infinity after `timeout`. */
  #request(event: string, timeout = STEP_MILLIS): Promise<number> {
    const from = performance.now();
    return this.client.request("stock.check", event, { timeout }).then(
      () => performance.now() - from,
      () => Number.POSITIVE_INFINITY,
    );
  }
}

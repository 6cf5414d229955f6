// The applications of the demo: a shop in east, and its warehouse in west. They are ordinary NATS clients.

import { connect, type NatsConnection } from "@nats-io/transport-node";

const TICK_MILLIS = 100;
const REQUEST_MILLIS = 2_000;
/** Several times the threshold of interest-only mode. Each has a subject of its own. */
const PAGES = 5_000;

export class Shop {
  /** Requests to west that were answered. */
  answered = 0;
  #serial = 0;

  /** Takes the client addresses of the regions. Resolves when the servers have the subscriptions. */
  static async open(east: string, west: string): Promise<Shop> {
    const shop = await connect({ servers: east, name: "shop", reconnect: false });
    const warehouse = await connect({ servers: west, name: "warehouse", reconnect: false });
    for (const subject of ["clicks.>", "customers.>", "shipments.>"])
      shop.subscribe(subject, { callback() {} });
    // The rule denies the warehouse what it asks for here.
    warehouse.subscribe("customers.>", { callback() {} });
    warehouse.subscribe("orders.>", { callback: (_, { data }) => warehouse.publish("shipments.sent", data) });
    warehouse.subscribe("stock.check", { callback: (_, request) => void request.respond('{"in_stock":42}') });
    await Promise.all([shop.flush(), warehouse.flush()]);
    return new Shop(shop);
  }

  private constructor(private readonly shop: NatsConnection) {}

  /** Sends 300 clicks, 50 orders, 20 changes of customers and 10 requests a second, without end. */
  start(): void {
    setInterval(() => {
      this.#publish(30, (id) => `clicks.page.${id % PAGES}`);
      this.#publish(5, () => "orders.new");
      this.#publish(2, () => "customers.changed");
      this.shop.request("stock.check", this.#event(), { timeout: REQUEST_MILLIS }).then(
        () => this.answered++,
        // It is missing from the count.
        () => {},
      );
    }, TICK_MILLIS);
  }

  #publish(count: number, subjectOf: (id: number) => string): void {
    for (let i = 0; i < count; i++) this.shop.publish(subjectOf(this.#serial), this.#event());
  }

  #event(): string {
    const [customer, article] = [Math.random(), Math.random()].map((share) => Math.floor(share * 100_000));
    return JSON.stringify({ id: this.#serial++, at: new Date(), customer, article, currency: "EUR" });
  }
}

// The applications of the demo: a shop in east, its warehouse in west, and another tenant that exports its
// data. They are ordinary NATS clients.

import { connect, type NatsConnection } from "@nats-io/transport-node";
import { BULK_LOGIN } from "./regions.ts";

const TICK_MILLIS = 100;
const REQUEST_MILLIS = 2_000;
/**
 * The number of web pages in the shop. The clicks on each page have a subject of their own, so the number of
 * subjects is several times the threshold for interest-only mode.
 */
const PAGES = 5_000;
const EVENTS_IN_BATCH = 40;

export class Shop {
  /** Requests to west that were answered, and that were not. */
  answered = 0;
  failed = 0;
  /** The longest time until an answer, in milliseconds. Code that reads it may reset it. */
  slowestMillis = 0;
  /** The number of orders that were sent, which is also the number of the next one. */
  ordered = 0;
  /** Called with the number of each order that the warehouse gets. */
  onOrder: (number: number) => void = () => {};
  #serial = 0;

  /** Takes the client addresses of the regions. Resolves when the servers have the subscriptions. */
  static async open(east: string, west: string): Promise<Shop> {
    const shop = await connect({ servers: east, name: "shop", reconnect: false });
    const warehouse = await connect({ servers: west, name: "warehouse", reconnect: false });
    const opened = new Shop(shop);
    for (const subject of ["clicks.>", "customers.>", "shipments.>"])
      shop.subscribe(subject, { callback() {} });
    // East's export rule denies these subjects, so this subscription receives nothing.
    warehouse.subscribe("customers.>", { callback() {} });
    warehouse.subscribe("orders.*.created", {
      callback(_, { subject, data }) {
        opened.onOrder(Number(subject.split(".")[1]));
        warehouse.publish("shipments.sent", data);
      },
    });
    warehouse.subscribe("stock.check", { callback: (_, request) => void request.respond('{"in_stock":42}') });
    await Promise.all([shop.flush(), warehouse.flush()]);
    return opened;
  }

  private constructor(private readonly shop: NatsConnection) {}

  /** Sends 300 clicks, 50 orders, 20 changes of customers and 10 requests a second, without end. */
  start(): void {
    setInterval(() => {
      this.#publish(30, () => `clicks.page.${this.#serial % PAGES}`);
      this.#publish(5, () => `orders.${this.ordered++}.created`);
      this.#publish(2, () => "customers.changed");
      void this.#request();
    }, TICK_MILLIS);
  }

  #publish(count: number, subjectOf: () => string): void {
    for (let i = 0; i < count; i++) this.shop.publish(subjectOf(), eventOf(this.#serial++));
  }

  async #request(): Promise<void> {
    const from = performance.now();
    try {
      await this.shop.request("stock.check", eventOf(this.#serial++), { timeout: REQUEST_MILLIS });
      this.answered++;
      this.slowestMillis = Math.max(this.slowestMillis, performance.now() - from);
    } catch {
      this.failed++;
    }
  }
}

/** The other tenant, with a sender in east and a receiver in west. */
export class Analytics {
  /** The bytes of its data that have not arrived in west yet. */
  pendingBytes = 0;
  readonly #batches: Uint8Array[] = [];

  /** Takes the client addresses of the regions, and the size of the data. */
  static async open(east: string, west: string, bytes: number): Promise<Analytics> {
    const options = { user: BULK_LOGIN.user, pass: BULK_LOGIN.password, reconnect: false };
    const sender = await connect({ ...options, servers: east, name: "export" });
    const receiver = await connect({ ...options, servers: west, name: "data lake" });
    const opened = new Analytics(sender, bytes);
    receiver.subscribe("export.>", {
      callback(_, { data }) {
        opened.pendingBytes -= data.length;
      },
    });
    await receiver.flush();
    return opened;
  }

  /**
   * Generates the data in advance, because doing it later would block the servers and the shop, which share
   * this thread.
   */
  private constructor(
    private readonly sender: NatsConnection,
    bytes: number,
  ) {
    for (let id = 0; this.pendingBytes < bytes; ) {
      const batch = Buffer.from(Array.from({ length: EVENTS_IN_BATCH }, () => eventOf(id++)).join("\n"));
      this.pendingBytes += batch.length;
      this.#batches.push(batch);
    }
  }

  /** Publishes all data at once. */
  export(): void {
    for (const [at, batch] of this.#batches.splice(0).entries())
      this.sender.publish(`export.events.${at}`, batch);
  }
}

function eventOf(id: number): string {
  const [customer, article] = [Math.random(), Math.random()].map((share) => Math.floor(share * 100_000));
  return JSON.stringify({ id, at: new Date(), customer, article, currency: "EUR" });
}

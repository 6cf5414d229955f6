// Numbered events of one publisher in west, and what becomes of them on their way to a subscriber in east.

import type { NatsConnection } from "@nats-io/transport-node";
import type { SuperCluster } from "../../test/lab/topology/super-cluster.ts";
import { type Delivery, deliveryOf, type Fate, totalOf } from "../../test/lab/traffic/delivery.ts";
import { reaches } from "../../test/lab/traffic/messages.ts";
import { until } from "../../test/lab/wait.ts";
import { clientsOf } from "./regions.ts";

/** What has not arrived this long after a load counts as lost. The link carries 600 MB in that time. */
export const DRAIN_MILLIS = 240_000;
const QUIET_MILLIS = 2_000;
const STEP_MILLIS = 5;
/** The number replaces the `id` of a JSON payload, so that the payload stays JSON of the same size. */
const [NUMBER_FROM, NUMBER_TO] = [7, 15];
const SMALL = Buffer.from('{"id":"00000000"}');

export class Numbered {
  readonly fates: Fate[] = [];
  arrivedCount = 0;
  #isDrained = false;

  private constructor(
    readonly publisher: NatsConnection,
    private readonly subject: string,
  ) {}

  /** One publisher at each server in west. */
  static async fromWest(cluster: SuperCluster, stem: string, account = "SHOP"): Promise<Numbered[]> {
    const subscriber = await cluster.client("east", { account });
    const all = (await clientsOf(cluster, "west", account)).map(async (publisher, at) => {
      const numbered = new Numbered(publisher, `${stem}.${at}`);
      subscriber.subscribe(numbered.subject, { callback: (_, { data }) => numbered.#receive(data) });
      await reaches(publisher, subscriber);
      return numbered;
    });
    return await Promise.all(all);
  }

  publish(payload: Buffer = SMALL): void {
    const [copy, sentAt] = [Buffer.from(payload), performance.now()];
    copy.write(this.fates.length.toString(16).padStart(NUMBER_TO - NUMBER_FROM, "0"), NUMBER_FROM);
    this.fates.push({ since: sentAt, sentAt, arrivedAt: Number.POSITIVE_INFINITY, copies: 0 });
    this.publisher.publish(this.subject, copy);
  }

  /** Sends empty messages until one has passed the backlog, and waits for events that it has overtaken. */
  async drained(): Promise<Delivery> {
    const endAt = performance.now() + DRAIN_MILLIS;
    const probe = (): boolean => {
      this.publisher.publish(this.subject);
      return this.#isDrained;
    };
    await until("the backlog has drained", probe, DRAIN_MILLIS).catch(() => {});
    for (
      let count = -1;
      count < this.arrivedCount && performance.now() < endAt;
      await Bun.sleep(QUIET_MILLIS)
    )
      count = this.arrivedCount;
    return deliveryOf(this.fates);
  }

  #receive(data: Uint8Array): void {
    if (data.length === 0) {
      this.#isDrained = true;
      return;
    }
    const fate =
      this.fates[Number.parseInt(String.fromCharCode(...data.subarray(NUMBER_FROM, NUMBER_TO)), 16)]!;
    if (fate.copies++ === 0) fate.arrivedAt = performance.now();
    this.arrivedCount++;
  }
}

export async function drained(all: readonly Numbered[]): Promise<Delivery> {
  return totalOf(await Promise.all(all.map((each) => each.drained())));
}

/** Calls `send` at an even rate, with the numbers from 0. A late timer does not lower the count. */
export async function paced(perSecond: number, seconds: number, send: (at: number) => void): Promise<void> {
  const begunAt = performance.now();
  for (let [sent, passed] = [0, 0]; passed < seconds; await Bun.sleep(STEP_MILLIS)) {
    passed = Math.min(seconds, (performance.now() - begunAt) / 1_000);
    while (sent < passed * perSecond) send(sent++);
  }
}

// Load for a slow link: flows from one region to the other, each at its own rate and for its own time.

import type { NatsConnection } from "@nats-io/transport-node";
import { below, SeededRandom } from "../../../src/lib/random.ts";
import { seededBytes, TEST_SEED } from "../seed.ts";
import type { LinkWorld } from "../topology/link-world.ts";
import { ageMillis, type Delivery, deliveryOf } from "./delivery.ts";
import { Flow } from "./flow.ts";
import { reaches } from "./messages.ts";

export interface Offer {
  readonly account: string;
  readonly subject: string;
  readonly perSecond: number;
  /** An event in JSON of about 300 bytes, or this many random bytes, which can't be compressed. */
  readonly body: "event" | number;
  /** When it begins and ends, in seconds after the start. */
  readonly from: number;
  readonly to: number;
}

const STEP_MILLIS = 5;

/** The messages of one offer. Times are in seconds after the start of the load. */
export class Sent {
  readonly flow: Flow;

  constructor(
    readonly offer: Offer,
    private readonly load: Load,
    from: NatsConnection,
    to: NatsConnection,
  ) {
    this.flow = new Flow(from, [to], { subject: offer.subject, body: (n) => bodyOf(offer, n, load.now) });
  }

  get delivery(): Delivery {
    return deliveryOf(this.flow.fates);
  }

  /** The messages that have arrived, in the order of their numbers. */
  get arrivals(): { number: number; sentAt: number; at: number }[] {
    const seconds = (at: number): number => (at - this.load.begunAt) / 1_000;
    return this.flow.fates.flatMap(({ sentAt, arrivedAt, copies }, number) =>
      copies > 0 ? [{ number, sentAt: seconds(sentAt), at: seconds(arrivedAt) }] : [],
    );
  }

  /** The age at arrival of this part of the messages; null if none arrived. */
  age(percentile: number): number | null {
    const millis = ageMillis(this.flow.fates, percentile);
    return millis === null ? null : millis / 1_000;
  }
}

export class Load {
  readonly flows: Sent[] = [];
  begunAt = 0;

  /** Connects a sender in the east and a receiver in the west for each offer, and waits for the interest. */
  static async connect(world: Pick<LinkWorld, "client">, offers: readonly Offer[]): Promise<Load> {
    const load = new Load();
    for (const offer of offers) {
      const [from, to] = [
        await world.client("EAST", offer.account),
        await world.client("WEST", offer.account),
      ];
      load.flows.push(new Sent(offer, load, from, to));
      await reaches(from, to);
    }
    return load;
  }

  /** Seconds since the start. */
  get now(): number {
    return (performance.now() - this.begunAt) / 1_000;
  }

  /** Publishes until the last offer ends. Then it waits until all has arrived, or for `mostSeconds`. */
  async run(mostSeconds: number): Promise<void> {
    this.begunAt = performance.now();
    const end = Math.max(...this.flows.map(({ offer }) => offer.to));
    for (; this.now < end; await Bun.sleep(STEP_MILLIS)) {
      for (const { offer, flow } of this.flows) {
        const due = Math.floor((Math.min(this.now, offer.to) - offer.from) * offer.perSecond);
        while (flow.fates.length < due) flow.send();
      }
    }
    const isMissing = ({ flow }: Sent): boolean => flow.fates.some(({ copies }) => copies === 0);
    while (this.now < end + mostSeconds && this.flows.some(isMissing)) await Bun.sleep(100);
  }
}

/** Both kinds begin with the number and the time. */
function bodyOf({ body }: Offer, number: number, at: number): Uint8Array {
  if (body === "event") return Buffer.from(JSON.stringify(eventOf(number, at)));
  const data = seededBytes(body);
  data.write(`${number} ${at.toFixed(4)} `, "latin1");
  return data;
}

const CITIES = ["Berlin", "Lisbon", "Oslo", "Vienna", "Dublin", "Madrid"] as const;

function eventOf(number: number, at: number): object {
  const random = new SeededRandom(TEST_SEED + number);
  const some = (most: number): number => below(random, most);
  return {
    number,
    at: Number(at.toFixed(4)),
    device: `sensor-${10_000 + some(5_000)}`,
    city: CITIES[some(CITIES.length)],
    status: some(20) === 0 ? "warning" : "ok",
    temperature: some(4_000) / 100,
    humidity: some(1_000) / 10,
    pressure: 950 + some(1_000) / 10,
    battery: some(100),
    firmware: "4.12.1",
    position: { latitude: 48 + some(1e5) / 1e5, longitude: 11 + some(1e5) / 1e5 },
    trace: some(2 ** 31).toString(16),
  };
}

// Load for a link: flows of messages at a steady rate from one region to the other. Counts what arrives, and
// how old it is then.

import { randomFillSync } from "node:crypto";
import type { Msg, NatsConnection } from "@nats-io/transport-node";
import type { LinkWorld } from "../topology/link-world.ts";
import { reaches } from "./messages.ts";

export interface Flow {
  readonly account: string;
  readonly subject: string;
  readonly perSecond: number;
  /** An event in JSON of about 300 bytes, or this many random bytes, which can't be compressed. */
  readonly body: "event" | number;
  /** When it begins and ends, in seconds after the start. */
  readonly from: number;
  readonly to: number;
}

/** One message that arrived, with times in seconds after the start. */
export interface Arrival {
  readonly number: number;
  readonly sentAt: number;
  readonly at: number;
}

const STEP_MILLIS = 5;

/** The messages of one flow. */
export class Sent {
  count = 0;
  /** Of all payloads. */
  bytes = 0;
  readonly arrivals: Arrival[] = [];

  constructor(readonly flow: Flow) {}

  /** Messages that did not arrive. */
  get lost(): number {
    return this.count - new Set(this.arrivals.map(({ number }) => number)).size;
  }

  get duplicated(): number {
    return this.arrivals.length - new Set(this.arrivals.map(({ number }) => number)).size;
  }

  /** Messages that arrived before an earlier one. */
  get reordered(): number {
    return this.arrivals.filter(({ number }, at) => number < (this.arrivals[at - 1]?.number ?? 0)).length;
  }

  /** The age at arrival, in seconds, of this part of the messages; null if none arrived. */
  age(percentile: number): number | null {
    const ages = this.arrivals.map(({ at, sentAt }) => at - sentAt).sort((a, b) => a - b);
    return ages[Math.floor((ages.length - 1) * (percentile / 100))] ?? null;
  }
}

export class Load {
  readonly flows: readonly Sent[];
  #begun = 0;

  private constructor(
    private readonly senders: readonly NatsConnection[],
    flows: readonly Flow[],
  ) {
    this.flows = flows.map((flow) => new Sent(flow));
  }

  /** Connects a sender in the east and a receiver in the west for each flow, and waits until messages
   *  arrive. */
  static async connect(world: LinkWorld, flows: readonly Flow[]): Promise<Load> {
    const senders = await Promise.all(flows.map(({ account }) => world.client("EAST", account)));
    const load = new Load(senders, flows);
    for (const [at, sent] of load.flows.entries()) {
      const receiver = await world.client("WEST", sent.flow.account);
      receiver.subscribe(sent.flow.subject, { callback: (_, message) => load.#arrived(sent, message) });
      await reaches(senders[at]!, receiver);
    }
    return load;
  }

  /** Seconds since the start. */
  get now(): number {
    return (performance.now() - this.#begun) / 1_000;
  }

  /** Publishes until the last flow ends. Then it waits until everything has arrived, or for `mostSeconds`. */
  async run(mostSeconds: number): Promise<void> {
    this.#begun = performance.now();
    const end = Math.max(...this.flows.map(({ flow }) => flow.to));
    while (this.now < end) {
      for (const [at, sent] of this.flows.entries()) this.#publishDue(sent, this.senders[at]!);
      await Bun.sleep(STEP_MILLIS);
    }
    while (this.now < end + mostSeconds && this.flows.some(({ lost }) => lost > 0)) await Bun.sleep(100);
  }

  #publishDue(sent: Sent, sender: NatsConnection): void {
    const { flow } = sent;
    const due = Math.floor((Math.min(this.now, flow.to) - flow.from) * flow.perSecond);
    for (; sent.count < due; sent.count++) {
      const body = bodyOf(flow, sent.count, this.now);
      sender.publish(flow.subject, body);
      sent.bytes += body.length;
    }
  }

  #arrived(sent: Sent, message: Msg): void {
    const [, number, sentAt] = /(\d+)[^\d]+([\d.]+)/.exec(
      Buffer.from(message.data).toString("latin1", 0, 60),
    )!;
    sent.arrivals.push({ number: Number(number), sentAt: Number(sentAt), at: this.now });
  }
}

const noise = new Uint8Array(1 << 20);

/** Both kinds begin with the number and the time. */
function bodyOf({ body }: Flow, number: number, at: number): Uint8Array {
  if (body === "event") return Buffer.from(JSON.stringify(eventOf(number, at)));
  if (noise[0] === 0) randomFillSync(noise);
  const from = (number * 7_919) % (noise.length - body);
  const data = Buffer.from(noise.subarray(from, from + body));
  data.write(`${number} ${at.toFixed(4)} `, "latin1");
  return data;
}

const CITIES = ["Berlin", "Lisbon", "Oslo", "Vienna", "Dublin", "Madrid"] as const;

function eventOf(number: number, at: number): object {
  const some = (most: number): number => Math.floor(Math.random() * most);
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

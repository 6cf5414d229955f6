// A running topology for the dashboard's tests: a server, regions around it, edge servers
// below it, and clients that exchange messages.

import type { NatsConnection } from "@nats-io/transport-node";
import type { Member } from "../../lab/member.ts";
import { leafsLinked } from "../../lab/monitoring/leafz.ts";
import { loopback } from "../../lab/ports.ts";
import { seededId, seededInteger } from "../../lab/seed.ts";
import { startRegions } from "../../lab/topology/clusters.ts";
import type { ClusterSpec } from "../../lab/topology/description.ts";
import type { World } from "../../lab/topology/world.ts";

const HOME = "frankfurt";
const ACCOUNTS = ["ORDERS", "SENSORS", "BILLING"] as const;

type Account = (typeof ACCOUNTS)[number];

/** A publisher: its place, its subject and its rate. */
interface Talk {
  readonly at: string;
  readonly account: Account;
  readonly subject: string;
  readonly bytes: number;
  readonly perSecond: number;
}

const TALKS: readonly Talk[] = [
  { at: HOME, account: "ORDERS", subject: "orders.eu.placed", bytes: 220, perSecond: 420 },
  { at: HOME, account: "ORDERS", subject: "orders.audit.local", bytes: 90, perSecond: 60 },
  { at: HOME, account: "BILLING", subject: "billing.invoice", bytes: 800, perSecond: 25 },
  { at: "virginia", account: "ORDERS", subject: "orders.us.placed", bytes: 240, perSecond: 260 },
  { at: "singapore", account: "ORDERS", subject: "orders.ap.placed", bytes: 200, perSecond: 90 },
];

const LISTENERS: readonly (readonly [at: string, account: Account, subject: string, queue?: string])[] = [
  [HOME, "ORDERS", "orders.us.>"],
  [HOME, "ORDERS", "orders.ap.>"],
  [HOME, "SENSORS", "sensors.>"],
  ["virginia", "ORDERS", "orders.eu.>"],
  ["virginia", "ORDERS", "orders.ap.placed"],
  ["virginia", "ORDERS", "orders.*.cancelled", "refunds"],
  ["virginia", "ORDERS", "orders.eu.placed", "warehouse"],
  ["virginia", "ORDERS", "stock.>"],
  ["virginia", "BILLING", "billing.>"],
  ["singapore", "ORDERS", "orders.eu.placed"],
  ["singapore", "ORDERS", "orders.audit.>"],
  ["singapore", "SENSORS", "sensors.*.temperature"],
];

interface Spoke {
  readonly name: string;
  readonly account: Account;
  /** Messages per second. */
  readonly perSecond: number;
}

export class Regions {
  readonly #timers: Timer[] = [];

  private constructor(readonly world: World) {}

  get isthmus(): Member {
    return this.world.member(HOME);
  }

  get url(): string {
    return `${this.isthmus.monitorUrl}/ui/`;
  }

  /** The regions beside Isthmus, and its spokes; all connected. */
  static async up(regions: readonly ClusterSpec[], spokes: readonly Spoke[] = []): Promise<Regions> {
    const leafnodes = { listen: loopback(), compression: "s2_fast" };
    const home: ClusterSpec = {
      name: HOME,
      kind: "isthmus",
      accounts: ACCOUNTS,
      top: { leafnodes },
    };
    const all = [home, ...regions.map((spec) => ({ accounts: ACCOUNTS, ...spec }))];
    const world = await startRegions(...all);
    const solicitors = spokes.map(({ name, account }) => {
      const url = `nats-leaf://${account}-user:${account}-pass@${leafnodes.listen}`;
      return world.add(name, "2.15", { leafnodes: { remotes: [{ url, compression: "s2_fast" }] } });
    });
    await world.orClose(world.meshed());
    await world.startAll(solicitors);
    await world.orClose(
      leafsLinked({ solicitors, acceptors: [world.member(HOME)], links: 1, account: "$G" }),
    );
    return new Regions(world);
  }

  /** Starts all subscribers and publishers; they run until `close`. */
  async talk(spokes: readonly Spoke[] = []): Promise<void> {
    for (const [at, account, subject, queue] of LISTENERS) {
      if (!this.#has(at)) continue;
      const client = await this.world.client(at, {
        account,
        more: { name: `${subject.split(".")[0]}-worker` },
      });
      client.subscribe(subject, { callback: () => {}, ...(queue === undefined ? {} : { queue }) });
    }
    for (const talk of TALKS) {
      if (!this.#has(talk.at)) continue;
      const { at, account } = talk;
      const client = await this.world.client(at, {
        account,
        more: { name: `${talk.subject.split(".")[0]}-api` },
      });
      this.#timers.push(speak(client, talk.subject, talk.bytes, talk.perSecond));
    }
    for (const { name, perSecond } of spokes) {
      const client = await this.world.client(name);
      this.#timers.push(speak(client, `sensors.${name}.temperature`, 120, perSecond));
    }
  }

  /** Stops all publishers. */
  quiet(): void {
    for (const timer of this.#timers.splice(0)) clearInterval(timer);
  }

  async close(): Promise<void> {
    this.quiet();
    await this.world.close();
  }

  #has(cluster: string): boolean {
    return this.world.members().some(({ name, running }) => name === `${cluster}1` && running);
  }
}

/** The rate varies around the given one, as with real users. A `*` in the subject becomes a random id. */
export function speak(client: NatsConnection, subject: string, bytes: number, perSecond: number): Timer {
  let owed = 0;
  let last = performance.now();
  return setInterval(() => {
    const now = performance.now();
    const wave = 1 + 0.35 * Math.sin(now / 23_000 + perSecond) + 0.15 * Math.sin(now / 6_100);
    owed += ((now - last) / 1_000) * perSecond * wave;
    last = now;
    for (; owed >= 1; owed--)
      if (!client.isClosed())
        client.publish(
          subject.replace("*", () => `${seededInteger(1e7)}`),
          orderOf(bytes),
        );
  }, 100);
}

/** A payload that can be compressed about as well as real ones. */
function orderOf(bytes: number): string {
  const id = seededId();
  const amount = seededInteger(1e6) / 100;
  const text = JSON.stringify({
    id,
    customer: seededId(),
    amount,
    currency: "EUR",
    state: "placed",
  });
  return text.padEnd(bytes, text).slice(0, bytes);
}

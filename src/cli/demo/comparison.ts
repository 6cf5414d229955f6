// Runs the demo's two super-clusters under the same load. Each scenario runs on both at once, and returns
// what their clients measured: first the result with plain gateways, then the result with tunnels.

import { archiveOf, type Copy, prepareBurst, prepareMirror } from "./archive.ts";
import type { FreePorts } from "./ports.ts";
import type { ServerKind } from "./server.ts";
import { Shop } from "./shop.ts";
import { SuperCluster } from "./super-cluster.ts";
import { until } from "./wait.ts";

/** After the outage, this many new orders must arrive on each side before the missing ones count as lost. */
const SETTLED_ORDERS = 50;

export interface SideTraffic {
  readonly shop: Shop;
  readonly copy: Copy;
}

interface Side extends SideTraffic {
  readonly cluster: SuperCluster;
}

export interface CopyFigures {
  readonly copyMillis: number;
  /** The latency of each request that was sent before both sides had finished copying the archive.
   *  It is infinite if no response came. */
  readonly requestMillis: readonly number[];
}

export interface OrderCounts {
  readonly sent: number;
  readonly lost: number;
}

/** Starts the copy on all sides at once, and measures the requests of their running shops meanwhile. */
export async function congest(sides: readonly SideTraffic[]): Promise<CopyFigures[]> {
  const requests = sides.map(({ shop }) => {
    const times: Promise<number>[] = [];
    shop.onRequest = (millis) => void times.push(millis);
    return times;
  });
  const from = performance.now();
  const copies = await Promise.all(sides.map(({ copy }) => copy().then(() => performance.now() - from)));
  for (const { shop } of sides) shop.onRequest = () => {};
  const times = await Promise.all(requests.map((each) => Promise.all(each)));
  return copies.map((copyMillis, at) => ({ copyMillis, requestMillis: times[at]! }));
}

export class Comparison {
  /** Starts all servers and the shops. */
  static async start(kind: ServerKind, ports: FreePorts, archiveBytes: number): Promise<Comparison> {
    const messages = archiveOf(archiveBytes);
    const prepare = kind.hasJetStream ? prepareMirror : prepareBurst;
    const sides = await Promise.all(
      [false, true].map(async (hasTunnels) => {
        const cluster = await SuperCluster.start(kind, ports, hasTunnels);
        const clientsOf = (account: "SHOP" | "ARCHIVE") =>
          Promise.all([cluster.connect("east", account), cluster.connect("west", account)]);
        const shop = await Shop.open(...(await clientsOf("SHOP")));
        const copy = await prepare(...(await clientsOf("ARCHIVE")), messages);
        return { cluster, shop, copy };
      }),
    );
    for (const { cluster } of sides) cluster.wan.crossedBytes = 0;
    Shop.run(sides.map(({ shop }) => shop));
    return new Comparison(sides);
  }

  private constructor(private readonly sides: readonly Side[]) {}

  /** The monitoring address of east's tunnel. */
  get dashboard(): string {
    return this.sides[1]!.cluster.dashboard!;
  }

  /** The bytes that have crossed each side's WAN in both directions since the shops started. */
  get crossedBytes(): number[] {
    return this.sides.map(({ cluster }) => cluster.wan.crossedBytes);
  }

  congestLink(): Promise<CopyFigures[]> {
    return congest(this.sides);
  }

  /** Takes the WAN down for `millis`, and counts the orders sent and lost from just before the outage until
   *  both sides deliver again. */
  async disconnectWan(millis: number): Promise<OrderCounts[]> {
    const { shop: counter } = this.sides[0]!;
    const first = counter.ordered;
    const arrivals = this.sides.map(({ shop }) => {
      const numbers = new Set<number>();
      shop.onOrder = (number) => void numbers.add(number);
      return numbers;
    });
    const haveArrived = (count: number): Promise<void> => {
      const from = counter.ordered;
      const isDone = (numbers: Set<number>) => [...numbers].filter((each) => each >= from).length >= count;
      return until("the orders did not arrive", () => arrivals.every(isDone));
    };
    // Wait first, so that the orders in flight at the time of the outage are among those counted.
    await haveArrived(1);
    await Promise.all(this.sides.map(({ cluster }) => cluster.wan.disconnect(millis)));
    await haveArrived(1);
    const end = counter.ordered;
    await haveArrived(SETTLED_ORDERS);
    for (const { shop } of this.sides) shop.onOrder = () => {};
    return arrivals.map((numbers) => {
      const arrived = [...numbers].filter((number) => number >= first && number < end).length;
      return { sent: end - first, lost: end - first - arrived };
    });
  }
}

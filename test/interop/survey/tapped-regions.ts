// Plain super-clusters with a tap before each gateway, for the tests of `isthmus survey`.

import { expect } from "bun:test";
import { jetstreamManager, StorageType } from "@nats-io/jetstream";
import type { NatsConnection } from "@nats-io/transport-node";
import { listen, Steady } from "../../lab/survey.ts";
import { SuperCluster, type SuperClusterLayout } from "../../lab/topology/super-cluster.ts";
import { sum } from "../../lab/traffic/delivery.ts";
import { until } from "../../lab/wait.ts";

export const SECONDS = 3;

export function up(layout: SuperClusterLayout = {}): Promise<SuperCluster> {
  return SuperCluster.up({ tunnels: 0, isTapped: true, ...layout });
}

/** The messages of an account that have passed the taps towards east. */
export function crossed(cluster: SuperCluster, account = "APP") {
  const frames = cluster.taps("east").flatMap((tap) => tap.frames("forth"));
  return frames.filter(({ verb, args }) => /^[RH]MSG$/.test(verb) && args[0] === account);
}

/** The average size on the wire of an account's messages towards east, without those in `earlier`. */
export function bytesPerMessage(
  cluster: SuperCluster,
  account = "APP",
  earlier: ReadonlySet<unknown> = new Set(),
): number {
  const frames = crossed(cluster, account).filter((frame) => !earlier.has(frame));
  return sum(frames.map(({ line, size }) => line.length + size + 4)) / frames.length;
}

export function expectNear(value: number, wanted: number, share: number): void {
  expect(value).toBeWithin(wanted * (1 - share), wanted * (1 + share));
}

/** Starts events from west to a subscriber in east. */
export async function events(
  cluster: SuperCluster,
  account: string,
  ...load: [number, "JSON" | "noise" | "binary records", number]
) {
  await listen(await cluster.client("east", { account }), "orders.>");
  const before = crossed(cluster, account).length;
  const steady = new Steady(
    await cluster.client("west", { account }),
    "orders.europe.germany.berlin.created.v2",
    ...load,
  );
  await until("the events cross", () => crossed(cluster, account).length > before);
  return steady;
}

export async function addStream(
  client: NatsConnection,
  cluster: string,
  config: { name: string } & Record<string, unknown>,
) {
  const { streams } = await jetstreamManager(client, { checkAPI: false, timeout: 1_000 });
  const add = () => streams.add({ storage: StorageType.Memory, placement: { cluster, tags: [] }, ...config });
  await until(`${config.name} exists`, () => add().catch(() => streams.info(config.name)), 40_000);
}

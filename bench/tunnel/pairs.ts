// Two regions of one nats-server each, with or without a tunnel beside it, under the sidecar suite's load.

import { SuperCluster } from "../../test/lab/topology/super-cluster.ts";
import { until } from "../../test/lab/wait.ts";
import type { System } from "../lib/systems.ts";
import { type Mix, VARIANTS, type Variant } from "../sidecar/mixes.ts";
import type { Middle, Path, Plan } from "../sidecar/path.ts";
import { accountsIn, type Region } from "../sidecar/regions.ts";
import { Rounds } from "../sidecar/rounds.ts";
import { ROUND_TRIP_MILLIS } from "./regions.ts";

const ELECTION_MILLIS = 60_000;

export const PAIR: Variant = {
  ...VARIANTS.default,
  roundTripMillis: ROUND_TRIP_MILLIS,
  leadMillis: 1_000,
  mixes: ["bulk"],
};

const EVENTS = { kind: "event", isOneWay: true } as const;

export const LOADS = {
  fast: { title: "20,000/s", traffic: { ...EVENTS, perSecond: 20_000 } },
  slow: { title: "2,000/s", traffic: { ...EVENTS, perSecond: 2_000 } },
  requests: { title: "one request at a time", traffic: { ...EVENTS, requestShare: 1, windowCount: 1 } },
} as const satisfies Record<string, Mix>;

/** Starts a pair of regions for each system: plain gateways for nats-server, and otherwise tunnels. The
 *  `middles` of each path are all its servers, the tunnels first. */
export async function startPairs(stack: AsyncDisposableStack, systems: readonly System[]) {
  const middles = systems.map((system): Middle => ({ ...system, importer: [], keys: {} }));
  const rounds = await Rounds.start(PAIR, middles, (plan) => startPair(stack, plan));
  stack.defer(() => rounds.stop());
  return { rounds, middles };
}

async function startPair(stack: AsyncDisposableStack, { network, middle }: Plan): Promise<Path> {
  const cluster = new SuperCluster({
    network,
    tunnels: middle.isNats ? 0 : "beside",
    tunnelCommand: middle.command,
    isSecure: true,
    jetstream: true,
    top: (region) => ({ accounts: accountsIn(region as Region) }),
  });
  stack.use(cluster);
  await cluster.start();
  // The monitoring ports are inside the network.
  const elected = /cluster (new (remote )?)?metadata leader/;
  for (const server of cluster.servers())
    await until(`${server.name} has a meta leader`, () => elected.test(server.log), ELECTION_MILLIS);
  return { clusters: cluster.servers(), middles: [...cluster.tunnels(), ...cluster.servers()] };
}

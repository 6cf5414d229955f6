// Two regions of one nats-server each, with or without a tunnel beside it, under the sidecar suite's load.

import { join } from "node:path";
import type { JsonObject, Member } from "../../test/lab/member.ts";
import type { Network } from "../../test/lab/network.ts";
import { freePort, freePorts, loopback } from "../../test/lab/ports.ts";
import { SuperCluster } from "../../test/lab/topology/super-cluster.ts";
import type { System } from "../lib/systems.ts";
import { type Mix, VARIANTS, type Variant } from "../sidecar/mixes.ts";
import type { Middle, Path, Plan } from "../sidecar/path.ts";
import { otherOf, PASSWORD, type Region } from "../sidecar/regions.ts";
import { Rounds } from "../sidecar/rounds.ts";
import type { LeastRelay } from "./least-relay.ts";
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
  flatOut: { title: "flat out", traffic: { ...EVENTS, windowCount: 20_000 } },
  fast: { title: "20,000/s", traffic: { ...EVENTS, perSecond: 20_000 } },
  slow: { title: "2,000/s", traffic: { ...EVENTS, perSecond: 2_000 } },
  requests: { title: "one request at a time", traffic: { ...EVENTS, requestShare: 1, windowCount: 1 } },
} as const satisfies Record<string, Mix>;

export const LEAST_RELAY: System = {
  title: "the least relay",
  isNats: false,
  command: [process.execPath, "--smol", join(import.meta.dir, "least-relay.ts")],
};

/** Starts a pair of regions for each system: plain gateways for nats-server, and otherwise tunnels. The
 *  `middles` of each path are all its servers, the tunnels first. */
export async function startPairs(stack: AsyncDisposableStack, systems: readonly System[]) {
  const middles = systems.map((system): Middle => ({ ...system, importer: [], keys: {} }));
  const rounds = await Rounds.start(PAIR, middles, (plan) => startPair(stack, plan));
  stack.defer(() => rounds.stop());
  return { rounds, middles };
}

async function startPair(stack: AsyncDisposableStack, { network, middle }: Plan): Promise<Path> {
  const isLeast = middle.command === LEAST_RELAY.command;
  const cluster = new SuperCluster({
    network,
    tunnels: middle.isNats || isLeast ? 0 : "beside",
    tunnelCommand: middle.command,
    isSecure: true,
    jetstream: true,
    top: (region) => ({ accounts: accountsIn(region as Region) }),
  });
  stack.use(cluster);
  const tunnels = isLeast ? await startLeastRelays(cluster, network) : cluster.tunnels();
  await cluster.start();
  // The monitoring ports are inside the network.
  for (const { process } of cluster.servers())
    await process.logged(/cluster (new (remote )?)?metadata leader/, ELECTION_MILLIS);
  return { clusters: cluster.servers(), middles: [...tunnels, ...cluster.servers()] };
}

/** Puts one beside each of the two nats-servers, which have not started yet. */
async function startLeastRelays(cluster: SuperCluster, network: Network): Promise<Member[]> {
  const [hops, wans] = [
    [freePort(), freePort()],
    [freePort(), freePort()],
  ];
  const started = cluster.servers().map(async (server, at) => {
    const gateway = server.config["gateway"] as JsonObject;
    const gateways = [{ name: cluster.regions[1 - at]!, url: `nats://${loopback(hops[at]!)}` }];
    const addresses = { listen: loopback(server.ports.gateway), advertise: loopback(hops[1 - at]!) };
    await server.edit((config) => ({ ...config, gateway: { ...gateway, ...addresses, gateways } }));
    const [host, { listenHost }] = ["127.0.0.1", network];
    const config: LeastRelay = {
      tls: gateway["tls"] as LeastRelay["tls"],
      outbound: { listen: { host, port: hops[at]! }, dial: network.across(wans[1 - at]!) },
      inbound: { listen: { host: listenHost, port: wans[at]! }, dial: { host, port: server.ports.gateway } },
    };
    // It has no monitoring port, so that of its nats-server answers.
    const ports = { ...freePorts(), monitor: server.ports.monitor };
    const relay = cluster.world.add(`relay.${server.name}`, "isthmus", JSON.stringify(config), ports);
    relay.command = [...network.enter, ...LEAST_RELAY.command];
    await relay.start();
    return relay;
  });
  return await Promise.all(started);
}

/** The accounts of the sidecar suite's applications. */
function accountsIn(region: Region): JsonObject {
  const users = (user: string) => [{ user, password: PASSWORD }];
  const other = otherOf(region);
  return {
    SHOP: { users: users("shop"), jetstream: "enabled", exports: [{ service: "prices.>" }] },
    BILLING: { users: users("billing"), imports: [{ service: { account: "SHOP", subject: "prices.>" } }] },
    LEGACY: { users: users("legacy"), mappings: { [`legacy.${other}.>`]: `orders.${other}.>` } },
    SYS: { users: users("admin") },
  };
}

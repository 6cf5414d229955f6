// Three Isthmus servers of one cluster and another region, in virtual time: whatever happens to them, no
// message arrives twice, and messages go on. `SIM_SEEDS=50` runs more seeds.

import { describe, expect, test } from "bun:test";
import { type DeployedServer, Deployment } from "./deployment.ts";
import type { ServerPlan } from "./server-plan.ts";

const SEEDS = Number(process.env["SIM_SEEDS"] ?? 2);
const HOME = { region: "home", cluster: "home", hasClients: true };
const AWAY = { host: "away", region: "away", gateway: "away", hasClients: true, isPlain: true };
const WORLD = [...["home-1", "home-2", "home-3"].map((host) => ({ ...HOME, host, gateway: "home" })), AWAY];
const BRIDGED = [
  ...["home-1", "home-2"].map((host) => ({ ...HOME, host })),
  ...["bridge-1", "bridge-2"].map((host) => ({ ...HOME, host, gateway: "bridge" })),
  AWAY,
];
const OUTAGE_MILLIS = 2_000;
const PERIOD_MILLIS = 50;
const FLAWLESS = { twiceMillis: 0, strayed: [] };

/** What happens to one server, and to its connections with another one. */
const FAULTS: Record<string, (world: Deployment, one: DeployedServer, other: DeployedServer) => void> = {
  "is killed and comes back": (_, one) => one.restart(OUTAGE_MILLIS),
  freezes: (_, one) => one.process.freeze(OUTAGE_MILLIS),
  "loses its connections to another one": (world, one, other) => world.sever(one, [other], 0),
  "is cut off from another one": (world, one, other) => world.sever(one, [other], OUTAGE_MILLIS),
  "has no network for a while": (world, one) => world.stall(one, world.servers, OUTAGE_MILLIS),
  "gets nothing from another one for a while": (world, one, other) =>
    world.stall(one, [other], OUTAGE_MILLIS),
};

function settled(seed: number, plans: readonly ServerPlan[] = WORLD): Deployment {
  const world = new Deployment(seed, plans, PERIOD_MILLIS);
  world.onStart = answerBridges;
  world.start();
  world.pass(5_000);
  expect(outcomeOf(world)).toEqual(FLAWLESS);
  return world;
}

/** A server without gateways answers what bridges ask nats-servers. */
function answerBridges({ core: { system, routes, options } }: DeployedServer): void {
  if (options.gateway !== null) return;
  system.subscribe(`$SYS.REQ.SERVER.${options.client.serverId}.ROUTEZ`, ({ reply }) => {
    const data = { routes: routes.ready.map(({ serverId }) => ({ remote_id: serverId })) };
    system.publish(reply, JSON.stringify({ data }));
  });
}

/** Whether any message arrived twice, and which of the last ones are missing. */
function outcomeOf({ probes, clock }: Deployment) {
  return {
    twiceMillis: probes.worst.twiceMillis,
    strayed: probes.strayed(clock.now() - 600, clock.now() - 100),
  };
}

describe("three servers of a cluster and a region", () => {
  test.each(Object.entries(FAULTS))(
    "a server %s: no message arrives twice, and messages go on",
    (_, happens) => {
      const world = settled(1);
      for (const [one, other] of [
        ["home-1", "home-2"],
        ["home-1", "away"],
        ["away", "home-1"],
      ] as const) {
        happens(world, world.named(one), world.named(other));
        world.pass(OUTAGE_MILLIS + 4_000);
        expect([one, other, outcomeOf(world)]).toEqual([one, other, FLAWLESS]);
      }
    },
  );
});

describe("two bridges beside a cluster", () => {
  test("carry each message twice without a route between them and answers of the cluster, and the check notices", () => {
    const world = new Deployment(1, BRIDGED, PERIOD_MILLIS);
    world.sever(world.named("bridge-1"), [world.named("bridge-2")], 8_000);
    world.start();
    for (let i = 0; i < 80 && world.probes.worst.twiceMillis === 0; i++) world.pass(100);
    expect(outcomeOf(world).twiceMillis).toBeGreaterThan(0);
  });

  test.each(Object.entries(FAULTS))(
    "one of them %s: no message arrives twice, and messages go on",
    (_, happens) => {
      const world = settled(1, BRIDGED);
      for (const [one, other] of [
        ["bridge-1", "bridge-2"],
        ["bridge-2", "bridge-1"],
        ["bridge-1", "home-1"],
        ["bridge-2", "away"],
      ] as const) {
        happens(world, world.named(one), world.named(other));
        world.pass(OUTAGE_MILLIS + 4_000);
        expect([one, other, outcomeOf(world)]).toEqual([one, other, FLAWLESS]);
      }
    },
  );
});

describe.each([
  ["three servers", WORLD],
  ["two bridges", BRIDGED],
] as const)("%s", (_, plans) => {
  test.each(Array.from({ length: SEEDS }, (_, seed) => seed + 1))("seed %d: many faults in a row", (seed) => {
    const world = settled(seed, plans);
    const all = Object.values(FAULTS);
    for (let i = 0; i < 6; i++) {
      const one = world.below(world.servers.length);
      const other = (one + 1 + world.below(world.servers.length - 1)) % world.servers.length;
      all[world.below(all.length)]!(world, world.servers[one]!, world.servers[other]!);
      world.pass(OUTAGE_MILLIS + world.below(2_000));
    }
    world.pass(8_000);
    expect(outcomeOf(world)).toEqual(FLAWLESS);
  });
});

// Three Isthmus servers of one cluster and another region, in virtual time: whatever happens to them, no
// message arrives twice, and messages go on. `SIM_SEEDS=50` runs more seeds.

import { describe, expect, test } from "bun:test";
import { ConnectedServers, type Server, type ServerPlan } from "./connected-servers.ts";

const SEEDS = Number(process.env["SIM_SEEDS"] ?? 2);
const CLUSTER = ["home-1", "home-2", "home-3"].map((name) => ({ name, cluster: "home", gateway: "home" }));
const WORLD = [...CLUSTER, { name: "away", gateway: "away" }];
const BRIDGED = [
  ...["home-1", "home-2"].map((name) => ({ name, cluster: "home" })),
  ...["bridge-1", "bridge-2"].map((name) => ({ name, cluster: "home", gateway: "bridge" })),
  { name: "away", gateway: "away" },
];
const OUTAGE_MILLIS = 2_000;

/** What happens to one server, and to its connections with another one. */
const FAULTS: Record<string, (world: ConnectedServers, one: Server, other: Server) => void> = {
  "is killed and comes back": (world, one) => {
    world.kill(one);
    world.run(OUTAGE_MILLIS);
    world.start(one);
  },
  freezes: (world, one) => {
    one.isFrozen = true;
    world.run(OUTAGE_MILLIS);
    one.isFrozen = false;
  },
  "loses its connections to another one": (world, one, other) => world.reset(one, other),
  "is cut off from another one": (world, one, other) => {
    world.fail(one, other, "severed");
    world.run(OUTAGE_MILLIS);
    world.fail(one, other, null);
  },
  "has no network for a while": (world, one) => {
    const others = world.all.filter((other) => other !== one);
    for (const other of others) world.fail(one, other, "unplugged");
    world.run(OUTAGE_MILLIS);
    for (const other of others) world.fail(one, other, null);
  },
  "gets nothing from another one for a while": (world, one, other) => {
    world.fail(one, other, "unplugged");
    world.run(OUTAGE_MILLIS);
    world.fail(one, other, null);
  },
};

function settled(seed: number, plans: readonly ServerPlan[] = WORLD): ConnectedServers {
  const world = new ConnectedServers(plans, seed);
  world.run(4_000);
  expect(world.outcome).toEqual({ doubled: [], missing: 0 });
  return world;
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
        world.run(4_000);
        expect([one, other, world.outcome]).toEqual([one, other, { doubled: [], missing: 0 }]);
      }
    },
  );
});

describe("two bridges beside a cluster", () => {
  test("carry each message twice without a route between them and answers of the cluster, and the check notices", () => {
    const world = new ConnectedServers(BRIDGED);
    world.answers = false;
    world.fail(world.named("bridge-1"), world.named("bridge-2"), "severed");
    for (let i = 0; i < 80 && world.outcome.doubled.length === 0; i++) world.run(100);
    expect(world.outcome.doubled).not.toEqual([]);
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
        world.run(4_000);
        expect([one, other, world.outcome]).toEqual([one, other, { doubled: [], missing: 0 }]);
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
      const one = world.below(world.all.length);
      const other = (one + 1 + world.below(world.all.length - 1)) % world.all.length;
      all[world.below(all.length)]!(world, world.all[one]!, world.all[other]!);
      world.run(world.below(2_000));
    }
    world.run(8_000);
    expect(world.outcome).toEqual({ doubled: [], missing: 0 });
  });
});

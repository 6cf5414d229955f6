// Three Isthmus servers of one cluster and another region, in virtual time: whatever happens to them, no
// message arrives twice, and messages go on. `SIM_SEEDS=50` runs more seeds.

import { describe, expect, test } from "bun:test";
import { type DeployedServer, Deployment } from "./deployment.ts";
import { seeds } from "./support.ts";

const HOME = { region: "home", cluster: "home", hasClients: true };
const AWAY = { host: "away", region: "away", gateway: "away", hasClients: true, isPlain: true };
const WORLD = [...["home-1", "home-2", "home-3"].map((host) => ({ ...HOME, host, gateway: "home" })), AWAY];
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

function settled(seed: number): Deployment {
  const world = new Deployment(seed, WORLD, PERIOD_MILLIS);
  world.start();
  world.pass(5_000);
  expect(outcomeOf(world)).toEqual(FLAWLESS);
  return world;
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
    "a server %s: no message arrives twice, and delivery continues",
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

  test.each(seeds([1, 2]))("seed %d: many faults in a row", (seed) => {
    const world = settled(seed);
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

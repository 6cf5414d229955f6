// Two appliances beside a cluster, in virtual time: whatever happens to them, no message arrives twice, and
// messages go on. `SIM_SEEDS=50` runs more seeds.

import { describe, expect, test } from "bun:test";
import { PairWorld } from "./pair-world.ts";

const SEEDS = Number(process.env["SIM_SEEDS"] ?? 2);

const FAULTS: Record<string, (world: PairWorld) => void> = {
  "the active one is killed and comes back": (world) => {
    const { active } = world;
    world.kill(active);
    world.run(2_000);
    active.restart(world.now);
  },
  "the active one freezes": (world) => {
    const { active } = world;
    active.isFrozen = true;
    world.run(3_000);
    world.goOn(active);
  },
  "the active one loses its network to the cluster": (world) => unplug(world, "both"),
  "the active one gets nothing from the cluster": (world) => unplug(world, "to"),
  "the cluster gets nothing from the active one": (world) => unplug(world, "from"),
  "its connection is reset": (world) => world.reset(world.active),
  "its hub server is killed and comes back": (world) => {
    const hub = world.hubOf(world.active);
    world.setDown(hub, true);
    world.run(2_000);
    world.setDown(hub, false);
  },
  "it loses a region and finds it again": (world) => {
    const { active } = world;
    world.loseRegion(active, "R2");
    world.run(3_000);
    world.findRegion(active, "R2");
  },
  "the cluster is cut in two and heals": (world) => {
    const hub = world.hubOf(world.active);
    world.cut(hub, true);
    world.run(3_000);
    world.cut(hub, false);
  },
  "the active one hands over": (world) => {
    world.active.server.core.leafs!.standby.yieldToStandby("test");
  },
};

function unplug(world: PairWorld, what: "to" | "from" | "both"): void {
  const { active } = world;
  active.unplugged = what;
  world.run(3_000);
  world.goOn(active);
}

/** Numbers of accounts. The last one takes a quarter of a minute. */
const ACCOUNTS = process.env["SIM_SEEDS"] === undefined ? [200] : [200, 1_000];

/** How many messages may arrive twice after a cluster that was cut in two has healed: until both active ones
 *  have noticed each other. */
const HEAL_MESSAGES = 20;

function isAtHeal(world: PairWorld, key: string): boolean {
  const number = Number(key.split("-").at(-1));
  return world.heals.some((sent) => number > sent && number <= sent + HEAL_MESSAGES);
}

/** Messages that arrived more than once without need, and how many of the last ones did not arrive. */
function outcome(world: PairWorld, regions = ["R1", "R2"]): { doubled: string[]; missing: number } {
  const all = [...world.arrived].filter(([, count]) => count > 1).map(([key]) => key);
  const doubled = all.filter((key) => !isAtHeal(world, key));
  let missing = 0;
  for (let number = world.sent - 100; number < world.sent - 10; number++) {
    const keys = regions.flatMap((region) => [`${region} home-${number}`, `home ${region}-${number}`]);
    missing += keys.filter((key) => !world.arrived.has(key)).length;
  }
  return { doubled, missing };
}

function settled(seed: number): PairWorld {
  const world = new PairWorld(seed);
  world.run(4_000);
  return world;
}

describe("a pair in virtual time", () => {
  test.each(Object.entries(FAULTS))("%s: no message arrives twice, and messages go on", (_, happens) => {
    const world = settled(1);
    expect(world.states.toSorted()).toEqual(["active", "standby"]);
    happens(world);
    world.run(6_000);
    expect([outcome(world), world.states.toSorted()]).toEqual([
      { doubled: [], missing: 0 },
      ["active", "standby"],
    ]);
  });

  test("two with one server name are active and standby too, and one of them warns", () => {
    const world = new PairWorld(1, { serverName: "isthmus" });
    world.run(4_000);
    for (const name of ["the active one is killed and comes back", "the active one freezes"]) {
      FAULTS[name]!(world);
      world.run(6_000);
      expect([name, outcome(world)]).toEqual([name, { doubled: [], missing: 0 }]);
    }
    const warnings = world.instances.flatMap(({ server }) => server.logged("warn", "server_name"));
    expect(warnings[0]).toContain('have the server_name "isthmus": give each its own');
  });

  test("of two standbys one takes over, and the other one waits while that one connects", () => {
    const world = new PairWorld(1, { servers: 3, dialMillis: 20 });
    world.run(4_000);
    const { active } = world;
    world.kill(active);
    const states = (): string[] => world.states.filter((_, i) => world.instances[i] !== active);
    while (!states().includes("active")) {
      world.run(5);
      expect(states()).toContain("standby");
    }
  });

  test("a hand-over loses nothing", () => {
    const world = settled(1);
    const from = world.sent;
    FAULTS["the active one hands over"]!(world);
    world.run(4_000);
    for (let number = from; number < world.sent - 10; number++) {
      for (const region of ["R1", "R2"]) {
        expect([number, world.arrived.get(`${region} home-${number}`)]).toEqual([number, 1]);
        expect([number, world.arrived.get(`home ${region}-${number}`)]).toEqual([number, 1]);
      }
    }
  });

  test.each(Array.from({ length: SEEDS }, (_, seed) => seed + 1))("seed %d: many faults in a row", (seed) => {
    const world = settled(seed);
    const all = Object.values(FAULTS);
    for (let i = 0; i < 5; i++) {
      all[world.below(all.length)]!(world);
      world.run(1_000 + world.below(4_000));
    }
    world.run(8_000);
    expect(outcome(world)).toEqual({ doubled: [], missing: 0 });
  });

  test("both parts of a cluster that is cut in two are served", () => {
    const world = settled(1);
    world.cut(world.hubOf(world.active), true);
    world.run(3_000);
    expect([outcome(world), world.states]).toEqual([{ doubled: [], missing: 0 }, ["active", "active"]]);
  });

  test.each(ACCOUNTS)("%d accounts have one active server, and go on when it is killed", (count) => {
    const accounts = Array.from({ length: count }, (_, i) => `ACC${i}`);
    const world = new PairWorld(1, { accounts, stepMillis: 50 });
    world.run(4_000);
    const [one] = world.instances;
    const activeIn = (instance: number) =>
      accounts.filter((name) => world.statesIn(name)[instance] === "active");
    expect([activeIn(0).length, activeIn(1).length]).toEqual([count, 0]);

    const { marks } = world;
    world.run(1_000);
    // Each mark is work for all servers of the cluster.
    expect(world.marks - marks).toBeLessThanOrEqual(1_100);

    world.kill(one!);
    world.run(6_000);
    expect([activeIn(1).length, outcome(world)]).toEqual([count, { doubled: [], missing: 0 }]);
  });

  test("only the active one loses a region: the other one takes over", () => {
    const world = settled(1);
    const { active } = world;
    world.loseRegion(active, "R2");
    world.run(4_000);
    expect([outcome(world), world.active === active]).toEqual([{ doubled: [], missing: 0 }, false]);
  });

  test("one that did not respond and comes back with its clock set back is not taken for silent", () => {
    const world = settled(1);
    const { active } = world;
    world.replaces = false;
    active.isFrozen = true;
    world.run(5_000);
    world.replaces = true;
    world.kill(active);
    active.restart(world.now, 500_000);
    world.run(3_000);
    world.reset(world.active);
    world.run(6_000);
    expect(world.active).toBe(active);
    expect([outcome(world), world.states.toSorted()]).toEqual([
      { doubled: [], missing: 0 },
      ["active", "standby"],
    ]);
  });

  test("each loses another region: both are active for the one that they have, until these are back", () => {
    const world = settled(1);
    const [one, other] = world.instances;
    world.loseRegion(one!, "R1");
    world.loseRegion(other!, "R2");
    world.run(4_000);
    expect([outcome(world), world.states]).toEqual([{ doubled: [], missing: 0 }, ["active", "active"]]);
    world.findRegion(one!, "R1");
    world.findRegion(other!, "R2");
    world.run(6_000);
    expect([outcome(world), world.states.toSorted()]).toEqual([
      { doubled: [], missing: 0 },
      ["active", "standby"],
    ]);
  });

  describe("although a client repeats all marks that it has seen", () => {
    const attacked = (): PairWorld => {
      const world = new PairWorld(1);
      world.repeatsMarks = true;
      world.run(12_000);
      return world;
    };

    test("one that is started alone becomes active, and stays it", () => {
      const world = attacked();
      for (const one of world.instances) world.kill(one);
      for (const one of world.instances) {
        one.restart(world.now);
        world.run(8_000);
        for (let i = 0; i < 5; i++) {
          expect([one.name, outcome(world)]).toEqual([one.name, { doubled: [], missing: 0 }]);
          world.run(1_000);
        }
        world.kill(one);
      }
    });

    test("a hand-over ends", () => {
      const world = attacked();
      FAULTS["the active one hands over"]!(world);
      world.run(8_000);
      expect(outcome(world)).toEqual({ doubled: [], missing: 0 });
      for (const { server } of world.instances) expect(server.core.choices.size).toBe(0);
    });

    test("the active one stays active if both have lost a region", () => {
      const world = attacked();
      for (const one of world.instances) world.loseRegion(one, "R2");
      world.run(4_000);
      for (let i = 0; i < 5; i++) {
        expect(outcome(world, ["R1"])).toEqual({ doubled: [], missing: 0 });
        world.run(1_000);
      }
    });
  });

  test("without marks in the cluster both are active, and the checker notices", () => {
    const world = new PairWorld(1);
    world.passesMarks = false;
    world.run(5_000);
    expect(outcome(world).doubled.length).toBeGreaterThan(100);
  });

  test("without replacement of its connection, a frozen appliance is not replaced at once", () => {
    const gapOf = (replaces: boolean): number => {
      const world = settled(1);
      world.replaces = replaces;
      world.active.isFrozen = true;
      const from = world.sent;
      world.run(2_000);
      let missing = 0;
      for (let number = from + 1; number <= world.sent; number++) {
        if (!world.arrived.has(`R1 home-${number}`)) missing++;
      }
      return missing;
    };
    expect(gapOf(false)).toBeGreaterThan(gapOf(true));
  });
});

// A third server appears in a region. No file lists it: it has the file of the others, with another name.

import { expect, setDefaultTimeout, test } from "bun:test";
import { problemsOf } from "../../../src/monitoring/status/problems/problems.ts";
import type { DeployedServer } from "../deployment.ts";
import { RegionDeployment } from "./deployment.ts";
import { REGION_FAULTS } from "./faults.ts";
import { PAIR } from "./layout.ts";

setDefaultTimeout(0);

const FOREVER = 1e6;

function withThird(seed = 1) {
  const world = new RegionDeployment(seed, { ...PAIR, hasThird: true }, 100);
  world.start();
  const { active, standby } = world;
  return { world, active, standby, third: world.named("gw0.east") };
}

const roleOf = ({ core }: DeployedServer): string => core.pair!.status.role;
const thirdsAt = ({ core }: DeployedServer) =>
  problemsOf(core).flatMap(({ kind, about }) => (kind === "third server" ? [about] : []));

/** Lets time pass, in which each message must arrive once. */
function passUndisturbed(world: RegionDeployment, millis: number): void {
  const from = world.clock.now();
  world.pass(millis);
  expect([...world.violations, ...world.probes.strayed(from, world.clock.now() - 100)]).toEqual([]);
}

test("it changes nothing, and all three list the problem until it stops", () => {
  const { world, active, standby, third } = withThird();
  third.start();
  passUndisturbed(world, 6_000);
  expect([active, standby, third].map(roleOf)).toEqual(["active", "standby", "standby"]);
  expect([active, standby, third].flatMap(thirdsAt)).toEqual(["east/0", "east/0", "east/0"]);
  third.restart(FOREVER);
  passUndisturbed(world, 2_500);
  expect([active, standby].flatMap(thirdsAt)).toEqual([]);
});

test.each([
  ["kill", "both"],
  ["freeze", "both"],
  ["yield", "both"],
  ["kill", "one"],
  ["no network", "one"],
] as const)(
  "after %s the standby takes over, although the third has the smaller name and reaches %s",
  (fault, reaches) => {
    const { world, active, standby, third } = withThird();
    if (reaches === "one") world.sever(third, [standby], FOREVER);
    third.start();
    world.pass(3_000);
    REGION_FAULTS[fault].begin(world, active, 5_000);
    world.pass(3_000);
    expect(third.core.pair!.election.term).toBe(0);
    world.pass(5_000);
    passUndisturbed(world, 6_000);
    expect([active, standby, third].map(roleOf)).toEqual(["standby", "active", "standby"]);
    expect(world.probes.worst.twiceMillis).toBe(0);
  },
);

test.each(["standby", "active"] as const)("it replaces the %s server when that is gone for good", (gone) => {
  const { world, third, ...pair } = withThird();
  const stays = gone === "active" ? pair.standby : pair.active;
  pair[gone].restart(FOREVER);
  third.start();
  world.pass(3_000);
  expect([stays, third].flatMap(thirdsAt)).toEqual([]);
  expect(stays.core.pair!.status.servers.map(({ name }) => name)).toEqual(["east/0", stays.plan.gateway!]);
  REGION_FAULTS.yield.begin(world, stays);
  world.pass(500);
  passUndisturbed(world, 4_000);
  expect([stays, third].map(roleOf)).toEqual(["standby", "active"]);
});

test.each([1, 2, 3])("of three that start at once, one is active and one stays out (%d)", (seed) => {
  const { world, active, standby, third } = withThird(seed);
  for (const server of [active, standby]) server.restart(0);
  third.start();
  world.pass(6_000);
  passUndisturbed(world, 3_000);
  const all = [active, standby, third];
  expect(all.map(roleOf).sort()).toEqual(["active", "standby", "standby"]);
  expect(new Set(all.flatMap(thirdsAt)).size).toBe(1);
});

test("if it is active before it meets the pair, it stays so, and nobody is told to change a name", () => {
  const { world, active, standby, third } = withThird();
  for (const server of [active, standby]) server.restart(5_000);
  world.sever(third, [active, standby], 7_000);
  third.start();
  world.pass(12_000);
  passUndisturbed(world, 1_000);
  expect([active, standby, third].map(roleOf)).toEqual(["candidate", "candidate", "active"]);
  expect(active.core.failover.conflicts.problem).toEndWith("stop one of the three sidecars of this region");
});

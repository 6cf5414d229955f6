// A yield with a fault before or during it. No message arrives twice or behind a newer one, and each loss is
// recorded.

import { expect, test } from "bun:test";
import type { DeployedServer } from "../deployment.ts";
import { watchLosses } from "../incidents.ts";
import { RegionDeployment } from "./deployment.ts";
import { hubOf } from "./faults.ts";
import { PAIR } from "./layout.ts";

type Fault = (world: RegionDeployment, old: DeployedServer, standby: DeployedServer) => unknown;

/** When the fault begins, in milliseconds after the command. */
const MOMENTS = [-400, 1, 40];

test.each<[string, Fault]>([
  ["the WAN is reset for 1.5 s", (world) => world.sever(world.west[0]!, world.east, 1_500)],
  ["the WAN is a black hole for 1.5 s", (world) => world.stall(world.west[0]!, world.east, 1_500)],
  ["the old server's link is congested", (world, old) => world.throttle(old, world.west, 0.4, 4_000)],
  ["the other region's sidecar pauses for 1.5 s", (world) => world.west[0]!.process.freeze(1_500)],
  ["a server of the cluster pauses for 3 s", (world, old) => world.pauseHub(hubOf(world, old), 3_000)],
  ["the old server pauses for 3 s", (_, old) => old.process.freeze(3_000)],
  ["the standby pauses for 3 s", (_, __, standby) => standby.process.freeze(3_000)],
  ["the standby loses the cluster", (world, _, standby) => world.sever(standby, world.hubs, 1_500)],
  ["the standby is killed", (_, __, standby) => standby.restart(1_000)],
])("a yield duplicates and reorders nothing if %s", (_, fault) => {
  for (const at of MOMENTS) {
    const world = new RegionDeployment(at + 1_000, PAIR, 50);
    world.start();
    const watches = world.east.map(watchLosses);
    // A connection that ends in its first second is not dialed again at once.
    world.pass(1_500);
    const { active, standby, clock, probes } = world;
    const from = clock.now();
    clock.after(500 + at, () => fault(world, active, standby));
    clock.after(500, () => active.command(() => active.core.pair!.yield("yield", active.core.now())));
    world.pass(5_000);
    world.settle();
    const isLost = probes.strayed(from, clock.now() - 200).length > 0;
    const isUnrecorded = isLost && watches.every(({ log }) => log.all.length === 0);
    const { twiceMillis, lateMillis } = probes.worst;
    expect([at, twiceMillis, lateMillis, isUnrecorded, world.violations]).toEqual([at, 0, 0, false, []]);
  }
});

test.each([80, 300])(
  "at a round trip of %d ms, a yield resets no link and leaves a short gap",
  (rttMillis) => {
    const world = new RegionDeployment(rttMillis, { ...PAIR, west: 2 }, 50);
    world.transitMillis += rttMillis / 2;
    for (const server of world.west)
      for (const path of world.paths(server, world.east)) {
        path.delayMillis = rttMillis / 2;
        path.jitterMillis = 0;
      }
    world.start();
    world.pass(1_500);
    const { active, probes } = world;
    const links = [...active.core.outbounds];
    active.command(() => active.core.pair!.yield("yield", active.core.now()));
    world.pass(1_000);
    world.settle();
    expect([world.changes, links.filter(({ closing }) => closing !== null).length]).toEqual([1, 0]);
    expect([world.violations, probes.worst]).toMatchObject([[], { twiceMillis: 0, lateMillis: 0 }]);
    expect(probes.worst.gapMillis).toBeLessThanOrEqual(500 + 3 * rttMillis);
  },
);

test("the recorded gap includes the time for which the drain has waited", () => {
  const world = new RegionDeployment(1, PAIR, 100);
  world.start();
  const { active, standby } = world;
  const { log } = watchLosses(standby);
  world.pass(1_500);
  world.west[0]!.process.freeze(2_000);
  active.command(() => active.core.pair!.yield("yield", active.core.now()));
  world.pass(4_000);
  expect(log.all.find(({ causes }) => causes.includes("failover"))?.gapMillis).toBeGreaterThan(1_900);
});

test("a yield stops waiting for a frozen sidecar once that sidecar's standby has replaced it", () => {
  const world = new RegionDeployment(1, { ...PAIR, west: 2 }, 50);
  world.start();
  world.pass(1_500);
  const { active, standby } = world;
  const frozen = world.west.find(({ core }) => core.pair!.status.role === "active")!;
  frozen.process.freeze(6_000);
  world.pass(1_200);
  active.command(() => active.core.pair!.yield("yield", active.core.now()));
  world.pass(400);
  expect(standby.core.pair!.status.role).toBe("standby");
  // West fails over about 2 s after the freeze. The drain's own limit would be reached after 3.45 s.
  world.pass(1_200);
  expect(standby.core.pair!.status.role).toBe("active");
  world.pass(4_000);
  world.settle();
  expect([world.violations, world.probes.worst]).toMatchObject([[], { twiceMillis: 0, lateMillis: 0 }]);
});

test.each([0, 30, 300])("two regions yield %d ms apart, and duplicate and reorder nothing", (apart) => {
  const world = new RegionDeployment(apart + 1, { ...PAIR, west: 2 }, 25);
  world.start();
  const before = world.servers.filter(({ core }) => core.pair?.status.role === "active");
  for (const { core, driver } of before) {
    expect(core.pair!.yield("yield", core.now())).toBeNull();
    driver.planTurn();
    world.pass(apart);
  }
  world.settle();
  expect(before.map(({ core }) => core.pair!.status.role)).toEqual(["standby", "standby"]);
  expect([world.violations, world.probes.worst]).toMatchObject([[], { twiceMillis: 0, lateMillis: 0 }]);
});

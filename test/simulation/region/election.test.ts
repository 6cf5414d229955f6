// The election with whole servers. `SIM_SEEDS=50` adds new seeds; `bun run sim replay SEED` shows one.

import { expect, test } from "bun:test";
import { seeds } from "../support.ts";
import { RegionDeployment } from "./deployment.ts";
import { PAIR } from "./layout.ts";
import { describeTrial, readTrial, trialOf, violationsOf } from "./seeds.ts";
import { FAILURE_TABLE, trialOfRow } from "./table.ts";
import { runTrial } from "./trial.ts";

const FIRST_SEEDS = Array.from({ length: 24 }, (_, i) => i + 1);
/** Trials that once found a fault, as the search printed them: a new fault changes what a seed means. */
const FINDERS = (await Bun.file(new URL("finders.txt", import.meta.url)).text()).trim().split("\n");

test.each(FAILURE_TABLE.map((row) => [row.what, row] as const))("%s", (_, row) => {
  const trial = trialOfRow(row, 1, 100);
  const outcome = runTrial(trial);
  expect(violationsOf(trial, outcome)).toEqual([]);
  expect(outcome.changes).toBeLessThanOrEqual(row.changesMax);
  if (row.gapMillisMax === 0) expect(outcome.strayed).toBe(0);
  else expect(outcome.gapMillis).toBeLessThanOrEqual(row.gapMillisMax + trial.periodMillis);
});

test.each([...seeds(FIRST_SEEDS).map(trialOf).map(describeTrial), ...FINDERS])("%s", (text) => {
  const trial = readTrial(text);
  expect(violationsOf(trial, runTrial(trial))).toEqual([]);
});

test("jobs of an Isthmus region go to the new server while the old one is frozen, although that is nearer", () => {
  const world = new RegionDeployment(1, PAIR, 100);
  const [near, far] = world.paths(world.west[0]!, world.east);
  near!.delayMillis = 5;
  far!.delayMillis = 30;
  world.start();
  // The region measures its distances.
  world.pass(2_000);
  expect(world.active).toBe(world.east[0]!);
  const from = world.clock.now();
  world.active.process.freeze(15_000);
  // After 10 seconds, the region closes the silent connection.
  world.pass(13_000);
  expect(world.probes.strayed(from + 2_500, from + 12_900)).toEqual([]);
});

// A known limit, see "Limits" in docs/guide/high-availability.md.
test("faults of the standby and a pause of the active server can add up to a failover, without duplicates", () => {
  const trial = readTrial(
    "seed 50652, 1 in west, hasNorth: region cut for all (active) 0+4967; no network (standby) 168+941; " +
      "machine stalls (standby) 836+1437; presence invented (standby) 2242+10769; " +
      "presence copied (active) 2488+1094",
  );
  const outcome = runTrial(trial);
  expect([violationsOf(trial, outcome), outcome.twiceMillis]).toEqual([["false change: 1"], 0]);
});

test("a seed always runs the same way", () => {
  const run = (): string => runTrial(trialOf(3)).trace.tail(Number.POSITIVE_INFINITY);
  expect(run()).toBe(run());
});

test.each([0, 300, 700, 3_000])(
  "two regions switch over %d ms apart, and each message arrives once",
  (apart) => {
    const world = new RegionDeployment(apart + 1, { ...PAIR, west: 2 }, 25);
    world.start();
    const from = world.clock.now();
    const before = world.servers.filter(({ core }) => core.pair?.status.role === "active");
    for (const { core, driver } of before) {
      expect(core.pair!.yield("yield", core.now())).toBeNull();
      driver.planTurn();
      world.pass(apart);
    }
    world.pass(2_500);
    expect(before.map(({ core }) => core.pair!.status.role)).toEqual(["standby", "standby"]);
    expect([...world.violations, ...world.probes.strayed(from, world.clock.now() - 100)]).toEqual([]);
  },
);

// The election with whole servers. `SIM_SEEDS=50` adds new seeds; `bun run sim replay SEED` shows one.

import { expect, test } from "bun:test";
import type { Incidents } from "../../../src/monitoring/status/incidents/incidents.ts";
import { Deployment } from "../deployment.ts";
import { watchLosses } from "../incidents.ts";
import { seeds } from "../support.ts";
import { RegionDeployment } from "./deployment.ts";
import { PAIR, plansOf } from "./layout.ts";
import { describeTrial, readTrial, trialOf, violationsOf } from "./seeds.ts";
import { FAILURE_TABLE, trialOfRow } from "./table.ts";
import { runTrial } from "./trial.ts";

const FIRST_SEEDS = Array.from({ length: 24 }, (_, i) => i + 1);
/** Trials that once found a fault, as the search printed them: a new fault changes what a seed means. */
const FINDERS = (await Bun.file(new URL("finders.txt", import.meta.url)).text()).trim().split("\n");

test.each(FAILURE_TABLE.map((row) => [row.what, row] as const))("%s", (_, row) => {
  const trial = trialOfRow(row, 1, 100);
  const watches: Incidents[] = [];
  const outcome = runTrial(trial, (world) => {
    const { onStart } = world;
    world.onStart = (server) => {
      onStart(server);
      if (server.plan.gateway !== undefined) watches.push(watchLosses(server));
    };
  });
  expect(violationsOf(trial, outcome)).toEqual([]);
  // Each loss has a record.
  const causes = watches.flatMap(({ log }) => log.all.flatMap((incident) => incident.causes));
  if (row.gapMillisMax === 0) expect(causes).toEqual([]);
  // A split of the cluster is not seen if both sidecars are in the same part.
  else if (outcome.strayed > 0 && !row.what.includes("cut in two")) expect(causes).not.toEqual([]);
  expect(outcome.changes).toBeLessThanOrEqual(row.changesMax);
  if (row.gapMillisMax === 0) expect(outcome.strayed).toBe(0);
  else expect(outcome.gapMillis).toBeLessThanOrEqual(row.gapMillisMax + trial.periodMillis);
});

test.each([...seeds(FIRST_SEEDS).map(trialOf).map(describeTrial), ...FINDERS])("%s", (text) => {
  const trial = readTrial(text);
  expect(violationsOf(trial, runTrial(trial))).toEqual([]);
});

test("queue messages of an Isthmus region go to the new server while the nearer old server is frozen", () => {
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

test("a split of the cluster between the two sidecars is an incident", () => {
  const world = new RegionDeployment(1, PAIR, 100);
  for (const [i, each] of world.east.entries()) world.sever(each, world.hubs.toSpliced(i, 1), 60_000);
  world.start();
  world.pass(3_000);
  const { log } = watchLosses(world.standby);
  world.sever(world.hubs[0]!, world.hubs, 8_000);
  world.pass(7_000);
  expect(log.all).toMatchObject([{ about: "", causes: ["cluster_split"], isUncounted: true }]);
});

test("a sidecar that stands down before it has forwarded anything does not report its own events as lost", () => {
  const world = new Deployment(1, plansOf(PAIR), 100);
  const [late, first, west] = [world.named("gw1.east"), world.named("gw2.east"), world.named("gw1.west")];
  for (const server of world.servers) if (server !== late) server.start();
  west.core.system.subscribe("$SYS.SERVER.*.STATSZ", () => {});
  const { log } = watchLosses(first);
  // The link stalls after the outbound connection is up, and before the inbound one is.
  while (first.core.gateways!.outbounds.every(({ confirmed }) => !confirmed)) world.pass(1);
  world.stall(first, [west], 8_000);
  world.pass(1_500);
  late.start();
  for (let i = 0; i < 4; i++) first.core.system.publish("$SYS.SERVER.ID.STATSZ", "{}");
  world.pass(12_000);
  expect(first.core.pair!.status).toMatchObject({ role: "standby", active: "east/1" });
  expect(world.trace.tail(1, ["4 not acknowledged"])).toContain(first.host);
  expect(log.all).toEqual([]);
});

// A known limit, see "Limits" in docs/how-to/sidecars.md.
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

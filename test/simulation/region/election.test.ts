// The election with whole servers. `SIM_SEEDS=50` adds new seeds; `bun run sim replay SEED` shows one.

import { expect, test } from "bun:test";
import { SWITCHOVER_PREFIX } from "../../../src/sessions/common/switchover-group.ts";
import type { Incidents } from "../../../src/status/incidents/incidents.ts";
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
  // Each loss has a record. A switchover without heartbeats reports that it may have lost messages.
  const causes = watches.flatMap(({ log }) => log.all.flatMap((incident) => incident.causes));
  if (row.gapMillisMax === 0)
    expect(causes).toEqual(row.what.endsWith("and it yields") ? ["switchover"] : []);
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

// A known limit, see "Limits" in docs/guide/high-availability.md. The hubs here are Isthmus servers, which
// pass no message from a route to another route. So any simulated switchover can lose a message, rarely.
test("a switchover beside Isthmus servers loses one in a hundred messages that are on a route", () => {
  const world = new RegionDeployment(1, PAIR, 100);
  // Each sidecar reaches one hub. The third hub publishes a burst as the old server leaves the queue group.
  for (const [i, each] of world.east.entries()) world.sever(each, world.hubs.toSpliced(i, 1), 60_000);
  for (const route of world.paths(world.named("hub3.east"), world.hubs)) route.delayMillis = 20;
  let hasLeft = false;
  world.network.watch = ({ onLine }) =>
    onLine.push((_, { verb, rest }) => {
      if (hasLeft || verb !== "LS-" || !rest.startsWith(`news ${SWITCHOVER_PREFIX}`)) return;
      hasLeft = true;
      world.probes.burst("hub3.east", 1_000);
    });
  world.start();
  const from = world.clock.now();
  const { active } = world;
  active.command(() => active.core.pair!.yield("yield", active.core.now()));
  world.pass(2_500);
  expect([hasLeft, world.changes, world.violations]).toEqual([true, 1, []]);
  const strayed = world.probes.strayed(from, world.clock.now() - 200);
  for (const each of strayed) expect(each).toMatch(/of hub3\.east reached .*west 0 times$/);
  // Of 1,000 messages in each of two accounts.
  expect(strayed.filter((each) => each.includes("hub1.west")).length).toBeWithin(5, 45);
});

test("a seed always runs the same way", () => {
  const run = (): string => runTrial(trialOf(3)).trace.tail(Number.POSITIVE_INFINITY);
  expect(run()).toBe(run());
});

test.each([0, 300, 700, 3_000])(
  "two regions switch over %d ms apart, and each message arrives once",
  (apart) => {
    const world = new RegionDeployment(apart + 1, { ...PAIR, west: 2 }, 25);
    // The sidecars of a region share a hub. Otherwise a message on a route can be lost, as shown above.
    const otherHubs = world.servers.filter(({ plan }) => /^hub[^1]/.test(plan.host));
    for (const each of [...world.east, ...world.west]) world.sever(each, otherHubs, 60_000);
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

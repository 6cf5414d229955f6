// A yield with a fault at each moment of it. It loses nothing, or it says that it may have.

import { expect, test } from "bun:test";
import type { Millis } from "../../../src/lib/clock.ts";
import type { DeployedServer } from "../deployment.ts";
import { RegionDeployment } from "./deployment.ts";
import { PAIR } from "./layout.ts";

type Fault = (world: RegionDeployment, old: DeployedServer, successor: DeployedServer) => void;

const reset =
  (millis: Millis): Fault =>
  (world) =>
    void world.sever(world.west[0]!, world.east, millis);
const blackHole =
  (millis: Millis): Fault =>
  (world) =>
    void world.stall(world.west[0]!, world.east, millis);
const pause =
  (host: string, millis: Millis): Fault =>
  (world) =>
    void world.named(host).process.freeze(millis);

/** Returns what the clients have noticed, and what the yield has reported. */
function yieldWith(fault: Fault, at: Millis) {
  const world = new RegionDeployment(at + 1_000, PAIR, 50);
  // The sidecars share a hub. Otherwise a message on a route can be lost, see election.test.ts.
  for (const each of world.east) world.sever(each, world.hubs.slice(1), 120_000);
  world.start();
  // A connection that ends in its first second is not dialed again at once.
  world.pass(1_500);
  const { active, standby, clock, probes } = world;
  const pair = active.core.pair!;
  const from = clock.now();
  clock.after(500 + at, () => fault(world, active, standby));
  clock.after(500, () => active.command(() => expect(pair.yield("yield", active.core.now())).toBeNull()));
  world.pass(Math.max(0, at) + 3_000);
  while (pair.isSwitchingOver) world.pass(100);
  const { refusal, loss } = pair.report!;
  world.settle();
  return { strayed: probes.strayed(from, clock.now() - 200), refusal, loss };
}

/** After the command. A yield takes about 1.5 s. */
const MOMENTS = [50, 450, 850, 1_250];

test.each<[string, Fault, Millis[]]>([
  ["the WAN is reset for 1.5 s before the successor joins", reset(1_500), [-400, 50, 250]],
  ["the WAN is a black hole for 1.5 s", blackHole(1_500), [-400, ...MOMENTS]],
  ["the old server pauses for 1.8 s", (_, old) => old.process.freeze(1_800), MOMENTS.slice(1)],
  ["the successor pauses for 1.8 s", (_, __, successor) => successor.process.freeze(1_800), MOMENTS],
  // It learns of the switchover's group late, and sends messages that do not name it.
  ["the cluster of the other region pauses for 0.6 s", pause("hub1.west", 600), [-50, 100]],
])("nothing is lost if %s", (_, fault, moments) => {
  for (const at of moments)
    expect({ at, ...yieldWith(fault, at) }).toEqual({ at, strayed: [], refusal: null, loss: null });
});

test("a server of the cluster may learn of the group as late as in the second step", () => {
  const { strayed } = yieldWith(pause("hub2.east", 350), -10);
  // The second step removes the regions' queue groups, so their messages still depend on the first one.
  expect(strayed.filter((line) => !line.includes("the group of"))).toEqual([]);
});

test.each<[string, Fault]>([
  ["reset", reset(8_000)],
  ["a black hole", blackHole(8_000)],
])("a yield is refused, and nothing is lost, while the WAN is %s", (_, fault) => {
  const refusal = expect.stringMatching(/^the link to "west.*" (is cut|does not respond)$/);
  expect(yieldWith(fault, -400)).toEqual({ strayed: [], refusal, loss: null });
});

test.each<[string, Fault]>([
  // With the redial, the link can be cut for more than 2 s.
  ["the WAN is reset for 1.5 s", reset(1_500)],
  ["the WAN is a black hole for 8 s", blackHole(8_000)],
  ["the old server pauses for 3 s", (_, old) => old.process.freeze(3_000)],
  ["the successor pauses for 3 s", (_, __, successor) => successor.process.freeze(3_000)],
  ["the successor is killed", (_, __, successor) => successor.restart(1_000)],
])("each loss is reported if %s", (_, fault) => {
  const results = MOMENTS.map((at) => ({ at, ...yieldWith(fault, at) }));
  const lossy = results.filter(({ strayed }) => strayed.length > 0);
  expect(lossy.length).toBeGreaterThan(0);
  expect(lossy.filter(({ loss }) => loss === null)).toEqual([]);
});

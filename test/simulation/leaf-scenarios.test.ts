// Random simulations with leaf nodes: an appliance as hub, as spoke, as both, and between leaf nodes and
// gateways.

import { expect, setDefaultTimeout, test } from "bun:test";
import { TWO } from "./leaf-worlds.ts";
import { PlannedWorld } from "./planned-world.ts";
import { LEAF_NODES } from "./scenarios.ts";
import { expectClean, QUIET, runAll, seeds, sum } from "./support.ts";

setDefaultTimeout(0);

test("leaf nodes exchange messages through Isthmus, except twins and isolated ones", () => {
  const reports = runAll(LEAF_NODES.fleet, [1]);
  expect(sum(reports, ({ owed }) => owed.crossing)).toBeGreaterThan(300);
  expect(sum(reports, ({ owed }) => owed.groups)).toBeGreaterThan(50);
  expect(sum(reports, ({ owed }) => owed.answers)).toBeGreaterThan(150);
});

test("leaf nodes behind Isthmus lose no messages because of faults", () => {
  const reports = runAll(LEAF_NODES.fleetFaults, [2]);
  expect(sum(reports, ({ owed }) => owed.crossing)).toBeGreaterThan(200);
});

test("two clusters without gateways are connected by the appliances beside them", () => {
  const reports = runAll(LEAF_NODES.sidecars, [4]);
  expect(sum(reports, ({ owed }) => owed.crossing)).toBeGreaterThan(200);
  expect(sum(reports, ({ owed }) => owed.answers)).toBeGreaterThan(150);
});

test("appliances beside clusters lose no messages because of faults", () => {
  const reports = runAll(LEAF_NODES.sidecarsFaults, [25]);
  expect(sum(reports, ({ owed }) => owed.crossing)).toBeGreaterThan(300);
});

test("Isthmus beside a cluster has the same interest as a new or old server with gateways", () => {
  const reports = runAll(LEAF_NODES.sidecarAndServer, [7]);
  reports.push(...runAll(LEAF_NODES.sidecarAndOldServer, [8]));
  expect(sum(reports, ({ owed }) => owed.crossing)).toBeGreaterThan(200);
});

test("Isthmus is the spoke of another Isthmus, with and without compression", () => {
  const reports = runAll(LEAF_NODES.compressed, [9]);
  reports.push(...runAll(LEAF_NODES.compressedRow, [11]));
  expect(sum(reports, ({ owed }) => owed.crossing)).toBeGreaterThan(300);
});

test("leaf nodes behind Isthmus as a spoke exchange messages with its hub and the hub's other spokes", () => {
  const reports = runAll(LEAF_NODES.chain, [13]);
  expect(sum(reports, ({ owed }) => owed.crossing)).toBeGreaterThan(500);
});

test("a hub receives no interest of the leaf nodes behind an isolated spoke", () => {
  const reports = runAll(LEAF_NODES.isolated, [16]);
  expect(sum(reports, ({ owed }) => owed.crossing)).toBeGreaterThan(200);
});

test("leaf nodes, hubs, chains and gateways work together, with clients everywhere", () => {
  const reports = runAll(LEAF_NODES.hybrid, [15]);
  expect(sum(reports, ({ owed }) => owed.crossing)).toBeGreaterThan(600);
  expect(sum(reports, ({ owed }) => owed.groups)).toBeGreaterThan(100);
});

test("a snapshot of interest longer than a slice agrees with the changes made while it is written to a leaf", () => {
  const regions = TWO.regions.map((place) => ({ ...place, accounts: ["ONE"] }));
  const links = TWO.links.map((each) => ({ ...each, accounts: ["ONE"] }));
  for (const seed of seeds([21])) {
    const compression = seed % 2 === 0 ? "off" : "s2_fast";
    const plan = { ...QUIET, users: 1, bulk: 800, queues: true, faults: true, faultMillis: 0 };
    const world = new PlannedWorld({ ...plan, calmMillis: 2_500, compression, regions, links, seed });
    world.start();
    for (const at of [500, 1_600])
      world.clock.after(at, () => world.network.cut(world.network.path("a", "b")));
    world.act();
    expectClean(seed, world.check());
  }
});

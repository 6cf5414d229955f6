// Walks the table of roles. For each cell, a whole server is led to the cell's role, and then meets the
// cell's event. So a cell that cannot be taken fails.

import { expect, spyOn, test } from "bun:test";
import { type RegionEvent, ROLES } from "../../../../src/router/sidecar/failover/election.ts";
import type { RegionRole } from "../../../../src/router/sidecar/failover/status.ts";
import { Scene } from "./scene.ts";

const CAUSES: Record<RegionEvent, (scene: Scene) => void> = {
  superseded: (scene) => {
    scene.says = { role: "active", term: scene.pair.election.term + 1 };
  },
  noLeader: (scene) => {
    scene.says = { role: "standby", term: 1, cause: "yield" };
  },
  uncertain: (scene) => {
    scene.says = null;
    scene.server.now += 5_000;
  },
  yielded: ({ pair, server }) => expect(pair.yield("yield", server.now)).toBeNull(),
};

/** The events that lead a new server to each role. */
const PATHS: Record<RegionRole, RegionEvent[]> = {
  candidate: [],
  standby: ["superseded"],
  active: ["noLeader"],
};

/** Causes the event, and returns the first event that the election detects, with the resulting role. */
function take(scene: Scene, event: RegionEvent) {
  const step = spyOn(scene.pair.election, "step");
  const detected = () => step.mock.results.find(({ value }) => value !== null)?.value;
  CAUSES[event](scene);
  for (let passed = 0; passed < 10_000 && detected() === undefined; passed += 50) scene.pass(50);
  const result = [detected(), scene.role];
  step.mockRestore();
  return result;
}

const CELLS = Object.entries(ROLES).flatMap(([role, row]) =>
  Object.entries(row)
    .filter(([, next]) => next !== null)
    .map(([event, next]) => [role, event, next] as [RegionRole, RegionEvent, RegionRole]),
);

test.each(CELLS)("%s, on %s, becomes %s", (role, event, next) => {
  const scene = new Scene();
  scene.link = scene.server.inbound("A/2");
  for (const earlier of PATHS[role]) take(scene, earlier);
  expect([scene.role, ...take(scene, event)]).toEqual([role, event, next]);
});

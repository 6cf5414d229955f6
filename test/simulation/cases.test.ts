// Simulations of single events, written by hand for errors that random simulations have found.

import { expect, test } from "bun:test";
import type { ModelClient } from "./model-client.ts";
import type { Plan } from "./plan.ts";
import { PlannedWorld } from "./planned-world.ts";
import { expectClean, QUIET, region } from "./support.ts";

/** Long enough for interest to settle, as defined by the checker. */
const SETTLED_MILLIS = 5_000;

function world(more: Partial<Plan> = {}): PlannedWorld {
  const regions = [region("isthmus", "a", ["ONE"]), region("isthmus", "b", ["ONE"])];
  const made = new PlannedWorld({ ...QUIET, seed: 1, regions, ...more });
  made.start();
  return made;
}

/** A user with this echo setting; the seed decides which users have it. */
function userOf(made: PlannedWorld, place: string, echo: boolean): ModelClient {
  const found = made.actors.find(({ party }) => party.region === place && party.echo === echo);
  expect(found).toBeDefined();
  return found as ModelClient;
}

test("a queue group that was served here is not served elsewhere, even if that ended its last member here", () => {
  const made = world({ users: 12 });
  const quiet = userOf(made, "a", false);
  quiet.subscribe("x", "alone");
  userOf(made, "a", true).subscribe("x", "served", false, 1);
  userOf(made, "b", true).subscribe("x", "served");
  made.pass(SETTLED_MILLIS);
  quiet.publish("x", 10);
  const report = made.check();
  expectClean(1, report);
  expect(report.deliveries).toBe(1);
});

test("a message of a publisher without echo that is the only local group member goes to the group in another region", () => {
  const made = world({ users: 12 });
  const quiet = userOf(made, "a", false);
  quiet.subscribe("x", "group");
  userOf(made, "b", true).subscribe("x", "group");
  made.pass(SETTLED_MILLIS);
  quiet.publish("x", 10);
  const report = made.check();
  expectClean(1, report);
  expect(report.owed.groups).toBe(1);
});

test("a client that violates the protocol is disconnected even if it does not read", () => {
  const made = world({ faults: true });
  const rude = userOf(made, "a", true);
  rude.subscribe("x", null);
  made.pass(100);
  for (const connection of made.network.path("a", "a").connections) {
    if (rude.holds(connection.dialer)) connection.deafen(60_000);
  }
  for (let i = 0; i < 200; i++) rude.publish("x", 2_000);
  made.pass(200);
  rude.misbehave();
  const report = made.check();
  const hanging = report.violations.filter((what) => what.includes("never ended"));
  expect(hanging).toEqual([]);
});

test("an optimistic server receives messages again after it sends queue interest in an account that it refused", () => {
  const regions = [region("isthmus", "a", ["ONE"]), region("old", "m", ["ONE"])];
  const made = world({ regions });
  const [isthmus, remote] = [userOf(made, "a", true), made.actors.find(({ party }) => party.region === "m")!];
  isthmus.publish("x", 10);
  made.pass(1_000);
  remote.subscribe("y", "group");
  remote.subscribe("x", null);
  made.pass(SETTLED_MILLIS);
  isthmus.publish("x", 10);
  const report = made.check();
  expectClean(1, report);
  expect(report.owed.crossing).toBe(1);
});

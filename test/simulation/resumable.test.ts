// Resumable links between instances: a link that breaks, stalls or is disconnected for a while loses nothing.

import { expect, setDefaultTimeout, test } from "bun:test";
import { GATEWAYS } from "./scenarios.ts";
import { runAll, sum } from "./support.ts";

setDefaultTimeout(0);

test("nothing is lost, duplicated or reordered while the link between two instances breaks again and again", () => {
  const reports = runAll(GATEWAYS.resumable, [1, 2]);
  expect(sum(reports, ({ owed }) => owed.delayed)).toBeGreaterThan(1_000);
});

test("instances that stop, crash and lose links find each other again, each with one connection", () => {
  const reports = runAll(GATEWAYS.resumableFaults, [3]);
  expect(sum(reports, ({ owed }) => owed.plain)).toBeGreaterThan(100);
});

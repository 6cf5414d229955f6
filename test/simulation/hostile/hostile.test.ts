// The border against a hostile region. `SIM_SEEDS=50` adds new seeds; `bun run sim border-replay SEED`
// shows one.

import { expect, test } from "bun:test";
import { seeds } from "../support.ts";
import { HOSTILE } from "./checker.ts";
import { BorderDeployment, borderTrialOf } from "./deployment.ts";

const FIRST_SEEDS = Array.from({ length: 100 }, (_, i) => i + 1);

test.each(seeds(FIRST_SEEDS))("the border holds in seed %d", (seed) => {
  const { checker } = new BorderDeployment(borderTrialOf(seed)).run();
  expect(Object.fromEntries(checker.violations)).toEqual({});
});

test("without attacks, responses cross the border in both directions", () => {
  const world = new BorderDeployment({ ...borderTrialOf(1), attacks: [], restart: null }).run();
  const responses = [...world.checker.messages.values()].filter(
    ({ request, owed, arrivals }) => request !== undefined && owed.some((name) => arrivals.has(name)),
  );
  expect(responses.filter(({ from }) => from === HOSTILE)).not.toBeEmpty();
  expect(responses.filter(({ owed }) => owed.includes(HOSTILE))).not.toBeEmpty();
  expect(world.owedCount).toBeGreaterThan(80);
});

test("a seed always runs the same way", () => {
  const run = (): string => new BorderDeployment(borderTrialOf(3)).run().trace.tail(Number.POSITIVE_INFINITY);
  expect(run()).toBe(run());
});

// The fixed seeds of the search for hostile input. They leave out the large floods and the checks of time and
// memory, so they give the same result on any machine. `SIM_SEEDS=50` adds new seeds, and
// `bun run sim hostile --replay SEED` shows one.

import { expect, test } from "bun:test";
import { seeds } from "../support.ts";
import { HOSTILE } from "./checker.ts";
import { HostileDeployment } from "./deployment.ts";
import { DEPLOYMENTS, type HostileTrial, hostileTrialOf, ROLES, STEP_BYTES, TRUSTED_ROLES } from "./trial.ts";

function withoutFloods(seed: number): HostileTrial {
  const trial = hostileTrialOf(seed);
  return { ...trial, steps: trial.steps.filter((step) => !("bytes" in step) || step.bytes <= STEP_BYTES) };
}

/** The first seeds that have this role in this deployment. */
function seedsWith(deployment: string, role: string, count: number, writesJwt = false): number[] {
  const found: number[] = [];
  for (let seed = 1; found.length < count; seed++) {
    const { layout } = hostileTrialOf(seed);
    if (layout.deployment === deployment && layout.roles.join() === role && layout.writesJwt === writesJwt)
      found.push(seed);
  }
  return found;
}

/** In the seeds of these deployments and roles, the tenant also writes its account JWT. */
const WITH_OWN_JWT = ["cluster client", "spoke hub", "sidecars edge"];

const FIXED_SEEDS = [
  ...DEPLOYMENTS.flatMap((deployment) =>
    ROLES.flatMap((role) => {
      const count = role === "region" && deployment === "sidecars" ? 10 : 1;
      return seedsWith(deployment, role, count, WITH_OWN_JWT.includes(`${deployment} ${role}`));
    }),
  ),
  ...["cluster", "sidecars"].flatMap((deployment) =>
    TRUSTED_ROLES.flatMap((role) => seedsWith(deployment, role, 1)),
  ),
];

test.each(seeds(FIXED_SEEDS))("hostile input is contained in seed %d", (seed) => {
  const { checker, owedCount } = new HostileDeployment(withoutFloods(seed)).run();
  expect(Object.fromEntries(checker.violations)).toEqual({});
  expect(owedCount).toBeGreaterThan(10);
});

test("without attacks, responses cross the border in both directions", () => {
  const trial = hostileTrialOf(seedsWith("sidecars", "region", 1)[0]!);
  const world = new HostileDeployment({ ...trial, steps: [] }).run();
  const responses = [...world.checker.messages.values()].filter(
    ({ request, owed, arrivals }) => request !== undefined && owed.some((name) => arrivals.has(name)),
  );
  expect(responses.filter(({ from }) => from === HOSTILE)).not.toBeEmpty();
  expect(responses.filter(({ owed }) => owed.includes(HOSTILE))).not.toBeEmpty();
  expect(world.owedCount).toBeGreaterThan(80);
});

test("a seed always runs the same way", () => {
  const run = (): string =>
    new HostileDeployment(withoutFloods(4)).run().trace.tail(Number.POSITIVE_INFINITY);
  expect(run()).toBe(run());
});

// Runs a trial with all checks, and reduces one that fails to a small case.

import { shrink } from "../../lab/shrink.ts";
import type { ViolationKind } from "./checker.ts";
import { HostileDeployment } from "./deployment.ts";
import { Meter } from "./meter.ts";
import { type HostileTrial, hostileTrialOf, type Layout } from "./trial.ts";

/** A long step counts only if it recurs in this many further runs. */
const CONFIRMATIONS = 2;
const SHRINK_MILLIS = 60_000;
const EVENTS = [" attack ", " reload ", " crash ", " yield "];

export function judge(trial: HostileTrial): HostileDeployment {
  const world = new HostileDeployment(trial, new Meter()).run();
  const { violations } = world.checker;
  for (let i = 0; i < CONFIRMATIONS && violations.has("long step"); i++) {
    const again = violationOf(trial, "long step");
    if (again === undefined) violations.delete("long step");
    else violations.set("long step", again);
  }
  return world;
}

function violationOf(trial: HostileTrial, kind: ViolationKind): string | undefined {
  return new HostileDeployment(trial, new Meter(kind === "long step")).run().checker.violations.get(kind);
}

/** Prints the smallest case that it finds for each violation of the seed, with the servers' log if
 *  `isVerbose` is set. Returns whether all is well. */
export async function replayHostile(seed: number, isVerbose: boolean): Promise<boolean> {
  const trial = hostileTrialOf(seed);
  const { violations } = judge(trial).checker;
  for (const [kind, example] of violations) {
    const least = await reduce(trial, kind);
    const { checker, trace } = judge(least);
    console.log(`\nseed ${seed}, ${kind}: ${checker.violations.get(kind) ?? example}`);
    console.log(`${describeLayout(least.layout)}; ${least.steps.length} of ${trial.steps.length} steps`);
    console.log(trace.tail(Number.POSITIVE_INFINITY, isVerbose ? [] : EVENTS));
  }
  if (violations.size === 0) console.log(`seed ${seed} passes: ${describeLayout(trial.layout)}`);
  return violations.size === 0;
}

/** Leaves out steps and then features, as long as the violation remains. */
async function reduce(trial: HostileTrial, kind: ViolationKind): Promise<HostileTrial> {
  const until = performance.now() + SHRINK_MILLIS;
  const fails = (other: HostileTrial): boolean =>
    performance.now() < until && violationOf(other, kind) !== undefined;
  let least = { ...trial, steps: await shrink(trial.steps, async (steps) => fails({ ...trial, steps })) };
  for (const feature of featuresOf(trial.layout)) {
    const isNeeded =
      feature === "hasEdge" && (trial.layout.deployment === "spoke" || trial.layout.roles.includes("hub"));
    const without = { ...least, layout: { ...least.layout, [feature]: false } };
    if (!isNeeded && fails(without)) least = without;
  }
  return least;
}

export function featuresOf(layout: Layout): string[] {
  return Object.entries(layout).flatMap(([name, value]) => (value === true ? [name] : []));
}

export function describeLayout(layout: Layout): string {
  const { deployment, roles, resolver } = layout;
  const operator = resolver === null ? [] : [`${resolver} resolver`];
  return [deployment, `hostile ${roles.join(" and ")}`, ...operator, ...featuresOf(layout)].join(", ");
}

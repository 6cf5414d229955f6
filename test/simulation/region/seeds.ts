// Random trials with one to six faults at once, and what must hold in each of them.

import { below, SeededRandom } from "../../../src/lib/random.ts";
import { REGION_FAULTS, type RegionFaultName } from "./faults.ts";
import { PAIR } from "./layout.ts";
import type { Trial, TrialFault, TrialOutcome } from "./trial.ts";

const NAMES = Object.keys(REGION_FAULTS) as RegionFaultName[];
const PERIOD_MILLIS = 250;
/** While two servers carry, a fault can delay one of them until the election notices it. */
const SHARED_DELAY_MILLIS = 2_000;

export function trialOf(seed: number): Trial {
  const random = new SeededRandom(seed);
  const oneIn = (count: number): boolean => below(random, count) === 0;
  const fault = (): TrialFault => ({
    name: NAMES[below(random, NAMES.length)]!,
    hits: oneIn(3) ? "standby" : "active",
    at: oneIn(3) ? 0 : below(random, 3_000),
    millis: 100 + below(random, oneIn(20) ? 15_000 : 5_000),
  });
  const faults = Array.from({ length: 1 + below(random, 6) }, fault).sort((a, b) => a.at - b.at);
  const hasNorth = oneIn(4) || faults.some(({ name }) => name === "old configuration");
  const layout = { ...PAIR, east: oneIn(3) ? 3 : 2, hasNorth, isBusy: oneIn(4), hasFirewall: oneIn(10) };
  return { seed, layout, faults, periodMillis: PERIOD_MILLIS };
}

/** Each begins with its kind and a colon. */
export function violationsOf(trial: Trial, outcome: TrialOutcome): string[] {
  const { falseChanges, twiceMillis, lateMillis } = outcome;
  const violations = [...outcome.violations];
  if (falseChanges > 0) violations.push(`false change: ${falseChanges}`);
  const allowed = allowanceOf(trial, outcome);
  if (twiceMillis > allowed.twiceMillis) violations.push(`twice: for ${twiceMillis} ms`);
  if (lateMillis > allowed.lateMillis) violations.push(`old behind new: by ${lateMillis} ms`);
  return violations;
}

function allowanceOf({ faults, periodMillis }: Trial, { hasShared }: TrialOutcome) {
  const has = (...names: RegionFaultName[]): boolean => faults.some(({ name }) => names.includes(name));
  const wholeMillis = Math.max(...faults.map(({ at, millis }) => at + millis)) + SHARED_DELAY_MILLIS;
  // Each part of the cluster may get its own copy, and the routes deliver all that they hold when they heal.
  if (has("routes cut", "sites cut")) return { twiceMillis: wholeMillis, lateMillis: wholeMillis };
  // One message can fall into the moment in which two active servers find each other.
  const twiceMillis = periodMillis;
  // A frozen process cannot take back what its system sends when a cut heals.
  if (has("freeze") && has("region cut", "no network")) return { twiceMillis, lateMillis: wholeMillis };
  return { twiceMillis, lateMillis: hasShared ? SHARED_DELAY_MILLIS : 0 };
}

export function describeTrial({ seed, layout, faults }: Trial): string {
  const traits = Object.entries(layout).flatMap(([trait, value]) => (value === true ? trait : []));
  const texts = faults.map(({ name, hits, at, millis }) => `${name} (${hits}) ${at}+${millis}`);
  return `seed ${seed}, ${[`${layout.east} servers`, ...traits].join(", ")}: ${texts.join("; ")}`;
}

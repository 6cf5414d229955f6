// The commands `border` and `border-replay` of `bun run sim`. Each returns whether all is well.

import type { ViolationKind } from "./checker.ts";
import { BorderDeployment, type BorderTrial, borderTrialOf } from "./deployment.ts";

const SEEDS_SHOWN = 8;

export function searchBorder(count = 1_000, first = 1): boolean {
  const found: { seed: number; kind: ViolationKind; example: string }[] = [];
  let owedCount = 0;
  for (let seed = first; seed < first + count; seed++) {
    const world = run(borderTrialOf(seed));
    owedCount += world.owedCount;
    for (const [kind, example] of world.checker.violations) found.push({ seed, kind, example });
  }
  for (const [kind, all] of Map.groupBy(found, (each) => each.kind)) {
    const seeds = all.slice(0, SEEDS_SHOWN).map(({ seed }) => seed);
    console.log(`${kind}: ${all.length} seeds, first ${seeds.join(", ")}\n    ${all[0]!.example}`);
  }
  const failed = new Set(found.map(({ seed }) => seed)).size;
  console.log(`${failed} of ${count} seeds fail; ${owedCount} deliveries were owed`);
  return failed === 0;
}

/** Prints the log of the seed, and then the attacks that each kind of violation needs. */
export function replayBorder(seed = 1): boolean {
  const trial = borderTrialOf(seed);
  const { trace, checker } = run(trial);
  console.log(`${trace.tail(Number.POSITIVE_INFINITY)}\n\nseed ${seed}: ${JSON.stringify(trial.layout)}`);
  for (const kind of checker.violations.keys()) {
    const least = run(shrink(trial, kind));
    console.log(`\n${kind}: ${least.checker.violations.get(kind)}`);
    console.log(least.trace.tail(Number.POSITIVE_INFINITY, [" attack ", " crash ", " yield "]));
  }
  return checker.violations.size === 0;
}

/** Leaves out each attack, the restart and the yield, if the violation remains without it. */
function shrink(trial: BorderTrial, kind: ViolationKind): BorderTrial {
  let least = trial;
  const attempt = (changes: Partial<BorderTrial>): void => {
    if (run({ ...least, ...changes }).checker.violations.has(kind)) least = { ...least, ...changes };
  };
  for (const attack of [...trial.attacks.toReversed(), ...trial.attacks]) {
    if (least.attacks.includes(attack)) attempt({ attacks: least.attacks.filter((each) => each !== attack) });
  }
  attempt({ restart: null });
  attempt({ yieldAt: null });
  return least;
}

function run(trial: BorderTrial): BorderDeployment {
  try {
    return new BorderDeployment(trial).run();
  } catch (cause) {
    throw new Error(`seed ${trial.seed} has crashed a server or the test`, { cause });
  }
}

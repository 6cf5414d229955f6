// `bun run lab meaning`: see docs/develop/meaning.md.

import { parseArgs } from "node:util";
import { whyMissing } from "../../tools/nats-server.ts";
import {
  deploymentOf,
  executableToTest,
  integerOf,
  SEED_HELP,
  SEED_OPTIONS,
  type SeedResult,
  seedsOf,
  totalsLine,
} from "../seeded-command.ts";
import { judge, REPLAYS, replaysAllowed, type Settings, smallestCase } from "./comparison.ts";
import { DEPLOYMENTS } from "./deployments.ts";
import { type Plan, planFor } from "./plan.ts";
import { Coverage, describeDifference, describePlan, describeStage, describeVerdict } from "./report.ts";

const HELP = `bun run lab meaning [options]

Runs random configurations and client operations with Isthmus and with a nats-server in its place, and reports
whatever an application can tell apart. The exit code is 1 if timing cannot explain a difference, if a
difference is repeatable, if a run fails, or if there are more than two replays per 32 seeds.

options
${SEED_HELP}
  --deployment D  uses only seeds of one deployment: ${DEPLOYMENTS.join(", ")}
  --replays N   how often a difference that timing can explain is replayed (default ${REPLAYS})
  --jobs N      how many seeds run at once (default 2)
  --no-shrink   lists a seed's differences instead of reducing the first one to a small case
  --control     runs nats-server on both sides, so that every difference is a fault of the test
  --plan        only prints the plans
  --verbose     prints what the applications observe with nats-server in each step

$ISTHMUS_TEST_EXECUTABLE names the executable to test. Without it, the sources are compiled.`;

const OPTIONS = {
  ...SEED_OPTIONS,
  replays: { type: "string", default: String(REPLAYS) },
  jobs: { type: "string", default: "2" },
  "no-shrink": { type: "boolean" },
  control: { type: "boolean" },
  plan: { type: "boolean" },
  verbose: { type: "boolean" },
  help: { type: "boolean" },
} as const;

export async function meaningCommand(args: string[]): Promise<boolean> {
  const { values, positionals } = parseArgs({ args, options: OPTIONS, allowPositionals: true });
  if (values.help) {
    console.log(HELP);
    return true;
  }
  const plans = seedsFor(seedsOf(values, positionals), values.deployment).map(planFor);
  if (values.plan) {
    for (const plan of plans) console.log(`seed ${plan.seed} (${plan.deployment})\n${describePlan(plan)}`);
    return true;
  }
  const missing = whyMissing("2.15");
  if (missing !== undefined) throw new Error(missing);

  const settings: Settings = {
    tested: values.control ? "2.15" : "isthmus",
    executable: values.control ? "" : await executableToTest(),
    replays: integerOf("replays", values.replays, 0),
    ...(values.verbose && { trace }),
  };
  const coverage = new Coverage();
  const results: SeedResult[] = [];
  const queue = plans.values();
  const work = async (): Promise<void> => {
    for (const plan of queue) results.push(await compareSeed(plan, settings, coverage, !values["no-shrink"]));
  };
  await Promise.all(Array.from({ length: values.verbose ? 1 : integerOf("jobs", values.jobs, 1) }, work));
  console.log(`\n${coverage}\n\n${totalsLine(results)}`);
  const allowed = replaysAllowed(results.length);
  if (results.reduce((total, { replays }) => total + replays, 0) > allowed) {
    console.log(`Timing explains at most ${allowed} replays, so these differences point to a bug.`);
    return false;
  }
  return !results.some(({ result }) => ["WRONG", "DIFFERENT", "ERROR"].includes(result));
}

/** Moves the seeds to ones of this deployment, which the remainder of a seed decides. */
function seedsFor(seeds: number[], deployment: string | undefined): number[] {
  if (deployment === undefined) return seeds;
  const remainder = DEPLOYMENTS.indexOf(deploymentOf(deployment, DEPLOYMENTS));
  const first = seeds[0]! - (seeds[0]! % DEPLOYMENTS.length) + remainder;
  return seeds.map((_, index) => first + index * DEPLOYMENTS.length);
}

/** Prints the result of a seed, and returns it. */
async function compareSeed(
  plan: Plan,
  settings: Settings,
  coverage: Coverage,
  shrinks: boolean,
): Promise<SeedResult> {
  const startedAt = performance.now();
  const print = (text: string): void => {
    const seconds = ((performance.now() - startedAt) / 1_000).toFixed(1);
    console.log(`seed ${plan.seed} (${plan.deployment}, ${seconds} s): ${text}`);
  };
  try {
    const verdict = await judge(plan, settings);
    coverage.add(plan.deployment, verdict.successes);
    print(describeVerdict(verdict));
    const [first] = verdict.differences;
    if (["WRONG", "DIFFERENT"].includes(verdict.result) && first !== undefined && shrinks) {
      const smallest = await smallestCase(plan, first, settings);
      print(`a small case\n${describePlan(smallest.plan)}\n${describeDifference(smallest.difference)}`);
    }
    return verdict;
  } catch (error) {
    print(`ERROR\n  ${(error as Error).message}`);
    return { result: "ERROR", replays: 0 };
  }
}

const trace: NonNullable<Settings["trace"]> = (stage, { hasSucceeded, observations }, millis) => {
  const title = `${describeStage(stage)}: ${hasSucceeded ? "succeeded" : "FAILED"} in ${Math.round(millis)} ms`;
  console.log([`  ${title}`, ...observations].join("\n    "));
};

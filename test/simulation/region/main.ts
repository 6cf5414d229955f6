// `bun run sim`: the election of a region, hostile input, and tunnels, in the simulated world.

import { inCopy, mutate } from "../../mutations/copy.ts";
import { RULE_MUTATIONS } from "../../mutations/region-rules.ts";
import { searchHostile } from "../hostile/search.ts";
import { replayTunnel, searchTunnel } from "../tunnel/search.ts";
import { describeTrial, holdsRoutes, readTrial, trialOf, violationsOf } from "./seeds.ts";
import { FAILURE_TABLE, trialOfRow } from "./table.ts";
import { runTrial, type Trial, type TrialOutcome } from "./trial.ts";

const USAGE = `bun run sim COMMAND
  table [runs]             prints the failure table
  seeds [count] [first]    runs random faults, and prints the seeds that fail
  replay SEED              prints all that happens in one seed
  replay "seed 7, …"       the same for the line of a trial, which may be edited
  first [count]            stops at the first seed that fails
  rules [count] [rule…]    leaves out rules 1 to 11 in turn, and prints the first seed that notices
  hostile [count] [first]  runs hostile peers against all deployments, and prints the seeds that fail
  hostile --minutes N      the same with new seeds, for N minutes; --bail stops at the first failure
  hostile --with NAME      runs only the seeds with this deployment, role or feature; it may be repeated
  hostile --replay SEED    prints a small case for each violation of a seed; --log adds the servers' log
  tunnel [count] [first]   runs tunnels through congestion and failovers, and prints the seeds that fail
  tunnel-replay SEED       prints the faults, log lines and arrivals of one seed`;

const TABLE_PERIOD_MILLIS = 20;
const DISORDERS = { twiceMillis: "twice", lateMillis: "old behind new" } as const;

/** Each returns whether all is well. */
const COMMANDS: Record<string, (...numbers: number[]) => boolean | Promise<boolean>> = {
  table,
  seeds,
  replay: (seed = 1) => replay(trialOf(seed)),
  first,
  rules,
  tunnel: searchTunnel,
  "tunnel-replay": replayTunnel,
};

function table(runs = 20): boolean {
  console.log(`Median and worst of ${runs} runs. Times are in ms, exact to ${TABLE_PERIOD_MILLIS}.\n`);
  console.log("| fault | gap | twice | old behind new | changes |\n| --- | --- | --- | --- | --- |");
  const failed: string[] = [];
  for (const row of FAILURE_TABLE) {
    const outcomes = Array.from({ length: runs }, (_, i) => {
      const trial = trialOfRow(row, i + 1, TABLE_PERIOD_MILLIS);
      const outcome = runTrial(trial);
      for (const violation of violationsOf(trial, outcome))
        failed.push(`${describeTrial(trial)}: ${violation}`);
      return outcome;
    });
    const cells = (["gapMillis", "twiceMillis", "lateMillis", "changes"] as const).map((key) =>
      quantiles(
        outcomes.map((outcome) => outcome[key]),
        [0.5, 1],
      ),
    );
    console.log(`| ${row.what} | ${cells.join(" | ")} |`);
  }
  for (const line of failed) console.log(line);
  return failed.length === 0;
}

function seeds(count = 1_000, from = 1): boolean {
  const measured: Record<string, Pick<TrialOutcome, "twiceMillis" | "lateMillis">[]> = {
    without: [],
    with: [],
  };
  const kinds: string[] = [];
  for (let seed = from; seed < from + count; seed++) {
    const trial = trialOf(seed);
    const outcome = runTrial(trial);
    const violations = violationsOf(trial, outcome);
    measured[holdsRoutes(trial) ? "with" : "without"]!.push({
      twiceMillis: outcome.twiceMillis,
      lateMillis: outcome.lateMillis,
    });
    if (violations.length === 0) continue;
    kinds.push(violations[0]!.split(":")[0]!);
    console.log([describeTrial(trial), ...violations].join("\n    "));
  }
  for (const [which, outcomes] of Object.entries(measured)) {
    if (outcomes.length === 0) continue;
    console.log(`${outcomes.length} seeds ${which} routes that hold messages:`);
    for (const [key, what] of Object.entries(DISORDERS) as [keyof typeof DISORDERS, string][]) {
      const values = outcomes.map((each) => each[key]);
      const seen = values.filter((millis) => millis > 0).length;
      console.log(
        `  ${what} in ${seen}; 99 %, 99.9 % and all within ${quantiles(values, [0.99, 0.999, 1])} ms`,
      );
    }
  }
  const counts = [...Map.groupBy(kinds, (kind) => kind)].map(([kind, all]) => `${kind} ${all.length}`);
  console.log([`${kinds.length} of ${count} seeds fail`, ...counts].join(", "));
  return kinds.length === 0;
}

function replay(trial: Trial): boolean {
  const outcome = runTrial(trial);
  const violations = violationsOf(trial, outcome);
  console.log([outcome.trace.tail(Number.POSITIVE_INFINITY), describeTrial(trial), ...violations].join("\n"));
  return violations.length === 0;
}

/** Prints the first seed that fails, and why. */
function first(count = 1_000): boolean {
  for (let seed = 1; seed <= count; seed++) {
    const violation = firstViolationOf(seed);
    if (violation === undefined) continue;
    console.log(`seed ${seed}: ${violation}`);
    return false;
  }
  console.log(`none of ${count} seeds fails`);
  return true;
}

function firstViolationOf(seed: number): string | undefined {
  const trial = trialOf(seed);
  return violationsOf(trial, runTrial(trial))[0];
}

async function rules(count = 1_000, ...only: number[]): Promise<boolean> {
  let areNoticed = true;
  for (const [rule, faults] of Map.groupBy(RULE_MUTATIONS, (fault) => fault.rule)) {
    if (only.length > 0 && !only.includes(rule)) continue;
    const verdict = await inCopy(async (cwd) => {
      for (const fault of faults) await mutate(cwd, fault);
      const command = [process.execPath, "test/simulation/region/main.ts", "first", `${count}`];
      const { stdout, stderr } = Bun.spawnSync(command, { cwd });
      return `${stdout}${stderr}`.trim();
    });
    const seed = /^seed (\d+):/.exec(verdict)?.[1];
    const failsAnyway = seed !== undefined && firstViolationOf(Number(seed)) !== undefined;
    areNoticed &&= seed !== undefined && !failsAnyway;
    console.log(
      `without rule ${rule} (${faults[0]!.what}): ${verdict}${failsAnyway ? ", but also with it" : ""}`,
    );
  }
  return areNoticed;
}

function quantiles(values: readonly number[], shares: readonly number[]): string {
  const sorted = values.toSorted((a, b) => a - b);
  return shares.map((share) => sorted[Math.ceil(share * sorted.length) - 1]!.toFixed()).join(", ");
}

const [name = "", ...words] = process.argv.slice(2);
if (name === "replay" && words[0]?.startsWith("seed ")) {
  process.exitCode = replay(readTrial(words[0])) ? 0 : 1;
} else if (name === "hostile") {
  process.exit((await searchHostile(words)) ? 0 : 1);
} else if (Object.hasOwn(COMMANDS, name) && words.every((word) => /^[1-9]\d*$/.test(word))) {
  process.exitCode = (await COMMANDS[name]!(...words.map(Number))) ? 0 : 1;
} else {
  console.error(USAGE);
  process.exitCode = 2;
}

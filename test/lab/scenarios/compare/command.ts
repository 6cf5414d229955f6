// `bun run lab compare`: see docs/develop/compare.md.

import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { whyNoCertificates } from "../../certificates.ts";
import { REPO_ROOT, whyMissing } from "../../tools/nats-server.ts";
import { whyNoWan } from "../../wan/wan.ts";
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
import { planFor, withShiftedFaults } from "./generator.ts";
import { COUNTS, TIMES } from "./measures.ts";
import { namedPlan, PLAN_NAMES } from "./named-plans.ts";
import { type ComparisonPlan, DEPLOYMENTS, describeFaults, describePlan, titleOf } from "./plan.ts";
import { runPlan, ViolationError } from "./run.ts";
import { tradeOffsFor } from "./trade-offs.ts";
import { type Comparison, compareAll, requireEvidence } from "./verdict.ts";

const REPLAYS = 2;

const HELP = `bun run lab compare [options]

Runs random applications and faults with Isthmus and with nats-servers in its place, and reports each
application that is worse off with Isthmus. The exit code is 1 if a run fails, if a message is damaged,
misdelivered or duplicated, or if another difference appears again in every replay and is not a deliberate
trade-off. It needs root.

options
${SEED_HELP}
  --deployment D  ${DEPLOYMENTS.join(", ")} (default tunnels)
  --named NAME  runs a hand-written plan instead of seeds, and prints its figures: ${PLAN_NAMES.join(", ")}
  --replays N   how often a seed with a difference is replayed with shifted faults (default ${REPLAYS})
  --stretch F   multiplies the length of each fault (default 1)
  --control     uses nats-servers in both systems, so that every difference is noise
  --plan        only prints the plans
  --verbose     prints the plan and the table of every run, and keeps its logs
  --out FOLDER  for the logs of runs with a difference or an error (default bench/out/compare)

$ISTHMUS_TEST_EXECUTABLE names the executable to test. Without it, the sources are compiled.`;

const OPTIONS = {
  ...SEED_OPTIONS,
  named: { type: "string", multiple: true },
  replays: { type: "string", default: String(REPLAYS) },
  stretch: { type: "string", default: "1" },
  control: { type: "boolean" },
  plan: { type: "boolean" },
  verbose: { type: "boolean", default: false },
  out: { type: "string", default: join(REPO_ROOT, "bench/out/compare") },
  help: { type: "boolean" },
} as const;

interface Settings {
  /** Runs Isthmus; null with `--control`. */
  readonly command: readonly string[] | null;
  readonly replays: number;
  readonly stretch: number;
  readonly verbose: boolean;
  readonly out: string;
}

/** A comparison in which Isthmus is worse has the names of the trade-offs that explain it. */
type Judged = Comparison & { readonly tradeOffs: readonly string[] };
type Result = "same" | "trade-off" | "not repeatable" | "WORSE" | "WRONG" | "ERROR";

export async function compareCommand(args: string[]): Promise<boolean> {
  const { values, positionals } = parseArgs({ args, options: OPTIONS, allowPositionals: true });
  if (values.help) {
    console.log(HELP);
    return true;
  }
  const seeds = seedsOf(values, positionals);
  const [replays, stretch] = [
    integerOf("replays", values.replays, 0),
    integerOf("stretch", values.stretch, 1),
  ];
  const deployment = deploymentOf(values.deployment ?? "tunnels", DEPLOYMENTS);
  const plans = values.named?.map(namedPlan) ?? seeds.map((seed) => planFor(seed, deployment, stretch));
  if (values.plan) {
    console.log(plans.map(describePlan).join("\n"));
    return true;
  }
  const missing = whyNoWan() ?? whyNoCertificates() ?? whyMissing("2.15");
  if (missing !== undefined) throw new Error(missing);

  const command = values.control ? null : [await executableToTest()];
  const settings = { ...values, replays, stretch, command };
  const results: SeedResult[] = [];
  for (const plan of plans) results.push(await compareSeed(plan, settings));
  console.log(`\n${totalsLine(results)}`);
  return !results.some(({ result }) => ["WORSE", "WRONG", "ERROR"].includes(result));
}

/** Runs a seed, replays it while unexplained differences remain, and prints its summary. */
async function compareSeed(plan: ComparisonPlan, settings: Settings): Promise<SeedResult> {
  const startedAt = performance.now();
  let replays = 0;
  const summarize = (result: Result, details: readonly string[]): SeedResult => {
    const seconds = Math.round((performance.now() - startedAt) / 1_000);
    const faults = plan.faults.map(({ kind, seconds }) => `${kind} ${seconds} s`).join(", ") || "no fault";
    const summary = `${titleOf(plan)} (${plan.deployment}, ${faults}; took ${seconds} s)`;
    console.log([`${summary}: ${result}`, ...new Set(details)].join("; "));
    return { result, replays };
  };
  const keyOf = ({ application, measure }: Comparison): string => `${application.name} ${measure}`;
  try {
    const judged = await runOnce(plan, settings, 0);
    const found = judged.filter(isUnexplained).map(keyOf);
    let repeated = found;
    while (replays < settings.replays && repeated.length > 0) {
      replays++;
      const again = (await runOnce(withShiftedFaults(plan, replays), settings, replays))
        .filter(isUnexplained)
        .map(keyOf);
      repeated = repeated.filter((key) => again.includes(key));
    }
    if (repeated.length > 0) return summarize("WORSE", repeated);
    if (found.length > 0) return summarize("not repeatable", found);
    const tradeOffs = judged.flatMap((each) => each.tradeOffs);
    return summarize(tradeOffs.length > 0 ? "trade-off" : "same", tradeOffs);
  } catch (error) {
    return summarize(error instanceof ViolationError ? "WRONG" : "ERROR", [(error as Error).message]);
  }
}

/** Prints the details and keeps the logs if the run has an unexplained difference or throws. */
async function runOnce(plan: ComparisonPlan, settings: Settings, replay: number): Promise<Judged[]> {
  const report = [replay === 0 ? describePlan(plan) : `${titleOf(plan)}, replay ${replay}:`];
  if (replay > 0) report.push(...describeFaults(plan));
  const log: string[] = [];
  let isNotable = true;
  try {
    const observed = await runPlan(plan, { command: settings.command, log: (text) => log.push(text) });
    const judged = compareAll(plan, observed).map((each) => ({
      ...each,
      tradeOffs: each.isWorse ? tradeOffsFor(each, plan, observed) : [],
    }));
    const sent = observed.control.map(({ length }) => length);
    report.push(
      tableOf(judged, sent),
      `  The test's own timers were up to ${observed.machineDelayMillis} ms late.`,
    );
    requireEvidence(plan, observed);
    isNotable = settings.verbose || plan.name !== undefined || replay > 0 || judged.some(isUnexplained);
    return judged;
  } finally {
    if (isNotable) {
      const file = join(settings.out, `${plan.deployment}-${plan.name ?? plan.seed}-${replay}.log`);
      mkdirSync(settings.out, { recursive: true });
      writeFileSync(file, [...report, ...log].join("\n"));
      report.push(`  Logs: ${file}`, `  Replay: ${replayCommandOf(plan, settings)}`);
      console.log(`\n${report.join("\n")}`);
    }
  }
}

function replayCommandOf(
  { name, seed, deployment }: ComparisonPlan,
  { command, stretch, replays }: Settings,
): string {
  const executable = process.env["ISTHMUS_TEST_EXECUTABLE"];
  const words = [
    executable !== undefined && `ISTHMUS_TEST_EXECUTABLE=${Bun.$.escape(executable)}`,
    "bun run lab compare",
    name === undefined ? `--deployment ${deployment} --seed ${seed}` : `--named ${name}`,
    stretch !== 1 && `--stretch ${stretch}`,
    replays !== REPLAYS && `--replays ${replays}`,
    command === null && "--control",
  ];
  return words.filter(Boolean).join(" ");
}

function isUnexplained({ isWorse, tradeOffs }: Judged): boolean {
  return isWorse && tradeOffs.length === 0;
}

/** A row for each application, and a column for each measure. */
function tableOf(judged: readonly Judged[], sent: readonly number[]): string {
  const cellOf = (each: Judged): string => {
    const isTime = TIMES.some((time) => time === each.measure);
    const figures = [each.control, each.isthmus].map((value) =>
      isTime ? (value / 1_000).toFixed(2) : value,
    );
    return `${figures.join(" / ")}${isUnexplained(each) ? " !" : each.isWorse ? " ~" : ""}`;
  };
  const rows = [
    ["control / Isthmus", "sent", ...COUNTS, ...TIMES.map((time) => `${time} (s)`)],
    ...[...Map.groupBy(judged, ({ application }) => application)].map(([{ name, kind }, cells], index) => [
      `${name} ${kind}`,
      String(sent[index]),
      ...cells.map(cellOf),
    ]),
  ];
  const widths = rows[0]!.map((_, column) => Math.max(...rows.map((row) => row[column]!.length)));
  const lines = rows.map((row) => row.map((cell, column) => cell.padEnd(widths[column]!)).join("  "));
  return [...lines, "! is worse with Isthmus, ~ is a deliberate trade-off."]
    .map((line) => `  ${line.trimEnd()}`)
    .join("\n");
}

// Adds to `bun test` what it lacks: types and lint, the tools for tests with real peers, a process with a
// deadline for each of those files, and the last line `N passed, N failed`. See docs/develop/tests.md.
//
// Usage: bun run test [PART] [FILE or FOLDER…] [--shard=I/N] [--no-skip]. runner/parts.ts lists the parts.
// With --no-skip, a skipped test fails unless its reason is in ALLOWED_SKIPS of lab/skip.ts.
// `bun run check [--repeat]` is the part "check". With the flag, the changed files run ten times.

import { join } from "node:path";
import { parseArgs } from "node:util";
import { compileExecutable } from "../packaging/executable.ts";
import { LANES, SIDE_LANE } from "./lab/ports.ts";
import { TEST_SEED } from "./lab/seed.ts";
import { REPO_ROOT, whyMissing } from "./lab/tools/nats-server.ts";
import { changesIn } from "./runner/changes.ts";
import { runGroup, scratchFolder } from "./runner/group.ts";
import { type Job, type JobResult, runJob } from "./runner/job.ts";
import { jobsOf, type Plan, planOf, type Round } from "./runner/parts.ts";
import { resultLine, summaryLines, totalsOf } from "./runner/summary.ts";

/** A job that takes longer hangs. The timeout of a test cannot end an endless loop. */
const JOB_MILLIS = 30 * 60_000;
/** How often `--repeat` runs the changed files. */
const REPEATED_RUNS = 10;

async function main(
  plan: Plan,
  rounds: readonly Round[],
  executable: string,
  maySkip: boolean,
): Promise<number> {
  const { part, checks, notes } = plan;
  const jobCount = checks.length + rounds.flatMap(jobsOf).length;
  const results: JobResult[] = [];
  // Tests start Isthmus about a thousand times in a full run, which is quicker from an executable.
  const compiles = jobsOf(plan).length > plan.unit.length;
  const shared = compiles && { ISTHMUS_TEST_EXECUTABLE: executable };
  console.log([`TEST_SEED=${TEST_SEED}`, ...notes].join("\n"));

  /** Each lane takes the next job when its last one has ended. */
  const inLanes = async (lanes: readonly number[], jobs: readonly Job[], seed = TEST_SEED): Promise<void> => {
    const queue = jobs.values();
    const work = async (lane: number): Promise<void> => {
      const env = { ...shared, ISTHMUS_TEST_LANE: String(lane) };
      for (const job of queue) {
        const seeded = { ...job, env: { ...job.env, TEST_SEED: String(seed) } };
        const result = await runJob(seeded, { env, maySkip, timeoutMillis: JOB_MILLIS });
        if (result.failures.length > 0 && result.output) console.log(`\n── ${job.title}\n${result.output}`);
        results.push(result);
        console.log(`[${results.length}/${jobCount}] ${resultLine(result)}`);
      }
    };
    await Promise.all(lanes.map(work));
  };

  // The builds end before the tests begin, so that they do not starve the tests that run in real time.
  // If a build fails, the tests that need it fail or are skipped, and are counted.
  await Promise.all([
    inLanes(LANES, checks),
    part.tools &&
      runGroup([process.execPath, "test/lab/tools/fetch.ts", ...part.tools], { output: "inherit" }),
    compiles && compileExecutable({ outfile: executable }).catch(console.error),
  ]);
  for (const [index, { unit, real, heavy, waiting }] of rounds.entries()) {
    // A test can also be unreliable because of its random input.
    const seed = TEST_SEED ^ index;
    await Promise.all([inLanes([1], [...unit, ...heavy], seed), inLanes([SIDE_LANE], waiting, seed)]);
    await inLanes(LANES, real, seed);
  }

  if (notes.length > 0) console.log(`\n${notes.join("\n")}`);
  console.log(summaryLines(results, TEST_SEED, plan.command).join("\n"));
  return totalsOf(results).failed > 0 ? 1 : 0;
}

const { values, positionals } = parseArgs({
  options: { "no-skip": { type: "boolean" }, repeat: { type: "boolean" }, shard: { type: "string" } },
  allowPositionals: true,
});
const isCheck = positionals[0] === "check";
if (values.repeat && !isCheck) throw new Error("usage: bun run check --repeat");
// Without a nats-server, `check` would skip the comparison of meaning and still pass.
const missing = isCheck ? whyMissing("2.15") : undefined;
if (missing !== undefined) {
  console.error(`Cannot check, because ${missing}`);
  process.exit(1);
}
const plan = planOf(positionals, values.shard, isCheck ? changesIn(REPO_ROOT) : undefined);
const rounds = [plan, ...Array<Round>(values.repeat ? REPEATED_RUNS - 1 : 0).fill(plan.changed)];
const scratch = scratchFolder("isthmus-tests-");
process.exit(await main(plan, rounds, join(scratch.path, "isthmus"), !values["no-skip"]));

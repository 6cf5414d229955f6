// Adds to `bun test` what it lacks: types and lint, the tools for tests with real peers, a process with a
// deadline for each of those files, and the last line `N passed, N failed`. See docs/develop/tests.md.
//
// Usage: bun run test [PART] [FILE or FOLDER…] [--shard=I/N] [--no-skip]. runner/parts.ts lists the parts.
// With --no-skip, a skipped test fails unless its reason is in ALLOWED_SKIPS of lab/skip.ts.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { compileExecutable } from "../packaging/executable.ts";
import { LANES } from "./lab/ports.ts";
import { TEST_SEED } from "./lab/seed.ts";
import { type Job, type JobResult, runJob } from "./runner/job.ts";
import { CORES, type Plan, planOf } from "./runner/parts.ts";
import { resultLine, summaryLines, totalsOf } from "./runner/summary.ts";

/** A job that takes longer hangs. The timeout of a test cannot end an endless loop. */
const JOB_MILLIS = 30 * 60_000;

async function main(plan: Plan, executable: string, maySkip: boolean): Promise<number> {
  const { part, checks, unit, real, alone } = plan;
  const jobCount = checks.length + unit.length + real.length + alone.length;
  const results: JobResult[] = [];
  // Tests start Isthmus about a thousand times in a full run, which is quicker from an executable.
  const compiles = real.length + alone.length > 0;
  const shared = { TEST_SEED: String(TEST_SEED), ...(compiles && { ISTHMUS_TEST_EXECUTABLE: executable }) };
  console.log(`TEST_SEED=${TEST_SEED}`);

  /** Each lane takes the next job when its last one has ended. */
  const inLanes = async (lanes: number, jobs: readonly Job[]): Promise<void> => {
    const queue = jobs.values();
    const work = async (lane: number): Promise<void> => {
      const env = { ...shared, ISTHMUS_TEST_LANE: String(lane) };
      for (const job of queue) {
        const result = await runJob(job, { env, maySkip, timeoutMillis: JOB_MILLIS });
        if (result.failures.length > 0 && result.output) console.log(`\n── ${job.title}\n${result.output}`);
        results.push(result);
        console.log(`[${results.length}/${jobCount}] ${resultLine(result)}`);
      }
    };
    await Promise.all(Array.from({ length: lanes }, (_, lane) => work(lane + 1)));
  };

  // The builds end before the tests begin, so that they do not starve the tests that run in real time.
  // If a build fails, the tests that need it fail or are skipped, and are counted.
  await Promise.all([
    inLanes(CORES, checks),
    part.tools && fetchTools(part.tools),
    compiles && compileExecutable({ outfile: executable }).catch(console.error),
  ]);
  await inLanes(1, unit);
  await inLanes(LANES, real);
  await inLanes(1, alone);

  if (part.note !== undefined) console.log(`\n${part.note}`);
  console.log(summaryLines(results, TEST_SEED, plan.command).join("\n"));
  return totalsOf(results).failed > 0 ? 1 : 0;
}

async function fetchTools(tools: readonly string[]): Promise<void> {
  const command = [process.execPath, "test/lab/tools/fetch.ts", ...tools];
  await Bun.spawn(command, { stdout: "inherit", stderr: "inherit" }).exited;
}

const { values, positionals } = parseArgs({
  options: { "no-skip": { type: "boolean" }, shard: { type: "string" } },
  allowPositionals: true,
});
const plan = planOf(positionals, values.shard);
const scratch = mkdtempSync(join(tmpdir(), "isthmus-tests-"));
process.on("exit", () => rmSync(scratch, { recursive: true }));
process.on("SIGINT", () => process.exit(130));
process.on("SIGTERM", () => process.exit(143));
process.exit(await main(plan, join(scratch, "isthmus"), !values["no-skip"]));

// Runs the tests in several processes, and ends with the line `N passed, N failed`. docs/develop/tests.md.
//   unit    types, lint and all tests without real peers; downloads nothing
//   quick   the same, and a few tests with a nats-server and with a browser; the default
//   full    all tests with real peers, with one smoke test for each old nats-server
//   all     unit and full
//   old     all suites with old nats-servers
//   sim     the simulation with 50 new seeds
//   kubernetes  the charts on a real node
//   systemd the packages under a real systemd
//   FILE…   these files, as they run in the other parts; after the name of a part, as they run in that one
// With --no-skip, a skipped test fails unless its reason is in ALLOWED_SKIPS of lab/skip.ts.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { TEST_SEED } from "./lab/seed.ts";
import { compileForTests } from "./runner/executable.ts";
import { type Job, type JobResult, runJob } from "./runner/job.ts";
import { type Part, partOf } from "./runner/parts.ts";
import { resultLine, summaryLines, totalsOf } from "./runner/summary.ts";

/** The number of jobs that run at once, on two cores. A unit job keeps a core busy. A job with real peers
 *  uses two thirds of one on average, and needs a free core when one of their timers fires. */
const LANES = 2;

/** These run alone, because they load both cores or boot machines. */
const ALONE = [
  "test/interop/dashboard/estate-size.test.ts",
  "test/interop/attacks/exhaustion.test.ts",
  "test/interop/examples/demo.test.ts",
  "test/interop/scenarios/soak.test.ts",
  "test/interop/tunnel/unauthenticated.test.ts",
  "test/kubernetes/",
  "test/systemd/",
];

/** A job that takes longer hangs. The timeout of a test cannot end an endless loop. */
const JOB_MILLIS = 30 * 60_000;

async function main(part: Part, executable: string, maySkip: boolean): Promise<number> {
  const { unit, real, tools } = part;
  console.log(`TEST_SEED=${TEST_SEED}`);
  const results: JobResult[] = [];
  const run = async (job: Job, lane: number): Promise<void> => {
    const env = {
      TEST_SEED: String(TEST_SEED),
      ISTHMUS_TEST_LANE: `${lane}/${LANES}`,
      ...(real.includes(job) ? { ISTHMUS_TEST_EXECUTABLE: executable } : {}),
    };
    const result = await runJob(job, { env, maySkip, timeoutMillis: JOB_MILLIS });
    if (result.failures.length > 0) console.log(`\n── ${job.title}\n${result.output}`);
    results.push(result);
    console.log(`[${results.length}/${unit.length + real.length}] ${resultLine(result)}`);
  };
  const preparations = real.length === 0 ? [] : [fetchTools(tools), compileForTests(executable)];
  await Promise.all([inLanes(LANES, unit, run), ...preparations]);
  const { alone = [], together = [] } = Object.groupBy(real, ({ title }) =>
    ALONE.some((path) => title.startsWith(path)) ? "alone" : "together",
  );
  await inLanes(LANES, together, run);
  await inLanes(1, alone, run);

  console.log(summaryLines(results, TEST_SEED).join("\n"));
  return totalsOf(results).failed > 0 ? 1 : 0;
}

/** Each lane takes the next job when its last one has ended. */
async function inLanes(
  lanes: number,
  jobs: readonly Job[],
  run: (job: Job, lane: number) => Promise<void>,
): Promise<void> {
  const queue = jobs.values();
  const work = async (lane: number): Promise<void> => {
    for (const job of queue) await run(job, lane);
  };
  await Promise.all(Array.from({ length: lanes }, (_, lane) => work(lane)));
}

async function fetchTools(tools: readonly string[]): Promise<void> {
  const command = [process.execPath, "test/lab/tools/fetch.ts", ...tools];
  await Bun.spawn(command, { stdout: "inherit", stderr: "inherit" }).exited;
}

const { values, positionals } = parseArgs({
  options: { "no-skip": { type: "boolean" } },
  allowPositionals: true,
});
const part = partOf(positionals);
const scratch = mkdtempSync(join(tmpdir(), "isthmus-tests-"));
process.on("exit", () => rmSync(scratch, { recursive: true }));
process.on("SIGINT", () => process.exit(130));
process.on("SIGTERM", () => process.exit(143));
process.exit(await main(part, join(scratch, "isthmus"), !values["no-skip"]));

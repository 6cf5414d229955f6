// Runs the tests in several processes, and ends with the line `N passed, N failed`. docs/develop/tests.md.
//   unit    types, lint and all tests without real peers; downloads nothing
//   quick   the same, and a few tests with a nats-server and with a browser; the default
//   full    all tests with real peers, with one smoke test for each old nats-server
//   all     unit and full
//   old     all suites with old nats-servers
//   sim     the simulation with 50 new seeds
//   kubernetes  the chart against a real API server
//   systemd the packages under a real systemd
//   FILE…   these files, as they run in the other parts

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { CACHE_DIR } from "./lab/tools/nats-server.ts";
import { compileForTests } from "./runner/executable.ts";
import { type Job, type JobResult, runJob } from "./runner/job.ts";
import { type Part, partOf } from "./runner/parts.ts";
import { afterSecondRun } from "./runner/second-run.ts";
import { resultLine, summaryLines } from "./runner/summary.ts";

/** Jobs that run at once, on two cores. A unit job keeps a core busy. A job with real peers waits for their
 *  timers most of the time, and needs a free core when they fire. */
const UNIT_LANES = 2;
const REAL_LANES = 4;

/** These load both cores and compare round trips meanwhile, so no other job runs beside them. */
const ALONE = ["test/interop/attacks/exhaustion.test.ts"];

/** Up to this many failed files run again, alone. More failures are no matter of timing. */
const AGAIN_MAX = 5;
const PASSED_ALONE_FILE = join(CACHE_DIR, "passed-only-alone.json");

async function main({ unit, real, tools }: Part, executable: string): Promise<number> {
  const results: JobResult[] = [];
  const run = (job: Job, lane: number): Promise<JobResult> =>
    runJob(job, {
      ISTHMUS_TEST_LANE: `${lane}/${REAL_LANES}`,
      ...(real.includes(job) ? { ISTHMUS_TEST_EXECUTABLE: executable } : {}),
    });
  const runAndPrint = async (job: Job, lane: number): Promise<void> => {
    const result = await run(job, lane);
    results.push(result);
    console.log(`[${results.length}/${unit.length + real.length}] ${resultLine(result)}`);
  };
  const preparations = real.length === 0 ? [] : [fetchTools(tools), compileForTests(executable)];
  await Promise.all([inLanes(UNIT_LANES, unit, runAndPrint), ...preparations]);
  const { alone = [], together = [] } = Object.groupBy(real, ({ title }) =>
    ALONE.includes(title) ? "alone" : "together",
  );
  await inLanes(REAL_LANES, together, runAndPrint);
  await inLanes(1, alone, runAndPrint);

  const failures = results.filter(({ job, failed }) => job.isTest && failed > 0);
  for (const first of failures.length > AGAIN_MAX ? [] : failures) {
    const second = await run(first.job, 0);
    console.log(`[again, alone] ${resultLine(second)}`);
    results[results.indexOf(first)] = afterSecondRun(first, second, PASSED_ALONE_FILE);
  }
  console.log(summaryLines(results, PASSED_ALONE_FILE).join("\n"));
  return results.some(({ failed }) => failed > 0) ? 1 : 0;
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

const part = partOf(process.argv.slice(2));
const scratch = mkdtempSync(join(tmpdir(), "isthmus-tests-"));
process.on("exit", () => rmSync(scratch, { recursive: true }));
process.on("SIGINT", () => process.exit(130));
process.on("SIGTERM", () => process.exit(143));
process.exit(await main(part, join(scratch, "isthmus")));

// What a test run prints: a line for each job, and a summary.

import type { Failure, JobResult } from "./job.ts";
import { replaysIn } from "./replays.ts";

/** Of each error. The whole output of a failed job is printed when the job ends. */
const ERROR_LINES = 8;
const ERROR_COLUMNS = 300;

export function resultLine({ job, passed, failures, skipped, seconds, cpuSeconds }: JobResult): string {
  const counts = [
    ...(job.kind === "check" ? [] : [`${passed} passed`]),
    ...(skipped.length > 0 ? [`${skipped.length} skipped`] : []),
    ...(failures.length > 0 ? [`${failures.length} FAILED`] : []),
  ];
  return `${job.title}: ${counts.join(", ") || "ok"} (${seconds.toFixed(0)} s, CPU ${cpuSeconds.toFixed(0)} s)`;
}

/** A run in which no test has passed or failed counts as one failure. */
export function totalsOf(results: readonly JobResult[]): { passed: number; failed: number } {
  const passed = results.reduce((total, result) => total + result.passed, 0);
  const failed = results.flatMap(({ failures }) => failures).length;
  return { passed, failed: passed + failed === 0 ? 1 : failed };
}

/** The replays, the skipped tests, the failures, and last `N passed, N failed`. `command` runs the part
 *  again. */
export function summaryLines(results: readonly JobResult[], seed: number, command: string): string[] {
  const { passed, failed } = totalsOf(results);
  const cpuSeconds = results.reduce((total, result) => total + result.cpuSeconds, 0);
  const skipped = Map.groupBy(
    results.flatMap((result) => result.skipped),
    (why) => why,
  );
  const replayed = results.flatMap(({ output }) => replaysIn(output));
  const replays = replayed.reduce((total, { count }) => total + count, 0);
  const failures = results.flatMap(({ job, failures }) =>
    failures.map((one) => ({ job, ...(job.title.startsWith("test/") && { file: job.title }), ...one })),
  );
  return [
    "",
    `The run with seed ${seed} took ${process.uptime().toFixed(0)} s, CPU ${cpuSeconds.toFixed(0)} s.`,
    `Replays of a difference that timing can explain: ${replays}`,
    ...replayed.map(({ count, report }) => `REPLAYED ${count}: ${report}`),
    ...[...skipped].map(([why, all]) => `SKIPPED ${all.length}: ${why}`),
    ...[...Map.groupBy(failures, ({ file }) => file ?? "")].flatMap(([file, all]) => [
      `FAILED ${file}`,
      ...all.flatMap(failureLines),
      `  To reproduce: TEST_SEED=${all[0]!.job.env["TEST_SEED"] ?? seed} ${command} ${file}`,
    ]),
    ...(passed === 0 ? ["No test has passed."] : []),
    `${passed} passed, ${failed} failed`,
  ];
}

function failureLines({ title, error }: Failure): string[] {
  const lines = error.split("\n").filter((line) => line.trim() !== "");
  return [
    `  (fail) ${title}`,
    ...lines.slice(0, ERROR_LINES).map((line) => `    ${line.slice(0, ERROR_COLUMNS)}`),
  ];
}

// What a test run prints: a line for each job, and a summary.

import type { JobResult } from "./job.ts";
import { readPassedAlone } from "./second-run.ts";

const SLOWEST_COUNT = 10;

export function resultLine({ job, passed, failed, seconds, cpuSeconds }: JobResult): string {
  const counts = failed > 0 ? `${passed} passed, ${failed} FAILED` : passed > 0 ? `${passed} passed` : "ok";
  return `${job.title}: ${counts} (${seconds.toFixed(0)} s, CPU ${cpuSeconds.toFixed(0)} s)`;
}

/** The last line is `N passed, N failed`. */
export function summaryLines(results: readonly JobResult[], passedAloneFile: string): string[] {
  const sum = (key: "passed" | "failed" | "cpuSeconds"): string =>
    results.reduce((total, result) => total + result[key], 0).toFixed(0);
  const column = (seconds: number): string => `${seconds.toFixed(0).padStart(4)} s`;
  const slowest = results.toSorted((a, b) => b.seconds - a.seconds).slice(0, SLOWEST_COUNT);
  return [
    "",
    `The run took ${process.uptime().toFixed(0)} s, CPU ${sum("cpuSeconds")} s. The slowest:`,
    ...slowest.map(
      ({ job, seconds, cpuSeconds }) => `${column(seconds)}, CPU${column(cpuSeconds)}  ${job.title}`,
    ),
    "",
    ...Object.entries(readPassedAlone(passedAloneFile)).map(
      ([title, days]) => `Passed only alone in this clone: ${title}, ${days.length} × (${days.join(", ")})`,
    ),
    ...results.flatMap(({ notes }) => notes),
    `${sum("passed")} passed, ${sum("failed")} failed`,
  ];
}

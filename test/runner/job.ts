// One process of a test run, and its result.

import { closeSync, existsSync, openSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { ALLOWED_SKIPS, reasonIn } from "../lab/skip.ts";
import { runGroup, scratchFolder } from "./group.ts";
import { type TestCase, testCasesIn } from "./report.ts";

type Environment = Readonly<Record<string, string>>;

export interface Job {
  readonly title: string;
  readonly command: readonly string[];
  readonly env: Environment;
  readonly cwd?: string;
  /** "check": types or lint. "unit": `bun test` with many files, which prints its own progress. "file":
   *  `bun test` with one file. "selection": the same with a pattern for titles, which may leave out all
   *  of its tests. */
  readonly kind: "check" | "unit" | "file" | "selection";
}

export interface JobOptions {
  readonly env: Environment;
  /** If false, a skipped test fails unless its reason is in ALLOWED_SKIPS. */
  readonly maySkip: boolean;
  /** The process and its servers are killed after this time. */
  readonly timeoutMillis: number;
}

export interface Failure {
  readonly title: string;
  readonly error: string;
  /** The test file, unless the job has failed as a whole. */
  readonly file?: string;
}

export interface JobResult {
  readonly job: Job;
  readonly passed: number;
  readonly failures: readonly Failure[];
  /** The reason of each skipped test. */
  readonly skipped: readonly string[];
  readonly output: string;
  readonly seconds: number;
  /** Processor time of the process and of the servers that it started. */
  readonly cpuSeconds: number;
}

export async function runJob(job: Job, options: JobOptions): Promise<JobResult> {
  const { env, maySkip, timeoutMillis } = options;
  const from = performance.now();
  await using dir = scratchFolder("isthmus-job-");
  const [outputFile, reportFile] = [join(dir.path, "output"), join(dir.path, "report.xml")];
  const reporter = job.kind === "check" ? [] : ["--reporter=junit", `--reporter-outfile=${reportFile}`];
  // A file, because a server that outlives a crashed job would keep a pipe open.
  const descriptor = openSync(outputFile, "a");
  const child = await runGroup([...job.command, ...reporter], {
    cwd: job.cwd,
    env: { ...process.env, ...env, ...job.env },
    output: job.kind === "unit" ? "inherit" : descriptor,
    timeoutMillis,
  });
  closeSync(descriptor);
  const output = readFileSync(outputFile, "utf8");
  const cases = existsSync(reportFile) ? testCasesIn(readFileSync(reportFile, "utf8")) : [];

  const millis = performance.now() - from;
  const counts = countsOf(job, cases, maySkip);
  const fail = (error: string) => counts.failures.push({ title: job.title, error });
  if (millis >= timeoutMillis) fail(`timed out after ${timeoutMillis / 1e3} s`);
  else if (child.signalCode !== null) fail(`ended by ${child.signalCode}`);
  else if (child.exitCode !== 0 && !cases.some(({ outcome }) => outcome === "failed"))
    fail(`ended with exit code ${child.exitCode}`);
  else if (job.kind !== "check" && cases.length === 0) fail("has no test, or ended before its last one");
  const cpuSeconds = Number(child.resourceUsage()?.cpuTime.total ?? 0) / 1e6;
  return { job, ...counts, output, seconds: millis / 1e3, cpuSeconds };
}

function countsOf(job: Job, cases: readonly TestCase[], maySkip: boolean) {
  const { passed = [], failed = [], skipped = [] } = Object.groupBy(cases, ({ outcome }) => outcome);
  const failures: Failure[] = failed.map(({ title, error, file }) => ({ title, error, file }));
  // The report also lists as skipped what a pattern has left out.
  const reasons = skipped.flatMap(
    ({ title }) => reasonIn(title) ?? (job.kind === "selection" ? [] : `no reason is given for "${title}"`),
  );
  const allowed: readonly string[] = Object.values(ALLOWED_SKIPS);
  const isForbidden = (why: string): boolean => !maySkip && !allowed.includes(why);
  for (const why of new Set(reasons.filter(isForbidden)))
    failures.push({ title: `${job.title} may not skip tests`, error: why });
  return { passed: passed.length, failures, skipped: reasons.filter((why) => !isForbidden(why)) };
}

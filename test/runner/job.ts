// One process of a test run, and its result.

type Environment = Readonly<Record<string, string>>;

export interface Job {
  readonly title: string;
  readonly command: readonly string[];
  readonly env: Environment;
  /** False for types and lint. */
  readonly isTest: boolean;
}

export interface JobResult {
  readonly job: Job;
  readonly passed: number;
  readonly failed: number;
  /** Failures and skipped suites, which the summary repeats. */
  readonly notes: readonly string[];
  readonly seconds: number;
  /** Processor time of the process and of the servers that it started. */
  readonly cpuSeconds: number;
}

/** Prints the output of the process only if it fails. */
export async function runJob(job: Job, env: Environment): Promise<JobResult> {
  const from = performance.now();
  const child = Bun.spawn([...job.command], {
    stdout: "pipe",
    stderr: "pipe",
    env: { ...process.env, ...env, ...job.env },
  });
  const [out, err, code] = await Promise.all([
    new Response(child.stdout).text(),
    new Response(child.stderr).text(),
    child.exited,
  ]);
  const count = (what: string): number => Number(new RegExp(`^ *(\\d+) ${what}$`, "m").exec(err)?.[1] ?? 0);
  const result = {
    job,
    passed: count("pass"),
    failed: count("fail"),
    notes: [...new Set(err.split("\n").filter((line) => /^(?:\(fail\)|SKIPPED) /.test(line)))],
    seconds: (performance.now() - from) / 1e3,
    cpuSeconds: Number(child.resourceUsage()?.cpuTime.total ?? 0) / 1e6,
  };
  if (code === 0 && result.failed === 0) return result;
  console.log(`\n── ${job.title}\n${out}${err}`);
  if (result.failed > 0 && result.notes.some((note) => note.startsWith("(fail)"))) return result;
  // Types, lint, and a test process that failed outside of a test count as one failure.
  const notes = [...result.notes, `(fail) ${job.title} ended with ${code}`];
  return { ...result, failed: Math.max(1, result.failed), notes };
}

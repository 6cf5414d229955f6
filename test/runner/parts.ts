// The jobs of each part of the tests, in the order in which they start.

import { existsSync } from "node:fs";
import { join } from "node:path";
import { Glob } from "bun";
import { OLD_MARK } from "../lab/tools/nats-server.ts";
import type { Job } from "./job.ts";

export interface Part {
  /** Jobs that only compute. */
  readonly unit: readonly Job[];
  /** Jobs that may use real processes or real time. */
  readonly real: readonly Job[];
  /** Arguments of lab/tools/fetch.ts; none fetches all tools. */
  readonly tools: readonly string[];
}

/** Default timeout of a test. Some take seconds of processor time, and a busy machine takes longer for it. */
const TEST_MILLIS = 60_000;

/** Each file of these folders is a job. Each other folder is one job: its files share JIT code. */
const REAL = /^test\/(?:interop|cli|net|packaging|dashboard)\//;

/** These folders take minutes and need root, so they run only as a part of their own. */
const BY_NAME = /^test\/(?:kubernetes|systemd)\//;

/** These only compute, so a timeout would only measure the machine. Their timeouts are 0, which is none. */
export const TIMELESS = /^test\/(?:simulation|routing|sessions|protocol|server|sending|wan|sidecar)\//;

/** These start first, because a long job at the end would run alone. From the lines of a run. Files that
 *  mostly wait stand between those that compute. */
const SLOWEST = [
  "test/simulation/",
  "test/routing/",
  "test/appliance/",
  "test/monitoring/",
  "test/config/",
  "test/sessions/",
  "test/tunnel/",
  "test/wan/",
  "test/interop/tunnel/host.test.ts",
  "test/interop/tunnel/failover.test.ts",
  "test/interop/tunnel/same-outcomes.test.ts",
  "test/interop/reload/password-change.test.ts",
  "test/interop/scenarios/bench.test.ts",
  "test/interop/link/tcp.test.ts",
  "test/interop/failover/readiness.test.ts",
  "test/interop/attacks/differential/differential.test.ts",
  "test/interop/dashboard/page.test.ts",
  "test/interop/tunnel/admission.test.ts",
  "test/interop/failover/reload-faults.test.ts",
  "test/interop/delivery/delivery.test.ts",
  "test/interop/link/slow.test.ts",
  "test/interop/scenarios/failures.test.ts",
  "test/packaging/release.test.ts",
  "test/interop/failover/reload.test.ts",
  "test/interop/scenarios/status.test.ts",
  "test/interop/sidecar/imports.test.ts",
  "test/interop/failover/mistakes.test.ts",
  "test/interop/monitoring/silent-faults.test.ts",
  "test/interop/tunnel/failover-jetstream.test.ts",
  "test/interop/dashboard/live.test.ts",
  "test/interop/tunnel/delivery.test.ts",
  "test/packaging/pages.test.ts",
  "test/interop/tunnel/full-link.test.ts",
  "test/interop/network/lost-packets.test.ts",
  "test/interop/tunnel/same-operator.test.ts",
  "test/interop/tunnel/estate-layouts.test.ts",
  "test/interop/monitoring/system-events.test.ts",
  "test/interop/tunnel/same-passwords.test.ts",
  "test/interop/failover/busy.test.ts",
  "test/interop/link/backpressure.test.ts",
  "test/interop/monitoring/status.test.ts",
  "test/interop/failover/facing.test.ts",
  "test/interop/tunnel/known-fields.test.ts",
];

/** Tests are too short for the JIT's last optimizer to pay: without it they take a third less processor
 *  time. The servers that they start keep it, see lab/process.ts. */
const JIT = { BUN_JSC_useFTLJIT: "0" };

/** Most servers of tests live for seconds, and would spend a quarter of their processor time on optimizing
 *  code that hardly runs again. With ten times the default thresholds, only hot code is optimized. */
const REAL_JIT = {
  ...JIT,
  BUN_JSC_thresholdForOptimizeAfterWarmUp: "10000",
  BUN_JSC_thresholdForOptimizeAfterLongWarmUp: "10000",
};

const UNIT_JIT = {
  ...JIT,
  // Each server has a WebAssembly memory. With thousands of servers in one process, the runtime would run a
  // full garbage collection for each, to reserve address space that tests don't need: ten times slower.
  BUN_JSC_useWasmFastMemory: "0",
};

const CHECKS = ["tsc --noEmit", "tsc --noEmit -p src/dashboard", "biome check --error-on-warnings ."];

const PARTS: Readonly<Record<string, () => Part>> = {
  unit: () => ({ unit: unitJobs(), real: [], tools: [] }),
  quick: () => ({
    unit: unitJobs(),
    real: [
      selectionJob("test/interop/delivery/delivery.test.ts", "^(gateway|leaf node):"),
      testJob("test/interop/dashboard/live.test.ts"),
    ],
    tools: ["2.15"],
  }),
  full: () => ({ unit: [], real: realJobs(), tools: [] }),
  all: () => ({ unit: unitJobs(), real: realJobs(), tools: [] }),
  old: () => ({ unit: [], real: filesIn("test/interop").map(oldJob), tools: [] }),
  kubernetes: () => ({
    unit: [],
    real: filesIn("test/kubernetes").map((file) => ({
      ...inOwnNetwork(testJob(file)),
      words: `kubernetes ${file}`,
    })),
    tools: ["2.15", "helm", "kubernetes"],
  }),
  systemd: () => ({
    unit: [],
    real: filesIn("test/systemd").map((file) => ({ ...testJob(file), words: `systemd ${file}` })),
    tools: ["2.15", "2.10", "nats", "mmdebstrap"],
  }),
  sim: () => ({
    unit: [{ ...withEnv(testJob("test/simulation/"), { SIM_SEEDS: "50" }), words: "sim" }],
    real: [],
    tools: [],
  }),
};

/** `words`: the name of a part, paths of test files and folders, or a name and the titles of some of its
 *  jobs. Throws the usage for anything else. */
export function partOf(words: readonly string[]): Part {
  const [name = "quick", ...titles] = words;
  const named = PARTS[name]?.();
  const files = named === undefined ? words : titles;
  if (!files.every((path) => path.startsWith("test/") && existsSync(path)))
    throw new Error(`usage: bun run test [${Object.keys(PARTS).join(" | ")}] [test/FILE…]`);
  if (named !== undefined) {
    const isChosen = ({ title }: Job): boolean => titles.length === 0 || titles.includes(title);
    const { unit, real, tools } = named;
    const chosen = (jobs: readonly Job[]): Job[] => jobs.filter(isChosen);
    return { unit: chosen(unit), real: chosen(real), tools };
  }
  const paths = words.flatMap((path) =>
    path.endsWith(".ts") || !REAL.test(join(path, "/")) ? path : filesIn(path),
  );
  const jobs = (isReal: boolean) =>
    paths.filter((path) => REAL.test(path) === isReal).map((path) => testJob(path));
  return { unit: jobs(false), real: jobs(true), tools: [] };
}

function unitJobs(): Job[] {
  const folders = new Set(filesIn("test").map((file) => `test/${file.split("/")[1]}/`));
  const tests = slowestFirst([...folders].filter((folder) => !REAL.test(folder) && !BY_NAME.test(folder)));
  return [...CHECKS.map(checkJob), ...tests];
}

function realJobs(): Job[] {
  return slowestFirst(filesIn("test").filter((file) => REAL.test(file)));
}

function slowestFirst(paths: readonly string[]): Job[] {
  const ordered = new Set([...SLOWEST.filter((path) => paths.includes(path)), ...paths]);
  return [...ordered].map((path) => testJob(path));
}

/** Largest first, as a guess at their time. */
function filesIn(folder: string): string[] {
  const files = [...new Glob(join(folder, "**/*.test.ts")).scanSync()];
  return files.sort((a, b) => Bun.file(b).size - Bun.file(a).size);
}

function checkJob(line: string): Job {
  const command = [process.execPath, "run", ...line.split(" ")];
  return { title: line, command, env: {}, kind: "check", words: "unit" };
}

function testJob(path: string, ...flags: string[]): Job {
  const timeout = `--timeout=${TIMELESS.test(path) ? 0 : TEST_MILLIS}`;
  const command = [process.execPath, "test", "--only-failures", timeout, ...flags, path];
  const env = REAL.test(path) ? REAL_JIT : UNIT_JIT;
  return { title: path, command, env, kind: "tests", words: path };
}

function selectionJob(file: string, pattern: string, ...flags: string[]): Job {
  return { ...testJob(file, `--test-name-pattern=${pattern}`, ...flags), kind: "selection" };
}

function oldJob(file: string): Job {
  const job = selectionJob(file, OLD_MARK, "--pass-with-no-tests");
  return { ...withEnv(job, { ISTHMUS_TEST_OLD: "1" }), words: `old ${file}` };
}

/** Where no network namespace can be made, the job lacks the variable, and skips its tests. */
function inOwnNetwork(job: Job): Job {
  const unshare = ["unshare", "--net"];
  if (Bun.which("unshare") === null || !Bun.spawnSync([...unshare, "ip", "link"]).success) return job;
  return withEnv({ ...job, command: [...unshare, ...job.command] }, { ISTHMUS_TEST_OWN_NETWORK: "1" });
}

function withEnv(job: Job, env: Job["env"]): Job {
  return { ...job, env: { ...job.env, ...env } };
}

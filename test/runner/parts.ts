// The parts of the test suite, and the jobs that run them.

import { existsSync } from "node:fs";
import { join } from "node:path";
import { Glob } from "bun";
import bunfig from "../../bunfig.toml";
import { OLD_MARK } from "../lab/tools/nats-server.ts";
import type { Changes } from "./changes.ts";
import { REAL_JIT, UNIT_JIT } from "./jit.ts";
import type { Job } from "./job.ts";

interface Part {
  readonly includes: (file: string) => boolean;
  /** Whether it checks types and lint. */
  readonly hasChecks?: boolean;
  /** The arguments of lab/tools/fetch.ts, which fetches everything for an empty list. Without this field,
   *  nothing is downloaded. */
  readonly tools?: readonly string[];
  /** Selects tests by their titles, in the files with real peers. */
  readonly pattern?: string;
  readonly env?: Job["env"];
  readonly note?: string;
}

/** The jobs that run some test files once. */
export interface Round {
  /** At most one job, in which Bun runs the files without real peers in parallel. */
  readonly unit: readonly Job[];
  /** One job for each file with real peers, so that a crash or an endless loop affects no other file. */
  readonly real: readonly Job[];
  /** The same for files that load both cores. */
  readonly heavy: readonly Job[];
  /** The same for files that mostly wait, which run one by one beside `unit` and `heavy`. */
  readonly waiting: readonly Job[];
}

export function jobsOf({ unit, real, heavy, waiting }: Round): Job[] {
  return [...unit, ...real, ...heavy, ...waiting];
}

export interface Plan extends Round {
  readonly part: Part;
  /** Followed by a file, this command runs the file again in the same way. */
  readonly command: string;
  readonly checks: readonly Job[];
  /** Runs only the changed files, for `--repeat`. */
  readonly changed: Round;
  /** Printed at the start, and again before the summary. */
  readonly notes: readonly string[];
}

/** The number of processes for work that never waits. */
const CORES = 2;

/** Plain `bun test` leaves these out. */
const needsPeers = matching(...bunfig.test.pathIgnorePatterns);

/** These take minutes and need root, so they run only on request. */
const bootsMachines = matching("test/{kubernetes,systemd}/**");

const loadsBothCores = matching(
  "test/interop/attacks/exhaustion.test.ts",
  "test/interop/dashboard/super-cluster-size.test.ts",
  "test/interop/examples/demo.test.ts",
  "test/interop/scenarios/bench*.test.ts",
  "test/interop/scenarios/compare.test.ts",
  "test/interop/scenarios/soak.test.ts",
  "test/interop/tunnel/unauthenticated.test.ts",
);

/** These use at most a third of a core. Together they take as long as the jobs beside them. */
const mostlyWaits = matching(
  "test/interop/accounts/{resolver-peers,withdrawn-trust}.test.ts",
  "test/interop/client/load-test.test.ts",
  "test/interop/examples/overview.test.ts",
  "test/interop/failover/readiness.test.ts",
  "test/interop/leaf/credentials.test.ts",
  "test/interop/{link,tunnel}/consumer-outage.test.ts",
  "test/interop/monitoring/missing-servers.test.ts",
  "test/interop/reload/password-change.test.ts",
  "test/interop/storage/guide.test.ts",
);

/** `npm test` leaves these out, to end within five minutes on two cores. */
const isSlow = matching(
  "test/simulation/**",
  "test/tunnel/**/{bad-*,failover,fast-link,congested-link}.test.ts",
  "test/cli/**/{life,process,watch}.test.ts",
  "**/{*-fuzz,*-property,backpressure,fast-path*,flows,hostile*,repeated,senders,server-load}.test.ts",
);

const MEANING = "test/interop/scenarios/meaning.test.ts";

/** What `bun run check` adds to the quick tests. mutations.test.ts counts the bugs that they find. */
const isChecked = matching(
  MEANING,
  "test/interop/tunnel/same-bytes.test.ts",
  "test/router/routing/fast-path{,-lines}.test.ts",
  "test/simulation/scenarios.test.ts",
  "test/simulation/tunnel/**",
  "test/tunnel/{bad-input,congested-link,failover}.test.ts",
  "test/wan/queueing/flows.test.ts",
);

/** The ten minutes of `bun run check` have room for this many further files with real peers, unless one of
 *  them is among the longest. On average, such a file takes 20 s. */
const CHANGED_FILES_MAX = 5;

/** These take more than a minute and a half, so they start first. The runner prints each file's time. */
const LONGEST = [
  MEANING,
  "test/interop/sidecar/region-failover.test.ts",
  "test/interop/scenarios/delivery.test.ts",
  "test/interop/link/consumer-outage.test.ts",
  "test/packaging/release.test.ts",
  "test/interop/delivery/delivery.test.ts",
  "test/interop/tunnel/failover.test.ts",
  "test/interop/attacks/differential/differential.test.ts",
  "test/packaging/pages.test.ts",
  "test/interop/sidecar/imports.test.ts",
  "test/interop/dashboard/page.test.ts",
  "test/interop/tunnel/host.test.ts",
];

const isSample = matching("test/interop/{delivery/delivery,dashboard/live}.test.ts");
const isQuick = (file: string): boolean => (needsPeers(file) ? isSample(file) : !isSlow(file));

const CHECKS = [
  "tsc --noEmit",
  "tsc --noEmit -p src/monitoring/dashboard",
  "biome check --error-on-warnings .",
];

const PARTS: Readonly<Record<string, Part>> = {
  quick: {
    includes: isQuick,
    pattern: "^(gateway|leaf node):|^the dashboard",
    note: "This run has only the quick tests. Run `bun run check` before a commit, and `.ci/run` for all tests.",
  },
  check: { includes: (file) => isQuick(file) || isChecked(file), hasChecks: true },
  unit: { includes: (file) => !needsPeers(file), hasChecks: true },
  full: { includes: (file) => needsPeers(file) && !bootsMachines(file), tools: [] },
  all: { includes: (file) => !bootsMachines(file), hasChecks: true, tools: [] },
  old: {
    includes: matching("test/interop/**"),
    tools: [],
    pattern: OLD_MARK,
    env: { ISTHMUS_TEST_OLD: "1" },
  },
  sim: { includes: matching("test/simulation/**"), env: { SIM_SEEDS: "50" } },
  kubernetes: {
    includes: matching("test/kubernetes/**"),
    tools: ["2.15", "helm", "prometheus-nats-exporter", "kubernetes"],
  },
  systemd: { includes: matching("test/systemd/**"), tools: ["2.15", "2.10", "nats", "mmdebstrap"] },
};

/** `words` are the name of a part, paths of test files and folders, or a name and the paths to which the part
 *  is limited. `shard`, such as "2/3", selects every third of these files, starting with the second. Throws
 *  the usage for anything else. The changed files run too, whether or not they belong to the part. */
export function planOf(words: readonly string[], shard = "1/1", changes?: Changes): Plan {
  const [name = "quick", ...rest] = words;
  const isNamed = Object.hasOwn(PARTS, name);
  const part: Part = isNamed ? PARTS[name]! : { includes: () => true };
  const paths = isNamed ? rest : words;
  const [position = 0, shardCount = 0] = /^\d+\/\d+$/.test(shard) ? shard.split("/").map(Number) : [];
  const isShard = position >= 1 && position <= shardCount;
  if (!isShard || !paths.every((path) => path.startsWith("test/") && existsSync(path)))
    throw new Error(`usage: bun run test [${Object.keys(PARTS).join(" | ")}] [test/FILE…] [--shard=I/N]`);

  const changed = changes?.files.filter((file) => !bootsMachines(file)) ?? [];
  const files = (paths.length > 0 ? paths : ["test"])
    .flatMap(filesIn)
    .filter((file) => part.includes(file) || changed.includes(file))
    .filter((_, index) => index % shardCount === position - 1);
  return {
    part,
    // `check` may run a file only because it has changed.
    command: isNamed && name !== "check" ? `bun run test ${name}` : "bun run test",
    checks: part.hasChecks && paths.length === 0 ? CHECKS.map(checkJob) : [],
    ...roundOf(files, part, changed),
    changed: roundOf(
      files.filter((file) => changed.includes(file)),
      part,
      changed,
    ),
    notes: changes === undefined ? [part.note ?? []].flat() : notesOn(changes),
  };
}

function roundOf(files: readonly string[], part: Part, changed: readonly string[]): Round {
  const isCheck = part === PARTS["check"];
  const {
    unit = [],
    real = [],
    heavy = [],
    waiting = [],
  } = Object.groupBy(files, (file) => {
    if (!needsPeers(file)) return "unit";
    if (mostlyWaits(file)) return "waiting";
    return loadsBothCores(file) || bootsMachines(file) || (isCheck && file === MEANING) ? "heavy" : "real";
  });
  const jobOf = (file: string): Job => {
    if (!isCheck) return realJob(file, part);
    // One seed after the other would take most of the ten minutes. `lab meaning` also runs two at once.
    if (file === MEANING) return realJob(file, part, "--concurrent", `--max-concurrency=${CORES}`);
    return realJob(file, isSample(file) && !changed.includes(file) ? PARTS["quick"]! : part);
  };
  return {
    unit: unit.length > 0 ? [unitJob(unit, part)] : [],
    real: real.map(jobOf),
    heavy: heavy.map(jobOf),
    waiting: waiting.map(jobOf),
  };
}

function notesOn({ files, notes }: Changes): string[] {
  const added = files.filter((file) => needsPeers(file) && !bootsMachines(file) && !isChecked(file));
  const isLong =
    added.length > CHANGED_FILES_MAX || added.some((file) => LONGEST.includes(file) || loadsBothCores(file));
  return [
    `Changed test files: ${files.length}.${isLong ? " With them, this run takes more than ten minutes." : ""}`,
    ...files.filter(bootsMachines).map((file) => `Only \`bun run test ${file.split("/")[1]}\` runs ${file}.`),
    ...notes,
  ];
}

function matching(...patterns: string[]): (file: string) => boolean {
  return (file) => patterns.some((pattern) => new Glob(pattern).match(file));
}

/** Longest first, because a long job at the end would leave a core idle. The size is a guess at the time. */
function filesIn(path: string): string[] {
  const files = path.endsWith(".ts") ? [path] : [...new Glob(join(path, "**/*.test.ts")).scanSync()];
  const bySize = files.sort().sort((a, b) => Bun.file(b).size - Bun.file(a).size);
  return [...new Set([...LONGEST.filter((file) => files.includes(file)), ...bySize])];
}

function checkJob(line: string): Job {
  return { title: line, command: [process.execPath, "run", ...line.split(" ")], env: {}, kind: "check" };
}

/** Without isolation, the files of a worker share their modules, as in plain `bun test`. */
function unitJob(files: readonly string[], { env }: Part): Job {
  const flags = [`--parallel=${CORES}`, "--no-isolate", "--dots"];
  const command = [process.execPath, "test", ...flags, ...files.map((file) => `./${file}`)];
  return { title: "tests without real peers", command, env: { ...UNIT_JIT, ...env }, kind: "unit" };
}

function realJob(file: string, { pattern, env }: Part, ...flags: string[]): Job {
  if (pattern !== undefined) flags.push(`--test-name-pattern=${pattern}`);
  // Most files have no suite for old nats-servers. Any other pattern that matches nothing is a mistake.
  if (pattern === OLD_MARK) flags.push("--pass-with-no-tests");
  const job: Job = {
    title: file,
    command: [process.execPath, "test", "--only-failures", "--path-ignore-patterns=", ...flags, `./${file}`],
    env: { ...REAL_JIT, ...env },
    kind: pattern === undefined ? "file" : "selection",
  };
  return file.startsWith("test/kubernetes/") ? inOwnNetwork(job) : job;
}

/** Where no network namespace can be made, the job lacks the variable, and skips its tests. */
function inOwnNetwork(job: Job): Job {
  const unshare = ["unshare", "--net"];
  if (Bun.which("unshare") === null || !Bun.spawnSync([...unshare, "ip", "link"]).success) return job;
  return {
    ...job,
    command: [...unshare, ...job.command],
    env: { ...job.env, ISTHMUS_TEST_OWN_NETWORK: "1" },
  };
}

// The benchmarks run with real servers, and notice lost and changed messages. No speed is judged here.

import { expect, test } from "bun:test";
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { whyNoCpuLimit } from "../../../bench/box/limited.ts";
import { measure } from "../../../bench/forward/measure.ts";
import { failuresOf, type WholeReport } from "../../../bench/lib/report.ts";
import { natsServer } from "../../../bench/lib/systems.ts";
import { answersOf } from "../../../bench/report/answers.ts";
import { answersText, fullText } from "../../../bench/report/text.ts";
import type { ScaleResult } from "../../../bench/scale/scale.ts";
import { whyNoCertificates } from "../../lab/certificates.ts";
import { ISTHMUS_COMMAND } from "../../lab/member.ts";
import { testUnless } from "../../lab/skip.ts";
import { REPO_ROOT, whyMissing } from "../../lab/tools/nats-server.ts";
import { World } from "../../lab/topology/world.ts";
import { rejectionOf, until } from "../../lab/wait.ts";
import { whyNoWan } from "../../lab/wan/wan.ts";

const missing = whyMissing("2.15") ?? whyNoCertificates();

/** That of the runner starts faster than the sources. */
const EXECUTABLE = ISTHMUS_COMMAND.length === 1 ? ["--isthmus", ...ISTHMUS_COMMAND] : [];

function bench(...args: string[]) {
  return benchIn(REPO_ROOT, process.env, args);
}

async function benchIn(cwd: string, env: typeof process.env, args: readonly string[]) {
  const options = ["--quick", "--json", "--warm-up", "0.1", ...EXECUTABLE, ...args];
  const child = Bun.spawn([process.execPath, "bench/main.ts", ...options], { cwd, env, stderr: "ignore" });
  return { report: (await child.stdout.json()) as WholeReport, code: await child.exited };
}

testUnless(
  missing,
  "the default run answers its five questions, with both figures in every row and a chart of the ratios",
  async () => {
    const { report, code } = await bench("--rounds", "1", "--seconds", "0.5");
    expect([failuresOf(report), code]).toEqual([[], 0]);
    const answers = answersOf(report);
    expect(answers.map(({ question, rows }) => [question, rows.length])).toEqual([
      ["What does a box carry?", whyNoCpuLimit() === undefined ? 13 : 12],
      // The thin link needs a packet network.
      ["What does a box do on a congested link?", whyNoWan() === undefined ? 4 : 1],
      ["How fast are mode transitions?", 5],
      ["What do sidecars cost?", 9],
      ["What do tunnels do on a congested link?", 5],
    ]);
    const rows = answers.flatMap((answer) => answer.rows);
    expect(rows.filter(({ nats, isthmus }) => ![nats, isthmus].every(Number.isFinite))).toEqual([]);
    const cpuRows = answers[0]!.rows.filter(({ name }) => name.includes("CPU"));
    expect(cpuRows.map(({ ratio }) => ratio! > 0)).toEqual(Array(10).fill(true));
    expect(report.suites[0]!.leftOut).toHaveLength(whyNoCpuLimit() === undefined ? 0 : 1);
    const lines = answersText(report, false).split("\n");
    expect(lines.filter(({ length }) => length > 110)).toEqual([]);
    const chart = readFileSync(join(REPO_ROOT, "bench/out/ratios.svg"), "utf8");
    for (const { question } of answers) expect(chart).toContain(question);
  },
  600_000,
);

testUnless(
  missing,
  "one hop has a ratio",
  async () => {
    const { report, code } = await bench("forward", "--only", "TLS");
    expect([failuresOf(report), code]).toEqual([[], 0]);
    expect(fullText(report)).toMatch(/gateway→client 1 KiB.* [\d.]+ \[[\d.]+–[\d.]+\]\n/);
  },
  60_000,
);

testUnless(
  missing,
  "each of two pairs is reported with half of the messages",
  async () => {
    const { report, code } = await bench("scale", "--only", "2 pairs", "--rounds", "1", "--seconds", "0.1");
    expect([failuresOf(report), code]).toEqual([[], 0]);
    const { processes } = (report.suites[0]!.figures as ScaleResult[])[0]!;
    // The probes before a round are forwarded too, and a busy machine needs more of them.
    const halves = processes.map(({ messageShare }) => Math.round(2 * messageShare.median));
    expect(halves.sort()).toEqual([0, 0, 0, 0, 1, 1, 1, 1]);
  },
  180_000,
);

/** An environment in which these programs fail. */
function without(dir: string, ...programs: string[]): typeof process.env {
  mkdirSync(join(dir, "bin"));
  for (const name of programs) writeFileSync(join(dir, "bin", name), "#!/bin/sh\nexit 1\n", { mode: 0o755 });
  return { ...process.env, NATS_SERVER: "", PATH: `${dir}/bin:${process.env["PATH"]}` };
}

testUnless(
  whyNoCertificates(),
  "without Go, root and a nats-server, Isthmus is measured alone and the rest is listed as left out",
  async () => {
    await using world = new World();
    const { dir } = world;
    // A copy of the repository has no nats-server in its cache.
    for (const path of ["bench", "test"]) cpSync(join(REPO_ROOT, path), join(dir, path), { recursive: true });
    for (const path of ["src", "packaging", "node_modules", "package.json", "bunfig.toml"])
      symlinkSync(join(REPO_ROOT, path), join(dir, path));
    const env = without(dir, "go", "unshare", "nats-server");
    const { report, code } = await benchIn(dir, env, ["sidecar", "forward", "--only", "TLS"]);
    expect([failuresOf(report), code]).toEqual([[], 0]);
    const screen = fullText(report);
    expect(screen).toMatch(/^Isthmus .* alone/);
    expect(screen).toMatch(/gateway→client 1 KiB.* [\d,]+\*? +– /);
    expect(screen).toMatch(/LEFT OUT, because there is no nats-server.*suite sidecar.*baseline for one hop/s);
  },
  120_000,
);

testUnless(
  missing,
  "a suite that needs root is left out without it, and a run without any figures exits with 1",
  async () => {
    await using world = new World();
    const { report, code } = await benchIn(REPO_ROOT, without(world.dir, "unshare"), ["throughput"]);
    expect([failuresOf(report), code]).toEqual([[], 1]);
    expect(fullText(report)).toMatch(/LEFT OUT, because .*\n- the suite throughput/);
  },
  30_000,
);

testUnless(missing, "a suite without a matching case fails, and names its cases", async () => {
  const { report, code } = await bench("forward", "--only", "nothing");
  expect(failuresOf(report)).toEqual([expect.stringMatching(/no case has "nothing".*\n {2}client→gateway/)]);
  expect(code).toBe(1);
});

test.each([
  [["transition", "nothing"], /there is no suite "nothing"; there are transition, /],
  [["--nothing"], /Unknown option '--nothing'/],
  [["--warm-up", "soon"], /--warm-up: expected a number above 0/],
])("%j is refused before anything starts", (args, error) => {
  const { stderr, exitCode } = Bun.spawnSync([process.execPath, "bench/main.ts", ...args], {
    cwd: REPO_ROOT,
  });
  expect([`${stderr}`.trimEnd().split("\n"), exitCode]).toEqual([[expect.stringMatching(error)], 1]);
});

/** The processes whose temporary folder is `dir`. */
function processesIn(dir: string): string[] {
  return readdirSync("/proc").filter((pid) => {
    try {
      return readFileSync(`/proc/${pid}/environ`, "latin1").includes(`TMPDIR=${dir}\0`);
    } catch {
      return false;
    }
  });
}

for (const [signal, receiver, code] of [
  ["SIGINT", "process group", 130],
  ["SIGTERM", "process", 143],
] as const) {
  testUnless(
    missing,
    `after ${signal} to its ${receiver}, a run reports the finished cases and leaves nothing behind`,
    async () => {
      await using world = new World();
      const cases = ["sidecar", "--system", "isthmus", "--mix", "events-2k,idle", "--variant", "default"];
      const options = ["--rounds", "1", "--seconds", "0.5", "--warm-up", "0.1", ...EXECUTABLE];
      const progress = Bun.file(join(world.dir, "progress"));
      const dir = mkdtempSync(join(world.dir, "t"));
      await using child = Bun.spawn([process.execPath, "run", "bench", ...cases, ...options], {
        cwd: REPO_ROOT,
        env: { ...process.env, TMPDIR: dir },
        stderr: progress,
        detached: true,
      });
      const isAtSecondCase = () => readFileSync(progress.name!, "utf8").includes(": idle");
      await until("the second case starts", isAtSecondCase, 60_000);
      expect([processesIn(dir).length > 4, readdirSync(dir).length > 0]).toEqual([true, true]);
      process.kill(receiver === "process" ? child.pid : -child.pid, signal);
      expect(await child.stdout.text()).toMatch(/INTERRUPTED.*events, 2,000\/s +Isthmus/s);
      expect(await child.exited).toBe(code);
      expect(readFileSync(join(REPO_ROOT, "bench/out/sidecar.html"), "utf8")).toContain("INTERRUPTED");
      await until("all processes have ended", () => processesIn(dir).length === 0);
      expect(readdirSync(dir)).toEqual([]);
    },
    90_000,
  );
}

test("with --from, a signal reaches the load test, and no process is left", async () => {
  await using world = new World();
  const dialed: object[] = [];
  const socket = { open: (one: object) => void dialed.push(one), data: () => {} };
  using silent = Bun.listen({ hostname: "127.0.0.1", port: 0, socket });
  const url = `nats://127.0.0.1:${silent.port}`;
  await using child = Bun.spawn([process.execPath, "bench/main.ts", "--from", url, "--to", url], {
    cwd: REPO_ROOT,
    env: { ...process.env, TMPDIR: world.dir },
    stderr: "ignore",
  });
  await until("the load test connects", () => dialed.length > 0);
  child.kill("SIGTERM");
  expect(await child.exited).not.toBe(0);
  expect(processesIn(world.dir)).toEqual([]);
}, 30_000);

/** Measures a nats-server that maps the first of two subjects. */
function measureWith(mapping: { destination: string; weight: string }): Promise<unknown> {
  const spec = { direction: "client-to-gateway", size: 16, subjects: 2, connections: 1 } as const;
  const method = { rounds: 1, roundMillis: 60, warmUpMillisMax: 30, pacedRounds: 0 };
  return measure([natsServer()], spec, method, { mappings: { "bench.orders.10000": [mapping] } });
}

testUnless(
  missing,
  "a changed message makes the measurement of one hop fail",
  async () => {
    const measured = measureWith({ destination: "bench.orders.10001", weight: "100%" });
    expect(await rejectionOf(measured)).toMatch(/1000 messages sent, 1000 arrived; number/);
  },
  30_000,
);

testUnless(
  missing,
  "a missing message makes it fail",
  async () => {
    const measured = measureWith({ destination: "bench.orders.10000", weight: "50%" });
    expect(await rejectionOf(measured)).toMatch(/1000 messages sent, \d{3} arrived/);
  },
  30_000,
);

// The runner decides whether a run is green, so its rules have tests too. They run real `bun test` processes.

import { afterAll, describe, expect, test } from "bun:test";
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { $, Glob } from "bun";
import { describeUnless, whyNotOnPath } from "../lab/skip.ts";
import { REPO_ROOT } from "../lab/tools/nats-server.ts";
import { eventually } from "../lab/wait.ts";
import { changesIn } from "./changes.ts";
import { type Job, type JobOptions, type JobResult, runJob } from "./job.ts";
import { jobsOf, type Plan, planOf } from "./parts.ts";
import { summaryLines, totalsOf } from "./summary.ts";

const dir = mkdtempSync(join(tmpdir(), "isthmus-runner-"));
afterAll(() => rmSync(dir, { recursive: true }));

const IMPORTS = `import { describe, expect, test } from "bun:test";
import * as fc from "${Bun.resolveSync("fast-check", REPO_ROOT)}";
import { seededId } from "${REPO_ROOT}/test/lab/seed.ts";
import { ALLOWED_SKIPS, describeUnless, testUnless } from "${REPO_ROOT}/test/lab/skip.ts";`;
const PASSES = `test("passes", () => {});`;

let files = 0;

function fileWith(text: string): string {
  const path = join(dir, `${files++}.test.ts`);
  writeFileSync(path, `${IMPORTS}\n${text}\n`);
  return path;
}

/** Runs one test file for each text, as one job. */
function run(
  texts: string | string[],
  options: Partial<JobOptions> = {},
  pattern?: string,
): Promise<JobResult> {
  const paths = [texts].flat().map(fileWith);
  const flags = pattern === undefined ? [] : [`--test-name-pattern=${pattern}`];
  const job: Job = {
    ...result("job").job,
    command: [process.execPath, "test", ...flags, ...paths],
    kind: pattern === undefined ? "file" : "selection",
  };
  return runJob(job, { env: {}, maySkip: true, timeoutMillis: 50_000, ...options });
}

/** The result of a job of three tests, of which these have failed. */
function result(title: string, failed: readonly string[] = []): JobResult {
  const job: Job = { title, command: [], env: {}, kind: "file" };
  const failures = failed.map((name) => ({ title: name, error: `error of ${name}` }));
  return { job, passed: 3 - failed.length, failures, skipped: [], output: "", seconds: 1, cpuSeconds: 1 };
}

const errorsOf = ({ failures }: JobResult): string[] => failures.map(({ error }) => error);

describe("a job", () => {
  test("has the title and the error of each failed test, whatever the tests print", async () => {
    const { passed, failures } = await run(`${PASSES}
      console.error(" 9 pass\\n 0 fail");
      describe("a <b>", () => test("throws", () => { throw new Error("one\\n& two"); }));
      test("hangs", () => new Promise(() => {}), 10);`);
    expect(passed).toBe(1);
    expect(failures).toMatchObject([
      { title: "a <b> > throws", error: "one\n& two" },
      { title: "hangs", error: "test timed out" },
    ]);
  });

  test.each([
    ["has no test", "", "has no test"],
    ["exits with 0 in a test", `${PASSES} test("exits", () => process.exit(0));`, "ended before its last"],
    ["is killed", `${PASSES} test("dies", () => process.kill(process.pid, "SIGKILL"));`, "ended by SIGKILL"],
    ["exits with 1 outside of a test", `${PASSES} process.exit(1);`, "ended with exit code 1"],
  ])("fails as a whole if it %s", async (_, text, error) => {
    const { failures } = await run(text);
    expect(failures).toEqual([{ title: "job", error: expect.stringContaining(error) }]);
  });

  test("reports an error that is thrown outside of a test", async () => {
    expect(errorsOf(await run(`${PASSES} throw new Error("early");`))).toEqual(["early"]);
  });

  test("is killed, and fails, if it never ends", async () => {
    const ended = await run(`test("loops", () => { for (;;); });`, { timeoutMillis: 500 });
    expect(errorsOf(ended)).toEqual(["timed out after 0.5 s"]);
  });
});

describeUnless(whyNotOnPath("ps"), "no worker, server or folder is left", () => {
  /** Two files that start a server which ignores SIGTERM, record both process ids, and then do `next`. */
  function busyJob(next: string) {
    const pids = join(dir, `${files++}.pids`);
    const text = `test("serves", async () => {
      Bun.spawn(["sh", "-c", "trap '' TERM; echo $$ $PPID >> ${pids}; exec sleep 600"]);
      while (!/(.+\\n){2}/.test(await Bun.file("${pids}").text().catch(() => ""))) await Bun.sleep(10);
      ${next} });`;
    const command = [process.execPath, "test", "--parallel=2", fileWith(text), fileWith(text)];
    const living = () =>
      `${Bun.spawnSync(["ps", "-o", "stat=", "-p", readFileSync(pids, "utf8").match(/\d+/g)!.join()]).stdout}`
        .split("\n")
        .filter((state) => /^[^Z]/.test(state));
    return { job: { ...result("job").job, command }, living };
  }

  test("after a job has ended", async () => {
    const { job, living } = busyJob("");
    expect((await runJob(job, { env: {}, maySkip: true, timeoutMillis: 50_000 })).passed).toBe(2);
    await eventually(() => expect(living()).toEqual([]));
  });

  test.each(["SIGINT", "SIGTERM", "SIGKILL"] as const)("after the runner has received %s", async (signal) => {
    const { job, living } = busyJob("await new Promise(() => {});");
    const script = `import { runJob } from "${import.meta.dir}/job.ts";
      await runJob(${JSON.stringify(job)}, { env: {}, timeoutMillis: 50_000 });`;
    const TMPDIR = mkdtempSync(join(dir, "tmp-"));
    await using runner = Bun.spawn([process.execPath, "-e", script], { env: { ...process.env, TMPDIR } });
    await eventually(() => expect(living()).toHaveLength(4));
    runner.kill(signal);
    await eventually(() => expect([...living(), ...readdirSync(TMPDIR)]).toEqual([]));
  });
});

test("the seed decides the input of properties and all other random input", async () => {
  const text = `test("property", () => fc.assert(fc.property(fc.noShrink(fc.uuid()), () => false)));
    test("bytes", () => { throw new Error(seededId()); });`;
  const errors = async (seed: string) => errorsOf(await run(text, { env: { TEST_SEED: seed } }));
  const [first, again, other] = await Promise.all([errors("17"), errors("17"), errors("18")]);
  expect(first).toEqual([expect.stringContaining("seed: 17,"), expect.any(String)]);
  expect(again).toEqual(first);
  expect(other.filter((error) => first.includes(error))).toEqual([]);
});

test("the random input of a file does not depend on the files that ran before it", async () => {
  const text = `test("bytes", () => { throw new Error(seededId()); });`;
  const [first, second] = errorsOf(await run([text, text]));
  expect(first).toMatch(/^[\da-f]{36}$/);
  expect(second).toBe(first!);
});

describe("a skipped test", () => {
  const text = `${PASSES}
    describeUnless("there is no helm", "chart", () => test("renders", () => {}));
    testUnless(ALLOWED_SKIPS.installedService, "socket", () => {});
    test.skipIf(true)("silent", () => {});`;
  const [allowed, silent] = ["this machine has /run/isthmus", 'no reason is given for "silent"'];

  test("is counted with its reason", async () => {
    expect(await run(text)).toMatchObject({ failures: [], skipped: ["there is no helm", allowed, silent] });
  });

  test("fails where skips are forbidden, unless its reason is on the list", async () => {
    const strict = await run(text, { maySkip: false });
    expect([errorsOf(strict), strict.skipped]).toEqual([["there is no helm", silent], [allowed]]);
  });

  test("differs from one that a pattern leaves out", async () => {
    const selected = await run(`${PASSES} test("other", () => {});`, { maySkip: false }, "passes");
    expect(selected).toMatchObject({ passed: 1, failures: [], skipped: [] });
  });
});

test("the last lines name each failure and the command that reproduces it", () => {
  const results = [result("test/fine.test.ts"), result("test/bad.test.ts", ["x"])];
  expect(summaryLines(results, 17, "bun run test old").slice(-5)).toEqual([
    "FAILED test/bad.test.ts",
    "  (fail) x",
    "    error of x",
    "  To reproduce: TEST_SEED=17 bun run test old test/bad.test.ts",
    "5 passed, 1 failed",
  ]);
});

test("the summary counts the replays of a file that has passed, and says what has differed", async () => {
  const replayed = await run(`import { reportReplays } from "${REPO_ROOT}/test/runner/replays.ts";
    test("passes", () => [0, 1, 2].forEach((count) => reportReplays(count, "seed " + count + "\\n  late")));`);
  expect(summaryLines([replayed], 17, "bun run test").slice(2)).toEqual([
    "Replays of a difference that timing can explain: 3",
    "REPLAYED 1: seed 1\n  late",
    "REPLAYED 2: seed 2\n  late",
    "1 passed, 0 failed",
  ]);
});

test("a run in which no test has passed is not green", () => {
  expect(totalsOf([{ ...result("all skipped"), passed: 0 }])).toEqual({ passed: 0, failed: 1 });
});

test("a whole run and the parts that run by name have each test file in exactly one job", () => {
  const plans = ["all", "kubernetes", "systemd"].map((name) => planOf([name]));
  const words = plans.flatMap(jobsOf).flatMap(({ command }) => command);
  const files = [...new Glob("test/**/*.test.ts").scanSync()].map((file) => `./${file}`);
  expect(files.length).toBeGreaterThan(100);
  expect(words.filter((word) => word.endsWith(".test.ts")).sort()).toEqual(files.sort());
});

test("the changed files are those that differ from main, and the few that use a changed helper", async () => {
  const root = join(dir, "repository");
  const write = (name: string, text = "// changed") => Bun.write(join(root, "test", `${name}.ts`), text);
  const git = (...args: string[]) =>
    $`git -c user.name=a -c user.email=a@example.com -c commit.gpgsign=false ${args}`.cwd(root).quiet();
  for (const name of ["same.test", "committed.test", "deleted.test", "inner", "common"])
    await write(name, "");
  await write("outer", 'import {} from "./inner.ts";');
  await write("a/user.test", 'import {} from "../outer.ts";');
  for (let i = 0; i < 6; i++) await write(`${i}.test`, 'import {} from "./common.ts";');
  expect(changesIn(root)).toEqual({ files: [], notes: [expect.stringContaining("without git")] });

  for (const line of ["init -b main", "add .", "commit -m first", "switch -c topic"])
    await git(...line.split(" "));
  await write("committed.test");
  await git("commit", "-am", "second");
  rmSync(join(root, "test/deleted.test.ts"));
  for (const name of ["inner", "common", "new.test", "spawned"]) await write(name);
  expect(changesIn(root)).toEqual({
    files: ["test/committed.test.ts", "test/a/user.test.ts", "test/new.test.ts"],
    notes: [expect.stringMatching(/common.ts.* 6 /), expect.stringContaining("spawned.ts")],
  });

  await git("branch", "-M", "main");
  const { files, notes } = changesIn(root);
  expect([files.length, notes[0]]).toEqual([2, expect.stringContaining("only uncommitted")]);
  await git("update-ref", "refs/remotes/origin/main", "HEAD~");
  expect(changesIn(root).files).toContain("test/committed.test.ts");
});

test("`check` runs each changed file whole, and says if it cannot, or if that takes long", () => {
  const files = ["test/interop/delivery/delivery.test.ts", "test/packaging/pages.test.ts"];
  const plan = planOf(["check"], "1/1", { files: [...files, "test/systemd/pairs.test.ts"], notes: [] });
  const whole = files.map((title) => expect.objectContaining({ title, kind: "file" }));
  expect(plan.real).toEqual(expect.arrayContaining(whole));
  expect(plan.changed).toEqual({ unit: [], real: whole, heavy: [], waiting: [] });
  expect(plan.notes.join()).toMatch(/more than ten minutes.*bun run test systemd/);
});

test("CI allows no skip", () => {
  expect(readFileSync(join(REPO_ROOT, ".ci/run"), "utf8")).toMatch(/test\/run.ts .*all.* --no-skip/);
});

test("the parallel jobs of the workflow together are a whole run", () => {
  type Workflow = { jobs: { test: { strategy: { matrix: { part: string[] } } } } };
  const { jobs } = Bun.YAML.parse(
    readFileSync(join(REPO_ROOT, ".github/workflows/ci.yaml"), "utf8"),
  ) as Workflow;
  const commandsOf = (plan: Plan) =>
    [...plan.checks, ...jobsOf(plan)].map(({ command }) => command.join(" "));
  const parts = jobs.test.strategy.matrix.part.map((words) => words.split(" --shard="));
  expect(parts.flatMap(([name, shard]) => commandsOf(planOf([name!], shard))).sort()).toEqual(
    commandsOf(planOf(["all"])).sort(),
  );
});

test("an unexpected error in a server's log fails a file whose tests pass", async () => {
  const startsServer = (line: string): string => `
    import { ServerProcess } from "${REPO_ROOT}/test/lab/process.ts";
    test("passes", async () => {
      const command = ["sh", "-c", "echo '${line}'; echo ready; exec sleep 60"];
      await (await ServerProcess.start({ name: "box", command, cwd: ".", ready: /ready/ })).stop();
    });`;
  const broken = await run(startsServer("cid:1: unexpected error: a read began inside other work"));
  expect(broken.failures).toHaveLength(1);
  expect(broken.output).toContain("box logged: cid:1: unexpected error: a read began inside other work");
  expect((await run(startsServer("cid:1 - authentication error"))).failures).toEqual([]);
});

test("an exception in a client's callback fails the file, unless the client has closed", async () => {
  const receives = (callback: string): string => String.raw`
    import { connect, errors } from "${Bun.resolveSync("@nats-io/transport-node", REPO_ROOT)}";
    test("receives", async () => {
      const open = (peer) => void peer.write('INFO {"version":"2.15.4"}\r\n');
      const data = (peer, chunk) => void (chunk.includes("PING") && peer.write("MSG a 1 0\r\n\r\nPONG\r\n"));
      using server = Bun.listen({ hostname: "127.0.0.1", port: 0, socket: { open, data } });
      const client = await connect({ port: server.port });
      client.subscribe("a", { callback: () => { ${callback} } });
      await client.flush();
      await client.close();
    });`;
  const closed = await run(receives("throw new errors.ClosedConnectionError()"));
  expect(closed).toMatchObject({ passed: 1, failures: [] });
  const broken = await run(receives('JSON.parse("{")'));
  expect([broken.passed, broken.failures.length]).toEqual([1, 1]);
  expect(broken.output).toContain('"a" threw SyntaxError');
});

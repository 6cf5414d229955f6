// The files of examples/patterns: all are valid, documented, and started by the included script. The files
// beside this one test what each pattern promises.

import { expect, setDefaultTimeout, test } from "bun:test";
import { mkdirSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { commandFor, HAS_STAND_IN, ISTHMUS_COMMAND } from "../../lab/member.ts";
import { freePort } from "../../lab/ports.ts";
import { guardProcesses, ServerProcess } from "../../lab/process.ts";
import { REPO_ROOT } from "../../lab/tools/nats-server.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { eventually, rejectionOf } from "../../lab/wait.ts";
import {
  listensOn,
  PATTERNS_DIR,
  type Pattern,
  PORT_OF,
  patternNames,
  portsIn,
  readPattern,
  topPort,
  withPorts,
} from "./pattern-files.ts";

setDefaultTimeout(60_000);
guardProcesses();

const patterns = patternNames().map((name) => readPattern(name));
const allFiles = patterns.flatMap(({ files }) => files);

describeWith("every file of every pattern", HAS_STAND_IN ? ["2.15"] : ["isthmus", "2.15"], () => {
  test("is valid for its program, without warnings", async () => {
    const kinds = allFiles.filter(({ kind }) => kind !== "isthmus" || !HAS_STAND_IN);
    const verdicts = await Promise.all(
      kinds.map(async ({ kind, path }) => {
        const { variables } = patterns.find(({ files }) => files.some((file) => file.path === path))!;
        const check = Bun.spawn([...commandFor(kind), "-c", path, "-t"], {
          env: { ...process.env, ...variables },
          stdout: "ignore",
          stderr: "pipe",
        });
        const said = await new Response(check.stderr).text();
        return { path, exitCode: await check.exited, said: said.trim().split("\n") };
      }),
    );
    expect(verdicts.length).toBe(HAS_STAND_IN ? 6 : 10);
    for (const { path, exitCode, said } of verdicts) {
      expect({ path, exitCode, said }).toEqual({
        path,
        exitCode: 0,
        said: [expect.stringContaining("is valid")],
      });
    }
  });
});

test("no two servers listen on the same port, and each port has a comment", () => {
  const listening = allFiles.flatMap(({ text }) => listensOn(text));
  expect(listening.length).toBeGreaterThan(2 * allFiles.length);
  expect(new Set(listening).size).toBe(listening.length);
  for (const { text, name } of allFiles) {
    expect(text).toContain(`\nserver_name: ${name}\n`);
    const server = topPort(text, "listen") % 100;
    expect(topPort(text, "listen")).toBe(PORT_OF.client * 100 + server);
    expect(topPort(text, "http")).toBe(PORT_OF.monitor * 100 + server);
    for (const port of listensOn(text)) {
      expect(port % 100).toBe(server);
      expect(Object.values(PORT_OF) as number[]).toContain(Math.floor(port / 100));
    }
  }
});

test("each port in a file or variable is a listener of the same pattern", () => {
  for (const { files, variables } of patterns) {
    const listening = files.flatMap(({ text }) => listensOn(text));
    const named = [...files.map(({ text }) => text), ...Object.values(variables)].flatMap(portsIn);
    expect([...new Set(named)].sort()).toEqual(listening.sort());
  }
});

test("an address without a replaced port is detected", () => {
  const plus = (port: number) => port + 10_000;
  expect(withPorts('listen: 127.0.0.1:4311 # 4222\nurl: "nats://127.0.0.1:7311"', plus)).toBe(
    'listen: 127.0.0.1:14311 \nurl: "nats://127.0.0.1:17311"',
  );
  for (const missed of ["urls: [nats://127.0.0.1]", "listen: 80", "host: localhost", "host: 127.0.0.1"]) {
    expect(() => withPorts(`port: 4311\n${missed}\n`, plus)).toThrow("not replaced");
  }
});

test("every pattern is in the index, and its README has its files and only its own ports", () => {
  const index = readFileSync(join(PATTERNS_DIR, "README.md"), "utf8");
  expect([...index.matchAll(/\]\((\S+?)\/README\.md\)/g)].map((found) => found[1]!).sort()).toEqual(
    patternNames(),
  );
  for (const { name, dir, files } of patterns) {
    const readme = readFileSync(join(dir, "README.md"), "utf8");
    for (const { path } of files) expect(readme).toContain(basename(path));
    expect(readme).toContain(`sh examples/patterns/start.sh ${name}\n`);
    const listening = files.flatMap(({ text }) => listensOn(text));
    const named = [...readme.matchAll(/:(\d{4})\b/g)].map((found) => Number(found[1]));
    expect(named.length).toBeGreaterThan(0);
    for (const port of named) expect(listening).toContain(port);
  }
});

describeWith("the script that starts a pattern", HAS_STAND_IN ? ["2.15"] : ["isthmus", "2.15"], () => {
  test("starts all servers, and stops them when it is stopped", async () => {
    const pattern = patterns.find(({ name }) => name === "hybrid")!;
    const dir = mkdtempSync(join(tmpdir(), "isthmus-pattern-"));
    const { monitors } = await movedTo(pattern, join(dir, pattern.name));
    const script = await ServerProcess.start({
      name: "start.sh",
      command: [
        ...["env", `TMPDIR=${dir}`, `NATS_SERVER=${commandFor("2.15").join(" ")}`],
        ...[`ISTHMUS=${ISTHMUS_COMMAND.join(" ")}`, "sh", join(PATTERNS_DIR, "start.sh")],
        join(dir, pattern.name),
      ],
      cwd: REPO_ROOT,
      ready: /running, until Ctrl-C/,
    });
    try {
      await eventually(async () => {
        const counts = await Promise.all(monitors.map(leafCount));
        // Both ends list each of the three leaf node connections.
        expect(counts.reduce((sum, count) => sum + count, 0)).toBe(6);
      });
    } finally {
      // The servers stop when the script exits, so it must always be stopped.
      await script.stop();
      rmSync(dir, { recursive: true, force: true });
    }
    expect(script.exitCode).toBe(0);
    for (const url of monitors) await rejectionOf(fetch(`${url}/varz`, { keepalive: false }));
  });
});

async function leafCount(monitorUrl: string): Promise<number> {
  const answer = await fetch(`${monitorUrl}/leafz`, { keepalive: false });
  return ((await answer.json()) as { leafnodes: number }).leafnodes;
}

/** Copies a pattern to a folder, with free ports. */
async function movedTo(
  { files, variables, dir }: Pattern,
  to: string,
): Promise<{ readonly monitors: string[] }> {
  mkdirSync(to);
  const free = new Map<number, number>();
  const moved = (port: number) => {
    if (!free.has(port)) free.set(port, freePort());
    return free.get(port)!;
  };
  for (const { path, text } of files) await Bun.write(join(to, basename(path)), withPorts(text, moved));
  const defaults = readFileSync(join(dir, "defaults.env"), "utf8");
  await Bun.write(join(to, "defaults.env"), withPorts(defaults, moved));
  expect(Object.keys(variables).length).toBeGreaterThan(0);
  return { monitors: files.map(({ text }) => `http://127.0.0.1:${moved(topPort(text, "http"))}`) };
}

// `isthmus demo` of the compiled executable: what it shows, the commands that it prints, and how it ends.

import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { mkdirSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { compileExecutable } from "../../../packaging/executable.ts";
import type { Gatewayz } from "../../../src/monitoring-api/shapes/gatewayz.ts";
import { readPage } from "../../lab/page.ts";
import { guardProcesses, ServerProcess } from "../../lab/process.ts";
import { until } from "../../lab/wait.ts";

setDefaultTimeout(120_000);
guardProcesses();

// The printed commands must quote this name.
const dir = mkdtempSync(join(tmpdir(), "isthmus demo's-"));
/** Its working, home, temporary and state folder. */
const empty = join(dir, "empty");
let demo: ServerProcess;

function start(ready: RegExp): Promise<ServerProcess> {
  const folders = ["HOME", "TMPDIR", "STATE_DIRECTORY"].map((name) => `${name}=${empty}`);
  const command = ["env", "-i", ...folders, join(dir, "isthmus"), "demo"];
  return ServerProcess.start({ name: "demo", command, cwd: empty, ready, readyWithinMillis: 90_000 });
}

const dashboardOf = ({ log }: ServerProcess): string => /^Dashboard: (\S+)$/m.exec(log)![1]!;

beforeAll(async () => {
  mkdirSync(empty);
  await compileExecutable({ outfile: join(dir, "isthmus") });
  demo = await start(/until Ctrl-C/);
});
afterAll(async () => {
  await demo?.stop();
  rmSync(dir, { recursive: true, force: true });
});

test("unwanted messages cross in optimistic mode, and no longer after the switch", async () => {
  const rowsOf = (mode: string): number[][] =>
    demo.log
      .match(new RegExp(`(?<=^   ${mode})[ \\d]+$`, "gm"))!
      .map((row) => row.match(/\d+/g)!.map(Number));
  // Crossed, unwanted, not sent, denied, answered. On a busy machine, a single row may be empty.
  const counted = (mode: string) => [0, 1, 2, 3, 4].map((at) => rowsOf(mode).some((row) => row[at]! > 0));
  expect(counted("Optimistic")).toEqual([true, true, false, true, true]);
  expect(counted("Interest-Only")).toEqual([true, expect.any(Boolean), true, true, true]);
  expect(rowsOf("Interest-Only").at(-1)![1]).toBe(0);
  const response = await fetch(new URL("/gatewayz?acc_name=SHOP", dashboardOf(demo)));
  const { outbound_gateways } = (await response.json()) as Gatewayz;
  expect(outbound_gateways?.["west"]?.accounts?.[0]?.transition_causes).toEqual({ switched: 1 });
});

test("requests are answered on the full link, the cut loses no order, and bytes are saved", () => {
  const numbersOf = (line: RegExp): number[] => line.exec(demo.log)!.slice(1).map(Number);
  const [seconds, answered] = numbersOf(/arrived after ([\d.]+) s.*\n +(\d+) answered/);
  expect([seconds! > 2, answered! > 10]).toEqual([true, true]);
  const [sent, arrived, twice] = numbersOf(/Of (\d+) orders .* (\d+) have arrived, (\d+) of them twice/);
  expect([sent! > 0, arrived, twice]).toEqual([true, sent!, 0]);
  const [plain, wire] = numbersOf(/turned ([\d.]+) MB into ([\d.]+)/);
  const isKilobytes = /into [\d.]+ kB/.test(demo.log);
  expect(isKilobytes ? wire! / 1_000 : wire).toBeLessThan(plain! / 2);
});

test("the dashboard answers, and the commands work as printed", async () => {
  expect(await (await fetch(dashboardOf(demo))).text()).toContain("app.js");
  const results = [...demo.log.matchAll(/^ {2}(.* --url .*)$/gm)].map(([, command]) => {
    const { exitCode, stdout, stderr } = Bun.spawnSync(["/bin/sh", "-c", command!], { cwd: "/", env: {} });
    return [exitCode, `${stdout}${stderr}`];
  });
  expect(results).toEqual([
    [0, expect.stringMatching(/^west +up/m)],
    [0, expect.stringMatching(/^to west +SHOP +customers\.\S+ +denied /m)],
    [0, expect.stringMatching(/west +does not send .* denied by rule/)],
  ]);
});

test("the README shows its text", () => {
  const shapeOf = (text: string): string[] => {
    const lines = text
      .replaceAll(/^ {2}\S.*(?= (?:status|traffic|explain) )/gm, "isthmus")
      .replaceAll(/ *[\d.]*\d( [kM]?B)?/g, "0");
    return [...new Set(lines.split("\n"))].filter((line) => line !== "");
  };
  expect(shapeOf(/^```text\n(.*?)^```/ms.exec(readPage("README.md"))![1]!)).toEqual(shapeOf(demo.log));
});

test("others run beside it, and Ctrl-C, SIGTERM or a closed terminal leave no file", async () => {
  const [second, third] = [await start(/^ {3}Optimistic/m), await start(/^ {3}Optimistic/m)];
  const signals = [
    [demo, "SIGINT"],
    [second, "SIGTERM"],
    [third, "SIGHUP"],
  ] as const;
  for (const [each, signal] of signals) {
    each.signal(signal);
    await until(`the demo ends at ${signal}`, () => !each.running);
    expect([signal, each.exitCode]).toEqual([signal, 0]);
  }
  expect(readdirSync(empty)).toEqual([]);
});

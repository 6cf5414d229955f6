// The process and the signal that --signal selects. The tests send no signal to processes of others.

import { afterAll, describe, expect, test } from "bun:test";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type LocalProcess, pidsOf, serversAmong } from "../../src/cli/signal.ts";
import { commandLine } from "../support/command-line.ts";

const dir = mkdtempSync(join(tmpdir(), "isthmus-signal-"));
afterAll(() => rmSync(dir, { recursive: true, force: true }));

const MAIN = new URL("../../src/main.ts", import.meta.url).pathname;
const isthmus = (pid: number): LocalProcess => ({
  pid,
  argv: ["/usr/local/bin/isthmus", "-c", "isthmus.yaml"],
});

describe("the search for Isthmus servers on this machine", () => {
  test("finds running servers, but no tools, other programs or this process", () => {
    const processes: LocalProcess[] = [
      isthmus(10),
      { pid: 11, argv: ["isthmus"] },
      { pid: 12, argv: ["isthmus", "tap"] },
      { pid: 13, argv: ["/opt/bun", MAIN, "-c", "isthmus.yaml"] },
      { pid: 14, argv: ["bun", MAIN, "check", "-c", "isthmus.yaml"] },
      { pid: 15, argv: ["bun", "/elsewhere/src/main.ts"] },
      { pid: 16, argv: ["vi", "isthmus"] },
      { pid: 17, argv: [] },
      isthmus(18),
    ];
    expect(serversAmong(processes, 18, MAIN)).toEqual([10, 11, 13]);
  });
});

describe("the target of a signal", () => {
  const none = () => [];
  test("is a process id, a pid file, the first digits of process ids, or the only instance", () => {
    const file = join(dir, "isthmus.pid");
    writeFileSync(file, "4711\n");
    expect(pidsOf("4711", none)).toEqual([4711]);
    expect(pidsOf(file, none)).toEqual([4711]);
    expect(pidsOf("", () => [isthmus(5)])).toEqual([5]);
    expect(pidsOf("*", () => [isthmus(5), isthmus(51), isthmus(6)])).toEqual([5, 51, 6]);
    expect(pidsOf("5*", () => [isthmus(5), isthmus(51), isthmus(6)])).toEqual([5, 51]);
  });

  test("that is invalid, missing or ambiguous is an error", () => {
    expect(pidsOf("", none)).toBe("no isthmus processes running");
    expect(pidsOf("", () => [isthmus(5), isthmus(6)])).toBe("multiple isthmus processes running:\n5\n6");
    expect(pidsOf(join(dir, "absent.pid"), none)).toBe(`${dir}/absent.pid: no such file`);
    for (const wrong of ["x", "-1", "0", "1.5", "99999999999999"]) {
      expect(pidsOf(wrong, none)).toBe(`invalid pid: ${wrong}`);
    }
  });
});

test("the signal goes to the given process, and a missing process is reported", async () => {
  const child = Bun.spawn(["sleep", "30"], { stdin: "ignore" });
  expect(await commandLine(["--signal", `term=${child.pid}`])).toEqual({
    exitCode: 0,
    stdout: "",
    stderr: "",
  });
  await child.exited;
  expect(child.signalCode).toBe("SIGTERM");
  const gone = await commandLine(["--signal", `ldm=${child.pid}`]);
  expect(gone).toEqual({
    exitCode: 1,
    stdout: "",
    stderr: `isthmus: signal "ldm" ${child.pid}: no such process\n`,
  });
});

// The runner decides whether a run is green, so its rules have tests too.

import { afterAll, expect, test } from "bun:test";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Glob } from "bun";
import type { JobResult } from "./job.ts";
import { partOf } from "./parts.ts";
import { afterSecondRun, readPassedAlone } from "./second-run.ts";
import { summaryLines } from "./summary.ts";

const dir = mkdtempSync(join(tmpdir(), "isthmus-runner-"));
afterAll(() => rmSync(dir, { recursive: true }));

function result(title: string, failed: number, seconds = 1): JobResult {
  const job = { title, command: [], env: {}, isTest: true };
  return { job, passed: 3 - failed, failed, notes: failed > 0 ? ["(fail) x"] : [], seconds, cpuSeconds: 1 };
}

test("a file may pass only alone once; the second time it fails, and later runs show the count", () => {
  const file = join(dir, "new", "alone.json");
  const passAlone = (title: string) => afterSecondRun(result(title, 1), result(title, 0), file);
  expect(passAlone("a")).toMatchObject({ passed: 3, failed: 0, notes: ["PASSED ONLY ALONE x"] });
  expect(passAlone("b").failed).toBe(0);
  expect(passAlone("a")).toMatchObject({ passed: 2, failed: 1 });
  const later = summaryLines([result("a", 0)], file);
  expect(later).toContainEqual(expect.stringContaining(": a, 2 ×"));
  expect(later.at(-1)).toBe("3 passed, 0 failed");
});

test("a file that also fails alone is a failure, and is not recorded", () => {
  const file = join(dir, "twice.json");
  expect(afterSecondRun(result("a", 1), result("a", 2), file).failed).toBe(2);
  expect(readPassedAlone(file)).toEqual({});
});

test("the summary names the ten slowest jobs, and ends with the counts", () => {
  const results = Array.from({ length: 12 }, (_, i) => result(`job-${i}`, i === 0 ? 2 : 0, i));
  const lines = summaryLines(results, join(dir, "none.json"));
  expect(lines.flatMap((line) => /job-(\d+)/.exec(line)?.[1] ?? []).join()).toBe("11,10,9,8,7,6,5,4,3,2");
  expect(lines.slice(-2)).toEqual(["(fail) x", "34 passed, 2 failed"]);
});

test("a whole run and the parts that run by name have each test file in exactly one job", () => {
  const parts = ["all", "kubernetes", "systemd"].map((name) => partOf([name]));
  const jobs = parts.flatMap(({ unit, real }) => [...unit, ...real]);
  const jobsOf = (file: string) => jobs.filter(({ title }) => file.startsWith(title));
  const files = [...new Glob("test/**/*.test.ts").scanSync()];
  expect(files.length).toBeGreaterThan(100);
  expect(files.filter((file) => jobsOf(file).length !== 1)).toEqual([]);
});

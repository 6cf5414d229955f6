// A file that fails beside others and passes alone. Once, a busy machine explains it. The second time in one
// clone it is a failure: the test depends on timing, or it has found a rare fault.

import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import type { JobResult } from "./job.ts";

/** For each test file, the days (`2026-12-25`) of the runs in which it passed only alone. */
export function readPassedAlone(file: string): Record<string, string[]> {
  return existsSync(file) ? JSON.parse(readFileSync(file, "utf8")) : {};
}

/** The result that counts for a job whose first run failed. Records in `file` if the second one passed. */
export function afterSecondRun(first: JobResult, second: JobResult, file: string): JobResult {
  if (second.failed > 0) return second;
  const { title } = first.job;
  const history = readPassedAlone(file);
  const days = [...(history[title] ?? []), new Date().toISOString().slice(0, 10)];
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, `${JSON.stringify({ ...history, [title]: days }, null, 2)}\n`);
  if (days.length === 1)
    return { ...second, notes: first.notes.map((note) => note.replace("(fail)", "PASSED ONLY ALONE")) };
  const advice = `(fail) ${title} passed only alone again; find the cause, then remove it from ${file}`;
  return { ...first, notes: [...first.notes, advice] };
}

// Checks the part of the rules in "Flaky tests" (docs/develop/tests.md) that needs no judgment.

import { expect, test } from "bun:test";
import { sourcesOf } from "./sources.ts";

/** The names of the calls whose parentheses are still open at the end of `code`. */
function openCalls(code: string): string[] {
  const names: string[] = [];
  for (const [token, name = ""] of code.matchAll(/(\b\w+)?\(|\)/g)) {
    if (token === ")") names.pop();
    else names.push(name);
  }
  return names;
}

test("a test expects a line in the log of a process only inside eventually", () => {
  // The log comes through a pipe, so a line can arrive after any other sign of the same event.
  const logHasLine = /\bexpect\([^;\n]*\.log\)\.to(?:Contain|Match)\(/g;
  const withProcesses = sourcesOf("test").filter(({ code }) => code.includes("guardProcesses()"));
  const singleReads = withProcesses.flatMap(({ path, code }) =>
    [...code.matchAll(logHasLine)]
      .map(({ index }) => code.slice(0, index))
      .filter((before) => !openCalls(before).includes("eventually"))
      .map((before) => `${path}:${before.split("\n").length}`),
  );
  expect(singleReads).toEqual([]);
});

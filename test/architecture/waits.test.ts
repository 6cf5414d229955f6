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

const CLAIMS = {
  // The log comes through a pipe, so a line can arrive after any other sign of the same event.
  "a line in the log of a process": /\bexpect\([^;\n]*(?:\.log|\blog\(\))\)\.to(?:Contain|Match)\(/g,
  // A server reviews its problems, and hears of those of other servers, only at intervals.
  "a problem": /\bexpectProblem\(|\bexpect\(await problemsAt\(.*\)\.to(?:Contain|Match)/g,
  "a status or a metric": /\bexpect\(await (?:status|superCluster|metrics)At\(.*\)\.to(?:Contain|Match)/g,
};

test.each(Object.entries(CLAIMS))("a test expects %s only inside eventually", (_, claim) => {
  const withProcesses = sourcesOf("test").filter(({ code }) => code.includes("guardProcesses()"));
  const singleReads = withProcesses.flatMap(({ path, code }) =>
    [...code.matchAll(claim)]
      .map(({ index }) => code.slice(0, index))
      .filter((before) => !openCalls(before).includes("eventually"))
      .map((before) => `${path}:${before.split("\n").length}`),
  );
  expect(singleReads).toEqual([]);
});

test("each property is awaited, because its test would otherwise pass before it has run", () => {
  const isFloating = ({ code }: { code: string }) => /(?<!await |=> )\bfc\.assert\(/.test(code);
  expect(
    sourcesOf("test")
      .filter(isFloating)
      .map(({ path }) => path),
  ).toEqual([]);
});

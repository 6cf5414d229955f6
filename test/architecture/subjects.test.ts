// Subjects and names are bytes. Code that handles them converts them only with lib/bytes.ts, which loses
// nothing, and reads and writes a peer's JSON only with lib/json.ts.

import { expect, test } from "bun:test";
import { sourcesOf } from "./sources.ts";

const HANDLES_SUBJECTS =
  /^src\/(lib|protocol|interest|access|wan|connection\/(session|gateway)|tunnel|router|server|monitoring\/(system-account|query))\//;

function linesWith(pattern: RegExp, except: string): string[] {
  return sourcesOf("src")
    .filter(({ path }) => HANDLES_SUBJECTS.test(path) && path !== except)
    .flatMap(({ path, lines }) =>
      lines
        .filter((line) => !/^\s*\/?[*/]/.test(line) && pattern.test(line))
        .map((line) => `${path}: ${line}`),
    );
}

test("only lib/bytes.ts decodes UTF-8", () => {
  const decodes = /TextDecoder|TextEncoder|StringDecoder|"utf-?8"|\)\.toString\(\)/i;
  expect(linesWith(decodes, "src/lib/bytes.ts")).toEqual([]);
});

test("only lib/json.ts parses JSON", () => {
  expect(linesWith(/JSON\.parse\(/, "src/lib/json.ts")).toEqual([]);
});

test("only lib/json.ts writes the JSON of protocol lines and of the system account's messages", () => {
  const sends = /^src\/monitoring\/system-account\/|publish\(|\\r\\n|JSON\.stringify\(\{ server\b/;
  expect(linesWith(/JSON\.stringify\(/, "src/lib/json.ts").filter((line) => sends.test(line))).toEqual([]);
});

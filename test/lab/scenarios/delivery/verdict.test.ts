// The verdicts of `bun run lab delivery`, for answers that are made up.

import { expect, test } from "bun:test";
import type { RegionProblem } from "../../../../src/monitoring/api/shapes/statusz.ts";
import { CELLS } from "./cell.ts";
import { UNKNOWABLE } from "./faults.ts";
import { type Answer, judgmentOf } from "./verdict.ts";

const CAUSE = { finding: /password/, remedy: /password/ };
const ENDS = { host: "gw-2", farEnd: ["west", "10.0.0.1"], nearEnd: ["gw-1"] };
const PASSES: Answer = { ...ENDS, hasFailed: false, first: undefined };

function fails(change: Partial<RegionProblem> = {}): Answer {
  const named = { reason: "west refuses the password", remedy: "correct the password", servers: ["gw-1"] };
  return { ...ENDS, hasFailed: true, first: { kind: "down", ...named, ...change } as RegionProblem };
}

test.each([
  ["every server names the link and the cause", "right", [fails(), fails()]],
  ["one server passes", "missed", [fails(), PASSES]],
  ["another far end is named", "misleading", [fails({ reason: "10.0.0.12 refuses the password" })]],
  ["the server with the fault is not named", "misleading", [fails({ servers: ["gw-2"] })]],
  ["only the remedy has the cause", "misleading", [fails({ reason: "west is down" })]],
  ["the remedy is for another cause", "misleading", [fails(), fails({ remedy: "check the network" })]],
] as const)("if messages are lost and %s, the verdict is %s", (_, verdict, answers) => {
  expect(judgmentOf(CAUSE, true, answers).verdict).toBe(verdict);
});

test("a fault without a loss may be reported or not, but a healthy setup must pass everywhere", () => {
  expect(judgmentOf(CAUSE, false, [fails(), PASSES]).verdict).toBe("no loss");
  expect(judgmentOf(null, false, [PASSES, PASSES]).verdict).toBe("right");
  expect(judgmentOf(null, false, [PASSES, fails()]).verdict).toBe("false alarm");
});

test("an excuse covers only the flaw that it names", () => {
  const excuse = { flaws: /^gw-2: does not name west$/, reason: "It cannot know." };
  const verdictOf = (answer: Answer) => judgmentOf(CAUSE, true, [fails(), answer], excuse).verdict;
  expect(verdictOf(fails({ reason: "wrong password" }))).toBe("unknowable");
  expect(verdictOf(fails({ reason: "wrong password", remedy: "check the network" }))).toBe("misleading");
  expect(verdictOf(PASSES)).toBe("missed");
  expect(verdictOf(fails())).toBe("right");
});

test("each entry of the list of what a server cannot know is a cell", () => {
  expect(CELLS.map(({ name }) => name)).toEqual(expect.arrayContaining(Object.keys(UNKNOWABLE)));
});

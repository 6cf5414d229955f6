// The subjects that the destination of a mapping can produce.

import { expect, test } from "bun:test";
import { mappedPatterns } from "../../src/protocol/subject/destination.ts";

test.each([
  ["a.*", "b.$1.{{partition(3,1)}}", ["b.*.*"]],
  ["a.*.>", "b.{{SplitFromLeft(1,2)}}.>", ["b.*.>", "b.*.*.>"]],
  ["a.*", "a.{{splitFromRight(1,2)}}", ["a.*.*"]],
  ["a.*", "a.{{left(1,2)}}", ["a.*"]],
  ["a.*.*", "a.$2.$1", ["a.*.*"]],
  ["a.*.*", "a.$1.{{wildcard(2)}}", []],
])("%s to %s gives %j", (source, destination, patterns) => {
  expect(mappedPatterns(source, destination, false)).toEqual(patterns);
});

test("a destination with a weight counts even if it changes nothing", () => {
  expect(mappedPatterns("a", "a", true)).toEqual(["a"]);
});

test("split and slice give several tokens, but a bounded number of patterns", () => {
  const patterns = mappedPatterns("a.*", "b.{{sliceFromLeft(1,2)}}.c", false);
  expect(patterns.slice(0, 3)).toEqual(["b.*.c", "b.*.*.c", "b.*.*.*.c"]);
  expect(mappedPatterns("a.*", `b${".{{split(1,-)}}".repeat(100)}`, false).length).toBe(patterns.length);
});

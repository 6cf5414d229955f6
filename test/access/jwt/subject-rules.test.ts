// Finds subjects that cover each other, without comparing every pair.

import { expect, test } from "bun:test";
import * as fc from "fast-check";
import {
  coverIndex,
  covers,
  localPattern,
  overlap,
  subjectFaults,
} from "../../../src/access/jwt/subject-rules.ts";
import { processorMillis } from "../../support/processor-time.ts";
import { PATTERN } from "../permissions/naive-subjects.ts";

test.each([" ", "\t", "\r", "\n"])(
  "a subject with %j would split a protocol line, and is refused",
  (blank) => {
    expect(subjectFaults(`a${blank}b`)).toEqual([expect.stringContaining("cannot have spaces")]);
  },
);

test("a wildcard for one token does not cover all following tokens", () => {
  const outers = ["a.*", "*.*", "a.>", "*.>", ">"];
  expect(outers.filter((outer) => covers(outer, "a.>"))).toEqual(["a.>", "*.>", ">"]);
  expect(new Set(coverIndex(outers)("a.>"))).toEqual(new Set([">", "*.>"]));
});

/** In the validation of NATS's tools, a `*` contains `>`. */
const isContained = (inner: string, outer: string): boolean =>
  covers(outer, inner.replace(/(?<=^|\.)>$/, "*"));

test("overlaps and covering subjects are found as a comparison of all pairs finds them", async () => {
  await fc.assert(
    fc.property(fc.array(PATTERN, { maxLength: 6 }), (subjects) => {
      const found = overlap(subjects);
      const exists = subjects.some((inner, i) =>
        subjects.some((outer, j) => i !== j && isContained(inner, outer)),
      );
      expect(found !== null).toBe(exists);
      if (found !== null) expect(isContained(found.inner, found.outer)).toBe(true);
      const [inner = "a", ...others] = new Set(subjects);
      expect(new Set(coverIndex(others)(inner))).toEqual(new Set(others.filter((o) => covers(o, inner))));
    }),
    { numRuns: 5_000 },
  );
});

test("thousands of subjects that almost contain each other are compared within a second", () => {
  const bits = (n: number): string => [...n.toString(2).padStart(11, "0")].map((bit) => "a*"[+bit]).join(".");
  const subjects = Array.from({ length: 2_048 }, (_, i) => `${bits(i)}.${i}`);
  const before = processorMillis();
  expect(overlap(subjects)).toBeNull();
  expect(processorMillis() - before).toBeLessThan(1_000);
});

test("references in a local subject are converted to wildcards", () => {
  expect(localPattern("a.$1.b.$22.$x.$")).toBe("a.*.b.*.$x.$");
});

test("a subject that would not fit in a line has too many tokens", () => {
  expect(subjectFaults("a.".repeat(2_048))).toContainEqual(expect.stringContaining("too many tokens"));
  expect(subjectFaults("a.".repeat(2_047).concat("a"))).toEqual([]);
});

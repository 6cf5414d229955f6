// A list of patterns gives the same results as comparing each pattern, at any length.

import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { SubjectList } from "../../../src/access/permissions/subject-list.ts";
import { bytesOf } from "../../../src/lib/bytes.ts";
import { naiveCollides, naiveCovers, naiveMatches, PATTERN, SUBJECT } from "./naive-subjects.ts";

/** The subject stands between other bytes, to detect reads outside its range. */
function ask(list: SubjectList, question: "has" | "covers" | "overlaps", subject: string): boolean {
  const buf = bytesOf(`x.${subject}.x`);
  return list[question](buf, 2, buf.length - 2);
}

const patterns = (maxLength: number) => fc.array(PATTERN, { maxLength });
const wild = PATTERN.filter((pattern) => pattern.split(".").some((token) => token === "*" || token === ">"));

for (const [length, name] of [
  [4, "a short list"],
  [40, "a long list"],
] as const) {
  test(`${name} has a subject if one of its patterns matches it`, async () => {
    await fc.assert(
      fc.property(patterns(length), SUBJECT, (list, subject) => {
        const wanted = list.some((pattern) => naiveMatches(pattern, subject));
        expect(ask(new SubjectList(list), "has", subject)).toBe(wanted);
      }),
      { numRuns: 3_000 },
    );
  });

  test(`${name} covers a pattern if one of its own patterns covers it`, async () => {
    await fc.assert(
      fc.property(patterns(length), wild, (list, pattern) => {
        const wanted = list.some((entry) => naiveCovers(entry, pattern));
        expect(ask(new SubjectList(list), "covers", pattern)).toBe(wanted);
      }),
      { numRuns: 3_000 },
    );
  });

  test(`${name} overlaps a pattern if a subject exists that both match`, async () => {
    await fc.assert(
      fc.property(patterns(length), wild, (list, pattern) => {
        const wanted = list.some((entry) => naiveCollides(entry, pattern));
        expect(ask(new SubjectList(list), "overlaps", pattern)).toBe(wanted);
      }),
      { numRuns: 3_000 },
    );
  });
}

test("the results are the same as those of a check of each subject of a small alphabet", async () => {
  const subjects = ["a", "b", "ab"].flatMap((a) => [
    a,
    ...["a", "b"].flatMap((b) => [`${a}.${b}`, `${a}.${b}.a`]),
  ]);
  await fc.assert(
    fc.property(patterns(12), (list) => {
      const compiled = new SubjectList(list);
      for (const subject of subjects) {
        expect(ask(compiled, "has", subject)).toBe(list.some((each) => naiveMatches(each, subject)));
      }
    }),
    { numRuns: 300 },
  );
});

test("an entry that is listed several times counts once", () => {
  expect(new SubjectList(["a", "b.*", "a", "b.*"]).size).toBe(2);
  expect(new SubjectList([]).size).toBe(0);
  expect(ask(new SubjectList([]), "has", "a")).toBe(false);
  expect(ask(new SubjectList([]), "overlaps", ">")).toBe(false);
});

test("non-ASCII characters are compared as bytes", () => {
  const list = new SubjectList(["größe.*", "größe.b", "日本.>", "a", "b", "c", "😀.x", "\uffee.x"]);
  for (const subject of ["größe.a", "日本.東京.x", "😀.x", "\uffee.x"])
    expect(ask(list, "has", subject)).toBe(true);
  for (const subject of ["größer.a", "日.x", "😀", "😁.x"]) expect(ask(list, "has", subject)).toBe(false);
  expect(ask(list, "overlaps", "😀.*")).toBe(true);
  expect(ask(list, "overlaps", "\uffee.*")).toBe(true);
});

/** Microseconds per lookup: the best of several rounds, so that other processes have little effect. */
function microsEach(list: SubjectList, asked: readonly Uint8Array[]): number {
  let best = Number.POSITIVE_INFINITY;
  let found = 0;
  for (let round = 0; round < 20; round++) {
    const began = performance.now();
    for (const buf of asked) if (list.has(buf, 0, buf.length)) found++;
    best = Math.min(best, ((performance.now() - began) * 1_000) / asked.length);
  }
  expect(found % asked.length).toBe(0);
  return best;
}

test("a search in ten thousand entries is as fast as in ten", () => {
  const named = (count: number, tail: string) =>
    new SubjectList(Array.from({ length: count }, (_, at) => `devices.region-${at % 7}.unit-${at}${tail}`));
  for (const tail of ["", ".>"]) {
    const subjects = Array.from({ length: 1_000 }, (_, at) =>
      bytesOf(`devices.region-${at % 7}.unit-${at}.state`),
    );
    const few = microsEach(named(10, tail), subjects.slice(0, 10));
    const many = microsEach(named(10_000, tail), subjects);
    expect(many).toBeLessThan(Math.max(20 * few, 5));
  }
});

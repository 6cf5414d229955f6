import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { bytesOf } from "../../src/lib/bytes.ts";
import { collides, covers, matches } from "../../src/protocol/subject/match.ts";

type Relation = typeof matches;

/** Both subjects stand between other bytes, to detect reads outside their range. */
function ask(relation: Relation, a: string, b: string): boolean {
  const left = bytesOf(`x.${a}.x`);
  const right = bytesOf(`.x.${b}.`);
  return relation(left, 2, left.length - 2, right, 3, right.length - 1);
}

test("a pattern matches a subject token by token", () => {
  const yes = ["a a", "* a", "> a", "> a.b.c", "a.> a.b", "a.> a.b.c", "a.*.c a.b.c", "*.* a.b", "*.> a.b"];
  const no = [
    "a b",
    "a a.b",
    "a.b a",
    "* a.b",
    "a.> a",
    "a.* a",
    "a.* a.b.c",
    "*.b a.c",
    "a.> b.a",
    "aa a",
    "a aa",
  ];
  for (const pair of yes) expect([pair, ask(matches, ...split(pair))]).toEqual([pair, true]);
  for (const pair of no) expect([pair, ask(matches, ...split(pair))]).toEqual([pair, false]);
});

test("wildcard characters within a token are literal", () => {
  const yes = ["foo*bar foo*bar", "a.>b a.>b", "** **"];
  const no = ["foo*bar foo.bar", "foo*bar fooxbar", "a.>b a.b", "** ab", ">> a"];
  for (const pair of yes) expect([pair, ask(matches, ...split(pair))]).toEqual([pair, true]);
  for (const pair of no) expect([pair, ask(matches, ...split(pair))]).toEqual([pair, false]);
});

test("a pattern covers another if it matches every subject of the other", () => {
  const yes = [
    "> a",
    "> *",
    "> >",
    "> a.>",
    "a.> a.*.b",
    "* a",
    "* *",
    "*.> a.>",
    "a.* a.*",
    "a.> a.>",
    "*.* a.*",
  ];
  const no = ["* >", "a *", "a.* a.>", "a.> >", "*.* *.>", "a.> *.a", "a.*.b a.>", "* *.*", "a.> a"];
  for (const pair of yes) expect([pair, ask(covers, ...split(pair))]).toEqual([pair, true]);
  for (const pair of no) expect([pair, ask(covers, ...split(pair))]).toEqual([pair, false]);
});

test("patterns collide if a subject matches both", () => {
  const yes = ["a.* *.b", "> a", "a.> *.*", "a.> a.b.c", "*.b.> a.*.c", "* >", "a a"];
  const no = ["a.* b.*", "a.> a", "* *.*", "a.b.* a.*", "a.*.c *.b.d", "a b"];
  for (const pair of yes) {
    const [a, b] = split(pair);
    expect([pair, ask(collides, a, b), ask(collides, b, a)]).toEqual([pair, true, true]);
  }
  for (const pair of no) {
    const [a, b] = split(pair);
    expect([pair, ask(collides, a, b), ask(collides, b, a)]).toEqual([pair, false, false]);
  }
});

// Every literal of up to four tokens over three letters; `c` is in no pattern.
const UNIVERSE = literals(4);

test("matches, covers and collides agree with a comparison of all subjects", async () => {
  const tokens = fc.array(fc.constantFrom("a", "b", "*"), { minLength: 0, maxLength: 3 });
  const pattern = fc
    .tuple(tokens, fc.boolean())
    .map(([head, tail]) => (tail || head.length === 0 ? [...head, ">"] : head).join("."));
  await fc.assert(
    fc.property(pattern, pattern, (a, b) => {
      const ofA = UNIVERSE.map((literal) => naive(a, literal));
      const ofB = UNIVERSE.map((literal) => naive(b, literal));
      UNIVERSE.forEach((literal, i) => {
        expect(ask(matches, a, literal)).toBe(ofA[i]!);
      });
      expect(ask(covers, a, b)).toBe(ofB.every((matched, i) => !matched || ofA[i]!));
      expect(ask(collides, a, b)).toBe(ofB.some((matched, i) => matched && ofA[i]!));
    }),
    { numRuns: 300 },
  );
});

function naive(pattern: string, literal: string): boolean {
  const source = pattern.replaceAll(".", "\\.").replaceAll("*", "[^.]+").replace(/>$/, ".+");
  return new RegExp(`^${source}$`).test(literal);
}

function literals(tokensMax: number): string[] {
  const all: string[] = [];
  let longest = [""];
  for (let tokens = 1; tokens <= tokensMax; tokens++) {
    longest = longest.flatMap((head) =>
      ["a", "b", "c"].map((token) => (head === "" ? token : `${head}.${token}`)),
    );
    all.push(...longest);
  }
  return all;
}

function split(pair: string): [string, string] {
  const [a, b] = pair.split(" ");
  return [a!, b!];
}

test.each([
  ["matches", matches],
  ["covers", covers],
  ["collides", collides],
] as const)("%s finds the end of a token of any length", (_, relation) => {
  for (const length of [255, 256, 257, 60_000]) {
    const token = "x".repeat(length);
    expect(ask(relation, "*.b", `${token}.b`)).toBe(true);
    expect(ask(relation, "*.b", `${token}.c`)).toBe(false);
    expect(ask(relation, "*.*", token)).toBe(false);
    expect(ask(relation, `a.${token}`, `a.${token}`)).toBe(true);
    expect(ask(relation, `a.${token}`, `a.${token}x`)).toBe(false);
  }
});

test("a long token is not read byte by byte for each pattern", () => {
  const subject = bytesOf(`${"x".repeat(60_000)}.b`);
  let reads = 0;
  const counted = new Proxy(subject, {
    get(target, key) {
      reads++;
      const value = Reflect.get(target, key);
      return typeof value === "function" ? value.bind(target) : value;
    },
  });
  for (const relation of [matches, covers, collides])
    expect(relation(bytesOf("*.b"), 0, 3, counted, 0, subject.length)).toBe(true);
  expect(reads).toBeLessThan(3_000);
});

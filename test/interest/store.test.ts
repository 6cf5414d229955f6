import { expect, test } from "bun:test";
import { InterestStore, MatchList } from "../../src/interest/store.ts";
import { TEXT_BYTES } from "../../src/interest/wasm/interest-layout.ts";
import { bytesOf } from "../../src/lib/bytes.ts";
import { below, SeededRandom } from "../../src/lib/random.ts";
import { rowOf } from "../support/interest-row.ts";
import { leastProcessorMillis } from "../support/processor-time.ts";
import { naiveMatch } from "./naive-store.ts";
import { ONE_HASH } from "./one-hash.ts";

function add(store: InterestStore, pattern: string, owner = 1): number {
  return store.add(rowOf(bytesOf(pattern), { owner }));
}

function matched(store: InterestStore, subject: string, list = new MatchList()): string[] {
  const buf = bytesOf(subject);
  store.match(1, buf, 0, buf.length, list);
  return [...list.ids.subarray(0, list.length)]
    .map((group) => store.subjectText(store.groupNode(group)))
    .sort();
}

test("wildcard characters within a token are literal", () => {
  const store = new InterestStore(1);
  for (const pattern of ["foo*bar", "foo.*", "foo.>x", ">>", "foo.**"]) add(store, pattern);
  expect(matched(store, "foo*bar")).toEqual(["foo*bar"]);
  expect(matched(store, "fooxbar")).toEqual([]);
  expect(matched(store, "foo.x")).toEqual(["foo.*"]);
  expect(matched(store, "foo.>x")).toEqual(["foo.*", "foo.>x"]);
  expect(matched(store, "foo.**")).toEqual(["foo.*", "foo.**"]);
  expect(matched(store, ">>")).toEqual([">>"]);
});

test("a literal subject with wildcard characters finds each pattern once, even if all hashes collide", () => {
  for (const store of [new InterestStore(1), new InterestStore(1, ONE_HASH)]) {
    for (const pattern of ["foo.*", "foo.>", "*.*", ">", "*.>", "*", "*.b", "*.foo.>", "*.*.>", "*.>a"])
      add(store, pattern);
    expect(matched(store, "foo.*")).toEqual(["*.*", "*.>", ">", "foo.*", "foo.>"]);
    expect(matched(store, "foo.>")).toEqual(["*.*", "*.>", ">", "foo.*", "foo.>"]);
    expect(matched(store, "*.>.x")).toEqual(["*.*.>", "*.>", ">"]);
    expect(matched(store, "*.b")).toEqual(["*.*", "*.>", "*.b", ">"]);
    expect(matched(store, "*")).toEqual(["*", ">"]);
  }
});

test("a subject with an empty token matches nothing", () => {
  const store = new InterestStore(1);
  for (const pattern of [">", "*", "*.*", "a.*.b", "a.>"]) add(store, pattern);
  for (const subject of ["", ".", "a.", ".a", "a..b"])
    expect([subject, ...matched(store, subject)]).toEqual([subject]);
});

test("subjects with very many tokens are matched like others", () => {
  const store = new InterestStore(1);
  const random = new SeededRandom(7);
  const patterns = new Set<string>();
  for (let i = 0; i < 300; i++) {
    const tokens: string[] = Array.from({ length: 60 + below(random, 12) }, () =>
      below(random, 40) === 0 ? "*" : "a",
    );
    if (below(random, 3) === 0) tokens.push(">");
    patterns.add(tokens.join("."));
  }
  for (const pattern of patterns) add(store, pattern);
  let found = 0;
  for (let tokens = 58; tokens < 76; tokens++) {
    for (const token of ["a", "b"]) {
      const subject = `${"a.".repeat(tokens - 1)}${token}`;
      const expected = [...patterns].filter((pattern) => naiveMatch(pattern, subject)).sort();
      expect(matched(store, subject)).toEqual(expected);
      found += expected.length;
    }
  }
  expect(found).toBeGreaterThan(100);
});

test("patterns of up to 65,536 bytes and 32,768 tokens are stored, matched and returned", () => {
  const store = new InterestStore(1);
  const before = store.bytes;
  const head = "a.".repeat(32_766);
  const patterns = [`${head}*.b`, `${head}a.>`, `${"*.".repeat(32_767)}b`, `${head}a.c`, "x".repeat(65_536)];
  for (const pattern of patterns) expect(bytesOf(pattern).length).toBeGreaterThan(65_530);
  const rows = patterns.map((pattern) => add(store, pattern));
  expect(matched(store, `${head}a.b`)).toEqual([patterns[0]!, patterns[1]!, patterns[2]!].sort());
  expect(matched(store, `${head}a.c`)).toEqual([patterns[1]!, patterns[3]!].sort());
  expect(matched(store, "x".repeat(65_536))).toEqual([patterns[4]!]);
  expect(matched(store, "a.b")).toEqual([]);
  for (const row of rows) store.remove(row);
  expect(store.bytes).toBe(before);
});

test("the seed does not change the results", () => {
  const seeds = [0, 1, -1, 0xdeadbeef, 2 ** 31].map((seed) => new InterestStore(seed));
  const random = new SeededRandom(3);
  const draw = (last: string[]) =>
    [...Array.from({ length: below(random, 3) }, () => ["a", "b", "c", "*"][below(random, 4)]!)]
      .concat(last[below(random, last.length)]!)
      .join(".");
  for (let i = 0; i < 300; i++) {
    const pattern = draw(["a", "b", "*", ">"]);
    for (const store of seeds) add(store, pattern);
  }
  for (let i = 0; i < 200; i++) {
    const subject = draw(["a", "b", "c"]).replaceAll("*", "d");
    const answers = seeds.map((store) => matched(store, subject));
    for (const answer of answers) expect(answer).toEqual(answers[0]!);
  }
});

test("accounts are separate", () => {
  const store = new InterestStore(5);
  const buf = bytesOf("a.>");
  const list = new MatchList();
  const subject = bytesOf("a.b");
  for (const account of [1, 1025, 0xffffff]) store.add(rowOf(buf, { account, owner: account }));
  for (const account of [1, 1025, 0xffffff]) {
    store.match(account, subject, 0, 3, list);
    expect(list.length).toBe(1);
    expect(store.rowOwner(store.groupFirstRow(list.ids[0]!))).toBe(account);
  }
  store.match(2, subject, 0, 3, list);
  expect(list.length).toBe(0);
  expect(store.entries(2)).toBe(0);
  expect(store.rows(2)).toBe(0);
});

test("a match list is reused without growing", () => {
  const store = new InterestStore(1);
  for (let owner = 1; owner <= 8; owner++) {
    const buf = bytesOf("a");
    for (let queue = 0; queue < 40; queue++)
      store.add(rowOf(buf.subarray(0, 1), { queue, holder: owner - 1, owner }));
  }
  const list = new MatchList();
  expect(matched(store, "a", list).length).toBe(320);
  const ids = list.ids;
  expect(matched(store, "a", list).length).toBe(320);
  expect(list.ids).toBe(ids);
  expect(matched(store, "b", list)).toEqual([]);
});

test("adding and removing 200,000 entries repeatedly uses no more memory than once", () => {
  const store = new InterestStore(9);
  const before = store.bytes;
  const rows = new Int32Array(200_000);
  const fill = (round: number) => {
    for (let i = 0; i < rows.length; i++) {
      const text =
        i % 500 === 0 ? `in.*.r${(i + round * 13) % 90}.${i}.>` : `in.${(i * 7 + round) % 900}.${i}`;
      const buf = bytesOf(text);
      rows[i] = store.add(
        rowOf(buf, { account: 1 + (i % 50), queue: i % 3, holder: i % 8, owner: 1 + (i % 9), tag: i }),
      );
    }
  };
  fill(0);
  const used = store.bytes;
  const reserved = store.reservedBytes;
  for (let round = 1; round <= 3; round++) {
    for (const row of rows) store.remove(row);
    expect(store.bytes).toBe(before);
    expect(store.reservedBytes).toBeLessThan(reserved / 2);
    fill(round);
    expect(store.bytes).toBeLessThan(used * 1.02);
    expect(store.reservedBytes).toBeLessThan(reserved * 1.02 + 1_000_000);
  }
});

test("replacing entries one by one, in random order, does not increase memory", () => {
  const store = new InterestStore(9);
  const rows = Array.from({ length: 100_000 }, (_, at) => add(store, `in.${at % 900}.${at}`));
  const random = new SeededRandom(4);
  const replace = (times: number) => {
    for (let i = 0; i < times; i++) {
      const at = below(random, rows.length);
      store.remove(rows[at]!);
      rows[at] = add(store, i % 300 === 0 ? `in.${i % 10_000}.*.>` : `in.${i % 900}.${at}`, 1 + (i % 3));
    }
  };
  replace(200_000);
  const used = store.bytes;
  const reserved = store.reservedBytes;
  replace(400_000);
  expect(store.rows()).toBe(rows.length);
  expect(store.bytes).toBeLessThan(used * 1.01);
  expect(store.reservedBytes).toBeLessThan(reserved * 1.02);
});

test("an entry with a literal subject of twenty bytes and one row uses at most eighty bytes", () => {
  const store = new InterestStore(11);
  const before = store.bytes;
  const count = 100_000;
  for (let i = 0; i < count; i++) add(store, `orders.eu.${String(i).padStart(10, "0")}`);
  expect((store.bytes - before) / count).toBeLessThan(80);
});

test("thousands of pattern shapes that do not match cost a subject little time", () => {
  const length = 12;
  /** The processor time for a thousand subjects with 4,096 patterns. */
  const cost = (patternOf: (i: number) => string): number => {
    const store = new InterestStore(1);
    for (let i = 0; i < 1 << length; i++) add(store, patternOf(i));
    const list = new MatchList();
    const subjects = Array.from({ length: 1_000 }, (_, i) => bytesOf(Array(length).fill(`a${i}`).join(".")));
    return leastProcessorMillis(() => {
      for (const subject of subjects) store.match(1, subject, 0, subject.length, list);
    });
  };
  const shaped = (i: number) => Array.from({ length }, (_, at) => ((i >> at) & 1 ? "*" : "zz")).join(".");
  const alike = (i: number) =>
    `${Array(length - 1)
      .fill(`z${i}`)
      .join(".")}.*`;
  // With a separate search for each of the 4,096 shapes, this ratio would be in the thousands.
  expect(cost(shaped) / cost(alike)).toBeLessThan(150);
});

test("the longest subjects and patterns with a * token are not damaged while they are parsed", () => {
  const store = new InterestStore(1);
  const dense = `start${".a".repeat((TEXT_BYTES - 8) / 2)}.*`;
  for (const pattern of ["start.>", dense]) add(store, pattern);
  expect(matched(store, `start.*.${"x".repeat(TEXT_BYTES - 8)}`)).toEqual(["start.>"]);
  expect(matched(store, `${dense.slice(0, -1)}b`)).toEqual(["start.>", dense]);
});

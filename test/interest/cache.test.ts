import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { InterestCache } from "../../src/interest/cache.ts";
import { Generations } from "../../src/interest/generation.ts";
import { hashBytes, hashStart } from "../../src/lib/hash.ts";
import { CACHED_GROUPS_MAX } from "../../src/lib/limits.ts";
import { bytes, joined } from "../support/bytes.ts";

const SEED = 11;

class Desk {
  readonly generations = new Generations();
  readonly cache: InterestCache<string>;

  constructor(
    slots = 64,
    readonly hashOf = (account: number, subject: Uint8Array): number =>
      hashBytes(hashStart(SEED, account), subject, 0, subject.length),
  ) {
    this.cache = new InterestCache(slots, this.generations);
  }

  find(subject: string, account = 1, source = 0): string | undefined {
    const around = joined([bytes("zz"), bytes(subject), bytes("zz")]);
    const hash = this.hashOf(account, bytes(subject));
    return this.cache.find(account, source, hash, around, 2, around.length - 2);
  }

  /** Overwrites the bytes after the call, to find references to them. */
  put(subject: string, answer: string, account = 1, source = 0, weight = 0): void {
    const around = joined([bytes("zz"), bytes(subject), bytes("zz")]);
    const hash = this.hashOf(account, bytes(subject));
    this.cache.put(account, source, hash, around, 2, around.length - 2, answer, weight);
    around.fill(0);
  }
}

test("an entry is found only by its account, source and subject", () => {
  const desk = new Desk();
  desk.put("orders.eu", "yes", 3, 1);
  expect(desk.find("orders.eu", 3, 1)).toBe("yes");
  expect([desk.find("orders.eu", 3, 0), desk.find("orders.eu", 2, 1), desk.find("orders.e", 3, 1)]).toEqual([
    undefined,
    undefined,
    undefined,
  ]);
});

test("an entry is never returned for another subject, source or account, even if all hashes collide", async () => {
  const key = fc.record({
    subject: fc.oneof(
      fc.stringMatching(/^[ab.]{1,3}$/),
      fc.constantFrom(63, 64, 65, 200, 511, 512, 513, 2_000).map((length) => "s".repeat(length)),
      fc.constantFrom(64, 65, 513).map((length) => `${"s".repeat(length - 1)}t`),
    ),
    account: fc.integer({ min: 1, max: 3 }),
    source: fc.integer({ min: 0, max: 2 }),
  });
  const hashes = [() => 5, (account: number, subject: Uint8Array) => hashBytes(account, subject, 0, 2)];
  await fc.assert(
    fc.property(fc.array(key, { maxLength: 60 }), fc.constantFrom(...hashes), (keys, hashOf) => {
      const desk = new Desk(8, hashOf);
      for (const { subject, account, source } of keys) {
        const answer = `${account}/${source}/${subject}`;
        const found = desk.find(subject, account, source);
        if (found !== undefined) expect(found).toBe(answer);
        else desk.put(subject, answer, account, source);
        expect(desk.find(subject, account, source)).toBe(answer);
      }
    }),
    { numRuns: 200 },
  );
});

test("a change in an account invalidates only its own entries", () => {
  const desk = new Desk();
  desk.put("a", "one", 1);
  desk.put("a", "two", 2);
  desk.generations.bump(1);
  expect([desk.find("a", 1), desk.find("a", 2)]).toEqual([undefined, "two"]);
  desk.put("a", "new", 1);
  expect(desk.find("a", 1)).toBe("new");
});

test("a change of the topology invalidates all entries", () => {
  const desk = new Desk();
  desk.put("a", "one", 1);
  desk.put("b", "two", 2);
  desk.generations.moved();
  expect([desk.find("a", 1), desk.find("b", 2)]).toEqual([undefined, undefined]);
});

test("accounts with ids above a thousand are cached and invalidated too", () => {
  const desk = new Desk();
  desk.put("a", "far", 5_000);
  expect(desk.find("a", 5_000)).toBe("far");
  desk.generations.bump(5_000);
  expect(desk.find("a", 5_000)).toBeUndefined();
  desk.put("a", "new", 5_000);
  expect([desk.find("a", 5_000), desk.generations.of(4_999), desk.generations.of(5_000)]).toEqual([
    "new",
    0,
    1,
  ]);
});

test("new entries replace old ones", () => {
  const desk = new Desk(4);
  for (let n = 0; n < 100; n++) desk.put(`s${n}`, `a${n}`);
  expect([desk.cache.count, desk.find("s99")]).toEqual([4, "a99"]);
});

test("invalid entries are replaced before valid ones", () => {
  const desk = new Desk(2);
  desk.put("old", "old", 1);
  desk.put("kept", "kept", 2);
  desk.generations.bump(1);
  for (let n = 0; n < 5; n++) {
    desk.put(`s${n}`, `n${n}`, 1);
    desk.generations.bump(1);
  }
  expect(desk.find("kept", 2)).toBe("kept");
});

test("entries from before a change of the topology are replaced first", () => {
  const desk = new Desk(2);
  desk.put("old", "old");
  desk.generations.moved();
  desk.put("new", "new");
  desk.put("newer", "newer");
  expect([desk.find("new"), desk.find("newer")]).toEqual(["new", "newer"]);
});

test("long subjects use a limited number of slots", () => {
  const desk = new Desk(4_096);
  for (let n = 0; n < 3_000; n++) desk.put(`${n}.${"x".repeat(2_000)}`, `long${n}`);
  const held = desk.cache.count;
  expect(held).toBeGreaterThan(100);
  expect(held).toBeLessThanOrEqual(256);
  const last = `2999.${"x".repeat(2_000)}`;
  expect(desk.find(last)).toBe("long2999");
});

test("most entries are found again if the cache has twice their number of slots", () => {
  const desk = new Desk(2_048);
  for (let n = 0; n < 1_000; n++) desk.put(`orders.${n}`, `${n}`);
  let found = 0;
  for (let n = 0; n < 1_000; n++) if (desk.find(`orders.${n}`) === `${n}`) found++;
  expect(found).toBeGreaterThan(800);
});

test.each([10, 100, 1_000])("a subject of %d bytes that was evicted for its weight is missing", (length) => {
  const desk = new Desk();
  const subject = "s".repeat(length);
  desk.put(subject, "too heavy", 1, 0, CACHED_GROUPS_MAX + 1);
  expect(desk.find(subject)).toBeUndefined();
  desk.put(subject, "light");
  expect(desk.find(subject)).toBe("light");
});

import { expect, test } from "bun:test";
import { ageMillis, deliveryOf, type Fate } from "./delivery.ts";

/** Message n is sent at n ms. Those of `numbers` arrive in this order, every 10 ms from 1,000 ms on. */
function fatesOf(count: number, numbers: readonly number[]): Fate[] {
  return Array.from({ length: count }, (_, n) => ({
    since: n,
    sentAt: n,
    arrivedAt: numbers.includes(n) ? 1_000 + 10 * numbers.indexOf(n) : Number.POSITIVE_INFINITY,
    copies: numbers.filter((each) => each === n).length,
  }));
}

test.each([
  ["in order", [0, 1, 2, 3], {}],
  ["lost", [0, 3], { lost: 2 }],
  ["duplicated", [0, 1, 1, 2, 3], { duplicated: 1, longestGapMillis: 20 }],
  ["reordered", [0, 3, 1, 2], { reordered: 2, reorderedByMillis: 20 }],
])("messages that are %s are counted as that only", (_, numbers, differences) => {
  const none = { lost: 0, duplicated: 0, reordered: 0, reorderedByMillis: 0 };
  expect(deliveryOf(fatesOf(4, numbers))).toEqual({ sent: 4, ...none, longestGapMillis: 10, ...differences });
});

test("age percentiles cover only the messages that arrived, and are null if none arrived", () => {
  const fates = fatesOf(200, [...Array(101).keys()].reverse());
  expect([0, 50, 99, 100].map((percentile) => ageMillis(fates, percentile))).toEqual([
    900, 1_450, 1_989, 2_000,
  ]);
  expect(ageMillis(fatesOf(5, []), 50)).toBeNull();
});

test("messages are reordered only relative to those that were published at the same server", () => {
  const at = (server: string, arrivedAt: number) => ({ since: 0, sentAt: 0, server, arrivedAt, copies: 1 });
  expect(deliveryOf([at("A", 2), at("B", 1)]).reordered).toBe(0);
  expect(deliveryOf([at("A", 2), at("B", 4), at("B", 3)]).reordered).toBe(1);
});

// Never more than the maximum number of events in any second.

import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { RateLimit } from "../../../src/connection/net/rate-limit.ts";

test("the rate limit resets after a second, and refusals are reported even if no connection follows", () => {
  const rate = new RateLimit(2);
  const told: number[] = [];
  const timers: (() => void)[] = [];
  const after = (_millis: number, act: () => void) => {
    timers.push(act);
    return () => {};
  };
  const admit = (now: number) => rate.admit({ now: () => now, after }, (refused) => told.push(refused));
  expect([0, 1, 2, 3, 999].map(admit)).toEqual([true, true, false, false, false]);
  for (const act of timers.splice(0)) act();
  expect(told).toEqual([3]);
  expect([1_000, 1_500, 1_999, 2_000].map(admit)).toEqual([true, true, false, true]);
  for (const act of timers.splice(0)) act();
  expect(told).toEqual([3, 1]);
});

test("at most twice the limit is accepted in any second, and no connection below the limit is refused", async () => {
  const steps = fc.array(fc.integer({ min: 0, max: 400 }), { maxLength: 100 });
  await fc.assert(
    fc.property(steps, fc.integer({ min: 1, max: 5 }), (gaps, max) => {
      const rate = new RateLimit(max);
      let now = 0;
      const all = gaps.map((gap) => {
        now += gap;
        return { at: now, taken: rate.admit({ now: () => now, after: () => () => {} }, () => {}) };
      });
      return all.every(({ at, taken }) => {
        const before = all.filter((other) => other.at > at - 1_000 && other.at <= at);
        const count = before.filter((other) => other.taken).length;
        return count <= 2 * max && (taken || before.length > max);
      });
    }),
  );
});

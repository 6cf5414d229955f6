// Latency counts from the planned time of a message, also when the generator is late.

import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { lateness, Plan } from "../../bench/forward/pacing.ts";
import { histogram, latencyOf, packed, record } from "../../bench/lib/histogram.ts";

function told(plan: Plan, from: number, to: number, nanos: number): [nanos: number, count: number][] {
  const all: [number, number][] = [];
  lateness(plan, from, to, nanos, (late, count) => all.push([late, count]));
  return all;
}

test("a message is due at its planned time, and no more are due than were planned", () => {
  const plan = new Plan(1_000, 100, 3);
  expect([999, 1_000, 1_099, 1_100, 1_199, 1_200, 9_999].map((at) => plan.dueAt(at))).toEqual([
    0, 1, 1, 2, 2, 3, 3,
  ]);
});

test("each message is due from its own planned time on", async () => {
  await fc.assert(
    fc.property(fc.integer({ min: 0, max: 5_000 }), fc.integer({ min: 1, max: 1_000 }), (index, interval) => {
      const plan = new Plan(77, interval, 10_000);
      expect(plan.dueAt(plan.timeOf(index))).toBe(index + 1);
      expect(plan.dueAt(plan.timeOf(index) - 1)).toBe(index);
    }),
  );
});

test("a pause counts for each message that was planned within it", () => {
  // Ten messages 100 ns apart, all delayed until 1,000: the first waited longest.
  expect(told(new Plan(0, 100, 10), 0, 10, 1_000)).toEqual(
    Array.from({ length: 10 }, (_, at) => [1_000 - at * 100, 1]),
  );
});

test("of many messages that arrive at once each counts once, with at least its delay", () => {
  const plan = new Plan(0, 10, 100_000);
  const all = told(plan, 5, 70_005, 1_000_000);
  expect(all.length).toBeLessThanOrEqual(256);
  expect(all.reduce((sum, [, count]) => sum + count, 0)).toBe(70_000);
  expect(all[0]).toEqual([1_000_000 - 50, Math.ceil(70_000 / 256)]);
});

test("without new messages nothing is recorded", () => {
  expect(told(new Plan(0, 10, 10), 4, 4, 500)).toEqual([]);
});

test("a percentile is the median of the rounds, and the maximum is that of all rounds", () => {
  const round = (micros: number) => {
    const one = histogram();
    record(one, micros * 1_000, 1_000);
    return packed(one);
  };
  const { count, p50, p999, max } = latencyOf([round(10), round(5_000), round(20)]);
  expect(count).toBe(3_000);
  expect(p50).toBeCloseTo(20, 0);
  expect(p999).toBeCloseTo(20, 0);
  expect(max).toBeGreaterThan(4_990);
});

test("a latency over the maximum is recorded as the maximum", () => {
  const one = histogram();
  record(one, 1e15, 2);
  record(one, -5, 1);
  expect(one.totalCount).toBe(3);
  expect(one.maxValue).toBeGreaterThanOrEqual(60e9);
});

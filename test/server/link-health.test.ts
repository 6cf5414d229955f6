// When a link counts as unstable.

import { expect, test } from "bun:test";
import { HealthRecord } from "../../src/server/link-health.ts";

const RESET = { reason: "Read Error", why: "" } as const;

/** Returns a link that was down for `downMillis` at the start of each period, and the time after that. */
function interrupted(count: number, downMillis: number, periodMillis: number) {
  const health = new HealthRecord();
  for (let i = 0; i < count; i++) {
    health.down(RESET, i * periodMillis);
    health.up(i * periodMillis + downMillis);
  }
  return { health, now: count * periodMillis };
}

test.each([
  ["2 s in every 6 s", 10, 2_000, 6_000, true],
  ["a moment in every 6 s", 10, 0, 6_000, true],
  ["10 s in every 20 s", 3, 10_000, 20_000, true],
  ["50 s once", 1, 50_000, 51_000, false],
  ["2 s at each of five restarts", 5, 2_000, 6_000, false],
  ["2 s in every 15 s", 100, 2_000, 15_000, false],
])("a link that is down for %s", (_, count, downMillis, periodMillis, isUnstable) => {
  const { health, now } = interrupted(count, downMillis, periodMillis);
  expect(health.isUnstable(now)).toBe(isUnstable);
});

test("the share covers only the last minute, and includes an interruption that goes on", () => {
  const { health, now } = interrupted(100, 1_500, 6_000);
  expect([health.share(now), health.interruptions(now), health.fault]).toEqual([0.75, 10, RESET]);
  health.down(RESET, now + 60_000);
  health.down(RESET, now + 70_000);
  expect([health.share(now + 90_000), health.share(now + 900_000)]).toEqual([0.5, 0]);
});

test("a link that stays up, or down, is soon no longer unstable", () => {
  const { health, now } = interrupted(10, 2_000, 6_000);
  expect(health.isUnstable(now + 20_000)).toBe(false);
  health.down(RESET, now);
  expect([health.isUnstable(now + 1_000), health.isUnstable(now + 20_000)]).toEqual([true, false]);
});

test("any number of interruptions takes bounded memory", () => {
  const { health, now } = interrupted(10_000, 0, 1);
  expect(health.interruptions(now)).toBeLessThan(100);
});

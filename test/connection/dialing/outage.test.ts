// How long a remote is down, and which attempts to reach it are logged.

import { expect, test } from "bun:test";
import { Outage, pauseFactor } from "../../../src/connection/dialing/outage.ts";

test("failed attempts do not reset the start of the outage", () => {
  const outage = new Outage();
  outage.begin(1_000);
  for (let at = 2_000; at <= 21_000; at += 1_000) {
    outage.failed("Authentication Failure", at);
    outage.begin(at + 500);
  }
  expect(outage.since).toBe(1_000);
  expect(outage.end(21_000)).toBe("after 20 s and 20 failed attempts");
  expect([outage.since, outage.attempts]).toEqual([null, 0]);
  outage.begin(30_000);
  expect(outage.since).toBe(30_000);
});

test("the log has the first failed attempt, each new reason, and every sixtieth attempt", () => {
  const outage = new Outage();
  const told: (string | null)[] = [];
  for (let i = 1; i <= 120; i++) {
    told.push(outage.failed(i < 30 ? "Dial Failed" : "Authentication Failure", i * 1_000));
  }
  expect(told.filter((which) => which !== null)).toEqual([
    "attempt 1",
    "attempt 30, down for 29 s",
    "attempt 60, down for 59 s",
    "attempt 120, down for 119 s",
  ]);
});

test("a connection that succeeds at the first attempt is not logged as restored", () => {
  const outage = new Outage();
  outage.begin(1);
  expect(outage.end(2)).toBeNull();
});

test("the delay doubles after every ten rounds, up to eight times the interval", () => {
  expect([0, 9, 10, 20, 30, 1e6].map(pauseFactor)).toEqual([1, 1, 2, 4, 8, 8]);
});

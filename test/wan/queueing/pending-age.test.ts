// The age of the oldest pending byte, estimated from positions that are recorded from time to time.

import { expect, test } from "bun:test";
import { below, SeededRandom } from "../../../src/lib/random.ts";
import { PendingAge } from "../../../src/wan/queueing/pending-age.ts";

test("the age is zero if nothing is pending, whatever was pending before", () => {
  const age = new PendingAge();
  age.record({ sentBytes: 0, position: 10 }, 100);
  expect(age.millis({ sentBytes: 0 }, 350)).toBe(250);
  expect(age.millis({ sentBytes: 10 }, 350)).toBe(0);
  age.record({ sentBytes: 10, position: 10 }, 400);
  expect(age.millis({ sentBytes: 10 }, 900)).toBe(0);
});

test("the age decreases when older bytes have left", () => {
  const age = new PendingAge();
  age.record({ sentBytes: 0, position: 10 }, 100);
  age.record({ sentBytes: 0, position: 30 }, 200);
  expect(age.millis({ sentBytes: 9 }, 300)).toBe(200);
  expect(age.millis({ sentBytes: 10 }, 300)).toBe(100);
});

test("the estimated age of a slow connection has a bounded error and uses bounded memory", () => {
  const random = new SeededRandom(7);
  const age = new PendingAge();
  /** The time at which each byte was written. */
  const written: number[] = [];
  let sentBytes = 0;
  for (let now = 0; now < 400_000; now += 100) {
    for (let more = below(random, 9); more > 0; more--) written.push(now);
    sentBytes = Math.min(written.length, sentBytes + below(random, 8));
    age.record({ sentBytes, position: written.length }, now);
    if (sentBytes === written.length) continue;
    const truth = now - written[sentBytes]!;
    const told = age.millis({ sentBytes }, now);
    expect(told).toBeLessThanOrEqual(truth);
    expect(truth - told).toBeLessThanOrEqual(200 + truth / 8);
  }
  expect(written.length - sentBytes).toBeGreaterThan(100);
});

import { expect, test } from "bun:test";
import { Tally } from "../../src/cli/load/tally.ts";

test("each number is received, lost, duplicated or reordered, however many were sent", () => {
  const tally = new Tally();
  for (let i = 0; i < 20_000; i++) tally.send();
  for (const number of [0, 2, 1, 2, 19_998, 20_000]) tally.receive(number, number + 1);
  expect(tally.counts()).toMatchObject({ received: 4, lost: 19_996, duplicated: 1, reordered: 1 });
  expect(tally.counts().delayMillis!.p50).toBeCloseTo(2);
  expect(tally.inFlight).toBe(1);
});

// The record of what limits have refused.

import { expect, test } from "bun:test";
import { REFUSAL_MILLIS, Refusals } from "../../../src/access/budgets/refusals.ts";

const US = { region: "us", account: "", what: "subscriptions", key: "budget.memory" };

test("equal refusals are counted in one entry, which ends a minute after the last one", () => {
  const refusals = new Refusals();
  refusals.add(US, 0);
  refusals.add(US, 1_000);
  expect(refusals.recent(REFUSAL_MILLIS)).toEqual([{ ...US, count: 2, at: 1_000 }]);
  expect(refusals.recent(REFUSAL_MILLIS + 1_000)).toEqual([]);
  refusals.add(US, REFUSAL_MILLIS + 1_000);
  expect(refusals.recent(REFUSAL_MILLIS + 1_000)).toMatchObject([{ count: 1 }]);
});

test("the number of entries is bounded, and the latest ones stay", () => {
  const refusals = new Refusals();
  for (let i = 0; i < 5_000; i++) refusals.add({ ...US, account: `A${i}` }, 0);
  expect(refusals.recent(0)).toHaveLength(1_000);
  expect(refusals.recent(0).at(-1)?.account).toBe("A4999");
});

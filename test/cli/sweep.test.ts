import { expect, test } from "bun:test";
import { type Stepper, sweep } from "../../src/cli/load/sweep.ts";

type Outcome = Awaited<ReturnType<Stepper["run"]>>;

const HELD: Outcome = { failure: null, limitedBy: null };
const SLOW: Outcome = { failure: "latency", limitedBy: "deployment" };
const BEHIND: Outcome = { failure: "rate", limitedBy: "deployment" };
const LOSS: Outcome = { failure: "loss", limitedBy: null };
const SATURATED: Outcome = { failure: "rate", limitedBy: "generator" };
const BUSY: Outcome = { failure: "latency", limitedBy: "machine" };

/** Sweeps from 100 to 1,000 messages per second, and returns the result with the rates that were tried. */
async function swept(outcomeAt: (rate: number, processCount: number) => Outcome, coreCount = 1) {
  const rates: number[] = [];
  let processCount = 1;
  const result = await sweep(100, 1000, {
    run: async (rate) => {
      rates.push(rate);
      return outcomeAt(rate, processCount);
    },
    addProcess: () => processCount < coreCount && ++processCount > 1,
  });
  return { ...result, rates };
}

test("it doubles the rate up to the maximum, and never beyond it", async () => {
  expect(await swept(() => HELD)).toEqual({
    highestRate: 1000,
    endedBy: "max-rate",
    rates: [100, 200, 400, 800, 1000],
  });
});

test.each([
  ["latency", SLOW],
  ["rate", BEHIND],
] as const)("after a failure of the %s, it bisects three times", async (endedBy, failed) => {
  const rates = [100, 200, 400, 800, 600, 700, 650];
  expect(await swept((rate) => (rate > 660 ? failed : HELD))).toEqual({ highestRate: 650, endedBy, rates });
});

test("it stops at the first loss, also while it bisects", async () => {
  expect(await swept((rate) => (rate > 200 ? LOSS : HELD))).toEqual({
    highestRate: 200,
    endedBy: "loss",
    rates: [100, 200, 400],
  });
  expect(await swept((rate) => (rate === 400 ? SLOW : rate === 300 ? LOSS : HELD))).toEqual({
    highestRate: 200,
    endedBy: "loss",
    rates: [100, 200, 400, 300],
  });
});

test("if the first rate fails, no rate held", async () => {
  expect(await swept(() => SLOW)).toEqual({ highestRate: null, endedBy: "latency", rates: [100] });
});

test.each(["interrupt", "max-duration"] as const)("%s keeps the highest rate so far", async (endedBy) => {
  expect(await swept((rate) => (rate > 200 ? endedBy : HELD))).toEqual({
    highestRate: 200,
    endedBy,
    rates: [100, 200, 400],
  });
});

test("a saturated generator gets more processes, and is the limit once the cores run out", async () => {
  expect(await swept((rate, processCount) => (rate > 250 * processCount ? SATURATED : HELD), 2)).toEqual({
    highestRate: 500,
    endedBy: "generator",
    rates: [100, 200, 400, 400, 800, 600, 500, 550],
  });
});

test("a step on a busy machine is repeated once, and never counts against the deployment", async () => {
  const outcomes = [BUSY];
  expect(await swept(() => outcomes.pop() ?? HELD)).toMatchObject({ highestRate: 1000, endedBy: "max-rate" });
  expect(await swept(() => BUSY, 8)).toEqual({ highestRate: null, endedBy: "generator", rates: [100, 100] });
});

import { expect, test } from "bun:test";
import { type Stepper, sweep } from "../../src/cli/load/sweep.ts";

type Outcome = Awaited<ReturnType<Stepper["run"]>>;

const HELD: Outcome = { failure: null, limitedBy: null };
const SLOW: Outcome = { failure: "latency", limitedBy: null };
const BEHIND: Outcome = { failure: "rate", limitedBy: null };
const LOSS: Outcome = { failure: "loss", limitedBy: null };
const SATURATED: Outcome = { failure: "rate", limitedBy: "generator" };
const BUSY: Outcome = { failure: "latency", limitedBy: "machine" };

/** Sweeps from 100 to 1,000 messages per second, and returns the result with the rates that were tried. */
async function swept(
  outcomeAt: (rate: number, processCount: number) => Outcome,
  coreCount = 1,
  lacksQueue = false,
) {
  const rates: number[] = [];
  let processCount = 1;
  const result = await sweep(100, 1000, {
    run: async (rate) => {
      rates.push(rate);
      return outcomeAt(rate, processCount);
    },
    addProcess: () => processCount < coreCount && ++processCount > 1,
    lacksQueue: () => lacksQueue,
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
] as const)(
  "after a failure of the %s, it repeats the step and bisects three times",
  async (endedBy, failed) => {
    const rates = [100, 200, 400, 800, 800, 600, 700, 700, 650];
    expect(await swept((rate) => (rate > 660 ? failed : HELD))).toEqual({ highestRate: 650, endedBy, rates });
  },
);

test.each([
  ["fails", SLOW, [937, 937], "latency"],
  ["holds", HELD, [937], "latency"],
  ["is interrupted", "interrupt", [937], "interrupt"],
] as const)("without a queue so far, it tries a quarter more, which %s", async (_, last, more, endedBy) => {
  expect(await swept((rate) => (rate > 800 ? last : rate > 750 ? SLOW : HELD), 1, true)).toEqual({
    highestRate: 750,
    endedBy,
    rates: [100, 200, 400, 800, 800, 600, 700, 750, ...more],
  });
});

test("it stops once it has repeated a step with a loss, also while it bisects", async () => {
  expect(await swept((rate) => (rate > 200 ? LOSS : HELD))).toEqual({
    highestRate: 200,
    endedBy: "loss",
    rates: [100, 200, 400, 400],
  });
  expect(await swept((rate) => (rate === 400 ? SLOW : rate === 300 ? LOSS : HELD))).toEqual({
    highestRate: 200,
    endedBy: "loss",
    rates: [100, 200, 400, 400, 300, 300],
  });
});

test("if the first rate fails, no rate held", async () => {
  expect(await swept(() => SLOW)).toEqual({ highestRate: null, endedBy: "latency", rates: [100, 100] });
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
    rates: [100, 200, 400, 400, 800, 800, 600, 600, 500, 550, 550],
  });
});

test("a window that is too small gets another process", async () => {
  const narrow: Outcome = { failure: "rate", limitedBy: "window" };
  const result = await swept((rate, processCount) => (rate > 500 * processCount ? narrow : HELD), 2);
  expect(result).toMatchObject({ highestRate: 1000, endedBy: "max-rate" });
});

test.each<[string, Outcome[], number | null, string, number]>([
  ["holds if it then holds twice", [SLOW, HELD, HELD], 1000, "max-rate", 3],
  ["fails if it fails again", [SLOW, HELD, SLOW], null, "latency", 3],
  ["is repeated if the machine was busy", [BUSY, BUSY], null, "generator", 2],
  ["never holds after a loss", [LOSS, HELD], null, "loss", 2],
])("a rate that has failed %s", async (_, outcomes, highestRate, endedBy, attemptCount) => {
  const result = await swept(() => outcomes.shift() ?? HELD, 8);
  expect(result).toMatchObject({ highestRate, endedBy });
  expect(result.rates.filter((rate) => rate === 100)).toHaveLength(attemptCount);
});

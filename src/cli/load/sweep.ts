// Searches for the highest rate that holds: doubles the rate until a step fails, and then bisects.

import type { LoadStep, SweepResult } from "./report.ts";

/** Three bisections find the limit to within an eighth of the last rate that held while doubling. */
const BISECTION_COUNT = 3;

export interface Stepper {
  /** Runs one step at this many messages per second. Returns the reason instead if the sweep must end. */
  run(rate: number): Promise<Pick<LoadStep, "failure" | "limitedBy"> | "max-duration" | "interrupt">;
  /** Adds a process to the generator, unless that would not help. */
  addProcess(): boolean;
}

export async function sweep(
  firstRate: number,
  maxRate: number,
  stepper: Stepper,
): Promise<Omit<SweepResult, "budgetMillis">> {
  let highestRate: number | null = null;
  let lowestFailed: { readonly rate: number; readonly reason: SweepResult["endedBy"] } | null = null;
  let bisectionCount = 0;
  for (let rate = firstRate; ; ) {
    const reason = await attempt(rate, stepper);
    if (reason === null) highestRate = rate;
    else if (highestRate === null || reason === "loss" || reason === "interrupt" || reason === "max-duration")
      return { highestRate, endedBy: reason };
    else lowestFailed = { rate, reason };

    if (lowestFailed === null) {
      if (rate >= maxRate) return { highestRate, endedBy: "max-rate" };
      rate = Math.min(2 * rate, maxRate);
    } else {
      rate = Math.floor((highestRate + lowestFailed.rate) / 2);
      if (bisectionCount++ === BISECTION_COUNT || rate === highestRate)
        return { highestRate, endedBy: lowestFailed.reason };
    }
  }
}

/**
 * Returns why a rate does not hold, or null if it does. A step that the generator spoiled says nothing about
 * the deployment, so it is repeated: with another process, or once if the machine was busy.
 */
async function attempt(rate: number, stepper: Stepper): Promise<SweepResult["endedBy"] | null> {
  for (let wasBusy = false; ; ) {
    const step = await stepper.run(rate);
    if (typeof step === "string") return step;
    if (step.failure === null || step.failure === "loss" || step.limitedBy === "deployment")
      return step.failure;
    if (step.limitedBy === "generator" ? !stepper.addProcess() : wasBusy) return "generator";
    wasBusy ||= step.limitedBy === "machine";
  }
}

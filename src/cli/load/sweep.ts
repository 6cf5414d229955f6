// Searches for the highest rate that holds: doubles the rate until a step fails, and then bisects.

import type { LoadStep, SweepResult } from "./report.ts";
import { NEAR_LIMIT_FACTOR } from "./verdict.ts";

/** Three bisections find the limit to within an eighth of the last rate that held while doubling. */
const BISECTION_COUNT = 3;

export interface Stepper {
  /** Runs one step at this many messages per second. Returns the reason instead if the sweep must end. */
  run(rate: number): Promise<Pick<LoadStep, "failure" | "limitedBy"> | "max-duration" | "interrupt">;
  /** Adds a process to the generator, unless that would not help. */
  addProcess(): boolean;
  /** Whether the steps so far missed the budget above this rate, but show no queue near it. */
  lacksQueue(highestRate: number): boolean;
}

export async function sweep(
  firstRate: number,
  maxRate: number,
  stepper: Stepper,
): Promise<Omit<SweepResult, "budgetMillis">> {
  let highestRate: number | null = null;
  let lowestFailed: { readonly rate: number; readonly reason: SweepResult["endedBy"] } | null = null;
  let bisectionCount = 0;
  for (let rate = firstRate; ;) {
    const reason = await attempt(rate, stepper);
    if (reason === null) highestRate = rate;
    else if (highestRate === null || isFinal(reason)) return { highestRate, endedBy: reason };
    else lowestFailed = { rate, reason };

    if (lowestFailed === null) {
      if (rate >= maxRate) return { highestRate, endedBy: "max-rate" };
      rate = Math.min(2 * rate, maxRate);
    } else {
      rate = Math.floor((highestRate + lowestFailed.rate) / 2);
      if (bisectionCount++ < BISECTION_COUNT && rate > highestRate) continue;
      // A budget can be missed just below the rate at which a queue builds up, so look for one above it.
      const above = Math.min(Math.floor(NEAR_LIMIT_FACTOR * highestRate), maxRate);
      const last =
        above > lowestFailed.rate && stepper.lacksQueue(highestRate) && (await attempt(above, stepper));
      return { highestRate, endedBy: last && isFinal(last) ? last : lowestFailed.reason };
    }
  }
}

function isFinal(reason: SweepResult["endedBy"]): boolean {
  return reason === "loss" || reason === "interrupt" || reason === "max-duration";
}

/**
 * Returns why a rate does not hold, or null if it does. A step can fail by chance, so after a failure, the
 * rate holds or fails by two of three attempts. A loss is repeated only once, and is never outvoted.
 */
async function attempt(rate: number, stepper: Stepper): Promise<SweepResult["endedBy"] | null> {
  for (let [heldCount, failedCount, hasLost] = [0, 0, false]; ;) {
    const step = await stepper.run(rate);
    if (typeof step === "string") return step;
    const { failure, limitedBy } = step;
    if (hasLost) return "loss";
    if (failure === "loss") hasLost = true;
    else if (failure === null) {
      if (++heldCount > failedCount) return null;
    } else if ((limitedBy === "generator" || limitedBy === "window") && stepper.addProcess())
      [heldCount, failedCount] = [0, 0];
    else if (++failedCount === 2) return limitedBy === null ? failure : "generator";
  }
}

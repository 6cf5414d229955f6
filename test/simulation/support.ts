// Runs simulations for fixed seeds and for a few new ones, and prints what is needed to reproduce a failure.

import { expect } from "bun:test";
import { seededInteger } from "../lab/seed.ts";
import type { Plan, RegionPlan } from "./plan.ts";
import { PlannedWorld, type Report } from "./planned-world.ts";

/** Number of new seeds per scenario, in addition to the fixed ones. */
const FRESH = Number(process.env["SIM_SEEDS"] ?? 0);
/** Runs only this seed. */
const ONLY = process.env["SIM_SEED"];
const SEEDS_MAX = 0x7fff_ffff;
const TRACE_LINES = 40;

export const ACCOUNTS = ["ONE", "TWO"] as const;

export const QUIET: Omit<Plan, "seed" | "regions"> = {
  fastPath: process.env["SIM_FAST_PATH"] !== "off",
  faults: false,
  calmMillis: 12_000,
  faultMillis: 12_000,
  users: 3,
  isthmusThreshold: 1_000,
  modelThreshold: 1_000,
  queues: false,
  requests: false,
  watchers: true,
  strays: 0,
  shy: false,
  steady: false,
  bulk: 0,
};

export function region(
  kind: RegionPlan["kind"],
  name: string,
  accounts: readonly string[] = ACCOUNTS,
): RegionPlan {
  return { kind, name, accounts };
}

export function seeds(fixed: readonly number[]): number[] {
  if (ONLY !== undefined) return [Number(ONLY)];
  const fresh = Array.from({ length: FRESH }, () => seededInteger(SEEDS_MAX));
  return [...fixed, ...fresh];
}

/** Fails with the seed, the violations and the events before the first one. */
export function expectClean(seed: number, report: Report): void {
  const { violations, trace } = report;
  if (violations.length === 0) return;
  const rest = [
    "",
    trace.about(violations[0]!, TRACE_LINES),
    "",
    `Again: SIM_SEED=${seed} bun test test/simulation`,
  ];
  expect.unreachable([`seed ${seed}:`, ...violations, ...rest].join("\n"));
}

/** All reports, each without violations. Together they must contain enough messages to be meaningful. */
export function runAll(plan: Omit<Plan, "seed">, fixed: readonly number[]): Report[] {
  return seeds(fixed).map((seed) => {
    const report = new PlannedWorld({ ...plan, seed }).run();
    expectClean(seed, report);
    return report;
  });
}

export function sum(reports: readonly Report[], of: (report: Report) => number): number {
  return reports.reduce((total, report) => total + of(report), 0);
}

// Puts the verdict of a load test into words.

import { grouped } from "../../monitoring/api/format.ts";
import { figureText } from "./chart.ts";
import type { LoadInterval, LoadReport, LoadStep, ServerUsage } from "./report.ts";
import { NEAR_LIMIT_FACTOR } from "./verdict.ts";

const HEADLINES = {
  passed: "The sweep reached --max-rate without finding a limit",
  faults: "Not every message arrived once and in order",
  deployment: "The deployment is the limit",
  inconclusive: "The result is inconclusive",
};

export function headlineOf({ verdict: { result }, sweep, load }: LoadReport): string {
  if (result === "passed" && sweep === null) return `The deployment carried ${paceText(load.rate)}`;
  return HEADLINES[result];
}

/** Returns the sentences that follow the headline: the rate that held, and the evidence or what it lacks. */
export function explanationOf(report: LoadReport): string[] {
  const { verdict, sweep, steps } = report;
  const lines = reasonOf(report, steps[verdict.stepIndex ?? 0]!);
  if (sweep === null) return lines;
  if (sweep.highestRate === null)
    return verdict.result === "deployment" ? [...lines, "No rate held, so try a lower --rate."] : lines;
  const more = isLimitKnown(report) ? "" : ", but the deployment may carry more";
  const highest = paceText(sweep.highestRate);
  return [`The highest rate within the budget of ${sweep.budgetMillis} ms is ${highest}${more}.`, ...lines];
}

/** A loss, a signal or the time limit can end a sweep before it has narrowed down the limit. */
export function isLimitKnown({ verdict: { result, stepIndex }, sweep, steps }: LoadReport): boolean {
  return result === "deployment" && steps[stepIndex!]!.rate! <= NEAR_LIMIT_FACTOR * sweep!.highestRate!;
}

/** Returns whether the test passed, as the exit code reports it. */
export function statusOf({ sweep, interrupted, problems }: LoadReport): string[] {
  const failed = problems.length > 0 ? [`FAILED: ${problems.join(", ")}.`] : [];
  if (!interrupted) return failed.length > 0 ? failed : ["OK: each message arrived once and in order."];
  const cause =
    sweep?.endedBy === "max-duration" ? "--max-duration cut the last step" : "a signal cut the test";
  return [...failed, `INTERRUPTED: ${cause} short. Messages that were in flight are not counted.`];
}

function reasonOf({ verdict, sweep, load }: LoadReport, step: LoadStep): string[] {
  if (verdict.reason === null || verdict.result === "faults") return [];
  if (verdict.reason === "unfinished")
    return [
      sweep?.endedBy === "max-duration" ? "The sweep reached --max-duration." : "The test ended early.",
    ];
  const at = `At ${paceText(step.rate)}`;
  const { p50 = 0, p99 = 0 } = step.messages.delayMillis ?? {};
  const wait = `it added at least ${figureText(step.queueMillis)} ms`;
  const budget = load.budgetMillis ?? Number.POSITIVE_INFINITY;
  const isLate = ({ received, delayMillis }: LoadInterval) => received === 0 || delayMillis > budget;
  const again = sweep === null ? [] : ["Another attempt confirmed this."];
  const busiest = busiestOf(step);
  const cpu =
    busiest === undefined
      ? []
      : [`The busiest monitored server, ${busiest.name}, used ${percent(busiest.cpu)} of a core.`];
  switch (verdict.reason) {
    case "queue":
      if (step.rate === null) return [`${at}, the latencies include the time in its queues.`, ...cpu];
      return [`${at}, a queue built up: ${wait} throughout the second half of the step.`, ...again, ...cpu];
    case "loss":
      return [`${at}, messages were lost, duplicated or reordered.`, ...again, ...cpu];
    case "no-queue":
      return [
        `${at}, the p99 latency was ${figureText(p99)} ms, but no queue built up: ` +
          `the median was ${figureText(p50)} ms.`,
        !sweep?.highestRate && p50 > budget && step.timeline.every(isLate)
          ? "The path itself is slower than the budget, so try a higher --p99."
          : "This points to brief stalls, so look for CPU limits, busy servers and packet loss.",
        ...cpu,
      ];
    case "unconfirmed":
      return [`${at}, the deployment failed once, but no other attempt confirmed this. Run the sweep again.`];
    case "outage":
      return [`${at}, a connection was lost or traffic stopped, so the step measured an outage.`];
    case "generator":
      return [
        `${at}, the load generator's CPU is the limit: ` +
          `its busiest process used ${percent(step.generatorCpu)} of a core.`,
        "Run it with more --processes, on a machine that has free cores for them.",
      ];
    case "window":
      return [
        `${at}, the load generator's window is the limit: the path holds all that it may have in flight.`,
        "Run it with more --processes.",
      ];
    case "machine":
      return [
        `${at}, this machine is the limit, because it was too busy to run the load generator on time.`,
        `The generator used ${percent(step.generatorCpu)} of a core, and was held up for up to ` +
          `${grouped(step.generatorPauseMillis)} ms. Run it on an idle machine.`,
      ];
  }
}

export function busiestOf({ servers }: LoadStep): ServerUsage | undefined {
  return servers.filter(({ cpu }) => cpu !== null).sort((a, b) => b.cpu! - a.cpu!)[0];
}

export function paceText(rate: number | null): string {
  return rate === null ? "maximum throughput" : `${grouped(rate)} messages/s`;
}

export function percent(share: number | null): string {
  return share === null ? "–" : `${grouped(100 * share)}%`;
}

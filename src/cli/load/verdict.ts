// Decides what the steps of a load test prove.
//
// A missed budget does not prove a limit, because a few stalls on any machine along the path cause one too.
// A deployment that is offered more than it can carry builds up a queue, which delays every message.

import type { Gap, LoadStep, LoadVerdict, StepFinding, SweepResult } from "./report.ts";

/** Halfway through a step, a queue that grows steadily is as long as the distance from p50 to p99. */
const QUEUE_SHARE_MIN = 1 / 3;
/** A shorter queue can come from batching or from the generator's timer. */
const QUEUE_MILLIS_MIN = 10;

/** A gap is an outage if it exceeds this time by ten times the mean interval between messages. */
const OUTAGE_MILLIS = 1000;

/**
 * Just below a limit, only the slowest messages miss the budget. So the evidence may come from a rate that
 * is up to this many times the highest rate that held, which is two steps of the last bisection.
 */
export const NEAR_LIMIT_FACTOR = 1.25;

/** `steps` are in the order in which they ran, and `sweep` is null for a test at a fixed rate. */
export function verdictOf(
  steps: readonly LoadStep[],
  sweep: Omit<SweepResult, "budgetMillis"> | null,
): LoadVerdict {
  const highestRate = sweep?.highestRate ?? 0;
  const lossIndex = steps.findIndex(({ failure }) => failure === "loss");
  if (highestRate === 0 && lossIndex >= 0) return { result: "faults", reason: "loss", stepIndex: lossIndex };

  const failed = steps
    .filter((step) => findingOf(step) !== null && (sweep === null || step.rate! > highestRate))
    .sort((a, b) => a.rate! - b.rate! || b.processCount - a.processCount);
  const [lowest] = failed;
  if (lowest === undefined) {
    const isComplete = sweep === null ? steps[0]?.held : sweep.endedBy === "max-rate";
    if (isComplete) return { result: "passed", reason: null, stepIndex: null };
    return { result: "inconclusive", reason: "unfinished", stepIndex: null };
  }

  const evidence = failed.filter((step) => findingOf(step) === "queue" || findingOf(step) === "loss");
  const proof = evidence.find(
    ({ rate }) =>
      sweep === null ||
      (evidence.filter((other) => other.rate === rate).length > 1 &&
        rate! <= Math.max(lowest.rate!, NEAR_LIMIT_FACTOR * highestRate)),
  );
  if (proof !== undefined)
    return { result: "deployment", reason: findingOf(proof), stepIndex: steps.indexOf(proof) };

  // An attempt that was repeated with more processes no longer explains anything.
  const doubt = failed.find(
    (step) =>
      step.rate === lowest.rate && step.processCount === lowest.processCount && !evidence.includes(step),
  );
  const reason = doubt === undefined ? "unconfirmed" : findingOf(doubt);
  return { result: "inconclusive", reason, stepIndex: steps.indexOf(doubt ?? lowest) };
}

/** Returns what held a step back; null if it held its rate or was interrupted. */
export function findingOf(step: LoadStep): StepFinding | null {
  const { rate, held, interrupted, failure, limitedBy, reconnects, messages, responses, queueMillis } = step;
  if (interrupted || (held && rate !== null)) return null;
  if (reconnects.length > 0) return "outage";
  if (limitedBy !== null) return limitedBy;
  const isOutage = ({ millis }: Gap, count: number) =>
    millis > OUTAGE_MILLIS + (10_000 * step.seconds) / count;
  if (isOutage(step.messageGap, messages.received) || isOutage(step.responseGap, responses.received))
    return "outage";
  if (failure === "loss") return "loss";
  const { p50 = 0, p99 = 0 } = messages.delayMillis ?? {};
  const hasQueued = queueMillis >= Math.max(QUEUE_MILLIS_MIN, QUEUE_SHARE_MIN * (p99 - p50));
  // At maximum throughput, the generator keeps its window full from the start.
  return rate === null || hasQueued ? "queue" : "no-queue";
}

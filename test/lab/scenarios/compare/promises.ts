// What a fault of a sidecar itself may cost. nats-server has no equivalent of such a fault, so the control
// runs undisturbed, and Isthmus may be worse by what docs/how-to/sidecars.md announces.

import { longest, sum } from "../../traffic/delivery.ts";
import type { Measure, Period } from "./measures.ts";
import { type ComparisonPlan, isReader, type PlannedApplication, type PlannedFault } from "./plan.ts";

/** "A fraction of a second", in addition to the round trips that the new sidecar's interest needs. */
const FAILOVER_MILLIS = 500;
const FAILOVER_ROUND_TRIPS = 3;
/** The standby takes over from a frozen sidecar "after about 2 seconds of silence". */
const SILENCE_MILLIS = 2_000;
/** A single sidecar "loses messages for the few seconds of the restart". */
const RECONNECT_MILLIS = 3_000;

/** The longest time for which no sidecar may forward because of this fault, which lasted for this period. */
function promisedGapMillis({ kind }: PlannedFault, { from, to }: Period, plan: ComparisonPlan): number {
  const failoverMillis = FAILOVER_MILLIS + FAILOVER_ROUND_TRIPS * plan.roundTripMillis;
  if (plan.deployment === "sidecars") return to - from + RECONNECT_MILLIS + failoverMillis;
  return failoverMillis + (kind === "pause" ? SILENCE_MILLIS : 0);
}

/** What the faults may add to a measure. `retryMillis` is how long the application may wait before it asks
 *  again for a message that was lost. */
export function promisedCostOf(
  measure: Measure,
  application: PlannedApplication,
  plan: ComparisonPlan,
  periods: readonly Period[],
  retryMillis: number,
): number {
  const { kind, acks, perSecond } = application;
  const gaps = plan.faults.map((fault, index) => promisedGapMillis(fault, periods[index]!, plan));
  // A gap also takes the responses and acknowledgements of the messages that were sent just before it.
  const affected = sum(
    gaps.map((millis) => Math.ceil((perSecond * (millis + plan.roundTripMillis)) / 1_000)),
  );
  const retries = isReader(application) && (acks === undefined || acks.maxDeliver < 0);
  switch (measure) {
    case "lost":
      return retries ? 0 : affected;
    case "timeouts":
      return affected;
    case "duplicated":
      return acks === undefined ? 0 : affected;
    case "reordered": {
      if (kind === "queue group") return Number.POSITIVE_INFINITY;
      // A frozen sidecar of a pair "can deliver old messages after newer ones" when it recovers.
      const hasFrozen = plan.deployment === "pairs" && plan.faults.some((fault) => fault.kind === "pause");
      return acks !== undefined || (hasFrozen && !isReader(application)) ? affected : 0;
    }
    case "mean delay":
      return (longest(gaps) + retryMillis) / 2;
    case "p99 delay":
    case "recovery":
      return longest(gaps) + retryMillis;
  }
}

// A switchover that an operator has asked for, by `isthmus yield`, a stop or a reload, and its result.

import type { Pair } from "../failover/failover.ts";
import type { MessageLoss, PlannedCause } from "../failover/status.ts";
import type { Clock, Millis } from "../lib/clock.ts";

/** How often to look whether a switchover has ended. Each of its steps has a time limit. */
const LOOK_MILLIS: Millis = 20;

export interface SwitchoverResult {
  /** Why this server did not hand its role over; null if it did. */
  readonly refusal: string | null;
  /** null: no loss is known or suspected. A switchover that was given up can have a loss too. */
  readonly loss: MessageLoss | null;
}

/** Lets the standby take over, and resolves when it has, or cannot. `planTurn` sends what was written. */
export async function switchOver(
  pair: Pair | null,
  cause: PlannedCause,
  clock: Clock,
  planTurn: () => void,
): Promise<SwitchoverResult> {
  if (pair === null)
    return {
      refusal: 'there is no standby: gateway.name does not have the form "region/server"',
      loss: null,
    };
  while (pair.isSwitchingOver && pair.status.role === "joining") await Bun.sleep(LOOK_MILLIS);
  const refusal = pair.yield(cause, clock.now());
  planTurn();
  if (refusal !== null) return { refusal, loss: null };
  const report = pair.report!;
  while (pair.isSwitchingOver && !report.isFinal) await Bun.sleep(LOOK_MILLIS);
  return { refusal: report.isFinal ? report.refusal : "the server has stopped", loss: report.loss };
}

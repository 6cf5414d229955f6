// A switchover that an operator has asked for, by `isthmus yield`, a stop or a reload, and its result.

import type { Clock, Millis } from "../lib/clock.ts";
import type { Core } from "../server/core.ts";
import type { MessageLoss, PlannedCause } from "../sidecar/failover/status.ts";

/** How often to look whether a switchover has ended. Each of its steps has a time limit. */
const LOOK_MILLIS: Millis = 20;

const NO_STANDBY = 'there is no standby: gateway.name does not have the form "region/server"';
const TUNNELS_ARE_ACTIVE =
  "a tunnel has no standby, because all tunnels are active; stop it, and its connections move to the others";

export interface SwitchoverResult {
  /** Why this server did not hand its role over; null if it did. */
  readonly refusal: string | null;
  /** null: no loss is known or suspected. A switchover that was given up can have a loss too. */
  readonly loss: MessageLoss | null;
}

/** Lets the standby take over, and resolves when it has, or cannot. `planTurn` sends what was written. */
export async function switchOver(
  core: Pick<Core, "pair" | "tunnel"> | null,
  cause: PlannedCause,
  clock: Clock,
  planTurn: () => void,
): Promise<SwitchoverResult> {
  const pair = core?.pair ?? null;
  if (pair === null) return { refusal: core?.tunnel ? TUNNELS_ARE_ACTIVE : NO_STANDBY, loss: null };
  while (pair.isSwitchingOver && pair.status.role === "joining") await Bun.sleep(LOOK_MILLIS);
  const refusal = pair.yield(cause, clock.now());
  planTurn();
  if (refusal !== null) return { refusal, loss: null };
  const report = pair.report!;
  while (pair.isSwitchingOver && !report.isFinal) await Bun.sleep(LOOK_MILLIS);
  return { refusal: report.isFinal ? report.refusal : "the server has stopped", loss: report.loss };
}

// A switchover that an operator has asked for, by `isthmus yield`, a stop or a reload, and its result.

import type { Clock, Millis } from "../lib/clock.ts";
import type { Core } from "../server/core.ts";
import { peerWithOtherRules } from "../server/gateways/rules-digest.ts";
import type { TunnelCore } from "../server/tunnel-core.ts";
import type { MessageLoss, PlannedCause } from "../sidecar/failover/status.ts";

/**
 * How often to poll for the end of a switchover. No timeout is needed here, because each of its steps has
 * one.
 */
const LOOK_MILLIS: Millis = 20;

const NO_STANDBY = 'there is no standby: gateway.name does not have the form "region/server"';
const TUNNELS_ARE_ACTIVE =
  "a tunnel has no standby, because all tunnels are active; stop it, and its connections move to the others";

export interface SwitchoverResult {
  /** Why this server did not hand its role over; null if it did. */
  readonly refusal: string | null;
  /** null: no loss is known or suspected. An aborted switchover can also lose messages. */
  readonly loss: MessageLoss | null;
}

/**
 * Lets the standby take over, and resolves when it has done so or cannot. `planTurn` schedules the sending of
 * what was written to connections. The switchover is refused unless the digest of the standby's rules equals
 * `rules` (default: the digest of this server's rules). A stop skips this check, because the standby would
 * take over after the stop anyway.
 */
export async function switchOver(
  core: Pick<Core, "isTunnel" | "pair" | "gateways" | "rulesDigest"> | TunnelCore | null,
  cause: PlannedCause,
  clock: Clock,
  planTurn: () => void,
  rules?: string,
): Promise<SwitchoverResult> {
  if (core?.isTunnel) return { refusal: TUNNELS_ARE_ACTIVE, loss: null };
  const pair = core?.pair ?? null;
  if (pair === null) return { refusal: NO_STANDBY, loss: null };
  while (pair.isSwitchingOver && pair.status.role === "joining") await Bun.sleep(LOOK_MILLIS);
  const wanted = rules ?? core!.rulesDigest.of(core!.gateways!.options);
  const standby = pair.status.role === "active" ? peerWithOtherRules(pair, wanted, clock.now()) : null;
  if (standby !== null && cause !== "stop") return { refusal: otherRules(standby), loss: null };
  const refusal = pair.yield(cause, clock.now());
  planTurn();
  if (refusal !== null) return { refusal, loss: null };
  const report = pair.report!;
  while (pair.isSwitchingOver && !report.isFinal) await Bun.sleep(LOOK_MILLIS);
  return { refusal: report.isFinal ? report.refusal : "the server has stopped", loss: report.loss };
}

function otherRules(standby: string): string {
  const remedy = "give both servers the same rules, and reload them";
  return `the standby "${standby}" has other rules for regions, so other messages would cross; ${remedy}`;
}

// Puts a tunnel in front of a nats-server. It runs all checks first, restarts the server once, and rolls the
// change back unless the gateways reconnect.

import { resolve } from "node:path";
import { disableTunnel, type Progress, reachedText, seconds } from "./disable.ts";
import {
  choicesOf,
  type GatewayRegions,
  natsDropInText,
  placesOf,
  readDropIn,
  type TunnelChoices,
  writeDropIn,
} from "./drop-ins.ts";
import { awaitRegions, lastingRegions, tunnelRegions, tunnelStatus } from "./gateway-watch.ts";
import { readNatsUnit } from "./nats-unit.ts";
import { checkTunnel, type TunnelCheck } from "./preflight.ts";
import {
  beginRestart,
  endRestart,
  isRestartPending,
  pendingRegions,
  restart,
  usesTunnel,
} from "./restart.ts";
import { lastLogLines, showUnit, systemctl } from "./systemctl.ts";
import type { NatsUnit } from "./unit.ts";

const LOG_LINES = 8;

export interface EnablePlan extends TunnelCheck {
  readonly unit: NatsUnit;
  readonly choices: TunnelChoices;
  /** The gateways that must reconnect after the restart. */
  readonly wanted: GatewayRegions;
  /** True if the connected gateways could not be determined, so that `wanted` lists all regions in
   *  nats.conf. */
  readonly isGuessed: boolean;
  /** "write": the nats-server is stopped, or needs no restart. "nothing": it already runs as planned. */
  readonly action: "restart" | "write" | "nothing";
}

/** Plans the change without making it. If the tunnel is already enabled, `config` defaults to its file.
 *  Throws an Error with all the reasons if this unit cannot have a tunnel. */
export async function planEnable(name: string, config: string | undefined): Promise<EnablePlan> {
  const unit = await readNatsUnit(name);
  const places = placesOf(unit.name);
  const earlier = choicesOf(unit.name);
  const file = config === undefined ? earlier?.config : resolve(config);
  const check = await checkTunnel(unit, file, "aside");
  const choices = { config: file };
  const { monitor } = check.setup;
  const known =
    pendingRegions(unit.name) ??
    (monitor === null ? null : await lastingRegions(monitor)) ??
    (await tunnelRegions(places.socket).then((regions) => regions && { ...regions, inbound: [] }));
  const isRunning = unit.properties["MainPID"] !== "0";
  const isInBypass = readDropIn(places.bypassFile) !== null;
  const hasTunnel = usesTunnel(unit) && !isInBypass && earlier !== null && earlier.config === choices.config;
  const needsRestart = isRestartPending(unit.name) || (isRunning && !hasTunnel);
  const isDone = isRunning && readDropIn(places.natsDropIn) === natsDropInText(unit.name, choices);
  return {
    ...{ ...check, unit, choices },
    wanted: known ?? { outbound: check.found.regions, inbound: [] },
    isGuessed: known === null,
    action: needsRestart ? "restart" : isDone ? "nothing" : "write",
  };
}

/** Carries out the plan. If that fails, it rolls back any change and throws an Error with the reason. */
export async function enableTunnel(plan: EnablePlan, progress: Progress): Promise<void> {
  const { unit, wanted, setup, choices } = plan;
  const { name } = unit;
  const { natsDropIn, tunnelUnit } = placesOf(name);
  if (plan.action === "nothing") return void (await systemctl("start", tunnelUnit));
  const [before, text] = [readDropIn(natsDropIn), natsDropInText(name, choices)];
  if (plan.action === "restart") beginRestart(unit, setup.lameDuckMillis, wanted);
  writeDropIn(natsDropIn, text);
  if (plan.action === "write") return endRestart(name);
  progress.say(`Restarting ${name} with its tunnel.`);
  const reasons = await restartWithTunnel(plan, progress);
  if (reasons.length === 0) return endRestart(name);
  for (const line of reasons) progress.say(line);
  const reason = reasons[0]!.replace(/^T(.*)\.$/, "t$1");
  if (before === text) {
    await endRestart(name);
    throw new Error(`${reason}; it stays enabled, so correct the cause or run isthmus tunnel disable`);
  }
  if (before === null) await disableTunnel(name, progress);
  else {
    progress.say(`Restarting ${name} with the tunnel's previous settings.`);
    writeDropIn(natsDropIn, before);
    await restart(name).finally(() => endRestart(name));
  }
  throw new Error(`the change was rolled back, because ${reason}`);
}

/** Restarts the nats-server. Returns lines that explain the failure, or none if the gateways reconnect. */
async function restartWithTunnel({ unit, wanted }: EnablePlan, progress: Progress): Promise<string[]> {
  const { natsUnit, tunnelUnit, socket, bypassFile } = placesOf(unit.name);
  const since = new Date();
  const failedUnit = async (): Promise<string | undefined> => {
    for (const each of [tunnelUnit, natsUnit])
      if (!/^(?:active|reloading)$/.test((await showUnit(each))["ActiveState"]!)) return each;
    return undefined;
  };
  // Continue after a failure, because the unit's state and log explain it better than systemctl does.
  await restart(unit.name).catch(({ message }: Error) => progress.say(message));
  // Skip the file's first and last lines, which describe the nats-server's state and the remedy.
  const cause = readDropIn(bypassFile)?.trim().split("\n").slice(1, -1);
  if (cause !== undefined) return ["The tunnel could not start.", ...indented(cause)];
  let failed: string | undefined;
  const hasFailed = async (): Promise<boolean> => {
    failed = await failedUnit();
    return failed !== undefined;
  };
  const ask = () => tunnelRegions(socket);
  const { missing, connected, tookMillis } = await awaitRegions(
    wanted,
    ask,
    progress.timeoutMillis,
    hasFailed,
  );
  if (failed !== undefined || (await hasFailed()))
    return [`The unit ${failed} has failed.`, ...indented(await lastLogLines(failed!, since, LOG_LINES))];
  if (connected !== null && missing.length === 0) {
    progress.say(reachedText(unit.name, "through its tunnel", connected, tookMillis));
    return [];
  }
  const what =
    connected === null ? "tunnel has not responded" : `gateway ${missing.join(" and ")} has not reconnected`;
  const problems = (await tunnelStatus(socket))?.problems ?? [];
  return [
    `The ${what} after ${seconds(progress.timeoutMillis)}.`,
    ...indented(problems.map(({ kind, reason }) => `${kind}: ${reason}`)),
    ...indented(await lastLogLines(tunnelUnit, since, LOG_LINES)),
  ];
}

function indented(lines: readonly string[]): string[] {
  return lines.map((line) => `  ${line}`);
}

// Puts a tunnel in front of a nats-server: checks all that can be checked, restarts the server once, and
// takes the change back unless its gateways return.

import { resolve } from "node:path";
import { disableTunnel, type Progress, seconds } from "./disable.ts";
import {
  type GatewayRegions,
  natsDropInText,
  noteIn,
  placesOf,
  readDropIn,
  type TunnelSetup,
  tunnelDropInText,
  writeDropIn,
} from "./drop-ins.ts";
import { awaitRegions, findMonitor, lastingRegions, tunnelRegions, tunnelStatus } from "./gateway-watch.ts";
import { type NatsFlags, natsFlagsOf } from "./nats-flags.ts";
import { type NatsUnit, readNatsUnit, refusalsOf, startSetting } from "./nats-unit.ts";
import { type CheckedTunnel, checkTunnel, natsArgumentsOf } from "./preflight.ts";
import {
  beginRestart,
  endRestart,
  isRestartPending,
  pendingRegions,
  restart,
  usesTunnel,
} from "./restart.ts";
import { lastLogLines, showUnit, systemctl } from "./systemctl.ts";

const LOG_LINES = 8;

/** The text of drop-ins by their paths, in the order in which they are written. */
type DropIns = readonly (readonly [path: string, text: string])[];

export interface EnablePlan {
  readonly unit: NatsUnit;
  readonly found: CheckedTunnel;
  readonly warnings: string;
  readonly setup: TunnelSetup;
  readonly dropIns: DropIns;
  /** The gateways that must come back. */
  readonly wanted: GatewayRegions;
  /** True if nothing tells which gateways are connected, so that `wanted` has all regions of nats.conf. */
  readonly isGuessed: boolean;
  /** "write": the nats-server is stopped, and stays so. "nothing": it already runs as planned. */
  readonly action: "restart" | "write" | "nothing";
}

/** Changes nothing. Without `config`, an enabled tunnel keeps its file. Throws an Error with all reasons why
 *  this unit can have no tunnel. */
export async function planEnable(name: string, config: string | undefined): Promise<EnablePlan> {
  const unit = await readNatsUnit(name);
  const refusals = refusalsOf(unit);
  if (refusals.length > 0) throw new Error(refusals.join("\n"));
  const places = placesOf(unit.name);
  if ((await showUnit(places.tunnelUnit))["LoadState"] === "not-found")
    throw new Error("there is no unit isthmus-tunnel@.service; install the .deb or the .rpm");
  const isRunning = unit.properties["MainPID"] !== "0";
  const flags = await flagsOf(unit);
  const earlier = noteIn<TunnelSetup>(readDropIn(places.tunnelDropIn));
  const isPending = isRestartPending(unit.name);
  const files = {
    natsConf: flags.natsConf,
    config: config === undefined ? earlier?.config : resolve(config),
  };
  const { found, warnings } = await checkTunnel(unit, files);
  // A flag overrides the file.
  const monitor = flags.monitor === null ? found.monitor : await findMonitor(flags.monitor);
  const setup = { ...files, monitor, lameDuckMillis: Number(found.lame_duck_millis) };
  const dropIns: DropIns = [
    [places.tunnelDropIn, tunnelDropInText(unit, setup)],
    [places.natsDropIn, natsDropInText(unit)],
  ];
  const known =
    pendingRegions(unit.name) ??
    (monitor === null ? null : await lastingRegions(monitor)) ??
    (await tunnelRegions(places.socket).then((regions) => regions && { ...regions, inbound: [] }));
  const isDone = usesTunnel(unit) && dropIns.every(([path, text]) => readDropIn(path) === text);
  return {
    ...{ unit, found, warnings, setup, dropIns },
    wanted: known ?? { outbound: found.regions, inbound: [] },
    isGuessed: known === null,
    action: isPending || (isRunning && !isDone) ? "restart" : isRunning ? "nothing" : "write",
  };
}

async function flagsOf(unit: NatsUnit): Promise<NatsFlags> {
  const words = await natsArgumentsOf(unit);
  try {
    return natsFlagsOf(words);
  } catch (error) {
    const { file, line } = startSetting(unit)!;
    throw new Error(`${file}:${line}: ExecStart: ${(error as Error).message}`);
  }
}

/** Carries out the plan. Throws an Error with the reasons after it has taken a failed change back. */
export async function enableTunnel(plan: EnablePlan, progress: Progress): Promise<void> {
  const { unit, wanted, setup } = plan;
  const { name } = unit;
  if (plan.action === "nothing") return void (await systemctl("start", placesOf(name).tunnelUnit));
  const wasEnabled = usesTunnel(unit) && !isRestartPending(name);
  const before: DropIns = plan.dropIns.map(([path]) => [path, readDropIn(path) ?? ""]);
  writeDropIn(...plan.dropIns[0]!);
  if (plan.action === "restart") beginRestart(unit, setup.lameDuckMillis, wanted);
  writeDropIn(...plan.dropIns[1]!);
  if (plan.action === "write") return endRestart(name);
  progress.say(`Restarting ${name} with its tunnel.`);
  const reasons = await restartWithTunnel(plan, progress);
  if (reasons.length === 0) return endRestart(name);
  for (const line of reasons) progress.say(line);
  if (wasEnabled) {
    progress.say(`Restarting ${name} with the tunnel's previous settings.`);
    for (const [path, text] of before) writeDropIn(path, text);
    await restart(name);
    await endRestart(name);
  } else await disableTunnel(name, progress);
  throw new Error(`the change was taken back, because ${reasons[0]!.replace(/^T(.*)\.$/, "t$1")}`);
}

/** Returns why the change has failed, as lines; none if the gateways are back. */
async function restartWithTunnel({ unit, wanted }: EnablePlan, progress: Progress): Promise<string[]> {
  const { natsUnit, tunnelUnit, socket } = placesOf(unit.name);
  const since = new Date();
  const failedUnit = async (): Promise<string | undefined> => {
    for (const each of [tunnelUnit, natsUnit])
      if (!/^(?:active|reloading)$/.test((await showUnit(each))["ActiveState"]!)) return each;
    return undefined;
  };
  // If it fails, the unit's state and log say more than systemctl's message.
  await restart(unit.name).catch(({ message }: Error) => progress.say(message));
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
    const regions = connected.outbound.join(", ") || "no region yet";
    progress.say(
      `${unit.name} reaches ${regions} through its tunnel, ${seconds(tookMillis)} after its start.`,
    );
    return [];
  }
  const what = connected === null ? "tunnel does not answer" : `gateway ${missing.join(" and ")} is not back`;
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

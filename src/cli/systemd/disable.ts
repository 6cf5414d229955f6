// Removes a nats-server's tunnel. This works even if the tunnel or other hosts are down, and it recovers from
// any point at which `enable` or `disable` was killed.

import { dirname } from "node:path";
import {
  type GatewayRegions,
  noteIn,
  placesOf,
  readDropIn,
  removeDropIn,
  type TunnelSetup,
} from "./drop-ins.ts";
import { announceRemoval, awaitRegions, lastingRegions, NO_REGIONS, natsRegions } from "./gateway-watch.ts";
import { commandLineOf, commandOf, isNatsServer, readNatsUnit } from "./nats-unit.ts";
import { natsRefusal } from "./preflight.ts";
import { beginRestart, endRestart, pendingRegions, restart } from "./restart.ts";
import { isSystemdRunning, runTool, showUnit, systemctl } from "./systemctl.ts";
import type { NatsUnit } from "./unit.ts";

/** nats-server's default of `lame_duck_duration`. */
const LAME_DUCK_MILLIS = 120_000;

/** How long a nats-server without a monitoring port is watched after its start. */
const START_MILLIS = 1_000;

export interface Progress {
  /** How long to wait for the gateways after the nats-server's start. */
  readonly timeoutMillis: number;
  say(line: string): void;
}

/** Whether `disableTunnel` will restart this nats-server. A server that the operator stopped stays
 *  stopped. */
export function needsRestart(unit: NatsUnit): boolean {
  const { LoadState: load, ActiveState: state, Job: job } = unit.properties;
  if (load !== "loaded") return false;
  const isInterrupted = pendingRegions(unit.name) !== null;
  // A stop by the operator can end as "failed" too: nats-server 2.10 exits with 1 after SIGTERM.
  if (state === "inactive" || state === "failed" || state === "deactivating") return isInterrupted;
  // A process that is starting or exiting shows no command line, so assume that it uses the tunnel's file.
  const command = commandLineOf(unit.properties);
  const isPlain = isNatsServer(command[0]) && !command.includes(placesOf(unit.name).written);
  return !isPlain || (isInterrupted && !!job);
}

/** Removes the tunnel, and restarts the nats-server if necessary. Throws an Error if the server cannot start
 *  without its tunnel, which stays disabled even then. Gateways that do not reconnect are only reported,
 *  because other hosts may be down. */
export async function disableTunnel(name: string, progress: Progress): Promise<void> {
  const { natsDropIn, tunnelDropIn, tunnelUnit, watchUnit, startUnit, ...places } = placesOf(name);
  const setup = noteIn<TunnelSetup>(readDropIn(tunnelDropIn));
  // From now on, the next start of the nats-server stops the tunnel, and runs the server's own command.
  removeDropIn(natsDropIn);
  if (!(await announceRemoval(places.socket)))
    progress.say(
      "Some tunnels could not be notified. If they report a bypass for this server, run isthmus dismiss.",
    );
  let hasFailed = false;
  if (isSystemdRunning()) {
    await systemctl("daemon-reload");
    const unit = await readNatsUnit(name);
    if (needsRestart(unit)) await restartWithoutTunnel(unit, setup, progress);
    else if (unit.properties["MainPID"] === "0") progress.say(`${name} stays stopped.`);
    // Also wait after a restart that an interrupted command began, or that systemd made by itself.
    const wanted = pendingRegions(name);
    if (wanted !== null) hasFailed = !(await awaitServer(name, wanted, setup?.monitor ?? null, progress));
    // Both commands fail for a unit that systemd has unloaded.
    for (const verb of ["stop", "reset-failed"])
      await systemctl(verb, watchUnit, tunnelUnit, startUnit).catch(() => {});
  }
  for (const path of [places.commandDropIn, places.watchDropIn, places.watchLink, tunnelDropIn])
    removeDropIn(path);
  if (isSystemdRunning()) await endRestart(name);
  // Two of the folders belong to the nats-server's user, who could plant a symlink during the removal. Unlike
  // rmSync, rm would not follow it.
  const folders = [dirname(places.socket), places.stateFolder, places.startFolder];
  await runTool("rm", "-rf", "--one-file-system", ...folders);
  if (hasFailed)
    throw new Error(`${name} no longer has a tunnel, but failed to start; see journalctl -u ${name}`);
}

async function restartWithoutTunnel(unit: NatsUnit, setup: TunnelSetup | null, progress: Progress) {
  const { name } = unit;
  const isRunning = unit.properties["MainPID"] !== "0";
  const refusal = isRunning && isNatsServer(commandOf(unit)[0]) ? await natsRefusal(unit) : null;
  if (refusal !== null) {
    throw new Error(
      `${name} keeps its tunnel until its next start, which would fail now; ` +
        `correct this, and run isthmus tunnel disable again:\n${refusal}`,
    );
  }
  const monitor = setup?.monitor ?? null;
  const wanted =
    pendingRegions(name) ?? (monitor === null ? null : await lastingRegions(monitor)) ?? NO_REGIONS;
  beginRestart(unit, setup?.lameDuckMillis ?? LAME_DUCK_MILLIS, wanted);
  progress.say(`Restarting ${name} without a tunnel.`);
  await restart(name).catch(({ message }: Error) => progress.say(message));
}

/** Reports which gateways are back, and returns whether the nats-server runs. */
async function awaitServer(name: string, wanted: GatewayRegions, monitor: string | null, progress: Progress) {
  const { natsUnit } = placesOf(name);
  const hasFailed = async () => !/^(?:active|reloading)$/.test((await showUnit(natsUnit))["ActiveState"]!);
  const wait =
    monitor === null
      ? await Bun.sleep(START_MILLIS).then(() => null)
      : await awaitRegions(wanted, () => natsRegions(monitor), progress.timeoutMillis, hasFailed);
  if (await hasFailed()) return false;
  if (wait?.connected == null)
    progress.say(`${name} is running. Its gateways were not checked, because no monitoring port responds.`);
  else if (wait.missing.length > 0)
    progress.say(`The gateway ${wait.missing.join(" and ")} has not reconnected yet.`);
  else progress.say(reachedText(name, "with plain gateways", wait.connected, wait.tookMillis));
  return true;
}

export function reachedText(name: string, how: string, { outbound }: GatewayRegions, millis: number): string {
  if (outbound.length === 0)
    return `${name} is running ${how}. As before, it is not connected to any other region.`;
  return `${name} reaches ${outbound.join(", ")} ${how}, ${seconds(millis)} after its start.`;
}

export function seconds(millis: number): string {
  return `${Number((millis / 1_000).toFixed(1))} s`;
}

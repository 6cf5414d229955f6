// Performs the single restart that adds a nats-server's tunnel or removes it.

import { existsSync } from "node:fs";
import {
  type GatewayRegions,
  noteIn,
  placesOf,
  readDropIn,
  removeDropIn,
  restartDropInText,
  writeDropIn,
} from "./drop-ins.ts";
import { commandLineOf } from "./nats-unit.ts";
import { systemctl } from "./systemctl.ts";
import type { NatsUnit } from "./unit.ts";

/** Whether the nats-server's process was started with the tunnel's file. */
export function usesTunnel({ name, properties }: NatsUnit): boolean {
  return commandLineOf(properties).includes(placesOf(name).written);
}

/** Whether `enable` or `disable` was killed before its restart had finished. */
export function isRestartPending(name: string): boolean {
  return existsSync(placesOf(name).restartDropIn);
}

/** Returns the gateways that an unfinished restart is waiting for, or null if no restart is pending. */
export function pendingRegions(name: string): GatewayRegions | null {
  return noteIn<GatewayRegions>(readDropIn(placesOf(name).restartDropIn));
}

/** Makes the next stop use lame duck mode, and records the gateways that must reconnect. */
export function beginRestart(unit: NatsUnit, lameDuckMillis: number, wanted: GatewayRegions): void {
  writeDropIn(placesOf(unit.name).restartDropIn, restartDropInText(unit, lameDuckMillis, wanted));
}

/**
 * Stops the nats-server, stops or starts the tunnel, and starts the nats-server. systemd does all of that
 * for one request, also if this process is killed. Throws systemctl's error if the nats-server fails.
 */
export async function restart(name: string): Promise<void> {
  const { natsUnit } = placesOf(name);
  await systemctl("daemon-reload");
  // After several failed starts, systemd refuses the next one. The reset fails for a unit that has never run.
  await systemctl("reset-failed", natsUnit).catch(() => {});
  await systemctl("restart", natsUnit);
}

export async function endRestart(name: string): Promise<void> {
  removeDropIn(placesOf(name).restartDropIn);
  await systemctl("daemon-reload");
}

// The one restart with which a nats-server gets or loses its tunnel.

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
import { commandLineOf, type NatsUnit } from "./nats-unit.ts";
import { systemctl } from "./systemctl.ts";

/** Whether the nats-server's process was started with the tunnel's file. */
export function usesTunnel({ name, properties }: NatsUnit): boolean {
  return commandLineOf(properties).includes(placesOf(name).written);
}

/** Whether a command was killed before the end of its restart. */
export function isRestartPending(name: string): boolean {
  return existsSync(placesOf(name).restartDropIn);
}

/** The gateways that such a command was waiting for; null if there is none. */
export function pendingRegions(name: string): GatewayRegions | null {
  return noteIn<GatewayRegions>(readDropIn(placesOf(name).restartDropIn));
}

/** Makes the next stop one in lame duck mode, and notes the gateways that must come back. */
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
  // After several failed starts, systemd refuses the next one. It knows no unit that has never run.
  await systemctl("reset-failed", natsUnit).catch(() => {});
  await systemctl("restart", natsUnit);
}

export async function endRestart(name: string): Promise<void> {
  removeDropIn(placesOf(name).restartDropIn);
  await systemctl("daemon-reload");
}

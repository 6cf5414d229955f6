// The drop-ins that join a nats-server's unit to an instance of packaging/isthmus-tunnel@.service.

import {
  chmodSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmdirSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { dirname } from "node:path";
import { tunnelSocket } from "../net/unix-socket.ts";
import { contextOf, DROP_IN_PREFIX, type NatsUnit, startSetting } from "./nats-unit.ts";
import { literal, quoted, unexpanded, wordsOf } from "./unit-syntax.ts";

/** Where the packages put the executable. */
const ISTHMUS = "/usr/bin/isthmus";

const UNITS = "/etc/systemd/system";

/** Time for a nats-server's shutdown after its lame duck mode, as in NATS's own unit. Unit: seconds. */
const SHUTDOWN_SECONDS = 30;

/** The names and paths for the nats-server whose unit has this name. */
export function placesOf(name: string) {
  const tunnelUnit = `isthmus-tunnel@${name}.service`;
  const stateFolder = `/var/lib/isthmus-tunnel/${name}`;
  return {
    natsUnit: `${name}.service`,
    tunnelUnit,
    stateFolder,
    written: `${stateFolder}/nats.conf`,
    socket: tunnelSocket(name),
    /** Written first and removed last, so that `disable` finds whatever is left to do. */
    tunnelDropIn: `${UNITS}/${tunnelUnit}.d/nats-server.conf`,
    /** The switch: with this file, the next start of the nats-server is one with the tunnel. */
    natsDropIn: `${UNITS}/${name}.service.d/${DROP_IN_PREFIX}.conf`,
    /** Exists from before a restart until its result is known. */
    restartDropIn: `/run/systemd/system/${name}.service.d/${DROP_IN_PREFIX}-restart.conf`,
  };
}

/** The nats-servers' units for which `enable` has written anything. */
export function namesWithDropIns(): string[] {
  const names = existsSync(UNITS) ? readdirSync(UNITS).sort() : [];
  return names
    .flatMap((folder) => /^isthmus-tunnel@(.+)\.service\.d$/.exec(folder)?.[1] ?? [])
    .filter((name) => existsSync(placesOf(name).tunnelDropIn));
}

export interface TunnelInputs {
  readonly natsConf: string;
  /** The tunnel's own configuration. */
  readonly config?: string | undefined;
}

/** The command of a tunnel that writes the nats-server's file to `written`, with its variables escaped. */
export function tunnelCommand({ natsConf, config }: TunnelInputs, written: string): string[] {
  const files = [
    "--nats-conf",
    natsConf,
    ...(config === undefined ? [] : ["-c", config]),
    "--write",
    written,
  ];
  return [ISTHMUS, "tunnel", "run", ...files].map(unexpanded);
}

/** What `enable` has found. `disable` reads it from the drop-in, because nats.conf may be broken by then. */
export interface TunnelSetup extends TunnelInputs {
  /** The URL of the nats-server's own monitoring port; null if it has none. */
  readonly monitor: string | null;
  readonly lameDuckMillis: number;
}

/** The regions with which a nats-server has gateway connections. */
export interface GatewayRegions {
  readonly outbound: readonly string[];
  readonly inbound: readonly string[];
}

const HEAD = "# Written by `isthmus tunnel enable`. Run that again after a change of the nats-server's unit.";

/** systemd ignores keys that begin with "X-". */
const NOTE = "X-Isthmus=";

export function tunnelDropInText(unit: NatsUnit, setup: TunnelSetup): string {
  const { written, socket } = placesOf(unit.name);
  const { settings, variables } = contextOf(unit);
  const command = [...tunnelCommand(setup, written), "--admin", socket];
  const isRoot = /^(?:root|0|)$/.test(unit.properties["User"] ?? "");
  // An earlier unit may write nats.conf or the certificates. A specifier would mean the tunnel's unit here.
  const after = unit.settings.filter(({ key }) => key === "After").flatMap(({ value }) => wordsOf(value));
  const order = after.filter((each) => !each.includes("%")).map((each) => `After=${each}`);
  return textOf(HEAD, "[Unit]", order, "[Service]", [
    ...settings.map(literal),
    ...variables.map((variable) => `Environment=${quoted(variable)}`),
    // A nats-server that runs as root reads the files of any user.
    ...(isRoot ? ["CapabilityBoundingSet=CAP_DAC_READ_SEARCH"] : []),
    `ExecStart=${command.map(quoted).join(" ")}`,
    NOTE + JSON.stringify(setup),
  ]);
}

/** Of two flags `-c`, a nats-server takes the last. `Wants` lets it serve its clients if the tunnel fails. */
export function natsDropInText(unit: NatsUnit): string {
  const { tunnelUnit, written } = placesOf(unit.name);
  const start = `ExecStart=${startSetting(unit)!.value} -c ${written}`;
  return textOf(HEAD, "[Unit]", `Wants=${tunnelUnit}`, "[Service]", "ExecStart=", start);
}

/** Makes a stop one in lame duck mode, whatever signal the unit would send. `regions` must come back. */
export function restartDropInText(unit: NatsUnit, lameDuckMillis: number, regions: GatewayRegions): string {
  const others = unit.settings.filter(
    ({ key, value }) => key === "ExecStop" && !/kill|nats-server/.test(value),
  );
  return textOf("# Written by `isthmus tunnel enable` or `disable`, for one restart.", "[Service]", [
    "ExecStop=",
    ...others.map(({ value }) => `ExecStop=${value}`),
    "KillSignal=SIGUSR2",
    ...(unit.settings.some(({ key }) => key === "RestartKillSignal") ? ["RestartKillSignal=SIGUSR2"] : []),
    `TimeoutStopSec=${Math.ceil(lameDuckMillis / 1_000) + SHUTDOWN_SECONDS}`,
    NOTE + JSON.stringify(regions),
  ]);
}

/** Replaces the drop-in for a restart that is left to the operator. A restart stops the tunnel, but a start
 *  after a crash would find the gateway port in use. */
export function deferredDropInText(name: string): string {
  const stop = `ExecStartPre=-+/bin/systemctl stop ${placesOf(name).tunnelUnit}`;
  return textOf("# Written by `isthmus tunnel disable`. Run that again to remove it.", "[Service]", stop);
}

function textOf(...lines: readonly (string | readonly string[])[]): string {
  return `${lines.flat().join("\n")}\n`;
}

/** Null if there is no such file. */
export function readDropIn(path: string): string | null {
  return existsSync(path) ? readFileSync(path, "utf8") : null;
}

/** The setup in a tunnel's drop-in, or the regions in that of a restart. Null if it is missing or damaged. */
export function noteIn<Note extends TunnelSetup | GatewayRegions>(text: string | null): Note | null {
  const line = text?.split("\n").find((each) => each.startsWith(NOTE));
  try {
    return line === undefined ? null : JSON.parse(line.slice(NOTE.length));
  } catch {
    return null;
  }
}

/** Writes the whole file or none. */
export function writeDropIn(path: string, text: string): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(`${path}.part`, text, { flush: true });
  chmodSync(`${path}.part`, 0o644);
  renameSync(`${path}.part`, path);
}

/** Also removes its folder, unless the operator has drop-ins there. */
export function removeDropIn(path: string): void {
  for (const file of [`${path}.part`, path]) rmSync(file, { force: true });
  if (existsSync(dirname(path)) && readdirSync(dirname(path)).length === 0) rmdirSync(dirname(path));
}

// Generates the systemd drop-ins that connect a nats-server's unit to its tunnel. `enable` writes one drop-in
// in /etc, which copies nothing from the unit and so cannot become outdated. The others are in /run, and
// those that copy settings are regenerated before each start of the nats-server.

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
import { tunnelSocket } from "../../connection/net/unix-socket.ts";
import { capabilitiesOf, inheritedRestrictions } from "./confinement.ts";
import type { NatsUnit } from "./unit.ts";
import { literal, quoted, unexpanded, wordsOf } from "./unit-syntax.ts";

/** Where the packages put the executable. */
const ISTHMUS = "/usr/bin/isthmus";

const UNITS = "/etc/systemd/system";
const RUNTIME_UNITS = "/run/systemd/system";
const STATE_FOLDERS = "/var/lib/isthmus-tunnel";
const START_FOLDERS = "/run/isthmus-tunnel-start";

/** The prefix of our drop-ins' names. systemd applies drop-ins in alphabetical order, and ours must come
 *  last. */
export const DROP_IN_PREFIX = "zz-isthmus-tunnel";

/** The time allowed for a nats-server's shutdown after lame duck mode, as in the unit that NATS ships. */
const SHUTDOWN_SECONDS = 30;

/** Returns the unit names and paths for the nats-server unit `name`. The packaged units and
 *  packaging/tunnel-supervisor use the same ones. */
export function placesOf(name: string) {
  const [tunnelUnit, watchUnit] = [`isthmus-tunnel@${name}.service`, `isthmus-tunnel-watch@${name}.service`];
  const stateFolder = `${STATE_FOLDERS}/${name}`;
  const startFolder = `${START_FOLDERS}/${name}`;
  return {
    natsUnit: `${name}.service`,
    startUnit: `isthmus-tunnel-start@${name}.service`,
    tunnelUnit,
    watchUnit,
    /** Belongs to the nats-server's user, as does the folder of the socket. */
    stateFolder,
    written: `${stateFolder}/nats.conf`,
    socket: tunnelSocket(name),
    /** Belongs to root. */
    startFolder,
    /** Exists only if the nats-server was started with its tunnel. */
    argumentsFile: `${startFolder}/arguments`,
    environmentFile: `${startFolder}/environment`,
    /** The arguments with which the supervisor checks that the nats-server would start again. */
    checkFile: `${startFolder}/check`,
    /** Says why the nats-server has no tunnel. */
    bypassFile: `${startFolder}/bypass`,
    /** Enables the tunnel. While this file exists, each start of the nats-server tries to start the
     *  tunnel. */
    natsDropIn: `${UNITS}/${name}.service.d/${DROP_IN_PREFIX}.conf`,
    commandDropIn: `${RUNTIME_UNITS}/${name}.service.d/${DROP_IN_PREFIX}-command.conf`,
    tunnelDropIn: `${RUNTIME_UNITS}/${tunnelUnit}.d/nats-server.conf`,
    watchDropIn: `${RUNTIME_UNITS}/${watchUnit}.d/nats-server.conf`,
    /** Starts the watch with the nats-server. Unlike a drop-in, this link survives `systemctl revert`. */
    watchLink: `${RUNTIME_UNITS}/${name}.service.wants/${watchUnit}`,
    /** Exists from before a restart until its result is known. */
    restartDropIn: `${RUNTIME_UNITS}/${name}.service.d/${DROP_IN_PREFIX}-restart.conf`,
  };
}

/** Returns the names of the nats-server units that have a tunnel, or leftover files of one. */
export function namesWithTunnels(): string[] {
  const entriesOf = (folder: string): string[] => (existsSync(folder) ? readdirSync(folder) : []);
  const withDropIns = [UNITS, RUNTIME_UNITS]
    .flatMap(entriesOf)
    .flatMap((folder) => /^(.+)\.service\.d$/.exec(folder)?.[1] ?? [])
    .filter((name) => existsSync(placesOf(name).natsDropIn) || existsSync(placesOf(name).restartDropIn));
  return [...new Set([...withDropIns, ...entriesOf(STATE_FOLDERS), ...entriesOf(START_FOLDERS)])].sort();
}

/** What the operator has chosen with `enable`. */
export interface TunnelChoices {
  /** The tunnel's own configuration. */
  readonly config?: string | undefined;
}

export interface TunnelInputs extends TunnelChoices {
  readonly natsConf: string;
}

/** Returns the command line of a tunnel that writes the nats-server's file to `written`. Each `$` is escaped
 *  for systemd. */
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

/** The settings found at the last start. `disable` reads them from the drop-in, because nats.conf may be
 *  broken by then. */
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

const RUNTIME_HEAD = "# Written by isthmus-tunnel-start@.service before each start of the nats-server.";

/** The key under which a drop-in stores a JSON note. systemd ignores keys that begin with "X-". */
const NOTE = "X-Isthmus=";

function startUnitLines(name: string): string[] {
  const { startUnit } = placesOf(name);
  return ["[Unit]", `Wants=${startUnit}`, `After=${startUnit}`];
}

/** Returns the drop-in that enables the tunnel. Its `Wants` lets the nats-server start even if the tunnel
 *  fails. */
export function natsDropInText(name: string, choices: TunnelChoices): string {
  const note = NOTE + JSON.stringify(choices);
  return textOf("# Written by `isthmus tunnel enable`.", startUnitLines(name), "[Service]", note);
}

/** Returns the drop-in that appends `-c FILE` to a copy of the nats-server's command, overriding its earlier
 *  `-c`. If the tunnel has not started, $ISTHMUS_ARGUMENTS is empty. The drop-in repeats the dependency on
 *  isthmus-tunnel-start@.service, because that unit checks that the copy is up to date. */
export function commandDropInText({ name, settings }: NatsUnit): string {
  const command = settings.findLast(({ key }) => key === "ExecStart")?.value;
  return textOf(RUNTIME_HEAD, startUnitLines(name), "[Service]", [
    `EnvironmentFile=-${placesOf(name).argumentsFile}`,
    "ExecStart=",
    `ExecStart=${command} $ISTHMUS_ARGUMENTS`,
  ]);
}

export function tunnelDropInText(unit: NatsUnit, setup: TunnelSetup): string {
  const { written, socket, environmentFile } = placesOf(unit.name);
  const command = [...tunnelCommand(setup, written), "--admin", socket];
  const settings = [
    ...contextOf(unit, environmentFile),
    ...inheritedRestrictions(unit),
    ...capabilitiesOf(unit),
  ];
  return textOf(RUNTIME_HEAD, "[Service]", settings.map(literal), [
    "ExecStart=",
    `ExecStart=${command.map(quoted).join(" ")}`,
    NOTE + JSON.stringify(setup),
  ]);
}

/** Returns the drop-in for the tunnel's watch unit. That unit connects to addresses that the tunnel supplies,
 *  so it gets the tunnel's network restrictions. */
export function watchDropInText(unit: NatsUnit): string {
  const settings = inheritedRestrictions(unit).filter((each) => /^(?:Slice|IP|RestrictNetwork)/.test(each));
  return textOf(RUNTIME_HEAD, "[Service]", settings.map(literal));
}

/** Returns the user, groups and environment of the unit's commands, as unescaped `KEY=VALUE` settings.
 *  `environmentFile` must contain environmentFileText(). */
export function contextOf({ name, properties }: NatsUnit, environmentFile: string): string[] {
  const copied = [
    "User",
    "Group",
    "SupplementaryGroups",
    "PassEnvironment",
    "UnsetEnvironment",
    "LimitNOFILE",
  ];
  const files = [...(properties["EnvironmentFiles"] ?? "").matchAll(/^(.*) \(ignore_errors=(yes|no)\)$/gm)]
    .filter(([, path]) => path !== placesOf(name).argumentsFile)
    .map(([, path, isOptional]) => `${isOptional === "yes" ? "-" : ""}${path}`);
  return [
    ...copied.map((key) => `${key}=${properties[key] ?? ""}`),
    // `systemctl show` prints "!" for the "-" that allows a missing folder.
    `WorkingDirectory=${(properties["WorkingDirectory"] ?? "").replace(/^!/, "-")}`,
    ...[environmentFile, ...files].map((file) => `EnvironmentFile=${file}`),
  ].filter((setting) => !setting.endsWith("="));
}

/** The unit's `Environment`. It may hold passwords, so it goes into a file that only root can read. */
export function environmentFileText({ properties }: NatsUnit): string {
  const lines = wordsOf(properties["Environment"] ?? "").map((variable) =>
    variable.replace(/=(.*)$/s, (_, value: string) => `="${value.replace(/["\\$`]/g, "\\$&")}"`),
  );
  return textOf(lines);
}

/** Returns the drop-in that makes the next stop use lame duck mode, whatever signal the unit would send. It
 *  also records `regions`, the gateways that must reconnect. */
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

function textOf(...lines: readonly (string | readonly string[])[]): string {
  return `${lines.flat().join("\n")}\n`;
}

/** Returns the file's text, or null if it does not exist. */
export function readDropIn(path: string): string | null {
  return existsSync(path) ? readFileSync(path, "utf8") : null;
}

/** Returns the JSON note in a drop-in's text, or null if it is missing or damaged. */
export function noteIn<Note extends TunnelChoices | TunnelSetup | GatewayRegions>(
  text: string | null,
): Note | null {
  const line = text?.split("\n").find((each) => each.startsWith(NOTE));
  try {
    return line === undefined ? null : JSON.parse(line.slice(NOTE.length));
  } catch {
    return null;
  }
}

/** The choices with which the unit's tunnel was enabled; null if it has none. */
export function choicesOf(name: string): TunnelChoices | null {
  return noteIn<TunnelChoices>(readDropIn(placesOf(name).natsDropIn));
}

/** Writes the file atomically. */
export function writeDropIn(path: string, text: string, mode = 0o644): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(`${path}.part`, text, { flush: true, mode });
  chmodSync(`${path}.part`, mode);
  renameSync(`${path}.part`, path);
}

/** Removes a drop-in, and its folder too if that is then empty. */
export function removeDropIn(path: string): void {
  for (const file of [`${path}.part`, path]) rmSync(file, { force: true });
  if (existsSync(dirname(path)) && readdirSync(dirname(path)).length === 0) rmdirSync(dirname(path));
}

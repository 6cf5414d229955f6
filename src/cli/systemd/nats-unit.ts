// Finds and reads a nats-server's systemd unit, and checks whether a tunnel can run next to it.

import { readFileSync, renameSync, rmSync, statSync } from "node:fs";
import { basename } from "node:path";
import { argvOf } from "../signal.ts";
import { commandDropInText, DROP_IN_PREFIX, placesOf, readDropIn } from "./drop-ins.ts";
import { showUnit, showUnits, systemctl, type UnitProperties } from "./systemctl.ts";
import type { NatsUnit } from "./unit.ts";
import { isOff, type UnitFile, type UnitSetting, unitSettings, wordsOf } from "./unit-syntax.ts";

const PROGRAM = /^nats-server(?:[-_]v?\d[\w.-]*)?$/;

/** Matches a line that would undo our drop-ins: it replaces ExecStart, or clears ExecStartPre or
 *  EnvironmentFile. */
const OVERRIDE = /^\s*(?:ExecStart\s*=|(?:ExecStartPre|EnvironmentFile)\s*=\s*$)/m;

/** Returns the name of the only unit that runs a nats-server or has a tunnel (`enabled`). A unit with a
 *  tunnel counts even when stopped, because a failed tunnel may keep its server from starting. Throws an
 *  Error that asks for --unit unless there is exactly one such unit. */
export async function findNatsUnit(enabled: readonly string[]): Promise<string> {
  const units = await showUnits("--property=Id,ExecStart,MainPID", "*.service");
  const running = units
    .filter((unit) => unit["MainPID"] !== "0")
    .filter((unit) => [shownCommand(unit)[0], commandLineOf(unit)[0]].some(isNatsServer))
    .map((unit) => unit["Id"]!.replace(/\.service$/, ""));
  const names = [...new Set([...running, ...enabled])];
  if (names.length === 1) return names[0]!;
  if (names.length > 1)
    throw new Error(`${names.sort().join(" and ")} each run a nats-server; use --unit NAME`);
  throw new Error(
    "no systemd unit runs a nats-server; use --unit NAME, or without systemd see isthmus tunnel run --help",
  );
}

/** Thrown if `daemon-reload` fails while one of our drop-ins holds a copy of the nats-server's ExecStart.
 *  systemd might then start the server with an outdated command. */
export class OutdatedCommandError extends Error {}

/**
 * Reads the unit as it will be at its next start, after a `daemon-reload` if its files have changed. Removes
 * our drop-in with the copy of ExecStart if that copy is outdated. Throws an OutdatedCommandError if the copy
 * exists and `daemon-reload` fails.
 */
export async function readNatsUnit(name: string): Promise<NatsUnit> {
  const { natsUnit, commandDropIn } = placesOf(name.replace(/\.service$/, ""));
  const copy = readDropIn(commandDropIn);
  const load = async (): Promise<UnitProperties> => {
    await systemctl("daemon-reload").catch(({ message }: Error) => {
      const text = `systemd cannot load the changes to ${natsUnit}: ${message}`;
      throw copy === null ? new Error(text) : new OutdatedCommandError(text);
    });
    return showUnit(natsUnit);
  };
  const shown = await showUnit(natsUnit);
  const unit = withFiles(shown["NeedDaemonReload"] === "yes" ? await load() : shown);
  if (copy === null || copy === commandDropInText(unit)) return unit;
  // Move the outdated drop-in aside. If `daemon-reload` fails, put it back, so that the next call tries
  // again.
  const aside = `${commandDropIn}.outdated`;
  renameSync(commandDropIn, aside);
  const properties = await load().catch((error) => {
    renameSync(aside, commandDropIn);
    throw error;
  });
  rmSync(aside);
  return withFiles(properties);
}

function withFiles(properties: UnitProperties): NatsUnit {
  const paths = [properties["FragmentPath"] ?? "", ...wordsOf(properties["DropInPaths"] ?? "")];
  const files = paths
    .filter((path) => path !== "")
    .map((path) => ({ path, text: readFileSync(path, "utf8") }));
  return natsUnitOf(properties, files);
}

export function natsUnitOf(properties: UnitProperties, files: readonly UnitFile[]): NatsUnit {
  const own = files.filter(({ path }) => !basename(path).startsWith(DROP_IN_PREFIX));
  const overriding = own
    .filter(
      ({ path, text }) => path.endsWith(".conf") && basename(path) > DROP_IN_PREFIX && OVERRIDE.test(text),
    )
    .map(({ path }) => path);
  const name = properties["Id"]!.replace(/\.service$/, "");
  return { name, properties, settings: unitSettings(own), overriding };
}

export function startSetting({ settings }: NatsUnit): UnitSetting | undefined {
  return settings.findLast(({ key }) => key === "ExecStart");
}

/** Returns the mode of the file that contains the unit's command. A copy of the command needs the same mode,
 *  because its flags may include a password. */
export function startFileMode(unit: NatsUnit): number {
  return statSync(startSetting(unit)!.file).mode & 0o644;
}

/** Returns the words of the unit's own command, with specifiers expanded but variables not. `systemctl show`
 *  expands the specifiers but drops the quotes, so the word boundaries are taken from the unit file. */
export function commandOf(unit: NatsUnit): string[] {
  const shown = shownCommand(unit.properties);
  return wordsOf(startSetting(unit)?.value ?? "").map((word) =>
    shown.splice(0, word.split(" ").length).join(" "),
  );
}

function shownCommand(properties: UnitProperties): string[] {
  return /argv\[\]=(.*?) ; ignore_errors=/.exec(properties["ExecStart"] ?? "")?.[1]?.split(" ") ?? [];
}

/** The arguments of the unit's main process, which that process can change. Empty if none runs. */
export function commandLineOf(properties: UnitProperties): string[] {
  return argvOf(Number(properties["MainPID"]));
}

export function isNatsServer(program: string | undefined): boolean {
  return PROGRAM.test(basename(program ?? ""));
}

/** The settings that a tunnel in a separate unit cannot share, keyed by the reason. */
const UNSHARED: Readonly<Record<string, RegExp>> = {
  "the tunnel needs the nats-server's user": /^DynamicUser$/,
  "the tunnel would not see the same files as the nats-server":
    /^(?:Root(?:Directory|Image)|Bind(?:ReadOnly)?Paths|TemporaryFileSystem|MountImages|Extension(?:Images|Directories))$/,
  "the tunnel would not get these credentials": /^(?:Load|Set|Import)Credential(?:Encrypted)?$/,
  "the tunnel would be in a different network":
    /^(?:PrivateNetwork|NetworkNamespacePath|BindNetworkInterface)$/,
  "this may prevent the nats-server from reaching its tunnel":
    /^(?:SocketBindDeny|AppArmorProfile|SELinuxContext|SmackProcessLabel)$/,
};

/** The `ExecStartPre` programs that are known not to write configuration files. */
const HARMLESS = /^(?:mkdir|chown|chgrp|chmod|sleep|test|true)$/;

/** Returns the reasons why this unit cannot have a tunnel, each with its location and remedy. */
export function refusalsOf(unit: NatsUnit): string[] {
  const { name, properties, settings, overriding } = unit;
  if (properties["LoadState"] !== "loaded")
    return [`the unit ${name} is ${properties["LoadState"]}; set --unit to the nats-server's unit`];
  if (properties["Transient"] === "yes") return [`${name} is a transient unit; give it a unit file`];
  if (!/^\w[\w.@-]*$/.test(name)) return [`the name ${name} may contain only letters, digits and _.@-`];
  if (overriding.length > 0)
    return overriding.map(
      (path) => `${path} would override ${DROP_IN_PREFIX}.conf; rename it so that it sorts earlier`,
    );
  return settings.flatMap((setting) => {
    if (isOff(settings, setting.key)) return [];
    const reason = refusalOf(setting);
    return reason === undefined ? [] : [`${setting.file}:${setting.line}: ${setting.key}: ${reason}`];
  });
}

function refusalOf({ key, value }: UnitSetting): string | undefined {
  const byHand = "or start isthmus tunnel run yourself";
  const program = wordsOf(value)[0]?.replace(/^[-@:+!|]+/, "") ?? "";
  if (key === "ExecStart") {
    if (!isNatsServer(program))
      return `${program} is not a nats-server; start the nats-server directly, ${byHand}`;
    if (/^-?[@:+!|]/.test(value)) return `its prefix changes how the command runs; remove it, ${byHand}`;
  }
  if (key === "ExecStartPre" && !isNatsServer(program) && !HARMLESS.test(basename(program)))
    return `${program} may change files after the tunnel has read them; move it to an earlier unit, ${byHand}`;
  const reason = Object.keys(UNSHARED).find((each) => UNSHARED[each]!.test(key));
  return reason === undefined ? undefined : `${reason}; remove it, ${byHand}`;
}

// The systemd unit of a nats-server: finds it, reads it, and refuses one beside which a tunnel cannot run.

import { readFileSync } from "node:fs";
import { basename } from "node:path";
import { showUnit, showUnits, systemctl, type UnitProperties } from "./systemctl.ts";
import { type UnitFile, type UnitSetting, unitSettings, wordsOf } from "./unit-syntax.ts";

/** Our drop-ins begin with this. systemd applies drop-ins in the order of their names, and ours must win. */
export const DROP_IN_PREFIX = "zz-isthmus-tunnel";

const PROGRAM = /^nats-server(?:[-_]v?\d[\w.-]*)?$/;

export interface NatsUnit {
  /** Without ".service". */
  readonly name: string;
  readonly properties: UnitProperties;
  /** Those of its own files, without our drop-ins. */
  readonly settings: readonly UnitSetting[];
}

/** The name of the only unit that runs a nats-server. Throws an Error that asks for --unit otherwise. */
export async function findNatsUnit(): Promise<string> {
  const units = await showUnits("--property=Id,ExecStart,MainPID", "*.service");
  const names = units
    .filter((unit) => unit["MainPID"] !== "0")
    .filter((unit) => [shownCommand(unit)[0], commandLineOf(unit)[0]].some(isNatsServer))
    .map((unit) => unit["Id"]!.replace(/\.service$/, ""));
  if (names.length === 1) return names[0]!;
  if (names.length > 1) throw new Error(`${names.sort().join(" and ")} run a nats-server; write --unit NAME`);
  throw new Error(
    "no unit of systemd runs a nats-server; write --unit NAME, or without systemd see isthmus tunnel run --help",
  );
}

/** Reads the unit as it will start next, so systemd first loads its files if they have changed. */
export async function readNatsUnit(name: string): Promise<NatsUnit> {
  const unit = `${name.replace(/\.service$/, "")}.service`;
  let properties = await showUnit(unit);
  if (properties["NeedDaemonReload"] === "yes") {
    await systemctl("daemon-reload");
    properties = await showUnit(unit);
  }
  const paths = [properties["FragmentPath"] ?? "", ...wordsOf(properties["DropInPaths"] ?? "")];
  const files = paths
    .filter((path) => path !== "")
    .map((path) => ({ path, text: readFileSync(path, "utf8") }));
  return natsUnitOf(properties, files);
}

export function natsUnitOf(properties: UnitProperties, files: readonly UnitFile[]): NatsUnit {
  const own = files.filter(({ path }) => !basename(path).startsWith(DROP_IN_PREFIX));
  return { name: properties["Id"]!.replace(/\.service$/, ""), properties, settings: unitSettings(own) };
}

export function startSetting({ settings }: NatsUnit): UnitSetting | undefined {
  return settings.findLast(({ key }) => key === "ExecStart");
}

/**
 * The words of the unit's own command, with specifiers replaced and variables not. `systemctl show` has
 * replaced the specifiers, but prints no quotes; so the unit's file tells how many spaces each word has.
 */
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
  try {
    return readFileSync(`/proc/${Number(properties["MainPID"])}/cmdline`, "utf8").split("\0");
  } catch {
    return [];
  }
}

export function isNatsServer(program: string | undefined): boolean {
  return PROGRAM.test(basename(program ?? ""));
}

/** The settings that a tunnel in a unit of its own cannot share, by the reason. */
const UNSHARED: Readonly<Record<string, RegExp>> = {
  "the tunnel needs the nats-server's user": /^DynamicUser$/,
  "the tunnel would see other files than the nats-server":
    /^(?:Root(?:Directory|Image)|Bind(?:ReadOnly)?Paths|TemporaryFileSystem|MountImages|Extension(?:Images|Directories))$/,
  "the tunnel would not get these credentials": /^(?:Load|Set|Import)Credential(?:Encrypted)?$/,
  "the tunnel would be in another network": /^(?:PrivateNetwork|NetworkNamespacePath|BindNetworkInterface)$/,
  "the tunnel would admit peers that this keeps out":
    /^(?:IPAddress(?:Allow|Deny)|IP(?:In|E)gressFilterPath|RestrictNetworkInterfaces|NFTSet)$/,
};

/** Programs of `ExecStartPre` that write no configuration. */
const HARMLESS = /^(?:mkdir|chown|chgrp|chmod|sleep|test|true)$/;

/** Why no tunnel can be added to this unit, each with its place and remedy. Empty if one can. */
export function refusalsOf(unit: NatsUnit): string[] {
  const { name, properties, settings } = unit;
  if (properties["LoadState"] !== "loaded")
    return [`the unit ${name} is ${properties["LoadState"]}; write --unit with that of the nats-server`];
  if (properties["Transient"] === "yes") return [`${name} is a transient unit; give it a unit file`];
  if (!/^\w[\w.@-]*$/.test(name)) return [`the name ${name} may have only letters, digits and _.@-`];
  // Of a switch, the last setting counts.
  const isOff = (key: string): boolean =>
    /^(?:no|false|off|0)$/i.test(settings.findLast((each) => each.key === key)!.value);
  return settings.flatMap((setting) => {
    if (isOff(setting.key)) return [];
    const reason = refusalOf(setting);
    return reason === undefined ? [] : [`${setting.file}:${setting.line}: ${setting.key}: ${reason}`];
  });
}

function refusalOf({ key, value, file }: UnitSetting): string | undefined {
  const byHand = "or start isthmus tunnel run yourself";
  const program = wordsOf(value)[0]?.replace(/^[-@:+!|]+/, "") ?? "";
  if (key === "ExecStart") {
    if (!isNatsServer(program))
      return `${program} is no nats-server; start the nats-server directly, ${byHand}`;
    if (/^-?[@:+!|]/.test(value)) return `its prefix changes how the command runs; remove it, ${byHand}`;
    if (file.endsWith(".conf") && basename(file) > DROP_IN_PREFIX)
      return `this drop-in would override ${DROP_IN_PREFIX}.conf; give it an earlier name`;
  }
  if (key === "ExecStartPre" && !isNatsServer(program) && !HARMLESS.test(basename(program)))
    return `${program} may write files that the tunnel has read before; move it to an earlier unit, ${byHand}`;
  const reason = Object.keys(UNSHARED).find((each) => UNSHARED[each]!.test(key));
  return reason === undefined ? undefined : `${reason}; remove it, ${byHand}`;
}

/** Who a unit's commands run as, and in which environment. */
export interface UnitContext {
  /** `KEY=VALUE`, without escapes. */
  readonly settings: readonly string[];
  /** `NAME=VALUE`, without escapes. */
  readonly variables: readonly string[];
}

export function contextOf({ properties }: NatsUnit): UnitContext {
  const copied = ["User", "Group", "SupplementaryGroups", "PassEnvironment", "UnsetEnvironment"];
  const files = (properties["EnvironmentFiles"] ?? "").matchAll(/^(.*) \(ignore_errors=(yes|no)\)$/gm);
  const settings = [
    ...copied.map((key) => `${key}=${properties[key] ?? ""}`),
    // `systemctl show` prints "!" for the "-" that allows a missing folder.
    `WorkingDirectory=${(properties["WorkingDirectory"] ?? "").replace(/^!/, "-")}`,
    ...[...files].map(([, path, isOptional]) => `EnvironmentFile=${isOptional === "yes" ? "-" : ""}${path}`),
  ];
  return {
    settings: settings.filter((setting) => !setting.endsWith("=")),
    variables: wordsOf(properties["Environment"] ?? ""),
  };
}

// Checks a tunnel's configuration before it starts. Each check runs in a transient unit with the
// nats-server's user, environment and restrictions. So the checks see what the services will see, and root
// never opens a file that this user can replace. Their output is untrusted.

import { closeSync, mkdtempSync, openSync, readFileSync, readSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { BUILT_IN, capabilitiesOf, inheritedRestrictions } from "./confinement.ts";
import { contextOf, environmentFileText, placesOf, type TunnelSetup, tunnelCommand } from "./drop-ins.ts";
import { findMonitor } from "./gateway-watch.ts";
import { type NatsFlags, natsFlagsOf } from "./nats-flags.ts";
import { commandOf, refusalsOf, startSetting } from "./nats-unit.ts";
import { runTool, showUnit } from "./systemctl.ts";
import type { NatsUnit } from "./unit.ts";
import { unitSettings } from "./unit-syntax.ts";

const CHECK_SECONDS = 20;
const OUTPUT_BYTES_MAX = 65_536;

/** Matches warnings that make `nats-server -t` fail although the server would start.
 *  Source: nats-server's errors.go. */
const WARNING = /: invalid use of field /;

/** The settings of the tunnel's unit that are part of its sandbox, besides those in BUILT_IN. */
const SANDBOX = /^(?:AmbientCapabilities|ProtectHome|Restrict\w+|SystemCallFilter|UnsetEnvironment)$/;

/** The folders that systemd names in a variable, such as STATE_DIRECTORY. Source: systemd.exec(5). */
const FOLDERS = { State: "/var/lib", Runtime: "/run", Logs: "/var/log", Configuration: "/etc" };

/** What `tunnel run -t --json` prints. */
export interface CheckedTunnel {
  readonly region: string;
  readonly listen: string;
  /** The other regions that nats.conf lists. */
  readonly regions: readonly string[];
  /** The URL of the nats-server's monitoring; null if nats.conf has none. */
  readonly monitor: string | null;
  readonly lame_duck_millis: number;
  readonly has_rules: boolean;
}

export interface TunnelCheck {
  readonly found: CheckedTunnel;
  readonly warnings: string;
  readonly setup: TunnelSetup;
}

/** Checks the unit, the tunnel's configuration, and the file that the tunnel generates for the nats-server.
 *  If `where` is "aside", that file goes into a temporary folder. With "in place" it goes into the tunnel's
 *  own folder, so the nats-server must be stopped. Throws an Error with the diagnostics. */
export async function checkTunnel(
  unit: NatsUnit,
  config: string | undefined,
  where: "in place" | "aside",
): Promise<TunnelCheck> {
  const refusals = refusalsOf(unit);
  if (refusals.length > 0) throw new Error(refusals.join("\n"));
  const sandbox = await tunnelSandbox(unit);
  const flags = await flagsOf(unit);
  const files = { natsConf: flags.natsConf, config };
  const aside = `isthmus-tunnel-check-${unit.name}`;
  const [written, folder] =
    where === "aside"
      ? [`/run/${aside}/nats.conf`, [`RuntimeDirectory=${aside}`, "RuntimeDirectoryPreserve=yes"]]
      : [
          placesOf(unit.name).written,
          [`StateDirectory=isthmus-tunnel/${unit.name}`, "StateDirectoryMode=0700"],
        ];
  try {
    const command = [...tunnelCommand(files, written), "-t", "--json"];
    const { output, errors, failure } = await runAs(unit, command, [...sandbox, ...folder]);
    if (failure !== null) throw new Error(failure);
    const refusal = await natsRefusal(unit, ["-c", written]);
    if (refusal !== null) throw new Error(`nats-server -t fails with the tunnel's file:\n${refusal}`);
    const found: CheckedTunnel = JSON.parse(output);
    // A flag overrides the file.
    const monitor = flags.monitor === null ? found.monitor : await findMonitor(flags.monitor);
    const setup = { ...files, monitor, lameDuckMillis: Number(found.lame_duck_millis) };
    return { found, warnings: errors, setup };
  } finally {
    // The folder belongs to the nats-server's user, who could plant a symlink during the removal. Unlike
    // rmSync, rm would not follow it.
    if (where === "aside") await runTool("rm", "-rf", "--one-file-system", `/run/${aside}`);
  }
}

/** The sandbox of the packaged unit, as properties of a transient one. */
async function tunnelSandbox(unit: NatsUnit): Promise<string[]> {
  const path = (await showUnit(placesOf(unit.name).tunnelUnit))["FragmentPath"];
  if (!path) throw new Error("there is no unit isthmus-tunnel@.service; install the .deb or .rpm package");
  const settings = unitSettings([{ path, text: readFileSync(path, "utf8") }])
    .filter(({ key }) => BUILT_IN.test(key) || SANDBOX.test(key))
    .map(({ key, value }) => `${key}=${value}`);
  return [...settings, ...capabilitiesOf(unit)];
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

/** The arguments with which the nats-server will start, after systemd has replaced their variables. */
async function natsArgumentsOf(unit: NatsUnit): Promise<string[]> {
  const words = commandOf(unit).slice(1);
  if (!words.some((word) => word.includes("$"))) return words;
  const command = ["/usr/bin/printf", "%s\\0", "nats-server", ...words];
  const { output, failure } = await runAs(unit, command, [
    ...(await tunnelSandbox(unit)),
    ...foldersOf(unit),
  ]);
  if (failure !== null) throw new Error(failure);
  return output.split("\0").slice(1, -1);
}

/** Runs `nats-server -t` with the unit's command plus `words`. Returns its errors, or null if it would
 *  start. */
export async function natsRefusal(unit: NatsUnit, words: readonly string[] = []): Promise<string | null> {
  const { failure } = await runAs(unit, [...commandOf(unit), ...words, "-t"], natsSandbox(unit));
  return failure?.split("\n").every((line) => WARNING.test(line)) === false ? failure : null;
}

/** Returns the `systemd-run` arguments that run the unit's command with `-t`. With them,
 *  packaging/tunnel-supervisor can check the nats-server without the isthmus executable. `environmentFile`
 *  must contain environmentFileText(). */
export function natsCheckArguments(unit: NatsUnit, environmentFile: string): string[] {
  return runArguments(unit, [...commandOf(unit), "-t"], natsSandbox(unit), environmentFile);
}

function natsSandbox(unit: NatsUnit): string[] {
  // Even with `-t`, nats-server creates some folders. So give the check the same write access as the unit.
  const own = ["ProtectSystem", "NoNewPrivileges", "PrivateTmp", "CapabilityBoundingSet"].map(
    (key) => `${key}=${unit.properties[key]}`,
  );
  const writable = folderPaths(unit).flatMap(([, paths]) => paths.map((path) => `-${path}`));
  return [
    ...own,
    `ReadWritePaths=${[unit.properties["ReadWritePaths"] ?? "", ...writable].join(" ").trim()}`,
    "UnsetEnvironment=LD_PRELOAD LD_AUDIT LD_LIBRARY_PATH",
    ...foldersOf(unit),
  ];
}

function folderPaths({ properties }: NatsUnit): [kind: string, paths: string[]][] {
  return Object.entries(FOLDERS).flatMap(([kind, parent]) => {
    const names = properties[`${kind}Directory`];
    return names ? [[kind, names.split(" ").map((name) => `${parent}/${name}`)]] : [];
  });
}

/** Sets variables such as STATE_DIRECTORY directly. If the transient unit declared the folders instead,
 *  systemd would remove some of them when it ends. */
function foldersOf(unit: NatsUnit): string[] {
  return folderPaths(unit).map(
    ([kind, paths]) => `Environment=${kind.toUpperCase()}_DIRECTORY=${paths.join(":")}`,
  );
}

/** Runs a command in a transient unit as the nats-server's user. systemd expands the variables in `command`.
 *  The result's `failure` is the error text, or null on success. */
async function runAs(unit: NatsUnit, command: readonly string[], settings: readonly string[]) {
  // `systemd-run --pipe` would need D-Bus. systemd opens these files before it changes the user.
  const folder = mkdtempSync("/run/isthmus-output-");
  const [outputFile, errorsFile] = [join(folder, "output"), join(folder, "errors")];
  const environmentFile = join(folder, "environment");
  try {
    const outputs = [`StandardOutput=file:${outputFile}`, `StandardError=file:${errorsFile}`];
    for (const file of [outputFile, errorsFile]) writeFileSync(file, "", { mode: 0o600 });
    writeFileSync(environmentFile, environmentFileText(unit), { mode: 0o600 });
    const words = runArguments(unit, command, [...settings, ...outputs], environmentFile);
    const error = await runTool("systemd-run", ...words).then(
      () => null,
      ({ message }: Error) =>
        `${command[0]} failed with the user and environment of ${unit.name}: ${message}`,
    );
    const errors = headOf(errorsFile).trim();
    return { output: headOf(outputFile), errors, failure: error === null ? null : errors || error };
  } finally {
    rmSync(folder, { recursive: true });
  }
}

function runArguments(
  unit: NatsUnit,
  command: readonly string[],
  settings: readonly string[],
  environmentFile: string,
): string[] {
  const properties = [
    ...["Type=oneshot", `TimeoutStartSec=${CHECK_SECONDS}`, "UMask=0077", ...settings],
    ...[...contextOf(unit, environmentFile), ...inheritedRestrictions(unit)],
  ];
  return [
    ...["--quiet", "--collect", `--description=Isthmus, a check for the tunnel of ${unit.name}`],
    ...properties.map((property) => `--property=${property}`),
    ...["--", ...command],
  ];
}

function headOf(path: string): string {
  const [file, bytes] = [openSync(path, "r"), Buffer.alloc(OUTPUT_BYTES_MAX)];
  try {
    return bytes.toString("utf8", 0, readSync(file, bytes));
  } finally {
    closeSync(file);
  }
}

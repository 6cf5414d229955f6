// Checks that run as the nats-server's user and in its environment, each in a transient unit. So they find
// what the services will find, and root opens no file that this user can replace. Their output is untrusted.

import { closeSync, mkdtempSync, openSync, readSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TunnelInputs, tunnelCommand } from "./drop-ins.ts";
import { commandOf, contextOf, type NatsUnit } from "./nats-unit.ts";
import { runTool } from "./systemctl.ts";

const CHECK_SECONDS = 60;
const OUTPUT_BYTES_MAX = 65_536;

/** `nats-server -t` also fails for warnings, with which the server starts. Source: its errors.go. */
const WARNING = /: invalid use of field /;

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

/** The arguments with which the nats-server will start, after systemd has replaced their variables. */
export async function natsArgumentsOf(unit: NatsUnit): Promise<string[]> {
  const words = commandOf(unit).slice(1);
  if (!words.some((word) => word.includes("$"))) return words;
  const { output, failure } = await runAs(unit, ["/usr/bin/printf", "%s\\0", "nats-server", ...words]);
  if (failure !== null) throw new Error(failure);
  return output.split("\0").slice(1, -1);
}

/** Lets the tunnel check its files, and the nats-server the file that the tunnel would write. Returns the
 *  tunnel's warnings too. Throws an Error with their diagnostics. */
export async function checkTunnel(
  unit: NatsUnit,
  files: TunnelInputs,
): Promise<{ found: CheckedTunnel; warnings: string }> {
  const folder = `isthmus-tunnel-check-${unit.name}`;
  const written = `/run/${folder}/nats.conf`;
  // Of these, only PrivateTmp hides files from the tunnel's own unit.
  const settings = [
    `RuntimeDirectory=${folder}`,
    `Environment=STATE_DIRECTORY=/run/${folder}`,
    "PrivateTmp=yes",
  ];
  const kept = [...settings, "RuntimeDirectoryPreserve=yes", "AmbientCapabilities=CAP_NET_BIND_SERVICE"];
  try {
    const command = [...tunnelCommand(files, written), "-t", "--json"];
    const { output, errors, failure } = await runAs(unit, command, kept);
    if (failure !== null) throw new Error(failure);
    const refusal = await natsRefusal(unit, ["-c", written], kept);
    if (refusal !== null) throw new Error(`the nats-server refuses the tunnel's file:\n${refusal}`);
    return { found: JSON.parse(output), warnings: errors };
  } finally {
    // At the end of this unit, systemd removes the folder.
    await runAs(unit, ["/bin/true"], settings);
  }
}

/** Why the nats-server would not start with its command and `words`; null if it would. */
export async function natsRefusal(
  unit: NatsUnit,
  words: readonly string[] = [],
  settings: readonly string[] = [`Environment=STATE_DIRECTORY=/var/lib/${unit.properties["StateDirectory"]}`],
): Promise<string | null> {
  const { failure } = await runAs(unit, [...commandOf(unit), ...words, "-t"], settings);
  return failure?.split("\n").every((line) => WARNING.test(line)) === false ? failure : null;
}

/** systemd replaces the variables in `command`. `failure` is null if it succeeds, and else says why not. */
async function runAs(unit: NatsUnit, command: readonly string[], more: readonly string[] = []) {
  const { settings, variables } = contextOf(unit);
  // `systemd-run --pipe` would need D-Bus. systemd opens these files before it changes the user.
  const folder = mkdtempSync("/run/isthmus-output-");
  const [outputFile, errorsFile] = [join(folder, "output"), join(folder, "errors")];
  const properties = [
    ...["Type=oneshot", `TimeoutStartSec=${CHECK_SECONDS}`, "UMask=0077", ...settings, ...more],
    ...[`StandardOutput=file:${outputFile}`, `StandardError=file:${errorsFile}`],
  ];
  try {
    for (const file of [outputFile, errorsFile]) writeFileSync(file, "", { mode: 0o600 });
    const options = [
      ...["--quiet", "--collect", `--description=Isthmus, a check for the tunnel of ${unit.name}`],
      ...properties.map((property) => `--property=${property}`),
      ...variables.map((variable) => `--setenv=${variable}`),
    ];
    const error = await runTool("systemd-run", ...options, "--", ...command).then(
      () => null,
      ({ message }: Error) =>
        `${command[0]} does not run with the user and environment of ${unit.name}: ${message}`,
    );
    const errors = headOf(errorsFile).trim();
    return { output: headOf(outputFile), errors, failure: error === null ? null : errors || error };
  } finally {
    rmSync(folder, { recursive: true });
  }
}

function headOf(path: string): string {
  const [file, bytes] = [openSync(path, "r"), Buffer.alloc(OUTPUT_BYTES_MAX)];
  try {
    return bytes.toString("utf8", 0, readSync(file, bytes));
  } finally {
    closeSync(file);
  }
}

// `isthmus tunnel enable` and `disable`: add a tunnel to a nats-server under systemd, or remove it, after
// showing what will happen. This file also defines `isthmus tunnel prepare`, which systemd runs.

import { TUNNEL_RULES_NOTE } from "./check.ts";
import { type Command, CommandError, type Flag, type Invocation } from "./command.ts";
import { type Out, table } from "./output.ts";
import { droppedRestrictions } from "./systemd/confinement.ts";
import { disableTunnel, needsRestart, type Progress, seconds } from "./systemd/disable.ts";
import { namesWithTunnels, placesOf } from "./systemd/drop-ins.ts";
import { type EnablePlan, enableTunnel, planEnable } from "./systemd/enable.ts";
import { findNatsUnit, OutdatedCommandError, readNatsUnit } from "./systemd/nats-unit.ts";
import { prepareTunnel } from "./systemd/prepare.ts";
import { isSystemdRunning, showUnit } from "./systemd/systemctl.ts";

const TIMEOUT_SECONDS = 60;

/** packaging/tunnel-supervisor cancels the start of the nats-server after this exit code. */
const EXIT_OUTDATED_COMMAND = 3;

const UNIT = { names: ["--unit"], takes: "name", pattern: /^\w[\w.@-]*$/ };

const COMMON: readonly Flag[] = [
  {
    names: ["--timeout"],
    takes: "seconds",
    pattern: /^\d{1,6}$/,
    help: `Time to wait for the gateways to reconnect (default: ${TIMEOUT_SECONDS})`,
  },
  { names: ["--dry-run"], help: "Run the checks and show the plan, but change nothing" },
  { names: ["-y", "--yes"], help: "Do not ask for confirmation" },
];

export const TUNNEL_ENABLE: Command = {
  help: "Add a tunnel to this host's nats-server and restart it (requires systemd)",
  words: [],
  flags: [
    { ...UNIT, help: "The nats-server's systemd unit (default: detected)" },
    { names: ["-c", "--config"], takes: "file", help: "YAML file with rules and other tunnel settings" },
    ...COMMON,
  ],
  run: enable,
};

export const TUNNEL_DISABLE: Command = {
  help: "Remove the tunnel from this host's nats-server and restart it",
  words: [],
  flags: [{ ...UNIT, help: "The nats-server's systemd unit (default: all units with a tunnel)" }, ...COMMON],
  run: disable,
};

export const TUNNEL_PREPARE: Command = {
  help: "Start the tunnel before its nats-server (run by systemd)",
  words: ["<unit>"],
  flags: [],
  run: prepare,
};

async function prepare({ words: [name = ""] }: Invocation, out: Out): Promise<number> {
  requireRoot();
  if (!UNIT.pattern.test(name)) throw new Error(`${name} is not a valid unit name`);
  try {
    // The tunnel's files must not change while the nats-server is running.
    if ((await showUnit(placesOf(name).natsUnit))["MainPID"] !== "0")
      throw new Error(`${name} is running; systemd runs this command automatically before each start`);
    for (const line of await prepareTunnel(name)) out.line(line);
    return 0;
  } catch (error) {
    throw error instanceof OutdatedCommandError
      ? new CommandError(error.message, EXIT_OUTDATED_COMMAND)
      : error;
  }
}

async function enable({ flags }: Invocation, out: Out): Promise<number> {
  if (!isSystemdRunning())
    throw new Error("this command requires systemd; without it, see isthmus tunnel run --help");
  requireRoot();
  const name = flags["unit"]?.replace(/\.service$/, "") ?? (await findNatsUnit(namesWithTunnels()));
  const plan = await planEnable(name, flags["config"]).catch(({ message }: Error) => {
    throw new Error(`nothing was changed:\n${message}`);
  });
  if (plan.warnings !== "") out.line(plan.warnings);
  out.lines(planLines(plan), false);
  if (plan.action === "nothing" ? flags["dry-run"] !== "true" : await mayProceed(flags, out))
    await enableTunnel(plan, progressOf(flags, out));
  return 0;
}

/** Returns the lines that `tunnel enable` prints before it asks for confirmation. */
export function planLines({ unit, found, setup, wanted, action, ...plan }: EnablePlan): string[] {
  const { name } = unit;
  const note = found.has_rules ? TUNNEL_RULES_NOTE : [];
  if (action === "nothing") return [`${name} already runs with its tunnel; see isthmus status.`, ...note];
  const regions = [...new Set([...wanted.outbound, ...wanted.inbound])].join(", ");
  const guess = plan.isGuessed ? " (all regions in nats.conf, since no monitoring port responds)" : "";
  const restart = [
    ["restarts", `${name} once, with lame duck mode for up to ${seconds(setup.lameDuckMillis)}`],
    ["waits for", `${regions || "the tunnel"}${guess} to connect; otherwise it rolls back`],
  ];
  const isRunning = unit.properties["MainPID"] !== "0";
  const noRestart = isRunning ? "nothing" : `nothing: the tunnel starts when ${name} does`;
  const dropped = droppedRestrictions(unit).join(", ");
  const rows = table([
    ["nats-server", `${name}, in the region ${found.region}`],
    [
      "reads",
      `${[setup.natsConf, setup.config ?? []].flat().join(" and ")}, as ${unit.properties["User"] || "root"}`,
    ],
    ["tunnel", `${placesOf(name).tunnelUnit}, at ${found.listen}`],
    ...(dropped === "" ? [] : [["not inherited", `${dropped}: these do not restrict the tunnel`]]),
    ["on failure", `${name} restarts with plain gateways`],
    ["writes", placesOf(name).natsDropIn],
    ...(action === "restart" ? restart : [["restarts", noRestart]]),
  ]);
  return [...rows, ...note];
}

async function disable({ flags }: Invocation, out: Out): Promise<number> {
  requireRoot();
  const only = flags["unit"]?.replace(/\.service$/, "");
  const names = namesWithTunnels().filter((name) => only === undefined || name === only);
  if (names.length === 0) out.line(`${only ?? "This host"} has no tunnel.`);
  for (const name of names) {
    const { tunnelUnit, natsDropIn, stateFolder } = placesOf(name);
    const isRestarted = isSystemdRunning() && needsRestart(await readNatsUnit(name));
    const rows = [
      ...[natsDropIn, stateFolder].map((path) => ["removes", path]),
      ["stops", tunnelUnit],
      ...(isRestarted ? [["restarts", `${name} once, in lame duck mode`]] : []),
    ];
    out.lines(table(rows), false);
    if (await mayProceed(flags, out)) await disableTunnel(name, progressOf(flags, out));
  }
  return 0;
}

function requireRoot(): void {
  if (process.getuid?.() !== 0) throw new Error("this command changes systemd units; run it as root");
}

/** Returns false for a dry run. On a terminal it asks for confirmation, and throws if the user declines. */
async function mayProceed(flags: Invocation["flags"], out: Out): Promise<boolean> {
  if (flags["dry-run"] === "true") return false;
  await out.flushed();
  if (flags["yes"] === "true" || !process.stdin.isTTY || confirm("Continue?")) return true;
  throw new Error("nothing was changed");
}

function progressOf(flags: Invocation["flags"], out: Out): Progress {
  return {
    timeoutMillis: Number(flags["timeout"] ?? TIMEOUT_SECONDS) * 1_000,
    say: (line) => out.line(line),
  };
}

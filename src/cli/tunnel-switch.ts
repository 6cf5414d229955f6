// `isthmus tunnel enable` and `disable`: show what will happen to a nats-server under systemd, and do it.

import { disableTunnel, needsRestart, type Progress, seconds } from "../systemd/disable.ts";
import { namesWithDropIns, placesOf } from "../systemd/drop-ins.ts";
import { type EnablePlan, enableTunnel, planEnable } from "../systemd/enable.ts";
import { findNatsUnit, readNatsUnit } from "../systemd/nats-unit.ts";
import { isSystemdRunning } from "../systemd/systemctl.ts";
import type { Command, Flag, Invocation } from "./command.ts";
import { type Out, table } from "./output.ts";

const TIMEOUT_SECONDS = 60;

const UNIT = { names: ["--unit"], takes: "name", pattern: /^\w[\w.@-]*$/ };

const COMMON: readonly Flag[] = [
  {
    names: ["--timeout"],
    takes: "seconds",
    pattern: /^\d{1,6}$/,
    says: `Time for the gateways to come back (default: ${TIMEOUT_SECONDS})`,
  },
  { names: ["--dry-run"], says: "Only check, and show what would happen" },
  { names: ["-y", "--yes"], says: "Do not ask on a terminal" },
];

export const TUNNEL_ENABLE: Command = {
  says: "Restart this host's nats-server with a tunnel, under systemd",
  words: [],
  flags: [
    { ...UNIT, says: "Its unit (default: the one that runs a nats-server)" },
    { names: ["-c", "--config"], takes: "file", says: "Rules and other settings for the tunnel" },
    ...COMMON,
  ],
  run: enable,
};

export const TUNNEL_DISABLE: Command = {
  says: "Restart this host's nats-server without its tunnel",
  words: [],
  flags: [{ ...UNIT, says: "Its unit (default: each one with a tunnel)" }, ...COMMON],
  run: disable,
};

async function enable({ flags }: Invocation, out: Out): Promise<number> {
  if (!isSystemdRunning()) throw new Error("this needs systemd; without it, see isthmus tunnel run --help");
  requireRoot();
  let plan: EnablePlan;
  try {
    plan = await planEnable(flags["unit"] ?? (await findNatsUnit()), flags["config"]);
  } catch (error) {
    throw new Error(`nothing was changed:\n${(error as Error).message}`);
  }
  if (plan.warnings !== "") out.line(plan.warnings);
  out.lines(planLines(plan), false);
  if (plan.action === "nothing" ? flags["dry-run"] !== "true" : await mayProceed(flags, out))
    await enableTunnel(plan, progressOf(flags, out));
  return 0;
}

function planLines({ unit, found, setup, wanted, action, ...plan }: EnablePlan): string[] {
  const { name } = unit;
  if (action === "nothing") return [`${name} already runs with its tunnel; see isthmus status.`];
  const regions = [...new Set([...wanted.outbound, ...wanted.inbound])].join(", ");
  const guess = plan.isGuessed ? " (no monitoring port tells which regions are connected now)" : "";
  const restart = [
    ["restarts", `${name} once, in lame duck mode of up to ${seconds(setup.lameDuckMillis)}`],
    ["waits for", `${regions || "the tunnel"}${guess}, and else takes the change back`],
  ];
  return table([
    ["nats-server", `${name}, in the region ${found.region}`],
    [
      "reads",
      `${[setup.natsConf, setup.config ?? []].flat().join(" and ")}, as ${unit.properties["User"] || "root"}`,
    ],
    ["tunnel", `${placesOf(name).tunnelUnit}, at ${found.listen}`],
    ...plan.dropIns.map(([path]) => ["writes", path]),
    ...(action === "restart" ? restart : [["starts", `nothing: the tunnel starts when ${name} does`]]),
  ]);
}

async function disable({ flags }: Invocation, out: Out): Promise<number> {
  requireRoot();
  const only = flags["unit"]?.replace(/\.service$/, "");
  const names = namesWithDropIns().filter((name) => only === undefined || name === only);
  if (names.length === 0) out.line(`${only ?? "This host"} has no tunnel.`);
  for (const name of names) {
    const { tunnelUnit, natsDropIn, tunnelDropIn, stateFolder } = placesOf(name);
    const isRestarted = isSystemdRunning() && needsRestart(await readNatsUnit(name));
    const rows = [
      ...[natsDropIn, tunnelDropIn, stateFolder].map((path) => ["removes", path]),
      ["stops", tunnelUnit],
      ...(isRestarted ? [["restarts", `${name} once, in lame duck mode`]] : []),
    ];
    out.lines(table(rows), false);
    if (await mayProceed(flags, out)) await disableTunnel(name, progressOf(flags, out));
  }
  return 0;
}

function requireRoot(): void {
  if (process.getuid?.() !== 0) throw new Error("this changes units of systemd; run it as root");
}

/** False for a dry run. Asks only on a terminal, and throws if the answer is no. */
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

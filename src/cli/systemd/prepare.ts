// Starts the tunnel before each start of its nats-server, using the server's current unit and configuration.
// This runs as root in isthmus-tunnel-start@.service. If it fails, packaging/tunnel-supervisor reports the
// cause, and the nats-server's command is left unchanged.

import { existsSync, mkdirSync, symlinkSync } from "node:fs";
import { dirname } from "node:path";
import { droppedRestrictions } from "./confinement.ts";
import {
  choicesOf,
  commandDropInText,
  environmentFileText,
  placesOf,
  readDropIn,
  tunnelDropInText,
  watchDropInText,
  writeDropIn,
} from "./drop-ins.ts";
import { readNatsUnit, startFileMode } from "./nats-unit.ts";
import { checkTunnel, natsCheckArguments } from "./preflight.ts";
import { lastLogLines, systemctl } from "./systemctl.ts";

const LOG_LINES = 8;
const WATCH_TEMPLATE = "/usr/lib/systemd/system/isthmus-tunnel-watch@.service";

/** Returns lines for the log. Throws an Error with the reason why the nats-server cannot have its tunnel. */
export async function prepareTunnel(name: string): Promise<string[]> {
  const places = placesOf(name);
  const choices = choicesOf(name);
  if (choices === null) throw new Error(`${places.natsDropIn} is damaged; run isthmus tunnel enable again`);
  const unit = await readNatsUnit(name);
  // The tunnel checks its own file when it starts, because it can fall back to the last good version.
  const setup = { ...(await checkTunnel(unit, undefined, "in place")).setup, ...choices };
  writeDropIn(places.environmentFile, environmentFileText(unit), 0o600);
  writeDropIn(places.checkFile, natsCheckArguments(unit, places.environmentFile).join("\0"), 0o600);
  const changed = [
    { path: places.tunnelDropIn, text: tunnelDropInText(unit, setup), mode: 0o644 },
    { path: places.watchDropIn, text: watchDropInText(unit), mode: 0o644 },
    { path: places.commandDropIn, text: commandDropInText(unit), mode: startFileMode(unit) },
  ].filter(({ path, text }) => readDropIn(path) !== text);
  for (const { path, text, mode } of changed) writeDropIn(path, text, mode);
  mkdirSync(dirname(places.watchLink), { recursive: true });
  if (!existsSync(places.watchLink)) symlinkSync(WATCH_TEMPLATE, places.watchLink);
  // Avoid a needless `daemon-reload`, because it also activates the operator's pending edits of other units.
  if (changed.length > 0) await systemctl("daemon-reload");
  const since = new Date();
  try {
    await systemctl("start", places.tunnelUnit);
  } catch (error) {
    const lines = await lastLogLines(places.tunnelUnit, since, LOG_LINES);
    throw new Error(lines.join("\n") || (error as Error).message);
  }
  // Only this file makes the nats-server use the tunnel.
  writeDropIn(places.argumentsFile, `ISTHMUS_ARGUMENTS=-c ${places.written}\n`);
  const dropped = droppedRestrictions(unit);
  return dropped.length === 0 ? [] : [`The tunnel does not inherit ${dropped.join(", ")}.`];
}

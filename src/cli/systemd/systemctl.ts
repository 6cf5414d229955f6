// Runs systemd's tools. As root they reach systemd by its private socket, so none of this needs D-Bus.

import { existsSync } from "node:fs";

/** A unit's properties by name. If `systemctl show` prints one several times, its values are joined by
 *  newlines. */
export type UnitProperties = Readonly<Record<string, string | undefined>>;

/** False in a container without systemd, and while an image is built. Source: sd_booted(3). */
export function isSystemdRunning(): boolean {
  return existsSync("/run/systemd/system");
}

/** Returns the command's output. Throws an Error with its message if it fails. */
export async function runTool(...command: readonly string[]): Promise<string> {
  const child = Bun.spawn([...command], { stdin: "ignore", stdout: "pipe", stderr: "pipe" });
  const [output, errors] = await Promise.all([child.stdout.text(), child.stderr.text()]);
  if ((await child.exited) !== 0) throw new Error(errors.trim() || `${command[0]} has failed`);
  return output;
}

export function systemctl(...words: readonly string[]): Promise<string> {
  return runTool("systemctl", ...words);
}

/** Runs `systemctl show` with these arguments, and returns the properties of each unit. */
export async function showUnits(...words: readonly string[]): Promise<UnitProperties[]> {
  return (await systemctl("show", ...words)).split("\n\n").map(propertiesOf);
}

export async function showUnit(unit: string): Promise<UnitProperties> {
  return propertiesOf(await systemctl("show", "--", unit));
}

export function propertiesOf(shown: string): UnitProperties {
  const properties: Record<string, string> = {};
  for (const [, key, value] of shown.matchAll(/^(\w+)=(.*)$/gm))
    properties[key!] = properties[key!] === undefined ? value! : `${properties[key!]}\n${value}`;
  return properties;
}

/** The last warnings and errors of a unit since a time, without repetitions. Empty without a journal. */
export async function lastLogLines(unit: string, since: Date, count: number): Promise<string[]> {
  const from = `--since=@${Math.floor(since.getTime() / 1_000)}`;
  const words = ["--quiet", "--output=cat", `--lines=${count}`, from, "--priority=warning", `--unit=${unit}`];
  const text = await runTool("journalctl", ...words).catch(() => "");
  return [...new Set(text.split("\n"))].filter((line) => line !== "");
}

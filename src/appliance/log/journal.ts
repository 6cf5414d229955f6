// Adds priority prefixes to the log lines that go to systemd's journal. Source: sd-daemon(3),
// systemd.exec(5).

import { fstatSync } from "node:fs";
import type { Level } from "../../lib/log.ts";

const PRIORITIES: Record<Level, number> = { error: 3, warn: 4, info: 6, debug: 7, trace: 7 };

/**
 * Maximum length of a line. The journal splits a line at 48 KiB and reads a new priority prefix at the start
 * of the second part, so a peer's text could forge a priority. The limit counts characters, each of which
 * takes up to three bytes.
 */
const LINE_CHARACTERS_MAX = 16_000;

/** Whether standard error is the journal. It is not enough that JOURNAL_STREAM is set, because the variable
 *  may be inherited from another service. It must name the device and inode of standard error. */
export function writesToJournal(): boolean {
  const stream = process.env["JOURNAL_STREAM"];
  if (stream === undefined) return false;
  const { dev, ino } = fstatSync(2, { bigint: true });
  return stream === `${dev}:${ino}`;
}

/** Adds the priority, and truncates a long line. `line` must have exactly one line break, at its end. */
export function journalLine(level: Level, line: string): string {
  const cut = line.length > LINE_CHARACTERS_MAX ? `${line.slice(0, LINE_CHARACTERS_MAX)}…\n` : line;
  return `<${PRIORITIES[level]}>${cut}`;
}

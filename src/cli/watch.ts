// `--watch`: repeats a command that prints a report.

import type { Millis } from "../lib/clock.ts";
import { printable } from "../lib/printable.ts";
import type { Command, Flag } from "./command.ts";
import { Out } from "./output.ts";

/** The pause between two reports. It is long because a tunnel's report queries the other regions over the
 *  WAN. */
const PAUSE_MILLIS: Millis = 5_000;

/** q, Ctrl-C and Ctrl-D. The last two arrive as ordinary keys while the terminal is in raw mode. */
const QUIT_KEYS = ["q", "\x03", "\x04"];

export const WATCH: Flag = { names: ["--watch"], help: `Refresh every ${PAUSE_MILLIS / 1_000} s; q quits` };

/** Adds `--watch` to `run`. On a terminal each report replaces the previous one, and in a pipe it is
 *  appended. An error in the first report ends the command, since the command line may be wrong. Later errors
 *  are only displayed. */
export function watchable(run: Command["run"]): Command["run"] {
  return async (invocation, out) => {
    if (invocation.flags["watch"] !== "true") return run(invocation, out);
    const nextReport = async (): Promise<string[]> => {
      const parts: (string | Uint8Array)[] = [];
      await run(invocation, new Out(async (_, part) => void parts.push(part)));
      return parts.join("").trimEnd().split("\n");
    };
    let report = await nextReport();
    const { isTTY } = process.stdout;
    onQuit(() => invocation.exit(0));
    for (let failure: string | null = null; ;) {
      if (isTTY) {
        out.lines(report, true);
        out.write("stdout", footer(failure));
      } else if (failure === null) out.lines([...report, ""], false);
      else out.write("stderr", `${footer(failure)}\n`);
      await out.flushed();
      await Bun.sleep(PAUSE_MILLIS);
      try {
        [report, failure] = [await nextReport(), null];
      } catch (error) {
        failure = printable((error as Error).message.replace(/\n */g, " "));
      }
    }
  };
}

/** The footer has no newline, so that it fits in the row that a report leaves free for the prompt. */
function footer(failure: string | null): string {
  const time = new Date().toTimeString().slice(0, "00:00:00".length);
  return failure === null ? `${time}; q quits` : `${time}: the refresh failed: ${failure}`;
}

/** Calls `quit` when a pipe's reader exits, or when a quit key is pressed and the terminal has been
 *  restored. */
function onQuit(quit: () => void): void {
  const { stdin, stdout } = process;
  stdout.once("error", quit);
  // In a pipe, the keys belong to its reader, which may be a pager.
  if (!stdin.isTTY || !stdout.isTTY) return;
  stdin.setRawMode(true).on("data", (keys) => {
    if (!QUIT_KEYS.some((key) => keys.includes(key))) return;
    stdin.setRawMode(false);
    stdout.write("\n", quit);
  });
}

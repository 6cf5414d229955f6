// Runs a command so that no server, worker or folder outlives it, or the process that has started it.

import { mkdtempSync } from "node:fs";
import { rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Subprocess } from "bun";

/** Ends the session `$0` when its own input closes, which also happens if the starting process is killed.
 *  SIGTERM comes first, so that tests can remove their files and networks. Each worker of `bun test` has its
 *  own process group in the session, but without /proc only the first group can be found. */
const SUPERVISOR = `
members() {
  if [ -e /proc/self/stat ]; then grep -ls ") [^Z] [0-9]* [0-9]* $0 " /proc/[0-9]*/stat | cut -d/ -f3
  else kill -s 0 -- "-$0" && echo "-$0"; fi
}
read -r _
left=$(members) && [ -n "$left" ] || exit
kill -s TERM -- $left; sleep 2; kill -s KILL -- $(members)`;

interface GroupOptions {
  readonly cwd?: string | undefined;
  readonly env?: NodeJS.ProcessEnv;
  /** The destination of standard output and standard error. */
  readonly output: "inherit" | number;
  readonly timeoutMillis?: number;
}

/** Resolves when the command and the rest of its session have ended. */
export async function runGroup(command: readonly string[], options: GroupOptions): Promise<Subprocess> {
  const { cwd = ".", env = process.env, output, timeoutMillis } = options;
  const child = Bun.spawn([...command], { cwd, env, stdio: ["ignore", output, output], detached: true });
  await using supervisor = supervise(SUPERVISOR, `${child.pid}`);
  const timer = timeoutMillis && setTimeout(supervisor[Symbol.asyncDispose], timeoutMillis);
  await child.exited;
  clearTimeout(timer);
  return child;
}

/** The folder is removed when it is disposed of, or when this process ends in any way. The latter waits for
 *  the supervisors, because `bun test` would create the folder again for its report. */
export function scratchFolder(prefix: string): AsyncDisposable & { readonly path: string } {
  const path = mkdtempSync(join(tmpdir(), prefix));
  const remover = supervise('read -r _; [ -e "$0" ] && sleep 3 && rm -rf -- "$0"', path);
  const dispose = () => rm(path, { recursive: true }).then(remover[Symbol.asyncDispose]);
  return { path, [Symbol.asyncDispose]: dispose };
}

/** Disposal closes the script's input, and waits for its end. */
function supervise(script: string, argument: string): AsyncDisposable {
  const shell = Bun.spawn(["/bin/sh", "-c", script, argument], {
    stdio: ["pipe", "ignore", "ignore"],
    detached: true,
  });
  return { [Symbol.asyncDispose]: async () => void (await Promise.all([shell.stdin.end(), shell.exited])) };
}

// Runs a command so that no server or worker outlives it, or the process that has started it.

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
  const supervisor = Bun.spawn(["/bin/sh", "-c", SUPERVISOR, `${child.pid}`], {
    stdio: ["pipe", "ignore", "ignore"],
    detached: true,
  });
  const timer = timeoutMillis && setTimeout(() => supervisor.stdin.end(), timeoutMillis);
  await child.exited;
  clearTimeout(timer);
  await Promise.all([supervisor.stdin.end(), supervisor.exited]);
  return child;
}

// `isthmus --signal`: sends a signal to a running server, like nats-server. Source: nats-server 2.15,
// server/signal.go.

import { existsSync, readdirSync, readFileSync, realpathSync } from "node:fs";
import { basename } from "node:path";
import { withResolvedPath } from "../lib/system-error.ts";

/** The signal of each command. `stop` kills the process immediately, as in nats-server. */
export const SIGNALS: Readonly<Record<string, NodeJS.Signals>> = {
  ldm: "SIGUSR2",
  stop: "SIGKILL",
  quit: "SIGINT",
  term: "SIGTERM",
  reopen: "SIGUSR1",
  reload: "SIGHUP",
};

/** A process on this machine and its command line. */
export interface LocalProcess {
  readonly pid: number;
  readonly argv: readonly string[];
}

/** Sends a signal. `written` is a name such as `reload`, optionally followed by `=` and a target for
 *  pidsOf(). Throws an Error with the message that nats-server would print. */
export function sendSignal(written: string): void {
  const [signal = "", target = "", ...rest] = written.split("=");
  if (rest.length > 0) throw new Error(`invalid signal parameters: ${rest.join("=")}`);
  if (!Object.hasOwn(SIGNALS, signal)) {
    throw new Error(
      `unknown signal ${JSON.stringify(signal)}; use one of ${Object.keys(SIGNALS).join(", ")}`,
    );
  }
  const pids = pidsOf(target, running);
  if (typeof pids === "string") throw new Error(pids);
  const problems = pids.map((pid) => send(pid, signal)).filter((problem) => problem !== null);
  if (problems.length > 0) throw new Error(problems.join("\n"));
}

/**
 * Returns the process ids of a target: a process id, a file that contains one, a prefix of ids followed by
 * `*`, or "" for the only running server. Returns an error message if there is none.
 */
export function pidsOf(target: string, processes: () => readonly LocalProcess[]): number[] | string {
  const isPath = target.includes("/") || target.endsWith(".pid");
  if (isPath && !existsSync(target)) return withResolvedPath(`${target}: no such file`, target);
  const written = existsSync(target) ? readFileSync(target, "utf8").trim() : target;
  const isGlob = written.endsWith("*");
  const digits = isGlob ? written.slice(0, -1) : written;
  if (digits !== "" && !/^[1-9]\d{0,9}$/.test(digits)) return `invalid pid: ${digits}`;
  if (digits !== "" && !isGlob) return [Number(digits)];
  const found = serversAmong(processes()).filter((pid) => String(pid).startsWith(digits));
  if (found.length === 0) return "no isthmus processes running";
  if (found.length > 1 && !isGlob) return `multiple isthmus processes running:\n${found.join("\n")}`;
  return found;
}

/**
 * Returns the processes that are servers: a binary named isthmus, or Bun with the same script as this
 * process. Excludes commands such as `isthmus tap`.
 */
export function serversAmong(
  processes: readonly LocalProcess[],
  own = process.pid,
  main = Bun.main,
): number[] {
  return processes.flatMap(({ pid, argv }) => {
    const [program = "", script = ""] = argv;
    const isBinary = basename(program) === "isthmus";
    const isScript = /^bun(?:\.exe)?$|^node$/.test(basename(program)) && isSame(script, main);
    if (pid === own || (!isBinary && !isScript)) return [];
    const first = argv[isBinary ? 1 : 2];
    return first === undefined || first.startsWith("-") ? [pid] : [];
  });
}

function send(pid: number, signal: string): string | null {
  try {
    process.kill(pid, SIGNALS[signal]!);
    return null;
  } catch (error) {
    const { code } = error as { code?: string };
    const why = code === "ESRCH" ? "no such process" : code === "EPERM" ? "operation not permitted" : code;
    return `signal "${signal}" ${pid}: ${why}`;
  }
}

function running(): LocalProcess[] {
  if (existsSync("/proc/self/cmdline")) {
    return readdirSync("/proc")
      .filter((name) => /^\d+$/.test(name))
      .map((name) => ({ pid: Number(name), argv: argvOf(Number(name)) }));
  }
  const { stdout } = Bun.spawnSync(["ps", "-A", "-o", "pid=,args="], { stderr: "ignore" });
  return `${stdout}`.split("\n").flatMap((line) => {
    const [, pid, args = ""] = /^\s*(\d+)\s+(.*)$/.exec(line) ?? [];
    return pid === undefined ? [] : [{ pid: Number(pid), argv: args.split(" ") }];
  });
}

/** Returns an empty list if the process has ended or may not be inspected. */
export function argvOf(pid: number): string[] {
  try {
    return readFileSync(`/proc/${pid}/cmdline`, "utf8").replace(/\0$/, "").split("\0");
  } catch {
    return [];
  }
}

function isSame(script: string, main: string): boolean {
  try {
    return realpathSync(script) === realpathSync(main);
  } catch {
    return script === main || (script !== "" && main.endsWith(`/${script}`));
  }
}

// What a process uses: CPU time, and current and peak memory. Without /proc, coarser sources are used.

import { dlopen, ptr } from "bun:ffi";
import { existsSync, readFileSync, writeFileSync } from "node:fs";

/** User and system time of all threads of a process so far, in microseconds. Resolution: nanoseconds with
 *  Linux's clock per process; one clock tick, 10 ms, with only /proc; the output of `ps` elsewhere. */
export function cpuMicros(pid: number): number {
  const exact = clockMicros(pid);
  if (exact !== null) return exact;
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, "utf8");
    // The second field is the command in brackets and may contain spaces, so the fields are counted after it.
    const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
    return (Number(fields[11]) + Number(fields[12])) * 10_000;
  } catch {
    const shown = Bun.spawnSync(["ps", "-o", "time=", "-p", String(pid)])
      .stdout.toString()
      .trim();
    if (shown === "") throw new Error(`process ${pid} is gone`);
    const [clock = "", days = "0"] = shown.split("-").reverse();
    const seconds = clock.split(":").reduce((sum, part) => sum * 60 + Number(part), 0);
    return (Number(days) * 86_400 + seconds) * 1_000_000;
  }
}

/** The CPU time of all threads but the main thread so far, in microseconds. Without /proc, it includes the
 *  main thread. */
export function backgroundMicros(pid: number): number {
  const path = `/proc/${pid}/schedstat`;
  const mainNanos = existsSync(path) ? Number.parseInt(readFileSync(path, "utf8"), 10) : 0;
  return cpuMicros(pid) - mainNanos / 1_000;
}

/** `man 3 clock_getcpuclockid` describes how the clock id follows from the process id. */
const SCHEDULED_CLOCK = 2;
const clockTime = new BigInt64Array(2);

/** Null if libc is not glibc or doesn't have this clock. */
function clockMicros(pid: number): number | null {
  clockGettime ??= openClock();
  if (clockGettime((~pid << 3) | SCHEDULED_CLOCK) !== 0) return null;
  return Number(clockTime[0]) * 1e6 + Number(clockTime[1]) / 1e3;
}
let clockGettime: ((clock: number) => number) | undefined;

function openClock(): (clock: number) => number {
  try {
    const { symbols } = dlopen("libc.so.6", { clock_gettime: { args: ["i32", "ptr"], returns: "i32" } });
    const place = ptr(clockTime);
    return (clock) => symbols.clock_gettime(clock, place);
  } catch {
    return () => -1;
  }
}

/** Resident memory in bytes: now, the maximum since `resetPeak`, and the part outside of files. */
export function memoryOf(pid: number): Readonly<Record<"resident" | "peak" | "anonymous", number>> {
  try {
    const status = readFileSync(`/proc/${pid}/status`, "utf8");
    const kib = (name: string): number =>
      Number(new RegExp(`^${name}:\\s+(\\d+)`, "m").exec(status)?.[1] ?? 0);
    return { resident: kib("VmRSS") * 1_024, peak: kib("VmHWM") * 1_024, anonymous: kib("RssAnon") * 1_024 };
  } catch {
    const shown = Bun.spawnSync(["ps", "-o", "rss=", "-p", String(pid)]).stdout.toString();
    const resident = Number(shown.trim()) * 1_024;
    return { resident, peak: resident, anonymous: resident };
  }
}

/** Resets the peak; returns false if that is impossible. */
export function resetPeak(pid: number): boolean {
  try {
    writeFileSync(`/proc/${pid}/clear_refs`, "5");
    return true;
  } catch {
    return false;
  }
}

const SETTLE_STEP_MILLIS = 100;

/** Resident memory in bytes when it no longer decreases, or after `millis`. */
export async function settledBytes(pid: number, millis: number): Promise<number> {
  let least = memoryOf(pid).resident;
  for (let waited = 0; waited < millis; waited += SETTLE_STEP_MILLIS) {
    await Bun.sleep(SETTLE_STEP_MILLIS);
    least = Math.min(least, memoryOf(pid).resident);
  }
  return least;
}

/** A server is done when it uses less than this share of a core for this long. */
const QUIET_SHARE = 0.3;
const QUIET_MILLIS = 100;
const QUIET_TRIES = 600;

/** Waits for the work that a server does after its last answer. */
export async function quiet(pid: number): Promise<void> {
  for (let tries = 0; tries < QUIET_TRIES; tries++) {
    const before = cpuMicros(pid);
    await Bun.sleep(QUIET_MILLIS);
    if (cpuMicros(pid) - before < QUIET_MILLIS * QUIET_SHARE * 1_000) return;
  }
  throw new Error("the server stays busy");
}

// Figures of a measured process: CPU time in nanoseconds, and current and peak memory. Without /proc, coarser
// sources are used.

import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { cpuMicros } from "./process.ts";

/** CPU time of all living threads so far, in nanoseconds. */
export function cpuNanos(pid: number): number {
  try {
    let nanos = 0;
    for (const task of readdirSync(`/proc/${pid}/task`)) {
      nanos += Number(readFileSync(`/proc/${pid}/task/${task}/schedstat`, "utf8").split(" ")[0]);
    }
    return nanos;
  } catch {
    return cpuMicros(pid) * 1_000;
  }
}

/** Resident memory in bytes: now, and the maximum since `resetPeak`. */
export function memoryOf(pid: number): { readonly resident: number; readonly peak: number } {
  try {
    const status = readFileSync(`/proc/${pid}/status`, "utf8");
    const kib = (name: string): number =>
      Number(new RegExp(`^${name}:\\s+(\\d+)`, "m").exec(status)?.[1] ?? 0);
    return { resident: kib("VmRSS") * 1_024, peak: kib("VmHWM") * 1_024 };
  } catch {
    const shown = Bun.spawnSync(["ps", "-o", "rss=", "-p", String(pid)]).stdout.toString();
    const resident = Number(shown.trim()) * 1_024;
    return { resident, peak: resident };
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
const QUIET_TRIES = 100;

/** Waits for the work that a server does after its last answer. */
export async function quiet(pid: number): Promise<void> {
  for (let tries = 0; tries < QUIET_TRIES; tries++) {
    const before = cpuMicros(pid);
    await Bun.sleep(QUIET_MILLIS);
    if (cpuMicros(pid) - before < QUIET_MILLIS * QUIET_SHARE * 1_000) return;
  }
  throw new Error("the server stays busy");
}

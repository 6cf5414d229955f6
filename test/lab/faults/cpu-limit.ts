// A server with a part of a core, as under the CPU limit of a container: in each period it runs until it has
// used its share, and then not at all.

import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Member } from "../member.ts";
import type { Repair } from "./faults.ts";

/** The default of Linux, and so of Kubernetes. */
const PERIOD_MILLIS = 100;
const CGROUPS = "/sys/fs/cgroup";
const IS_VERSION_2 = existsSync(join(CGROUPS, "cgroup.controllers"));
const REMOVAL_MILLIS = 2_000;

/** Limits the running process to `cores`, such as 0.2. That needs the right to make a cgroup; without it,
 *  signals stop the process for the rest of each period. */
export function limitCpu({ process: { pid } }: Member, cores: number): Repair {
  try {
    return limitByCgroup(pid, cores);
  } catch {
    return limitBySignals(pid, cores);
  }
}

/**
 * Throws if the cgroup cannot be made. The group is removed at the latest when this process exits, and the
 * repair may be called more than once. The group has ten times the usual weight, so that it gets its share on
 * a busy machine too.
 */
export function limitByCgroup(pid: number, cores: number, periodMillis = PERIOD_MILLIS): () => void {
  const home = ownGroup();
  // In version 2, only the top group can have both processes and children with a limit.
  const group = join(IS_VERSION_2 ? CGROUPS : home, `isthmus-lab-${pid}`);
  const [quota, period] = [cores, 1].map((share) => Math.round(share * periodMillis * 1_000));
  const files = IS_VERSION_2
    ? { "cpu.max": `${quota} ${period}`, "cpu.weight": 1_000 }
    : { "cpu.cfs_period_us": period, "cpu.cfs_quota_us": quota, "cpu.shares": 10_240 };
  const repair = (): void => {
    process.off("exit", repair);
    removeGroup(group, home);
  };
  mkdirSync(group);
  process.prependListener("exit", repair);
  try {
    for (const [name, value] of Object.entries({ ...files, "cgroup.procs": pid }))
      writeFileSync(join(group, name), String(value), { flag: "r+" });
  } catch (error) {
    repair();
    throw error;
  }
  return repair;
}

/** The folder of this process's group. A container may see its own group at the top of the hierarchy. */
function ownGroup(): string {
  const top = IS_VERSION_2 ? CGROUPS : join(CGROUPS, "cpu");
  const line = IS_VERSION_2 ? /^0::(.*)/m : /^\d+:(?:\w+,)*cpu(?:,\w+)*:(.*)/m;
  const own = join(top, line.exec(readFileSync("/proc/self/cgroup", "utf8"))?.[1] ?? "");
  return existsSync(own) ? own : top;
}

/** A process that is exiting cannot be moved, and keeps its group busy for a moment. */
function removeGroup(group: string, home: string): void {
  for (const until = performance.now() + REMOVAL_MILLIS; existsSync(group);) {
    try {
      for (const pid of readFileSync(join(group, "cgroup.procs"), "utf8").match(/\d+/g) ?? [])
        writeFileSync(join(home, "cgroup.procs"), pid);
      rmdirSync(group);
    } catch (error) {
      if (performance.now() > until) throw error;
      Bun.sleepSync(10);
    }
  }
}

function limitBySignals(pid: number, cores: number): Repair {
  let stop: Timer | undefined;
  const signal = (name: NodeJS.Signals): void => {
    try {
      process.kill(pid, name);
    } catch {
      clearInterval(periods);
    }
  };
  const periods = setInterval(() => {
    signal("SIGCONT");
    stop = setTimeout(() => signal("SIGSTOP"), cores * PERIOD_MILLIS);
  }, PERIOD_MILLIS);
  return () => {
    clearInterval(periods);
    clearTimeout(stop);
    signal("SIGCONT");
  };
}

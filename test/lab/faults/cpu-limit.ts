// A server with a part of a core, as under the CPU limit of a container: in each period it runs until it has
// used its share, and then not at all.

import { existsSync, mkdirSync, rmdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Member } from "../member.ts";
import type { Repair } from "./faults.ts";

/** The default of Linux, and so of Kubernetes. */
const PERIOD_MILLIS = 100;
const CGROUPS = "/sys/fs/cgroup";

/** Limits the running process to `cores`, such as 0.2. That needs the right to make a cgroup; without it,
 *  signals stop the process for the rest of each period. */
export function limitCpu({ process: { pid } }: Member, cores: number): Repair {
  try {
    return limitByCgroup(pid, cores);
  } catch {
    return limitBySignals(pid, cores);
  }
}

/** The group has ten times the usual weight, so that it gets its share on a busy machine too. */
function limitByCgroup(pid: number, cores: number): Repair {
  const isVersion2 = existsSync(join(CGROUPS, "cgroup.controllers"));
  const parent = isVersion2 ? CGROUPS : join(CGROUPS, "cpu");
  const group = join(parent, `isthmus-lab-${pid}`);
  const [quota, period] = [cores, 1].map((share) => Math.round(share * PERIOD_MILLIS * 1_000));
  const files = isVersion2
    ? { "cpu.max": `${quota} ${period}`, "cpu.weight": 1_000 }
    : { "cpu.cfs_period_us": period, "cpu.cfs_quota_us": quota, "cpu.shares": 10_240 };
  mkdirSync(group);
  try {
    for (const [name, value] of Object.entries({ ...files, "cgroup.procs": pid }))
      writeFileSync(join(group, name), String(value), { flag: "r+" });
  } catch (error) {
    rmdirSync(group);
    throw error;
  }
  return () => {
    if (existsSync(`/proc/${pid}`)) writeFileSync(join(parent, "cgroup.procs"), String(pid));
    rmdirSync(group);
  };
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

// Describes the machine for the reports, and assigns cores to the processes of all suites.

import { readFileSync } from "node:fs";
import { cpus, release, totalmem, type } from "node:os";

/** The cores of the processes; null if the system can't bind processes to cores. */
export interface Pinning {
  /** Core of the system under test, in the format of `taskset -c`. */
  readonly system: string;
  /** Cores of the generator and the sink, in the format of `taskset -c`. */
  readonly load: string;
}

/** The description of the machine in a report. */
export interface Machine {
  readonly date: string;
  readonly cpu: string;
  readonly cores: number;
  readonly memoryGib: number;
  readonly kernel: string;
  readonly bun: string;
}

/** The last allowed core for the system under test and all others for the load; null if that is
 *  impossible. */
export function pinning(): Pinning | null {
  if (Bun.which("taskset") === null) return null;
  const cores = allowedCores();
  const system = cores.pop();
  if (system === undefined || cores.length === 0) return null;
  return { system: String(system), load: cores.join(",") };
}

export function machineNotes(): Machine {
  return {
    date: new Date().toISOString(),
    cpu: cpus()[0]?.model.trim() ?? "unknown",
    cores: cpus().length,
    memoryGib: Math.round(totalmem() / 2 ** 30),
    kernel: `${type()} ${release()} ${process.arch}`,
    bun: Bun.version,
  };
}

export function machineText({ cpu, cores, memoryGib, kernel }: Machine): string {
  return `${cpu}, ${cores} cores, ${memoryGib} GiB, ${kernel}`;
}

/** Put before a command to bind it to `cores`. The process id stays that of the command. */
export function onCores(cores: string | null | undefined): string[] {
  return cores === null || cores === undefined ? [] : ["taskset", "-c", cores];
}

/** The number of cores that other programs keep busy. Call it while the benchmarks run nothing. */
export async function busyCores(): Promise<number> {
  const [micros, from] = [busyMicros(), performance.now()];
  await Bun.sleep(500);
  return (busyMicros() - micros) / (performance.now() - from) / 1_000;
}

/** CPU time that all cores have spent on anything so far, in microseconds, with a resolution of 10 ms. */
export function busyMicros(): number {
  return cpus().reduce((sum, { times }) => sum + performance.now() - times.idle, 0) * 1_000;
}

/** The cores on which this process may run; a container may have only some. */
function allowedCores(): number[] {
  let list: string | undefined;
  try {
    list = /^Cpus_allowed_list:\s*(\S+)/m.exec(readFileSync("/proc/self/status", "utf8"))?.[1];
  } catch {
    return [];
  }
  return (list ?? "").split(",").flatMap((part) => {
    const [from, to] = part.split("-").map(Number);
    if (from === undefined || Number.isNaN(from)) return [];
    return Array.from({ length: (to ?? from) - from + 1 }, (_, step) => from + step);
  });
}

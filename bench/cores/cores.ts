// Measures what each process adds: the same load on one process and on several that share a port, compared
// with nats-server on as many threads.

import { cpus } from "node:os";
import type { LoadSpec } from "../lib/frames.ts";
import { LOAD_GATEWAY } from "../lib/handshakes.ts";
import { machineNotes, machineText, pinning, spreadPinning } from "../lib/machine.ts";
import {
  type Candidate,
  type Method,
  measure,
  natsCandidate,
  type Processes,
  type Sample,
  spreadBy,
} from "../lib/measure.ts";
import { type Ratio, ratioOf } from "../lib/ratios.ts";
import { isWanted, type Report, type SuiteOptions } from "../lib/report.ts";
import { type Spread, spread } from "../lib/stats.ts";
import { freePorts, type Pair, pair, type System, startSystem, titleOf } from "../lib/systems.ts";
import { grouped, table } from "../lib/table.ts";

interface Entry {
  readonly name: string;
  /** Processes, or threads of nats-server. */
  readonly cores: number;
  /** CPU µs per message, of all processes together and of each. */
  readonly cpuMicros: Spread;
  readonly each: readonly number[];
  /** Computed messages per second if every process had a core of its own, and the load had others. */
  readonly possible: Spread;
}

interface Row {
  readonly name: string;
  readonly entries: readonly Entry[];
}

export interface CoresReport extends Report {
  readonly systems: { readonly nats: string; readonly isthmus: string };
  readonly rows: readonly Row[];
}

const LOAD = { size: 128, subjects: 1_000, connections: 32 } as const;
const LOADS: readonly (readonly [name: string, spec: LoadSpec])[] = [
  ["client→gateway 128 B", { direction: "client-to-gateway", ...LOAD }],
  ["gateway→client 128 B", { direction: "gateway-to-client", ...LOAD }],
];

export async function run({ quick, self, only }: SuiteOptions): Promise<CoresReport> {
  const systems = pair(self);
  const pinned = pinning();
  const times = { roundMillis: quick ? 100 : 400, warmUpMillis: quick ? 100 : 300, leadMillis: 50 };
  const method = { rounds: quick ? 3 : 7, ...times, pinned };
  const counts = [1, 2, 4, 8].filter((count) => count <= (quick ? 2 : Math.max(2, cpus().length)));
  const rows: Row[] = [];
  const failures: string[] = [];
  for (const [name, spec] of LOADS) {
    if (!isWanted(name, only)) continue;
    process.stderr.write(`${name} …\n`);
    try {
      rows.push(await rowOf(name, spec, systems, counts, method));
    } catch (error) {
      failures.push(`${name}: ${(error as Error).message}`);
    }
  }
  return {
    suite: "cores",
    machine: machineNotes(pinned),
    systems: { nats: titleOf(systems.nats), isthmus: titleOf(systems.isthmus) },
    rows,
    ratios: rows.flatMap(ratiosOf),
    failures,
  };
}

async function rowOf(
  name: string,
  spec: LoadSpec,
  { nats, isthmus }: Pair,
  counts: readonly number[],
  method: Method,
): Promise<Row> {
  const candidates = counts.flatMap((count) => [
    {
      ...processes(isthmus, spec, count),
      name: `${isthmus.name}, ${count} ${count === 1 ? "process" : "processes"}`,
      cores: count,
    },
    { ...threads(nats, spec, count), name: `${nats.name}, GOMAXPROCS=${count}`, cores: count },
  ]);
  const samples = await measure(candidates, method);
  return { name, entries: candidates.map((one, at) => entryOf(one, samples[at]!)) };
}

function threads(nats: System, spec: LoadSpec, count: number): Candidate {
  const system = { ...nats, env: { GOMAXPROCS: String(count) } };
  return { ...natsCandidate(system, spec), ...(count === 1 ? {} : { pinned: spreadPinning(count) }) };
}

function processes(system: System, spec: LoadSpec, count: number): Candidate {
  if (count === 1) return natsCandidate(system, spec);
  return {
    name: system.name,
    spec: { ...spec, processes: count },
    warmTurns: system.warmTurns ?? 1,
    pinned: spreadPinning(count),
    start: (loadPort, slot, cores) => startProcesses(system, count, loadPort, `bench-${slot}`, cores),
  };
}

async function startProcesses(
  system: System,
  count: number,
  loadPort: number,
  serverName: string,
  cores: string | null,
): Promise<Processes> {
  const remotes = { [LOAD_GATEWAY]: loadPort };
  const config = { serverName, gateway: "A", remotes, ports: freePorts(), processes: count };
  const starter = await startSystem(system, config, cores);
  const pids = Bun.spawnSync(["pgrep", "-P", `${starter.pid}`])
    .stdout.toString()
    .trim()
    .split("\n");
  // They end with the starter.
  const children = pids.map((pid) => ({ ...starter, pid: Number(pid), stop: async () => {} }));
  return { children: [...children, starter], ports: config.ports };
}

function entryOf({ name, cores }: { name: string; cores: number }, samples: readonly Sample[]): Entry {
  const each = samples[0]!.each.map((_, at) => spreadBy(samples, (sample) => sample.each[at]!).median);
  // One process with several threads spreads its load over them.
  const busiest = (sample: Sample): number =>
    each.length === 1 ? sample.cpuMicros / cores : Math.max(...sample.each);
  return {
    name,
    cores,
    cpuMicros: spreadBy(samples, ({ cpuMicros }) => cpuMicros),
    each: each.slice(0, cores),
    possible: spread(samples.map((sample) => 1e6 / busiest(sample))),
  };
}

/** Each number of cores, compared with nats-server on as many. */
function ratiosOf({ name, entries }: Row): Ratio[] {
  return entries.flatMap((own, at) => {
    const nats = entries[at + 1];
    if (at % 2 === 1 || nats === undefined) return [];
    const cores = `${own.cores} ${own.cores === 1 ? "core" : "cores"}`;
    return [ratioOf(`${name}, ${cores}`, "messages/s", "higher", nats.possible.median, own.possible.median)];
  });
}

export function text({ machine, rows, failures }: CoresReport): string {
  return [
    "",
    machineText(machine),
    "method   the load shares the cores, so the last column is computed: a second over the CPU time that the",
    "         busiest process takes for a message",
    ...rows.flatMap((row) => ["", rowTable(row)]),
    ...(failures ?? []).map((failure) => `FAILED ${failure}`),
  ].join("\n");
}

function rowTable({ name, entries }: Row): string {
  const head = [name, "CPU-µs/msg [min–max]", "of each process", "msg/s with a core each"];
  const rows = entries.map(({ name: who, cpuMicros: cpu, each, possible }) => [
    who,
    `${cpu.median.toFixed(3)} [${cpu.min.toFixed(3)}–${cpu.max.toFixed(3)}]`,
    each.map((one) => one.toFixed(3)).join(" + "),
    grouped(possible.median),
  ]);
  return table(head, rows, ["left", "right", "right", "right"]);
}

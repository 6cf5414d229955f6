// Compares Isthmus and nats-server with what is physically possible on this machine. Relays that don't
// parse the bytes run in the same turns with the same generator and sink; no server could be faster.

import type { LoadSpec } from "../lib/frames.ts";
import { type Machine, machineNotes, machineText, pinning } from "../lib/machine.ts";
import { type Candidate, type Method, measure, measurePaced, natsCandidate } from "../lib/measure.ts";
import { type Relay, relayCandidate } from "../lib/relay.ts";
import { isWanted, type Report, type SuiteOptions } from "../lib/report.ts";
import type { Spread } from "../lib/stats.ts";
import { type Pair, pair, titleOf } from "../lib/systems.ts";
import { table } from "../lib/table.ts";
import {
  CPU_RATE,
  fastName,
  ISTHMUS,
  LATENCY_RATE,
  NATS,
  pacedName,
  type Row,
  ratiosOf,
  rowOf,
  seriesOf,
} from "./figures.ts";
import { relays } from "./relays.ts";

export interface LimitsReport extends Report {
  readonly machine: Machine;
  readonly systems: { readonly nats: string; readonly isthmus: string };
  readonly rows: readonly Row[];
  readonly notes: readonly string[];
}

/** Message sizes of the rows at full speed: with the first, the cost per message dominates, with the second,
 *  the cost per byte. */
const SIZES = [128, 16_384] as const;
const PACED_SIZE = 128;

export async function run({ quick, self, only }: SuiteOptions): Promise<LimitsReport> {
  const systems = pair(self);
  const { found, notes } = relays();
  const pinned = pinning();
  const times = { roundMillis: 150, warmUpMillis: 200, leadMillis: 40 };
  const method: Method = { rounds: 3, ...times, pinned };
  const paced: Method = { ...method, rounds: quick ? 1 : 2 };
  const millis = quick ? 400 : 600;
  const rows: Row[] = [];
  const failures: string[] = [];
  const take = async (name: string, make: () => Promise<Row>): Promise<void> => {
    if (!isWanted(name, only)) return;
    process.stderr.write(`${name} … `);
    try {
      const row = await make();
      rows.push(row);
      process.stderr.write(`${outcome(row)}\n`);
    } catch (error) {
      failures.push(`${name}: ${(error as Error).message}`);
      process.stderr.write(`FAILED: ${(error as Error).message}\n`);
    }
  };
  for (const size of quick ? [] : SIZES) {
    const name = fastName(size);
    await take(name, () => fast(name, candidatesOf(systems, fastRelays(found), size), method));
  }
  for (const rate of quick ? [CPU_RATE] : [CPU_RATE, LATENCY_RATE]) {
    const name = pacedName(rate, PACED_SIZE);
    await take(name, () =>
      slow(name, candidatesOf(systems, slowRelays(found, rate), PACED_SIZE), paced, rate, millis),
    );
  }
  return {
    suite: "limits",
    machine: machineNotes(pinned),
    systems: { nats: titleOf(systems.nats), isthmus: titleOf(systems.isthmus) },
    rows,
    notes,
    ratios: rows.flatMap(ratiosOf),
    series: seriesOf(rows, SIZES),
    failures,
  };
}

export function text(report: LimitsReport): string {
  const tables = report.rows.flatMap(({ name, entries }) => {
    const isPaced = entries.some(({ latency }) => latency !== null);
    const head = [
      "",
      "CPU-µs/msg [min–max]",
      "Isthmus ÷ this",
      "nats-server ÷ this",
      ...(isPaced ? ["p50 µs", "p99 µs", "p99.9 µs"] : []),
    ];
    const rows = entries.map(({ name: who, cpuMicros, isthmusOver, natsOver, latency }) => [
      who,
      spreadText(cpuMicros),
      who === ISTHMUS ? "" : `${isthmusOver.median.toFixed(2)}×`,
      who === NATS ? "" : `${natsOver.median.toFixed(2)}×`,
      ...(latency === null ? [] : [latency.p50, latency.p99, latency.p999].map((one) => one.toFixed(0))),
    ]);
    return ["", name, table(head, rows, ["left", ...head.slice(1).map(() => "right" as const)])];
  });
  return [
    "",
    machineText(report.machine),
    'method   relays forward the bytes without parsing them, in turn with both systems. "÷ this": CPU time of',
    "         the system divided by that of the row; no server can need less than a relay",
    ...tables,
    "",
    ...report.notes,
    ...(report.failures ?? []).map((failure) => `FAILED ${failure}`),
  ].join("\n");
}

function candidatesOf({ nats, isthmus }: Pair, found: readonly Relay[], size: number): Candidate[] {
  const spec: LoadSpec = { direction: "client-to-gateway", size, subjects: 1, connections: 1 };
  return [
    { ...natsCandidate(isthmus, spec), name: ISTHMUS },
    { ...natsCandidate(nats, spec), name: NATS },
    ...found.map((relay) => relayCandidate(relay, size)),
  ];
}

/** If there is always more data, the way of waiting makes no difference. */
function fastRelays(found: readonly Relay[]): Relay[] {
  return found.filter(({ name }) => name !== "C loop");
}

/** Single messages are too small for splice to matter, and one relay is enough to show the latency. */
function slowRelays(found: readonly Relay[], rate: number): Relay[] {
  const counts = ({ name }: Relay): boolean =>
    rate === CPU_RATE ? name !== "Go splice" : name === "C relay";
  return found.filter(counts);
}

async function fast(name: string, candidates: readonly Candidate[], method: Method): Promise<Row> {
  return rowOf(name, candidates, await measure(candidates, method));
}

async function slow(
  name: string,
  candidates: readonly Candidate[],
  method: Method,
  rate: number,
  millis: number,
): Promise<Row> {
  return rowOf(name, candidates, await measurePaced(candidates, method, rate, millis));
}

function outcome({ entries }: Row): string {
  return entries.map(({ name, cpuMicros }) => `${name} ${cpuMicros.median.toFixed(3)}`).join(", ");
}

function spreadText({ median, min, max }: Spread): string {
  return `${median.toFixed(3)} [${min.toFixed(3)}–${max.toFixed(3)}]`;
}

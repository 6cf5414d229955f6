// Measures the latency that a server adds to a message at a tenth, half and four fifths of its capacity.
// Latency counts from the planned time of a message, so a pause counts for every message that waited. The
// load alone and a raw relay run beside the systems and show the share that no server causes.

import type { LoadSpec } from "../lib/frames.ts";
import { type Latency, latencyOf } from "../lib/histogram.ts";
import { machineNotes, machineText, pinning } from "../lib/machine.ts";
import {
  type Candidate,
  type Method,
  measure,
  measurePaced,
  natsCandidate,
  spreadBy,
} from "../lib/measure.ts";
import { type Ratio, ratioOf, type Series } from "../lib/ratios.ts";
import { relayCandidate } from "../lib/relay.ts";
import { isWanted, type Report, type SuiteOptions } from "../lib/report.ts";
import { type Pair, pair, titleOf } from "../lib/systems.ts";
import { grouped, table } from "../lib/table.ts";
import { direct, relays } from "../limits/relays.ts";

interface Entry {
  readonly name: string;
  readonly latency: Latency;
  /** How late the load itself sent the messages. */
  readonly sent: Latency;
}

interface Row {
  readonly name: string;
  /** Messages per second. */
  readonly rate: number;
  readonly entries: readonly Entry[];
}

export interface LatencyReport extends Report {
  readonly systems: { readonly nats: string; readonly isthmus: string };
  /** Maximum messages per second of each system, with this load on this machine. */
  readonly capacity: { readonly nats: number; readonly isthmus: number };
  readonly rows: readonly Row[];
  readonly notes: readonly string[];
}

const SIZE = 128;
const SPEC: LoadSpec = { direction: "client-to-gateway", size: SIZE, subjects: 1, connections: 1 };
const SHARES = [0.1, 0.5, 0.8] as const;
const NONE = "no hop";
const NATS = "nats-server";
const ISTHMUS = "Isthmus";

export async function run({ quick, self, only }: SuiteOptions): Promise<LatencyReport> {
  const systems = pair(self);
  const pinned = pinning();
  const method = { rounds: 3, roundMillis: 250, warmUpMillis: 300, leadMillis: 0, pinned };
  process.stderr.write("capacity … ");
  const capacity = await capacityOf(systems, method);
  process.stderr.write(`nats-server ${grouped(capacity.nats)}/s, Isthmus ${grouped(capacity.isthmus)}/s\n`);
  const { found, notes } = relays();
  const relay = found.at(-1)!;
  const others = [direct(SIZE), relayCandidate(relay, SIZE)];
  const rows: Row[] = [];
  const failures: string[] = [];
  for (const { name, rate, candidates } of plans(systems, capacity, others, quick)) {
    if (!isWanted(name, only)) continue;
    process.stderr.write(`${name} … `);
    try {
      const paced: Method = { ...method, rounds: quick ? 1 : 2 };
      const row = { name, rate, entries: await late(candidates, paced, rate, quick ? 400 : 600) };
      rows.push(row);
      process.stderr.write(
        `${row.entries.map((one) => `${one.name} ${micros(one.latency.p50)}`).join(", ")}\n`,
      );
    } catch (error) {
      failures.push(`${name}: ${(error as Error).message}`);
      process.stderr.write(`FAILED: ${(error as Error).message}\n`);
    }
  }
  return {
    suite: "latency",
    machine: machineNotes(pinned),
    systems: { nats: titleOf(systems.nats), isthmus: titleOf(systems.isthmus) },
    capacity,
    rows,
    notes,
    ratios: rows.flatMap(ratiosOf),
    series: rows.flatMap(seriesOf),
    failures,
  };
}

export function text(report: LatencyReport): string {
  const head = [
    "",
    "p50",
    "p99",
    "p99.9",
    "max",
    "p50 added",
    "p99 added",
    "send delay p50",
    "send delay p99",
  ];
  const tables = report.rows.flatMap(({ name, entries }) => {
    const least = entries.find((one) => one.name === NONE)?.latency;
    const rows = entries.map(({ name: who, latency, sent }) => [
      who,
      ...[latency.p50, latency.p99, latency.p999, latency.max].map(micros),
      least === undefined || who === NONE ? "" : micros(latency.p50 - least.p50),
      least === undefined || who === NONE ? "" : micros(latency.p99 - least.p99),
      ...[sent.p50, sent.p99].map(micros),
    ]);
    return ["", name, table(head, rows, ["left", ...head.slice(1).map(() => "right" as const)])];
  });
  return [
    "",
    machineText(report.machine),
    `capacity ${grouped(report.capacity.nats)} messages a second of nats-server, ${grouped(report.capacity.isthmus)} of Isthmus`,
    'method   µs from the planned time of each message to its arrival; "added": compared with the load alone',
    ...tables,
    "",
    ...report.notes,
    ...(report.failures ?? []).map((failure) => `FAILED ${failure}`),
  ].join("\n");
}

async function capacityOf(systems: Pair, method: Method): Promise<{ nats: number; isthmus: number }> {
  const [nats = [], isthmus = []] = await measure(
    [natsCandidate(systems.nats, SPEC), natsCandidate(systems.isthmus, SPEC)],
    method,
  );
  const rate = (samples: typeof nats): number => Math.round(spreadBy(samples, (one) => one.rate).median);
  return { nats: rate(nats), isthmus: rate(isthmus) };
}

interface RowPlan {
  readonly name: string;
  readonly rate: number;
  readonly candidates: readonly Candidate[];
}

/** The same rates for all, based on the slower system; Isthmus also runs near its own capacity. */
function plans(
  systems: Pair,
  capacity: { nats: number; isthmus: number },
  others: readonly Candidate[],
  quick: boolean,
): RowPlan[] {
  const nats = { ...natsCandidate(systems.nats, SPEC), name: NATS };
  const isthmus = { ...natsCandidate(systems.isthmus, SPEC), name: ISTHMUS };
  const common = Math.min(capacity.nats, capacity.isthmus);
  const row = (share: number, of: number, whose: string, candidates: readonly Candidate[]): RowPlan => {
    const rate = Math.max(1_000, Math.round((share * of) / 1_000) * 1_000);
    return { name: `${share * 100} % of ${whose}, ${grouped(rate)} messages/s`, rate, candidates };
  };
  const all = SHARES.map((share) => row(share, common, "common capacity", [...others, nats, isthmus]));
  if (quick) return all.slice(1, 2);
  return [...all, row(SHARES[2], capacity.isthmus, "Isthmus capacity", [others[0]!, isthmus])];
}

async function late(
  candidates: readonly Candidate[],
  method: Method,
  rate: number,
  millis: number,
): Promise<Entry[]> {
  const samples = await measurePaced(candidates, method, rate, millis);
  return candidates.map(({ name }, slot) => {
    const rounds = samples[slot]!.flatMap(({ round }) => round.late ?? []);
    const [latency, sent] = [rounds.map((one) => one.arrived), rounds.map((one) => one.sent)].map(latencyOf);
    return { name, latency: latency!, sent: sent! };
  });
}

/** Named without the rate, which differs from run to run. */
function ratiosOf({ name, entries }: Row): Ratio[] {
  const [nats, isthmus] = [NATS, ISTHMUS].map((who) => entries.find((one) => one.name === who)?.latency);
  if (nats === undefined || isthmus === undefined) return [];
  const title = titleOfRow(name);
  return [
    { ...ratioOf(`${title}: p50`, "µs", "lower", nats.p50, isthmus.p50), noisy: true },
    { ...ratioOf(`${title}: p99`, "µs", "lower", nats.p99, isthmus.p99), noisy: true },
  ];
}

function seriesOf({ name, entries }: Row): Series[] {
  return entries.map(({ name: who, latency }) => ({
    name: `Latency at ${titleOfRow(name)}: ${who}`,
    unit: "µs",
    xUnit: "percentile",
    points: latency.curve.map(([percentile, value]) => [percentile, value] as [number, number]),
  }));
}

function titleOfRow(name: string): string {
  return name.slice(0, name.indexOf(","));
}

function micros(value: number): string {
  return value.toFixed(value >= 100 ? 0 : 1);
}

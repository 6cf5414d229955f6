// Measures the CPU time and latency of a request that is answered in another region. The path is client,
// appliance, appliance, service, compared with two nats-servers. Both servers of a pair share the core of the
// system under test.

import { join } from "node:path";
import { type Latency, latencyOf } from "../lib/histogram.ts";
import { machineNotes, machineText, type Pinning, pinning } from "../lib/machine.ts";
import { cpuMicros } from "../lib/process.ts";
import { type Ratio, ratioOf } from "../lib/ratios.ts";
import { linkedPair } from "../lib/regions.ts";
import { isWanted, type Report, type SuiteOptions } from "../lib/report.ts";
import { type Spread, spread } from "../lib/stats.ts";
import { pair, type Running, type System, titleOf } from "../lib/systems.ts";
import { grouped, table } from "../lib/table.ts";
import { Worker } from "../lib/worker.ts";
import type { Answer, Question } from "./load-process.ts";

interface Figures {
  readonly name: string;
  /** CPU µs per request, of both servers together. */
  readonly cpuMicros: Spread;
  readonly rate: Spread;
  readonly latency: Latency;
}

interface Row {
  readonly name: string;
  readonly figures: readonly Figures[];
  /** CPU time of nats-server divided by that of Isthmus, round by round. */
  readonly ratio: Spread;
}

export interface RequestReport extends Report {
  readonly systems: { readonly nats: string; readonly isthmus: string };
  readonly rows: readonly Row[];
}

/** Two regions of one system, with the requesting and responding clients. */
interface Side {
  readonly name: string;
  readonly regions: readonly Running[];
  readonly load: Worker<Question, Answer>;
}

const LOAD_SCRIPT = join(import.meta.dir, "load-process.ts");
const WARM_REQUESTS = 300_000;
const WARM_TURNS_MAX = 60;

export async function run({ quick, self, only }: SuiteOptions): Promise<RequestReport> {
  const systems = pair(self);
  const pinned = pinning();
  const millis = quick ? 300 : 700;
  const plans: [string, Question][] = [
    ["64 requests in flight", { ask: "fast", millis, underWay: 64 }],
    ["1 request in flight", { ask: "fast", millis, underWay: 1 }],
    ["2,000 requests/s", { ask: "pace", rate: 2_000, millis }],
  ];
  const rows: Row[] = [];
  const failures: string[] = [];
  const sides: Side[] = [];
  try {
    for (const system of [systems.nats, systems.isthmus])
      sides.push(await begin(system, sides.length, pinned));
    for (const side of sides) await warm(side, quick ? 1 : WARM_TURNS_MAX);
    for (const [name, question] of plans.filter(([name]) => isWanted(name, only))) {
      process.stderr.write(`${name} … `);
      const row = await rowOf(name, question, sides, quick ? 2 : 3);
      rows.push(row);
      process.stderr.write(
        `${row.figures.map((one) => `${one.name} ${one.cpuMicros.median.toFixed(1)}`)} µs\n`,
      );
    }
  } catch (error) {
    failures.push((error as Error).message);
    process.stderr.write(`FAILED: ${(error as Error).message}\n`);
  } finally {
    for (const { load, regions } of sides) {
      await load.stop();
      await Promise.all(regions.map((region) => region.stop()));
    }
  }
  return {
    suite: "request",
    machine: machineNotes(pinned),
    systems: { nats: titleOf(systems.nats), isthmus: titleOf(systems.isthmus) },
    rows,
    ratios: rows.flatMap(ratiosOf),
    series: rows.flatMap(({ name, figures }) =>
      figures.map((one) => ({
        name: `Request across two regions, ${name}: ${one.name}`,
        unit: "µs",
        xUnit: "percentile",
        points: one.latency.curve.map(([percentile, value]) => [percentile, value] as [number, number]),
      })),
    ),
    failures,
  };
}

export function text(report: RequestReport): string {
  const head = ["", "CPU-µs/request", "requests/s", "p50 µs", "p99 µs", "p99.9 µs", "max µs"];
  const tables = report.rows.flatMap(({ name, figures }) => {
    const rows = figures.map(({ name: who, cpuMicros: cpu, rate, latency }) => [
      who,
      `${cpu.median.toFixed(2)} [${cpu.min.toFixed(2)}–${cpu.max.toFixed(2)}]`,
      grouped(rate.median),
      ...[latency.p50, latency.p99, latency.p999, latency.max].map((one) => one.toFixed(0)),
    ]);
    return ["", name, table(head, rows, ["left", ...head.slice(1).map(() => "right" as const)])];
  });
  return [
    "",
    machineText(report.machine),
    "method   client, system, gateway, system, service and back; CPU is that of both systems of a pair",
    ...tables,
    "",
    ...(report.failures ?? []).map((failure) => `FAILED ${failure}`),
  ].join("\n");
}

async function begin(system: System, slot: number, pinned: Pinning | null): Promise<Side> {
  const regions = await linkedPair(system, String(slot), pinned?.system ?? null);
  const load = new Worker<Question, Answer>(LOAD_SCRIPT, pinned?.load ?? null);
  try {
    const [asking, answering] = regions.map(({ ports }) => ports.client);
    await load.ask({ ask: "connect", asking: asking!, answering: answering! });
  } catch (error) {
    await load.stop();
    await Promise.all(regions.map((region) => region.stop()));
    throw new Error(`${system.name}: ${(error as Error).message}`);
  }
  return { name: slot === 0 ? "nats-server" : "Isthmus", regions, load };
}

/** By count, because the JIT compiles by count, and both servers do that on one core. */
async function warm({ load }: Side, turnsMax: number): Promise<void> {
  for (let [turn, answered] = [0, 0]; turn < turnsMax && answered < WARM_REQUESTS; turn++) {
    answered += (await load.ask({ ask: "fast", millis: 300, underWay: 64 })).answered;
  }
}

async function rowOf(name: string, question: Question, sides: readonly Side[], rounds: number): Promise<Row> {
  const samples = sides.map(() => [] as (Answer & { cpu: number })[]);
  for (let round = 0; round < rounds; round++) {
    for (const [slot, { name: who, regions, load }] of sides.entries()) {
      const used = (): number => regions.reduce((sum, { pid }) => sum + cpuMicros(pid), 0);
      const before = used();
      const answer = await load.ask(question);
      samples[slot]!.push({ ...answer, cpu: used() - before });
      if (answer.asked !== answer.answered) {
        throw new Error(`${name}, ${who}: ${answer.asked} requests, ${answer.answered} answers`);
      }
    }
  }
  const figures = sides.map(({ name: who }, slot) => ({
    name: who,
    cpuMicros: spread(samples[slot]!.map(({ cpu, answered }) => cpu / answered)),
    rate: spread(samples[slot]!.map(({ answered, nanos }) => (answered * 1e9) / nanos)),
    latency: latencyOf(samples[slot]!.map(({ late }) => late)),
  }));
  const [nats = [], isthmus = []] = samples.map((one) => one.map(({ cpu, answered }) => cpu / answered));
  return { name, figures, ratio: spread(nats.map((cpu, round) => cpu / isthmus[round]!)) };
}

function ratiosOf({ name, figures, ratio }: Row): Ratio[] {
  const [nats, isthmus] = figures;
  if (nats === undefined || isthmus === undefined) return [];
  const [theirs, ours] = [nats.cpuMicros.median, isthmus.cpuMicros.median];
  const cpu: Ratio = {
    ...ratioOf(`${name}: CPU of both servers`, "CPU-µs/request", "lower", theirs, ours),
    ratio: ratio.median,
    range: [ratio.min, ratio.max],
  };
  const p50 = ratioOf(`${name}: p50`, "µs", "lower", nats.latency.p50, isthmus.latency.p50);
  const rate = ratioOf(`${name}: rate`, "requests/s", "higher", nats.rate.median, isthmus.rate.median);
  return [cpu, { ...p50, noisy: true }, ...(name.endsWith("/s") ? [] : [{ ...rate, noisy: true as const }])];
}

// Runs two regions under mixed traffic for a chosen time, and records memory and latency. It fails if a
// message is lost, duplicated or out of order, and if memory grows without bound.

import { join } from "node:path";
import { type Latency, latencyOf } from "../lib/histogram.ts";
import { machineNotes, machineText, pinning } from "../lib/machine.ts";
import { memoryOf } from "../lib/proc.ts";
import { linkedPair } from "../lib/regions.ts";
import type { Report, SuiteOptions } from "../lib/report.ts";
import { isthmus, titleOf } from "../lib/systems.ts";
import { grouped, table } from "../lib/table.ts";
import { Worker } from "../lib/worker.ts";
import type { Answer, Kind, Question } from "./load-process.ts";
import { growthOf, MEMORY_RULE } from "./memory.ts";

interface Interval {
  /** Since the start. */
  readonly seconds: number;
  /** Resident bytes of both servers. */
  readonly bytes: readonly number[];
  readonly latency: Latency;
  readonly arrived: Readonly<Record<Kind, number>>;
}

export interface SoakReport extends Report {
  readonly isthmus: string;
  readonly minutes: number;
  readonly intervals: readonly Interval[];
}

const LOAD_SCRIPT = join(import.meta.dir, "load-process.ts");
const REGIONS = ["east", "west"] as const;
/** Minimum number of memory samples, and maximum length of a time span. */
const INTERVALS_MIN = 24;
const INTERVAL_MILLIS_MAX = 10_000;

export async function run({ minutes }: SuiteOptions): Promise<SoakReport> {
  const pinned = pinning();
  const system = isthmus();
  const load = new Worker<Question, Answer>(LOAD_SCRIPT, pinned?.load ?? null);
  const regions = await linkedPair(system, "soak", pinned?.system ?? null);
  const intervals: Interval[] = [];
  const failures: string[] = [];
  const millis = Math.min(INTERVAL_MILLIS_MAX, (minutes * 60_000) / INTERVALS_MIN);
  try {
    const [east, west] = regions.map(({ ports }) => ports.client);
    await load.ask({ ask: "connect", east: east!, west: west! });
    const begun = performance.now();
    const seconds = (): number => Math.round((performance.now() - begun) / 1_000);
    while (intervals.length < INTERVALS_MIN || seconds() < minutes * 60) {
      const answer = await load.ask({ ask: "run", millis });
      const bytes = regions.map(({ pid }) => memoryOf(pid).resident);
      const interval = {
        seconds: seconds(),
        bytes,
        latency: latencyOf([answer.late]),
        arrived: arrivedOf(answer),
      };
      intervals.push(interval);
      failures.push(...lossesOf(interval, answer));
      process.stderr.write(`${lineOf(interval)}\n`);
    }
    failures.push(...growthsOf(intervals));
  } catch (error) {
    failures.push((error as Error).message);
  } finally {
    await load.stop();
    await Promise.all(regions.map((region) => region.stop()));
  }
  const over = (of: (interval: Interval) => number) =>
    intervals.map((interval) => [interval.seconds, of(interval)] as [number, number]);
  return {
    suite: "soak",
    machine: machineNotes(pinned),
    isthmus: titleOf(system),
    minutes,
    intervals,
    ratios: [],
    series: [
      ...REGIONS.map((name, at) => ({
        name: `Memory in the soak: ${name}`,
        unit: "MiB",
        xUnit: "s",
        points: over(({ bytes }) => bytes[at]! / 2 ** 20),
      })),
      ...(["p50", "p99", "p999"] as const).map((which) => ({
        name: `Latency in the soak: ${which}`,
        unit: "µs",
        xUnit: "s",
        points: over(({ latency }) => latency[which]),
      })),
    ],
    failures,
  };
}

export function text({ machine, isthmus: title, minutes, intervals, failures }: SoakReport): string {
  // Limits the number of rows for the reader.
  const step = Math.ceil(intervals.length / INTERVALS_MIN);
  const rows = intervals
    .filter((_, at) => at % step === 0 || at === intervals.length - 1)
    .map(({ seconds, bytes, latency, arrived }) => [
      String(seconds),
      ...bytes.map((one) => (one / 2 ** 20).toFixed(0)),
      ...[latency.p50, latency.p99, latency.p999, latency.max].map((one) => one.toFixed(0)),
      grouped(arrived.stream),
      grouped(arrived.requests),
      grouped(arrived.visits),
    ]);
  const head = ["s", "east MiB", "west MiB", "p50 µs", "p99", "p99.9", "max", "stream", "requests", "visits"];
  return [
    "",
    machineText(machine),
    `isthmus  ${title}, two of them, ${minutes} minutes`,
    `memory   ${MEMORY_RULE}`,
    "",
    table(
      head,
      rows,
      head.map(() => "right" as const),
    ),
    ...(failures ?? []).map((failure) => `FAILED ${failure}`),
  ].join("\n");
}

function arrivedOf({ counts }: Answer): Record<Kind, number> {
  const { stream, requests, visits } = counts;
  return { stream: stream.arrived, requests: requests.arrived, visits: visits.arrived };
}

function lossesOf({ seconds }: Interval, { counts, misplaced }: Answer): string[] {
  const losses = Object.entries(counts).flatMap(([kind, { sent, arrived }]) =>
    sent === arrived ? [] : [`up to second ${seconds}: ${kind}: ${sent} sent, ${arrived} arrived`],
  );
  return misplaced === 0
    ? losses
    : [...losses, `up to second ${seconds}: ${misplaced} out of order or twice`];
}

function growthsOf(intervals: readonly Interval[]): string[] {
  return REGIONS.flatMap((name, at) => {
    const { early, late, isUnbounded } = growthOf(intervals.map(({ bytes }) => bytes[at]!));
    if (!isUnbounded) return [];
    const mib = (bytes: number): string => `${(bytes / 2 ** 20).toFixed(0)} MiB`;
    return [`memory of ${name} grows: ${mib(early)} early, ${mib(late)} late; ${MEMORY_RULE}`];
  });
}

function lineOf({ seconds, bytes, latency }: Interval): string {
  const mib = bytes.map((one) => `${(one / 2 ** 20).toFixed(0)} MiB`).join(" and ");
  return `${seconds} s: ${mib}, p99.9 ${latency.p999.toFixed(0)} µs`;
}

// Results of the limits suite: CPU times and latencies as ratios and as lines of a plot.

import { type Latency, latencyOf } from "../lib/histogram.ts";
import { type Candidate, ratioBy, type Sample, spreadBy } from "../lib/measure.ts";
import { besideLeast, type Ratio, ratioOf, type Series } from "../lib/ratios.ts";
import type { Spread } from "../lib/stats.ts";
import { sizeText } from "../lib/table.ts";

/** One candidate in one row. */
export interface Entry {
  readonly name: string;
  /** CPU µs per message of its process. */
  readonly cpuMicros: Spread;
  /** CPU time of Isthmus and of nats-server divided by its own, in the same round. */
  readonly isthmusOver: Spread;
  readonly natsOver: Spread;
  /** Only for paced loads. */
  readonly latency: Latency | null;
}

export interface Row {
  readonly name: string;
  readonly entries: readonly Entry[];
}

/** The names of the first two candidates. */
export const ISTHMUS = "Isthmus";
export const NATS = "nats-server";

/** Rates at which each message comes alone, so that wake-ups dominate and the cost of a hop is largest. */
export const CPU_RATE = 10_000;
export const LATENCY_RATE = 50_000;
/** Maximum cost as a multiple of the raw relay's; the target of the ratio is the inverse. */
const CPU_OVER_MAX = 1.15;
const LATENCY_OVER_MAX = 1.1;

export function fastName(size: number): string {
  return `full speed, ${sizeText(size)}`;
}

export function pacedName(rate: number, size: number): string {
  return `${rate.toLocaleString("en-US")} messages/s, ${sizeText(size)}`;
}

export function rowOf(name: string, candidates: readonly Candidate[], samples: readonly Sample[][]): Row {
  const cpu = (one: Sample): number => one.cpuMicros;
  const entries = candidates.map((candidate, slot) => {
    const late = samples[slot]!.flatMap(({ round }) => round.late?.arrived ?? []);
    return {
      name: candidate.name,
      cpuMicros: spreadBy(samples[slot]!, cpu),
      isthmusOver: ratioBy(samples[0]!, samples[slot]!, cpu),
      natsOver: ratioBy(samples[1]!, samples[slot]!, cpu),
      latency: late.length === 0 ? null : latencyOf(late),
    };
  });
  return { name, entries };
}

/** Each other candidate takes the place of nats-server: above 1 Isthmus is better. */
export function ratiosOf({ name, entries }: Row): Ratio[] {
  const isthmus = entries.find((entry) => entry.name === ISTHMUS);
  if (isthmus === undefined) return [];
  const raw = ["C relay", "Go relay"].find((who) => entries.some((entry) => entry.name === who));
  const isSlow = name.startsWith(CPU_RATE.toLocaleString("en-US"));
  // A relay that has only one socket needs no poll call. No server can work like that.
  const loop = entries.find((entry) => entry.name === "C loop")?.cpuMicros.median ?? null;
  const ratios = entries
    .filter((entry) => entry !== isthmus)
    .map((other): Ratio => {
      const target = isSlow && other.name === raw ? inverse(CPU_OVER_MAX) : null;
      const [theirs, ours] = [other.cpuMicros.median, isthmus.cpuMicros.median];
      const title = `${name}: ${other.name} ÷ Isthmus`;
      const { min, max, median } = other.isthmusOver;
      const ratio = ratioOf(title, "CPU-µs/message", "lower", theirs, ours, target);
      return {
        ...(target === null ? ratio : besideLeast(ratio, loop)),
        ratio: 1 / median,
        range: [1 / max, 1 / min],
      };
    });
  const latency = entries.find((entry) => entry.name === raw)?.latency;
  if (latency == null || isthmus.latency === null || isSlow) return ratios;
  const target = inverse(LATENCY_OVER_MAX);
  const p50 = ratioOf(
    `${name}: p50, ${raw} ÷ Isthmus`,
    "µs",
    "lower",
    latency.p50,
    isthmus.latency.p50,
    target,
  );
  return [...ratios, { ...p50, noisy: true }];
}

/** CPU time over message size, at full speed. */
export function seriesOf(rows: readonly Row[], sizes: readonly number[]): Series[] {
  const sized = sizes.flatMap((size) => {
    const row = rows.find(({ name }) => name === fastName(size));
    return row === undefined ? [] : [{ size, entries: row.entries }];
  });
  if (sized.length < 2) return [];
  return sized[0]!.entries.map(({ name }, slot) => ({
    name: `CPU of a message over its size, and of relays: ${name}`,
    unit: "µs",
    xUnit: "B",
    points: sized.map(({ size, entries }) => [size, entries[slot]!.cpuMicros.median] as [number, number]),
  }));
}

function inverse(over: number): number {
  return Math.floor(100 / over) / 100;
}

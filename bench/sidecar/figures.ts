// The figures of one system in one mix, from its rounds.

import { cpus } from "node:os";
import { type Latency, latencyOf } from "../lib/histogram.ts";
import { type Quotient, quotientOf } from "../lib/ratios.ts";
import { pairedRatio, type Spread, spread } from "../lib/stats.ts";
import type { WarmUp } from "../lib/warm-up.ts";
import type { Faults } from "./ledger.ts";
import type { Mix } from "./mixes.ts";
import type { Middle } from "./path.ts";
import type { Sample } from "./rounds.ts";

export interface MixResult {
  readonly variant: string;
  readonly mix: string;
  readonly warmUp: WarmUp | null;
  readonly systems: readonly Figures[];
}

export interface Figures extends Faults {
  readonly system: string;
  readonly isNats: boolean;
  readonly isPlain: boolean;
  /** Messages that crossed, in both directions, responses included. */
  readonly perSecond: number;
  readonly bytesPerSecond: number;
  /** CPU time of the servers in the middle for one message. Null without messages, like the next five. */
  readonly cpuMicros: Spread | null;
  /** The same for all servers of the path, including the clusters. */
  readonly pathMicros: Spread | null;
  readonly latency: Latency | null;
  readonly p99Micros: Spread | null;
  /** Bytes on the WAN ÷ bytes of headers and payloads. */
  readonly wanShare: number | null;
  readonly fastShare: number | null;
  /** CPU usage of each sidecar, or of each nats-server in its place, as a share of a core. */
  readonly coreShare: Spread;
  readonly peakBytes: number;
  /** Above 1 this system is better than nats-server. Null for nats-server, and without it. */
  readonly ratio: Quotient | null;
  /** The same against plain gateways. It counts the CPU time of all servers. */
  readonly pathRatio: Quotient | null;
  /** For each further Isthmus: its figures ÷ those of the first one, round by round. */
  readonly change: Readonly<Record<keyof typeof COMPARED, Spread | null>> | null;
  /** The figures of each round, in the order in which the systems took turns. */
  readonly rounds: readonly Readonly<Record<Measure, number>>[];
  readonly ratioOf: "CPU" | "bytes/s";
  /** What other than this system has limited the rate; null if nothing has. */
  readonly limit: "machine" | "generator" | null;
  /** Share of a fixed rate that has arrived in time. */
  readonly keptShare: number;
}

export type Measure = "perSecond" | "cpuMicros" | "pathMicros" | "p50Millis" | "p99Millis";

/** A thread or a machine that is busier than this is a limit. */
const FULL_SHARE = 0.85;

/** The figures by which two builds of Isthmus are compared. NaN stands for one that a mix does not have. */
export const COMPARED = {
  CPU: cpuMicros,
  p50: ({ latency }: Sample) => (latency === null ? Number.NaN : latencyOf([latency]).p50),
  p99: ({ latency }: Sample) => (latency === null ? Number.NaN : latencyOf([latency]).p99),
  memory: ({ peakBytes }: Sample) => peakBytes,
  "WAN bytes": ({ wanBytes, bytes }: Sample) => wanBytes / Math.max(1, bytes),
};

/** The samples of other systems in the same rounds. `first` are those of the first Isthmus. */
type Baselines = Partial<Record<"nats" | "gateways" | "first", readonly Sample[]>>;

export function figuresOf(
  mix: Mix,
  middle: Middle,
  samples: readonly Sample[],
  { nats = [], gateways = [], first = samples }: Baselines,
): Figures {
  const median = (of: (sample: Sample) => number): number => spread(samples.map(of)).median;
  const total = (of: (sample: Sample) => number): number => samples.reduce((sum, one) => sum + of(one), 0);
  const { perSecond, isOneWay } = mix.traffic;
  const isIdle = perSecond === 0;
  const ratioOf = isOneWay && perSecond === undefined ? "bytes/s" : "CPU";
  const against = (baseline: readonly Sample[], cpu: (sample: Sample) => number): Quotient | null => {
    if (middle.isNats || baseline.length === 0) return null;
    if (ratioOf === "CPU") return quotientOf(baseline.map(cpu), samples.map(cpu));
    const megabytes = (one: Sample): number => bytesPerSecond(one) / 1e6;
    return quotientOf(samples.map(megabytes), baseline.map(megabytes));
  };
  const latencies = samples.flatMap(({ latency }) => latency ?? []);
  const fastShares = samples.flatMap(({ fastShare }) => fastShare ?? []);
  const isTimed = latencies.length > 0;
  return {
    system: middle.title,
    isNats: middle.isNats,
    isPlain: middle.isPlain ?? false,
    perSecond: median(messagesPerSecond),
    bytesPerSecond: median(bytesPerSecond),
    cpuMicros: isIdle ? null : spread(samples.map(cpuMicros)),
    pathMicros: isIdle ? null : spread(samples.map(pathMicros)),
    latency: isTimed ? latencyOf(latencies) : null,
    p99Micros: isTimed ? spread(latencies.map((one) => latencyOf([one]).p99)) : null,
    wanShare: isIdle ? null : total((one) => one.wanBytes) / total((one) => one.bytes),
    fastShare: isIdle || fastShares.length === 0 ? null : spread(fastShares).median,
    coreShare: spread(samples.map(coreShare)),
    peakBytes: Math.max(...samples.map((one) => one.peakBytes)),
    ratio: against(nats, isIdle ? (one) => 100 * coreShare(one) : cpuMicros),
    pathRatio: against(gateways, pathMicros),
    change: middle.isNats || first === samples ? null : changeOf(samples, first),
    rounds: samples.map((sample) => ({
      perSecond: messagesPerSecond(sample),
      cpuMicros: cpuMicros(sample),
      pathMicros: pathMicros(sample),
      p50Millis: COMPARED.p50(sample) / 1e3,
      p99Millis: COMPARED.p99(sample) / 1e3,
    })),
    ratioOf,
    limit: limitOf(median),
    keptShare: perSecond ? median(({ steady }) => (1_000 * steady.completed) / steady.millis) / perSecond : 1,
    lost: total((one) => one.lost),
    duplicated: total((one) => one.duplicated),
    changed: total((one) => one.changed),
  };
}

function changeOf(samples: readonly Sample[], first: readonly Sample[]): Figures["change"] {
  const entries = Object.entries(COMPARED).map(([name, of]) => {
    const ratio = pairedRatio(samples.map(of), first.map(of));
    return [name, Number.isFinite(ratio.median) ? ratio : null];
  });
  return Object.fromEntries(entries);
}

function limitOf(median: (of: (sample: Sample) => number) => number): Figures["limit"] {
  if (median(({ steady }) => steady.loadMicros / steady.millis / 1_000) > FULL_SHARE) return "generator";
  const cores = median(({ steady }) => steady.machineMicros / steady.millis / 1_000);
  return cores > FULL_SHARE * cpus().length ? "machine" : null;
}

function cpuMicros({ middleMicros, messages }: Sample): number {
  return middleMicros.reduce((sum, micros) => sum + micros) / Math.max(1, messages);
}

function pathMicros(sample: Sample): number {
  return sample.pathMicros / Math.max(1, sample.messages);
}

function coreShare({ middleMicros, millis }: Sample): number {
  return (middleMicros[0]! + middleMicros[1]!) / 2 / millis / 1_000;
}

function messagesPerSecond({ steady }: Sample): number {
  return (1_000 * steady.messages) / steady.millis;
}

function bytesPerSecond({ steady }: Sample): number {
  return (1_000 * steady.bytes) / steady.millis;
}

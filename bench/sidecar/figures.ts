// The figures of one system in one mix, from its rounds.

import { cpus } from "node:os";
import { type Latency, latencyOf } from "../lib/histogram.ts";
import { type Spread, spread } from "../lib/stats.ts";
import type { Faults } from "./ledger.ts";
import type { Mix } from "./mixes.ts";
import type { Middle } from "./path.ts";
import type { Sample } from "./rounds.ts";

export interface MixResult {
  readonly variant: string;
  readonly hasTls: boolean;
  readonly mix: string;
  readonly systems: readonly Figures[];
}

export interface Figures extends Faults {
  readonly system: string;
  readonly isNats: boolean;
  /** Messages that crossed, in both directions, responses included. */
  readonly perSecond: number;
  readonly bytesPerSecond: number;
  /** CPU time of the servers in the middle for one message. Null without messages, like the next four. */
  readonly cpuMicros: Spread | null;
  readonly latency: Latency | null;
  readonly p99Micros: Spread | null;
  /** Bytes on the WAN ÷ bytes of headers and payloads. */
  readonly wanShare: number | null;
  readonly fastShare: number | null;
  /** CPU usage of each sidecar, or of each nats-server in its place, as a share of a core. */
  readonly coreShare: Spread;
  readonly peakBytes: number;
  /** Above 1 this system is better than nats-server, round by round. Null for nats-server, and without it. */
  readonly ratio: Spread | null;
  readonly ratioOf: "CPU" | "bytes/s";
  /** What other than this system has limited the rate; null if nothing has. */
  readonly limit: "machine" | "generator" | null;
  /** Share of a fixed rate that has arrived in time. */
  readonly keptShare: number;
}

/** A thread or a machine that is busier than this is a limit. */
const FULL_SHARE = 0.85;

/** `nats` are the samples of nats-server in the same rounds. */
export function figuresOf(
  mix: Mix,
  middle: Middle,
  samples: readonly Sample[],
  nats: readonly Sample[] | undefined,
): Figures {
  const median = (of: (sample: Sample) => number): number => spread(samples.map(of)).median;
  const total = (of: (sample: Sample) => number): number => samples.reduce((sum, one) => sum + of(one), 0);
  const { perSecond, isOneWay } = mix.traffic;
  const isIdle = perSecond === 0;
  const ratioOf = isOneWay && perSecond === undefined ? "bytes/s" : "CPU";
  const cost =
    ratioOf === "bytes/s" ? (one: Sample) => 1 / bytesPerSecond(one) : isIdle ? coreShare : cpuMicros;
  const latencies = samples.flatMap(({ latency }) => latency ?? []);
  const fastShares = samples.flatMap(({ fastShare }) => fastShare ?? []);
  const isTimed = latencies.length > 0;
  return {
    system: middle.title,
    isNats: middle.isNats,
    perSecond: median(({ steady }) => (1_000 * steady.messages) / steady.millis),
    bytesPerSecond: median(bytesPerSecond),
    cpuMicros: isIdle ? null : spread(samples.map(cpuMicros)),
    latency: isTimed ? latencyOf(latencies) : null,
    p99Micros: isTimed ? spread(latencies.map((one) => latencyOf([one]).p99)) : null,
    wanShare: isIdle ? null : total((one) => one.wanBytes) / total((one) => one.bytes),
    fastShare: isIdle || fastShares.length === 0 ? null : spread(fastShares).median,
    coreShare: spread(samples.map(coreShare)),
    peakBytes: Math.max(...samples.map((one) => one.peakBytes)),
    ratio: nats && !middle.isNats ? spread(samples.map((one, at) => cost(nats[at]!) / cost(one))) : null,
    ratioOf,
    limit: limitOf(median),
    keptShare: perSecond ? median(({ steady }) => (1_000 * steady.completed) / steady.millis) / perSecond : 1,
    lost: total((one) => one.lost),
    duplicated: total((one) => one.duplicated),
    changed: total((one) => one.changed),
  };
}

function limitOf(median: (of: (sample: Sample) => number) => number): Figures["limit"] {
  if (median(({ steady }) => steady.loadMicros / steady.millis / 1_000) > FULL_SHARE) return "generator";
  const cores = median(({ steady }) => steady.machineMicros / steady.millis / 1_000);
  return cores > FULL_SHARE * cpus().length ? "machine" : null;
}

function cpuMicros({ middleMicros, messages }: Sample): number {
  return middleMicros.reduce((sum, micros) => sum + micros) / Math.max(1, messages);
}

function coreShare({ middleMicros, millis }: Sample): number {
  return (middleMicros[0]! + middleMicros[1]!) / 2 / millis / 1_000;
}

function bytesPerSecond({ steady }: Sample): number {
  return (1_000 * steady.bytes) / steady.millis;
}

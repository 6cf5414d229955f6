// The resident memory of the servers that are never restarted, over time, and whether it reaches a plateau.

import { spread } from "../../../../bench/lib/stats.ts";
import { memoryOf } from "../../usage.ts";
import type { Topology } from "./topology.ts";

export const LASTING = ["west/1", "west/2", "north"];

/** In a shorter run, the JIT is still at work and the bounded tables are still filling. */
export const PLATEAU_SECONDS_MIN = 3_600;
/** From the third quarter of a run to the fourth. */
const GROWTH_MAX = 1.05;

export interface MemorySample {
  /** Since the first round began. */
  readonly seconds: number;
  /** By server, as the system sees it: no garbage is collected for it. */
  readonly residentBytes: Readonly<Record<string, number>>;
}

export function sampleMemory(topology: Topology, seconds: number): MemorySample {
  const sizes = LASTING.map((name) => [name, memoryOf(topology.server(name).process.pid).resident]);
  return { seconds, residentBytes: Object.fromEntries(sizes) };
}

/** The median in bytes for each of `count` equal periods of the run; null for a period without a sample. */
export function mediansOf(samples: readonly MemorySample[], name: string, count: number): (number | null)[] {
  const total = samples.at(-1)?.seconds ?? 0;
  const byPeriod = Map.groupBy(samples, ({ seconds }) => Math.max(1, Math.ceil((seconds * count) / total)));
  return Array.from({ length: count }, (_, at) => {
    const sizes = byPeriod.get(at + 1)?.flatMap(({ residentBytes }) => residentBytes[name] ?? []) ?? [];
    return sizes.length === 0 ? null : spread(sizes).median;
  });
}

/** Returns a sentence for each server whose memory still grows at the end of a run that is long enough. */
export function growingIn(samples: readonly MemorySample[]): string[] {
  if ((samples.at(-1)?.seconds ?? 0) < PLATEAU_SECONDS_MIN) return [];
  return LASTING.flatMap((name) => {
    const [, , third, fourth] = mediansOf(samples, name, 4);
    if (third == null || fourth == null || fourth <= third * GROWTH_MAX) return [];
    const [from, to] = [third, fourth].map((bytes) => Math.round(bytes / 2 ** 20));
    const growth = `its resident memory grew from ${from} to ${to} MiB between the last two quarters`;
    return `${name} has reached no plateau: ${growth}`;
  });
}

// Schedule of faults, generated from a seed.

import type { Millis } from "../../src/lib/clock.ts";
import { below, type Random } from "../../src/lib/random.ts";

export type FaultKind =
  | "cut"
  | "stall"
  | "partition"
  | "forsake"
  | "client-cut"
  | "client-stall"
  | "client-deaf"
  | "client-rude"
  | "crash"
  | "restart";

export interface Fault {
  readonly at: Millis;
  readonly kind: FaultKind;
  /** The affected regions. Faults inside one region use the first. */
  readonly between: readonly [string, string];
  /** Duration; ignored for an outage. */
  readonly millis: Millis;
}

/** More likely kinds are listed more than once. */
const KINDS: readonly FaultKind[] = [
  "cut",
  "cut",
  "stall",
  "stall",
  "stall",
  "partition",
  "client-cut",
  "client-stall",
  "client-deaf",
  "client-rude",
  "crash",
  "restart",
];
/** For worlds with leaf node links. */
const LEAF_KINDS: readonly FaultKind[] = [...KINDS, "forsake", "forsake"];
/** Faults that a resumable link survives. */
const LINK_KINDS: readonly FaultKind[] = ["cut", "stall", "partition"];
const BETWEEN = new Set<FaultKind>(["cut", "stall", "partition", "forsake"]);
const PAUSE_MILLIS = 3_000;
const SHORT_MILLIS = 800;
const LONG_MILLIS = 9_000;

/** Faults between `from` and `to`, which may overlap. `appliances` are the regions that can be stopped,
 *  `pairs` the pairs of places for faults between them; null: all pairs. With `onlyLinks`, servers and
 *  clients have none. */
export function planFaults(
  random: Random,
  regions: readonly string[],
  appliances: readonly string[],
  pairs: readonly (readonly [string, string])[] | null,
  from: Millis,
  to: Millis,
  onlyLinks = false,
): Fault[] {
  const faults: Fault[] = [];
  const kinds = onlyLinks ? LINK_KINDS : pairs === null ? KINDS : LEAF_KINDS;
  for (let at = from; at < to; at += 100 + below(random, PAUSE_MILLIS)) {
    const kind = kinds[below(random, kinds.length)]!;
    const isthmus = appliances[below(random, appliances.length)]!;
    const pair = pairs === null ? anyPair(random, regions) : pairs[below(random, pairs.length)]!;
    const between = BETWEEN.has(kind) ? pair : ([isthmus, isthmus] as const);
    const millis = 50 + below(random, below(random, 2) === 0 ? SHORT_MILLIS : LONG_MILLIS);
    faults.push({ at, kind, between, millis: Math.min(millis, to - at) });
  }
  return faults;
}

function anyPair(random: Random, regions: readonly string[]): readonly [string, string] {
  const first = below(random, regions.length);
  const second = (first + 1 + below(random, regions.length - 1)) % regions.length;
  return [regions[first]!, regions[second]!];
}

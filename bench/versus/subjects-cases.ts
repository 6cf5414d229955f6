// The loads of the suite for many subjects. Each subject has interest of its own, which is the harder case:
// the `forward` suite has a million subjects under one wildcard.

import type { Case } from "../lib/comparison.ts";
import { MANY_SUBJECTS, mainCase, sideCase } from "./cases.ts";

const OUT = { direction: "client-to-gateway", size: 128 } as const;
const IN = { direction: "gateway-to-client", size: 128 } as const;
const LEAF = { direction: "leaf-to-gateway", size: 128 } as const;

/** All of this many subjects are cached. Memory is compared in these cases. */
export const CACHED_SUBJECTS = 100_000;
/** More than the cache can hold. */
const UNCACHED_SUBJECTS = 1_000_000;

/** The other cases with 10,000 subjects are in the suites `forward` and `leaf`. */
export function subjectsCases(quick: boolean): Case[] {
  if (quick) return [sideCase({ ...OUT, subjects: CACHED_SUBJECTS }, 5)];
  return [
    mainCase({ ...OUT, subjects: 100 }, 6),
    mainCase({ ...IN, subjects: MANY_SUBJECTS }, 10),
    ...[IN, LEAF].map((way) => mainCase({ ...way, subjects: MANY_SUBJECTS, connections: 32 }, 7)),
    ...[OUT, IN, LEAF].map((way) => sideCase({ ...way, subjects: CACHED_SUBJECTS }, 5)),
    ...[OUT, IN].map((way) => sideCase({ ...way, subjects: CACHED_SUBJECTS, connections: 32 }, 5)),
    ...[OUT, IN].map((way) => sideCase({ ...way, subjects: UNCACHED_SUBJECTS }, 1)),
  ];
}

/** These run only if they are selected: sending millions of lines of interest to leaf nodes takes long. */
export const LONG_CASES: readonly Case[] = [
  sideCase({ ...LEAF, subjects: CACHED_SUBJECTS, connections: 32 }, 5),
  sideCase({ ...LEAF, subjects: UNCACHED_SUBJECTS }, 1),
];

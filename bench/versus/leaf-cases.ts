// The loads of the leaf node suite. Each case costs seconds, so there are only those needed to judge a
// change.

import type { Case } from "../lib/comparison.ts";
import type { Compression, Direction } from "../lib/frames.ts";
import type { Content } from "../lib/payloads.ts";
import { MANY_SUBJECTS, mainCase, sideCase } from "./cases.ts";

const OUT = "leaf-to-gateway" as const;
const IN = "gateway-to-leaf" as const;
const MANY = { subjects: MANY_SUBJECTS } as const;
const QUEUES: readonly string[] = ["workers", "archive"];

/** `quick` keeps the cases that matter most for judging a change. The `forward` suite covers more sizes. */
export function leafCases(quick: boolean): Case[] {
  if (quick) return gatewayCases();
  return [...gatewayCases(), ...sideCases(), ...receivingCases(), ...sendingCases()];
}

function gatewayCases(): Case[] {
  return [mainCase({ direction: OUT, size: 128 }, 6), mainCase({ direction: IN, size: 128 }, 6)];
}

function sideCases(): Case[] {
  return [
    sideCase({ direction: OUT, size: 128, ...MANY }, 10),
    sideCase({ direction: IN, size: 128, ...MANY }),
    sideCase({ direction: IN, size: 128, queues: QUEUES }),
    sideCase({ direction: "leaf-to-leaf", size: 128 }),
  ];
}

/** For the receiver the compression levels differ little. */
function receivingCases(): Case[] {
  return [s2(OUT, "s2_fast", "json", 1_024)];
}

function sendingCases(): Case[] {
  return [
    s2(IN, "s2_fast", "json", 200),
    ...(["s2_uncompressed", "s2_fast", "s2_better"] as const).map((level) => s2(IN, level, "json", 1_024)),
    s2(IN, "s2_fast", "random", 1_024),
  ];
}

function s2(direction: Direction, compression: Compression, content: Content, size: number): Case {
  return sideCase({ direction, size, content, compression });
}

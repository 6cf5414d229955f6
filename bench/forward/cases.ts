// The loads of the suite `forward`. Each costs seconds, so combinations that show nothing new are left out.

import { grouped } from "../../src/monitoring/api/format.ts";
import { sizeText } from "../lib/table.ts";
import type { LoadSpec } from "./frames.ts";

export interface Case {
  readonly name: string;
  readonly spec: LoadSpec;
}

type Wanted = Partial<LoadSpec> & Pick<LoadSpec, "direction" | "size">;

const KIB = 1_024;
const OUT = { direction: "client-to-gateway" } as const;
const IN = { direction: "gateway-to-client" } as const;
const TO_LEAF = { direction: "gateway-to-leaf" } as const;
const MANY = { size: 128, subjects: 10_000 } as const;

const QUICK: readonly Wanted[] = [
  { ...OUT, size: 128 },
  { ...OUT, ...MANY },
  { ...IN, size: KIB, tls: "gateway" },
];

const OTHERS: readonly Wanted[] = [
  ...[16, KIB, 16 * KIB, 64 * KIB].map((size) => ({ ...OUT, size })),
  ...[16, 128, KIB, 16 * KIB].map((size) => ({ ...IN, size })),
  // The cache of subjects holds the first number, but not the second.
  ...[100_000, 1_000_000].map((subjects) => ({ ...OUT, size: 128, subjects })),
  // Each connection has its own share of the subjects, which is the best case for nats-server's cache.
  ...[32, 1_000].map((connections) => ({ ...OUT, ...MANY, connections })),
  { ...OUT, size: 128, reply: true },
  { ...OUT, size: 128, headers: true },
  { ...IN, size: 128, fanout: 100, connections: 100 },
  { ...OUT, size: KIB, tls: "gateway" },
  { ...OUT, size: KIB, tls: "client" },
  { direction: "leaf-to-gateway", size: 128 },
  { ...TO_LEAF, size: 128 },
  { ...TO_LEAF, size: 200, content: "json", compression: "s2_fast" },
  { ...TO_LEAF, size: KIB, content: "json", compression: "s2_better" },
];

export function forwardCases(quick: boolean): Case[] {
  return [...QUICK, ...(quick ? [] : OTHERS)].map((wanted) => {
    const spec = { subjects: 1, connections: 1, ...wanted };
    return { name: nameOf(spec), spec };
  });
}

/** Names only what differs from one subject, one connection, and text without compression and TLS. */
function nameOf(spec: LoadSpec): string {
  const { subjects, connections, fanout, content, tls } = spec;
  const parts = [
    `${spec.direction.replace("-to-", "→")} ${sizeText(spec.size)}${content === undefined ? "" : ` ${content}`}`,
    subjects > 1 && `${grouped(subjects)} subjects`,
    fanout === undefined ? connections > 1 && `${grouped(connections)} connections` : `fan-out ${fanout}`,
    spec.reply && "with reply",
    spec.headers && "with headers",
    tls && `TLS of the ${tls}`,
    spec.compression,
  ];
  return parts.filter(Boolean).join(", ");
}

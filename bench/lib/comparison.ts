// Runs one load through Isthmus and through nats-server; returns the figures of both and their ratio
// per round.

import { type LoadSpec, peersOf } from "./frames.ts";
import type { Round } from "./load.ts";
import {
  type Candidate,
  type Method,
  measure,
  natsCandidate,
  ratioBy,
  type Sample,
  spreadBy,
} from "./measure.ts";
import type { Ratio } from "./ratios.ts";
import { cRelay, relayCandidate } from "./relay.ts";
import { type Spread, spread } from "./stats.ts";
import type { Pair } from "./systems.ts";

/** Figures of one system in one case. */
export interface Figures {
  /** CPU time of the process, user and system, in microseconds per message. */
  readonly cpuMicros: Spread;
  /** Messages per second that arrived at the sink. */
  readonly rate: Spread;
  /** Share of one core used while the load ran. A value well below 1 means that the load was the limit. */
  readonly busy: Spread;
  /** Resident memory of the process under load, in bytes. */
  readonly residentBytes: Spread;
  /** Bytes per message on the leaf node connection: those that the system sent or, if the sink is not a leaf
   *  node, those that it received. */
  readonly leafBytes: Spread | null;
  /** Size of the system's S2 blocks after decoding: the number of bytes compressed together. */
  readonly blockBytes: Spread | null;
}

export interface CaseResult {
  readonly name: string;
  readonly spec: LoadSpec;
  readonly nats: Figures | null;
  readonly isthmus: Figures | null;
  /** CPU time of nats-server divided by that of Isthmus, round by round: 3 means that Isthmus
   *  needs a third. */
  readonly ratio: Spread | null;
  /** The target of the ratio; null if there is none. */
  readonly target: number | null;
  /** CPU time of nats-server divided by that of a relay in C, the minimum for a hop, and so the upper limit
   *  of the ratio. Only for cases with a target that a relay can carry. */
  readonly possible: Spread | null;
  /** Why the case doesn't count; null if it does. */
  readonly failure: string | null;
}

/** A load with its name and target. */
export interface Case {
  readonly name: string;
  readonly spec: LoadSpec;
  readonly target: number | null;
  /** A secondary case, which gets less time. */
  readonly isSide: boolean;
}

/** Runs the case; an error becomes part of the result. */
export async function compareSystems(
  { name, spec, target }: Case,
  systems: Pair,
  method: Method,
): Promise<CaseResult> {
  const base = { name, spec, target };
  const candidates: Candidate[] = [systems.nats, systems.isthmus].map((one) => natsCandidate(one, spec));
  const isPlain = spec.tls === undefined && (spec.compression ?? "off") === "off";
  const relay = target !== null && isPlain ? cRelay() : null;
  if (relay !== null) candidates.push(relayCandidate(relay, spec.size));
  try {
    const [nats = [], ours = [], least = []] = await measure(candidates, method);
    const over = (samples: readonly Sample[]): Spread => ratioBy(nats, samples, (one) => one.cpuMicros);
    const possible = least.length === 0 ? null : over(least);
    const [theirFigures, ourFigures] = [figures(spec, nats), figures(spec, ours)];
    return { ...base, nats: theirFigures, isthmus: ourFigures, ratio: over(ours), possible, failure: null };
  } catch (error) {
    const failure = (error as Error).message;
    return { ...base, nats: null, isthmus: null, ratio: null, possible: null, failure };
  }
}

export function ratioOf({ name, ratio, possible, nats, isthmus, target }: CaseResult): Ratio {
  return {
    name,
    ratio: ratio?.median ?? null,
    nats: nats?.cpuMicros.median ?? null,
    isthmus: isthmus?.cpuMicros.median ?? null,
    unit: "CPU-µs/message",
    better: "lower",
    target,
    ...(ratio === null ? {} : { range: [ratio.min, ratio.max] as const }),
    ...(possible === null ? {} : { possible: possible.median }),
  };
}

function figures(spec: LoadSpec, samples: readonly Sample[]): Figures {
  return {
    cpuMicros: spreadBy(samples, (one) => one.cpuMicros),
    rate: spreadBy(samples, (one) => one.rate),
    busy: spreadBy(samples, (one) => one.busy),
    residentBytes: spreadBy(samples, (one) => one.residentBytes),
    leafBytes: spreadOf(samples.map(({ round }) => leafBytesOf(spec, round))),
    blockBytes: spreadOf(
      samples.map(({ round }) => (round.blocks === 0 ? null : round.plainBytes / round.blocks)),
    ),
  };
}

function leafBytesOf(spec: LoadSpec, round: Round): number | null {
  const { from, to } = peersOf(spec.direction);
  if (to === "leaf") return round.arrivedBytes / round.arrived;
  return from === "leaf" ? round.sentBytes / round.sent : null;
}

function spreadOf(values: readonly (number | null)[]): Spread | null {
  const known = values.filter((value) => value !== null);
  return known.length === 0 ? null : spread(known);
}

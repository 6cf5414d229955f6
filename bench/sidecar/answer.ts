// The figures of the sidecar suite that the default run shows.

import { grouped } from "../../src/monitoring/api/format.ts";
import { type Ratio, ratioOf } from "../lib/ratios.ts";
import type { AnsweredQuestion } from "../lib/report.ts";
import type { Measure, MixResult } from "./figures.ts";
import { MIXES, VARIANTS } from "./mixes.ts";

const LOADS = {
  events: "Events at the maximum rate",
  "events-2k": "2,000 events per second",
  "inbox-each-20k": "20,000 messages per second, of which 2,000 are requests with an inbox each",
};

const MEASURES: Record<Measure, readonly [name: string, unit: string]> = {
  perSecond: ["messages delivered", "/s"],
  cpuMicros: ["sidecars' CPU time per message", "µs"],
  pathMicros: ["all servers' CPU time per message", "µs"],
  p50Millis: ["median delay", "ms"],
  p99Millis: ["99th percentile of the delay", "ms"],
};

type Row = readonly [baseline: "nats" | "gateways", load: keyof typeof LOADS, measure: Measure];

const ROWS: readonly Row[] = [
  ["nats", "events", "cpuMicros"],
  ["nats", "events-2k", "cpuMicros"],
  ["nats", "inbox-each-20k", "cpuMicros"],
  ["nats", "inbox-each-20k", "p50Millis"],
  ["nats", "inbox-each-20k", "p99Millis"],
  ["gateways", "events", "perSecond"],
  ["gateways", "events", "pathMicros"],
  ["gateways", "events-2k", "pathMicros"],
  ["gateways", "events-2k", "p99Millis"],
];

export function answerOf(results: readonly MixResult[], notes: readonly string[]): AnsweredQuestion {
  const shown = results.filter(({ variant }) => variant === VARIANTS.default.title);
  const losses = shown.flatMap(({ mix, systems }) =>
    systems
      .filter(({ lost }) => lost > 0)
      .map(({ system, lost }) => `With ${mix}, ${system} lost ${grouped(lost)} messages.`),
  );
  return {
    question: "What do sidecars cost?",
    setup:
      "Two clusters exchange JSON messages through a sidecar each, with TLS and a round trip of " +
      `${VARIANTS.default.roundTripMillis} ms. The first baseline has a nats-server with GOMAXPROCS=1 in each sidecar's place, and ` +
      "the second has plain gateways and no sidecars. Only Isthmus compresses the link.",
    rows: ROWS.flatMap((row) => rowOf(shown, row) ?? []),
    notes: [
      "All servers and the load share this machine's cores, which limits the maximum rate.",
      ...losses,
      ...notes,
    ],
  };
}

function rowOf(results: readonly MixResult[], [baseline, load, measure]: Row): Ratio | undefined {
  const systems = results.find(({ mix }) => mix === MIXES[load].title)?.systems ?? [];
  const [theirs, ours] = [
    systems.find(({ isNats, isPlain }) => isNats && isPlain === (baseline === "gateways")),
    systems.find(({ isNats }) => !isNats),
  ].map((system) => system?.rounds.map((round) => round[measure]));
  if (theirs === undefined || ours === undefined) return undefined;
  const [what, unit] = MEASURES[measure];
  const better = measure === "perSecond" ? "higher" : "lower";
  return {
    ...ratioOf(`${LOADS[load]}: ${what}`, unit, better, theirs, ours),
    ...(baseline === "gateways" && { baseline }),
  };
}

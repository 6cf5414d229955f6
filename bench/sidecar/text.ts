// The tables of the sidecar suite, for the terminal or as Markdown.

import { figureText } from "../lib/ratios.ts";
import type { Spread } from "../lib/stats.ts";
import { markdownTable, type Side, table } from "../lib/table.ts";
import type { Figures } from "./figures.ts";
import type { SidecarReport } from "./sidecar.ts";

const HEAD = [
  "traffic",
  "system",
  "msg/s",
  "MB/s",
  "p50 ms",
  "p99 ms",
  "CPU µs/msg",
  "ratio",
  "MiB",
  "fast",
  "WAN",
  "",
];
const SIDES = HEAD.map((_, at): Side => (at < 2 || at === HEAD.length - 1 ? "left" : "right"));

/** Below this share of a fixed rate, the row says so. */
const KEPT_SHARE_MIN = 0.95;

export function text({ method, whyProxy, results, isMarkdown }: SidecarReport): string {
  const tables = [...Map.groupBy(results, ({ variant }) => variant)].flatMap(([variant, mixes]) => {
    const rows = mixes.flatMap(({ mix, systems }) =>
      systems.map((figures, at) => [at === 0 ? mix : "", ...cellsOf(figures)]),
    );
    return [`${isMarkdown ? "### " : ""}${variant}`, (isMarkdown ? markdownTable : table)(HEAD, rows, SIDES)];
  });
  const legend = [
    `Medians [and ranges] of ${method.rounds} alternating rounds of ${method.millis / 1_000} s, both directions together.`,
    "CPU: both servers in the middle. ratio: nats-server's CPU ÷ this one's, round by round. MiB: peak of the",
    "larger one. fast: share of the fast path. WAN: its bytes ÷ those of headers and payloads. Latency: one way",
    "for events, the round trip for requests.",
    ...(whyProxy === null ? [] : [proxyNote(whyProxy)]),
  ];
  return [...tables, legend.join("\n")].join("\n\n");
}

export function proxyNote(why: string): string {
  return `The WAN is a delaying proxy, not a real round trip: ${why}.`;
}

function cellsOf(figures: Figures): string[] {
  const { latency, p99Micros, cpuMicros, ratio } = figures;
  return [
    figures.system,
    figureText(figures.perSecond),
    figureText(figures.bytesPerSecond / 1e6),
    latency === null ? "" : figureText(latency.p50 / 1e3),
    p99Micros === null ? "" : rangeText(p99Micros, 1e-3),
    cpuMicros === null ? `${rangeText(figures.coreShare, 100)} % of a core` : rangeText(cpuMicros),
    ratio === null ? "" : `${figures.ratioOf === "CPU" ? "" : `${figures.ratioOf} `}${rangeText(ratio)}`,
    figureText(figures.peakBytes / 2 ** 20),
    percentText(figures.fastShare),
    percentText(figures.wanShare),
    notesOf(figures).join(", "),
  ];
}

/** Everything that a reader of the row must know. */
export function notesOf({ lost, duplicated, changed, keptShare, limit }: Figures): string[] {
  const faults = Object.entries({ LOST: lost, DUPLICATED: duplicated, CHANGED: changed });
  return [
    ...faults.filter(([, count]) => count > 0).map(([what, count]) => `${what} ${figureText(count)}`),
    ...(keptShare < KEPT_SHARE_MIN ? [`only ${percentText(keptShare)} of the rate`] : []),
    ...(limit === null ? [] : [`${limit} full`]),
  ];
}

function rangeText({ median, min, max }: Spread, factor = 1): string {
  const [middle, from, to] = [median, min, max].map((value) => {
    const scaled = value * factor;
    return scaled < 1 ? scaled.toFixed(2) : figureText(scaled);
  });
  return `${middle} [${from}–${to}]`;
}

function percentText(share: number | null): string {
  return share === null ? "" : `${Math.round(100 * share)} %`;
}

// The tables and plots of the sidecar suite.

import { figureText, spreadText } from "../lib/ratios.ts";
import type { Section, Series, SummaryRow } from "../lib/report.ts";
import { both } from "../lib/systems.ts";
import { grouped, type Side, tableFor } from "../lib/table.ts";
import type { Figures, MixResult } from "./figures.ts";
import type { Method } from "./rounds.ts";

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

export function textOf(results: readonly MixResult[], method: Method, isMarkdown: boolean): string {
  const tables = [...Map.groupBy(results, ({ variant }) => variant)].flatMap(([variant, mixes]) => {
    const rows = mixes.flatMap(({ mix, systems }) =>
      systems.map((figures, at) => [at === 0 ? mix : "", ...cellsOf(figures)]),
    );
    return [`${isMarkdown ? "### " : ""}${variant}`, tableFor(isMarkdown)(HEAD, rows, SIDES)];
  });
  const legend = [
    `Medians [and ranges] of ${method.rounds} alternating rounds of ${method.millis / 1_000} s, both directions together.`,
    "CPU: both servers in the middle. ratio: nats-server's CPU ÷ this one's, round by round. MiB: peak of the",
    "larger one. fast: share of the fast path. WAN: its bytes ÷ those of headers and payloads. Latency: one way",
    "for events, the round trip for requests.",
  ];
  return [...tables, legend.join("\n")].join("\n\n");
}

/** A section for each variant; the last one has the `note`. */
export function summaryOf(results: readonly MixResult[], note: string | undefined): Section[] {
  const variants = [...Map.groupBy(results, ({ variant }) => variant)];
  return variants.map(([variant, mixes], at) => ({
    title: `Sidecar path, both servers: ${variant}`,
    rows: mixes.map(summaryRowOf),
    ...(note !== undefined && at === variants.length - 1 ? { note } : {}),
  }));
}

function summaryRowOf({ mix, hasTls, systems }: MixResult): SummaryRow {
  const figures = both((system) => systems.find(({ isNats }) => isNats === (system === "nats")));
  const faults = systems.flatMap((one) => faultsOf(one).map((fault) => `${one.system}: ${fault}`));
  const isUnpaced = mix.endsWith("max. rate");
  return {
    name: mix,
    hasTls,
    perSecond: both((system) => figures[system]?.perSecond ?? null),
    p99Micros: both((system) => figures[system]?.latency?.p99 ?? null),
    cpuMicros: both((system) => figures[system]?.cpuMicros?.median ?? null),
    ratio: figures.isthmus?.ratio?.median ?? null,
    isLimited: both((system) => {
      const { limit = null, keptShare = 1 } = figures[system] ?? {};
      return limit !== null && (isUnpaced || keptShare < KEPT_SHARE_MIN);
    }),
    ...(faults.length === 0 ? {} : { note: `${mix}: ${faults.join(", ")}` }),
  };
}

/** The distribution of the latency at a fixed rate. At maximum throughput it only shows the size of the
 *  window. */
export function seriesOf({ variant, mix, systems }: MixResult): Series[] {
  if (!mix.endsWith("/s")) return [];
  return systems.map(({ system, latency }) => ({
    name: `${mix}; ${variant}: ${system}`,
    unit: "ms",
    xUnit: "percentile",
    points: (latency?.curve ?? []).map(([percentile, micros]) => [percentile, micros / 1e3] as const),
  }));
}

function cellsOf(figures: Figures): string[] {
  const { latency, p99Micros, cpuMicros, ratio } = figures;
  return [
    figures.system,
    figureText(figures.perSecond),
    figureText(figures.bytesPerSecond / 1e6),
    latency === null ? "" : figureText(latency.p50 / 1e3),
    p99Micros === null ? "" : spreadText(p99Micros, 1e-3),
    cpuMicros === null ? `${spreadText(figures.coreShare, 100)} % of a core` : spreadText(cpuMicros),
    ratio === null ? "" : `${figures.ratioOf === "CPU" ? "" : `${figures.ratioOf} `}${spreadText(ratio)}`,
    figureText(figures.peakBytes / 2 ** 20),
    percentText(figures.fastShare),
    percentText(figures.wanShare),
    notesOf(figures).join(", "),
  ];
}

function faultsOf({ lost, duplicated, changed }: Figures): string[] {
  const faults = Object.entries({ LOST: lost, DUPLICATED: duplicated, CHANGED: changed });
  return faults.filter(([, count]) => count > 0).map(([what, count]) => `${what} ${grouped(count)}`);
}

/** Everything that a reader of the row must know. */
function notesOf(figures: Figures): string[] {
  const { keptShare, limit } = figures;
  return [
    ...faultsOf(figures),
    ...(keptShare < KEPT_SHARE_MIN ? [`only ${percentText(keptShare)} of the rate`] : []),
    ...(limit === null ? [] : [`${limit} full`]),
  ];
}

function percentText(share: number | null): string {
  return share === null ? "" : `${Math.round(100 * share)} %`;
}

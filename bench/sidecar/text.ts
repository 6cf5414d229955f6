// The tables and plots of the sidecar suite.

import { figureText } from "../../src/cli/load/chart.ts";
import { grouped } from "../../src/monitoring/api/format.ts";
import { quotientText, roundedText, spreadText } from "../lib/ratios.ts";
import type { Series } from "../lib/report.ts";
import { type Side, tableFor } from "../lib/table.ts";
import { COMPARED, type Figures, type MixResult } from "./figures.ts";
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
  "path µs/msg",
  "path ratio",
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
    return [
      `${isMarkdown ? "### " : ""}${variant}`,
      tableFor(isMarkdown)(HEAD, rows, SIDES),
      ...changesOf(mixes, isMarkdown),
    ];
  });
  const legend = [
    `Medians [and ranges] of ${method.rounds} alternating rounds of ${method.millis / 1_000} s, both directions together.`,
    "CPU: both sidecars. ratio: the CPU time of nats-servers as sidecars ÷ this one's.",
    "path: the CPU time of all servers, including the clusters. path ratio: that of plain gateways ÷ this one's.",
    "MiB: peak of the larger sidecar or gateway. fast: share of the fast path. WAN: its bytes ÷ those of headers",
    "and payloads. Latency: one way for events, the round trip for requests.",
  ];
  return [...tables, legend.join("\n")].join("\n\n");
}

/** The table that compares further builds of Isthmus with the first one, if there are any. */
function changesOf(mixes: readonly MixResult[], isMarkdown: boolean): string[] {
  const rows = mixes.flatMap(({ mix, systems }) =>
    systems.flatMap(({ system, change }) =>
      change
        ? [[mix, system, ...Object.values(change).map((ratio) => (ratio ? spreadText(ratio) : ""))]]
        : [],
    ),
  );
  if (rows.length === 0) return [];
  const first = mixes[0]!.systems.find(({ isNats }) => !isNats)!.system;
  return [
    `Divided by the figures of ${first}, round by round. Here, below 1 is better.`,
    tableFor(isMarkdown)(["traffic", "system", ...Object.keys(COMPARED)], rows),
  ];
}

/** The distribution of the latency at a fixed rate. At maximum throughput it only shows the size of the
 *  window. */
export function seriesOf({ variant, mix, systems }: MixResult): Series[] {
  if (!mix.endsWith("/s")) return [];
  return systems.map(({ system, isNats, isPlain, latency }) => ({
    name: `Delay of ${mix} (${variant}): ${system}`,
    system: isPlain ? "gateways" : isNats ? "nats" : "isthmus",
    unit: "ms",
    xUnit: "percentile",
    points: (latency?.curve ?? []).map(([percentile, micros]) => [percentile, micros / 1e3] as const),
  }));
}

function cellsOf(figures: Figures): string[] {
  const { latency, p99Micros, cpuMicros, pathMicros } = figures;
  const unit = figures.ratioOf === "CPU" ? "" : `${figures.ratioOf} `;
  const [ratio, pathRatio] = [figures.ratio, figures.pathRatio].map((one) => one && unit + quotientText(one));
  const cpu =
    cpuMicros === null ? `${spreadText(figures.coreShare, 100)} % of a core` : spreadText(cpuMicros);
  return [
    figures.system,
    figureText(figures.perSecond),
    roundedText(figures.bytesPerSecond / 1e6),
    latency === null ? "" : figureText(latency.p50 / 1e3),
    p99Micros === null ? "" : spreadText(p99Micros, 1e-3),
    figures.isPlain && pathMicros !== null ? "" : cpu,
    ratio ?? "",
    pathMicros === null ? "" : roundedText(pathMicros.median),
    pathRatio ?? "",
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

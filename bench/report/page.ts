// The report as one HTML file that includes uPlot and the figures, so that it needs no network.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { type Chart, COLORS } from "../../src/cli/load/chart.ts";
import type { WholeReport } from "../lib/report.ts";
import { chartsOf } from "./charts.ts";
import { escaped, scriptJson } from "./escape.ts";
import { baselineOf, cellsOf, footer, HEAD, heading, LEGEND, notesOf } from "./summary.ts";

const UPLOT = join(import.meta.dir, "../../node_modules/uplot/dist");

export function pageOf(report: WholeReport): string {
  const charts = chartsOf(report);
  return `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<title>Isthmus benchmarks</title>
<style>${readFileSync(join(UPLOT, "uPlot.min.css"), "utf8")}
${STYLE}</style>
</head>
<body>
<h1>Isthmus compared with nats-server</h1>
${paragraphs(heading(report))}
${summaryHtml(report)}
${paragraphs(footer(report))}
<div id="plots"></div>
${report.suites.map(({ suite, text }) => `<h2>${escaped(suite)}</h2><pre>${escaped(text)}</pre>`).join("\n")}
<script>${readFileSync(join(UPLOT, "uPlot.iife.min.js"), "utf8")}</script>
<script type="application/json" id="charts">${scriptJson(charts.map(alignedOf))}</script>
<script>${SCRIPT}</script>
</body>
</html>
`;
}

/** A chart in uPlot's format: one list of x for all lines, with null where a line has no point. */
export function alignedOf({ title, unit, xUnit, ticks, isLog, lines }: Chart): object {
  const xs = [...new Set(lines.flatMap(({ points }) => points.map(([x]) => x)))].sort((a, b) => a - b);
  const ys = lines.map(({ points }) => {
    const byX = new Map(points);
    return xs.map((x) => byX.get(x) ?? null);
  });
  const series = lines.map(({ name }, index) => ({ label: name, stroke: COLORS[index % COLORS.length] }));
  return { title, unit, xUnit, ticks, isLog, series, data: [xs, ...ys] };
}

const STYLE = `
body { font: 14px/1.5 system-ui, sans-serif; max-width: 72rem; margin: 2rem auto; padding: 0 1rem; }
table { border-collapse: collapse; margin: 0 0 1.5rem; }
th, td { padding: 0.15rem 0.8rem; border-bottom: 1px solid #ddd; text-align: right; }
th:first-child, td:first-child { text-align: left; }
pre { font-size: 12px; overflow-x: auto; }
#plots { display: flex; flex-wrap: wrap; gap: 1.5rem; }
`;

/** Runs in the page. Named ticks are shown at their positions; a linear axis has automatic labels. */
const SCRIPT = `
const places = document.getElementById("plots");
for (const chart of JSON.parse(document.getElementById("charts").textContent)) {
  const named = new Map(chart.ticks);
  const x = { label: chart.xUnit };
  if (named.size > 0) {
    x.splits = () => [...named.keys()];
    x.values = (_, splits) => splits.map((split) => named.get(split) ?? "");
  }
  new uPlot({
    title: chart.title,
    width: 540,
    height: 320,
    scales: { x: { time: false }, y: { distr: chart.isLog ? 3 : 1 } },
    axes: [x, { label: chart.unit, size: 70 }],
    series: [{ label: chart.xUnit }, ...chart.series.map((one) => ({ ...one, width: 2, spanGaps: true }))],
  }, chart.data, places);
}
`;

function summaryHtml({ suites }: WholeReport): string {
  const sections = suites.flatMap(({ summary }) => summary ?? []);
  if (sections.length === 0) return "";
  const row = (tag: string, cells: readonly string[]): string =>
    `<tr>${cells.map((cell) => `<${tag}>${escaped(cell)}</${tag}>`).join("")}</tr>`;
  const rows = sections.flatMap((section) => [
    row("th", [[section.title, ...baselineOf(section)].join(". "), ...HEAD.map((words) => words.join(" "))]),
    ...section.rows.map((one) => row("td", cellsOf(one))),
  ]);
  return `<table>${rows.join("\n")}</table>${paragraphs([...sections.flatMap(notesOf), LEGEND.join(" ")])}`;
}

function paragraphs(lines: readonly string[]): string {
  return lines.map((line) => `<p>${escaped(line)}</p>`).join("\n");
}

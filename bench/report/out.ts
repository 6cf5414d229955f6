// Writes the results of a run to bench/out: the report as JSON and as a page, and its plots as SVG files.

import { mkdirSync, writeFileSync } from "node:fs";
import { join, relative } from "node:path";
import { lineChart } from "../../src/cli/load/chart.ts";
import type { WholeReport } from "../lib/report.ts";
import { answersOf } from "./answers.ts";
import { chartsOf } from "./charts.ts";
import { pageOf } from "./page.ts";
import { ratioChart } from "./ratio-chart.ts";

const OUT = join(import.meta.dir, "../out");

/** Writes all files, and returns the path of the page. `suites` is empty for the default run. */
export function writeFiles(report: WholeReport, suites: readonly string[]): string {
  const name = suites.join("-") || "report";
  mkdirSync(OUT, { recursive: true });
  if (suites.length === 0) writeFileSync(join(OUT, "ratios.svg"), ratioChart(answersOf(report)));
  for (const chart of report.suites.flatMap(chartsOf))
    writeFileSync(join(OUT, `${slugOf(chart.title)}.svg`), lineChart(chart));
  writeFileSync(join(OUT, `${name}.json`), `${JSON.stringify(report, null, 2)}\n`);
  writeFileSync(join(OUT, `${name}.html`), pageOf(report));
  return relative(process.cwd(), join(OUT, `${name}.html`));
}

function slugOf(title: string): string {
  return title
    .toLowerCase()
    .replaceAll(/[^a-z0-9]+/g, "-")
    .replaceAll(/^-|-$/g, "");
}

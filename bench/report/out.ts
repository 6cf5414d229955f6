// Writes the results of a run to bench/out: the report as JSON and as a page, and its plots as SVG files.

import { mkdirSync, writeFileSync } from "node:fs";
import { join, relative } from "node:path";
import { lineChart } from "../../src/cli/load/chart.ts";
import type { WholeReport } from "../lib/report.ts";
import { chartsOf } from "./charts.ts";
import { pageOf } from "./page.ts";

const OUT = join(import.meta.dir, "../out");

/** Writes all files; `name` is the name of the report and its page. Returns the path of the page. */
export function writeFiles(report: WholeReport, name: string): string {
  mkdirSync(OUT, { recursive: true });
  for (const chart of chartsOf(report))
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

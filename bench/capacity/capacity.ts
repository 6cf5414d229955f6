// Measures large deployments of Isthmus and of nats-server: what one server needs to start, to be scraped, to
// lose a region and to fail over.

import { figureText } from "../../src/cli/load/chart.ts";
import { grouped } from "../../src/monitoring/api/format.ts";
import { progress } from "../lib/progress.ts";
import { checkOnly, type Report, type SuiteOptions } from "../lib/report.ts";
import { type Side, tableFor } from "../lib/table.ts";
import { sizes } from "./sizes.ts";
import { type Cost, type Costs, STEPS, withGateways, withSidecars } from "./steps.ts";

const QUICK_DIVISOR = 10;

interface SizeResult {
  readonly name: string;
  readonly isthmus: Costs;
  readonly nats: Costs;
}

export async function run({ only, quick, markdown }: SuiteOptions): Promise<Report> {
  const results: SizeResult[] = [];
  const failures: string[] = [];
  const names: string[] = [];
  for (const size of sizes(quick ? QUICK_DIVISOR : 1)) {
    const result = { name: size.name, isthmus: {}, nats: {} };
    const cases = {
      Isthmus: () => withGateways(size, "isthmus", result.isthmus),
      "nats-server": () => withGateways(size, "2.15", result.nats),
      sidecars: () => withSidecars(size, result.isthmus),
    };
    for (const [servers, measure] of Object.entries(cases)) {
      const name = `${size.name}, ${servers}`;
      names.push(name);
      if (!name.includes(only)) continue;
      progress(`capacity: ${name}`);
      if (!results.includes(result)) results.push(result);
      await measure().catch((error: Error) => failures.push(`${name}: ${error.message}`));
    }
  }
  checkOnly(names, only);
  const [head, ...rows] = cells(results);
  const sides = head!.map((_, at): Side => (at < 2 ? "left" : "right"));
  const note = "The figures in brackets are those of nats-server. Method: docs/develop/benchmarks-sidecar.md";
  return { text: `${tableFor(markdown)(head!, rows, sides)}\n\n${note}`, figures: results, failures };
}

const COLUMNS: Readonly<Record<string, (cost: Cost) => string>> = {
  "time, s": ({ seconds }) => seconds.toFixed(2),
  "CPU, s": ({ cpuSeconds }) => cpuSeconds.toFixed(2),
  "wait, ms": ({ waitMillis }) => figureText(waitMillis),
  "memory, MiB": ({ peakBytes }) => grouped(peakBytes / 2 ** 20),
  "lost connections": ({ lost }) => grouped(lost),
};

/** The head and the rows. A cell has the figure of Isthmus, and that of nats-server in brackets. */
function cells(results: readonly SizeResult[]): string[][] {
  const rows = results.flatMap(({ name, isthmus, nats }) =>
    STEPS.filter((step) => isthmus[step] ?? nats[step]).map((step, at) => {
      const [ours, theirs] = [isthmus[step], nats[step]];
      const figures = Object.values(COLUMNS).map(
        (figure) => `${ours ? figure(ours) : "–"}${theirs ? ` (${figure(theirs)})` : ""}`,
      );
      return [at === 0 ? name : "", step, ...figures];
    }),
  );
  return [["size", "step", ...Object.keys(COLUMNS)], ...rows];
}

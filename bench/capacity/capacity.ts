// Measures large deployments of Isthmus and of nats-server: what one server needs to start, to be scraped, to
// lose a region and to fail over.

import { machineNotes, machineText } from "../lib/machine.ts";
import { figureText } from "../lib/ratios.ts";
import { checkOnly, isWanted, type Report, type SuiteOptions } from "../lib/report.ts";
import { grouped, table } from "../lib/table.ts";
import { sizes } from "./sizes.ts";
import { type Cost, type Costs, STEPS, withGateways, withSidecars } from "./steps.ts";

const QUICK_DIVISOR = 10;

interface SizeResult {
  readonly name: string;
  readonly isthmus: Costs;
  readonly nats: Costs;
}

export interface CapacityReport extends Report {
  readonly results: readonly SizeResult[];
}

export async function run({ only, quick }: SuiteOptions): Promise<CapacityReport> {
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
      if (!isWanted(name, only)) continue;
      process.stderr.write(`${name}\n`);
      if (!results.includes(result)) results.push(result);
      await measure().catch((error: Error) => failures.push(`${name}: ${error.message}`));
    }
  }
  checkOnly(names, only);
  return { suite: "capacity", machine: machineNotes(null), ratios: [], failures, results };
}

const COLUMNS: Readonly<Record<string, (cost: Cost) => string>> = {
  "time, s": ({ seconds }) => seconds.toFixed(2),
  "CPU, s": ({ cpuSeconds }) => cpuSeconds.toFixed(2),
  "wait, ms": ({ waitMillis }) => figureText(waitMillis),
  "memory, MiB": ({ peakBytes }) => grouped(peakBytes / 2 ** 20),
  "lost connections": ({ lost }) => grouped(lost),
};

/** The head and the rows. A cell has the figure of Isthmus, and that of nats-server in brackets. */
export function cells({ results }: CapacityReport): string[][] {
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

export function text(report: CapacityReport): string {
  const [head, ...rows] = cells(report);
  return [
    "",
    machineText(report.machine),
    "method   docs/operate/capacity.md. The figures in brackets are those of nats-server",
    "",
    table(head!, rows, ["left", "left", "right", "right", "right", "right", "right"]),
  ].join("\n");
}

// Runs a suite of cases with Isthmus and an unmodified nats-server in turn, and creates its report.
// Each suite defines its cases and tables.

import { type Case, type CaseResult, compareSystems, type Figures, ratioOf } from "./comparison.ts";
import { machineNotes, machineText, pinning } from "./machine.ts";
import { isWanted, type Report, type SuiteOptions, selected } from "./report.ts";
import type { Spread } from "./stats.ts";
import { pair, titleOf } from "./systems.ts";
import { grouped, type Side, table } from "./table.ts";

export interface SuiteReport extends Report {
  readonly systems: { readonly nats: string; readonly isthmus: string };
  readonly method: { readonly main: Times; readonly side: Times; readonly natsMode: string };
  readonly cases: readonly CaseResult[];
}

export interface Times {
  readonly rounds: number;
  readonly roundMillis: number;
  readonly warmUpMillis: number;
  readonly leadMillis: number;
}

export interface Suite {
  readonly name: string;
  readonly cases: readonly Case[];
  readonly main: Times;
  readonly side: Times;
}

/** Runs the suite, with progress on stderr. Fails if a system is missing; failed cases become part of the
 *  report. */
export async function runSuite(suite: Suite, options: SuiteOptions): Promise<SuiteReport> {
  return await runCases({ ...suite, cases: selected(suite.cases, options.only) }, options);
}

/** The same for a suite that has other parts too, so that none of these cases has to be selected. */
export async function runCases(suite: Suite, { self, only }: SuiteOptions): Promise<SuiteReport> {
  const systems = pair(self);
  const pinned = pinning();
  const wanted = suite.cases.filter(({ name }) => isWanted(name, only));
  const cases: CaseResult[] = [];
  for (const [at, one] of wanted.entries()) {
    process.stderr.write(`[${at + 1}/${wanted.length}] ${one.name} … `);
    const result = await compareSystems(one, systems, { ...(one.isSide ? suite.side : suite.main), pinned });
    cases.push(result);
    process.stderr.write(`${outcome(result)}\n`);
  }
  return {
    suite: suite.name,
    machine: machineNotes(pinned),
    systems: { nats: titleOf(systems.nats), isthmus: titleOf(systems.isthmus) },
    method: { main: suite.main, side: suite.side, natsMode: "GOMAXPROCS=1" },
    cases,
    ratios: cases.map(ratioOf),
    failures: cases.flatMap(({ name, failure }) => (failure === null ? [] : [`${name}: ${failure}`])),
  };
}

/** The report for the terminal: `tables`, with the notes needed to read them. */
export function suiteText(
  { machine, systems, method, failures }: SuiteReport,
  tables: readonly string[],
): string {
  const { main, side } = method;
  return [
    "",
    machineText(machine),
    `nats     ${systems.nats} with ${method.natsMode}, its best mode on one core`,
    `isthmus  ${systems.isthmus}`,
    `method   medians of ${main.rounds} alternating rounds of ${main.roundMillis} ms; for secondary cases`,
    `         ${side.rounds} of ${side.roundMillis} ms. CPU is user and system time of the process per message that`,
    "         arrived. ratio: nats-server ÷ Isthmus, so above 1 Isthmus needs less. possible: the ratio of a relay",
    "         in C that does not parse the messages",
    ...tables.flatMap((each) => ["", each]),
    "",
    "* the load was the limit: the system did not use its whole core",
    ...(failures ?? []).map((failure) => `FAILED ${failure}`),
  ].join("\n");
}

const HEAD = [
  "case",
  "nats-server µs/msg",
  "Isthmus µs/msg",
  "ratio [min–max]",
  "target",
  "possible",
  "nats-server msg/s ",
  "Isthmus msg/s ",
];

/** One row per case; `more` adds columns to the common ones. */
export function casesTable(
  cases: readonly CaseResult[],
  more: readonly string[] = [],
  moreOf: (nats: Figures, isthmus: Figures) => readonly string[] = () => [],
): string {
  const head = [...HEAD, ...more];
  const sides: Side[] = head.map((_, column) => (column === 0 ? "left" : "right"));
  const rows = cases.map(({ name, nats, isthmus: ours, ratio, possible, target }) => {
    if (nats === null || ours === null || ratio === null) return [name, "FAILED"];
    const wanted = target === null ? "" : `≥ ${target}`;
    const most = possible === null ? "" : possible.median.toFixed(2);
    const costs = [cpuText(nats), cpuText(ours), ratioText(ratio), wanted, most];
    return [name, ...costs, rateText(nats), rateText(ours), ...moreOf(nats, ours)];
  });
  return table(head, rows, sides);
}

/** Below this share of its core, the system was not the limit. */
const BUSY_MIN = 0.9;

function outcome(result: CaseResult): string {
  return result.ratio === null ? `FAILED: ${result.failure}` : `${ratioText(result.ratio)}×`;
}

function cpuText(figures: Figures): string {
  return figures.cpuMicros.median.toFixed(3);
}

function ratioText(ratio: Spread): string {
  return `${ratio.median.toFixed(2)} [${ratio.min.toFixed(2)}–${ratio.max.toFixed(2)}]`;
}

/** Messages per second, marked with * if the system was not the limit. */
function rateText(figures: Figures): string {
  return grouped(figures.rate.median) + (figures.busy.median < BUSY_MIN ? "*" : " ");
}

// The first screen of a run: a summary in at most 110 columns. The HTML page opens with the same.

import { figureText } from "../../src/cli/load/chart.ts";
import { machineText } from "../lib/machine.ts";
import { rangeText } from "../lib/ratios.ts";
import { failuresOf, type Section, type SummaryRow, type WholeReport } from "../lib/report.ts";

const UNITS = ["per second", "p99 ms", "CPU µs"];

/** The two lines above each column of figures. */
export const HEAD = [
  ["", "TLS"],
  ...UNITS.flatMap((unit) => [
    [unit, "Isthmus"],
    [unit, "nats"],
  ]),
  ["", "ratio"],
  ["", "range"],
] as const;

export const LEGEND = [
  "nats: the baseline. CPU: for one message, line or transition. ratio: of CPU, else of p99, else of the rate;",
  "above 1 Isthmus is better. range: the lowest and highest ratio of the rounds, if there were several.",
  "* The generator or the machine limited this rate, not the server.",
];

const NAME_COLUMNS = 42;
const FIGURE_COLUMNS = 8;
/** The width of each column of HEAD. */
const COLUMNS = [4, ...Array<number>(6).fill(FIGURE_COLUMNS), 6, 10];
const LINE_COLUMNS = 110;
/** More work of other programs than this changes the figures. */
const BUSY_CORES_MAX = 0.25;

export function summaryText(report: WholeReport): string {
  const line = ([name, ...figures]: readonly string[]): string =>
    (name!.padEnd(NAME_COLUMNS) + figures.map((one, at) => one.padStart(COLUMNS[at]!)).join("")).trimEnd();
  const units = UNITS.map((unit) => unit.padStart(2 * FIGURE_COLUMNS)).join("");
  const sections = report.suites.flatMap(({ summary }) => summary ?? []);
  return [
    ...heading(report),
    "",
    " ".repeat(NAME_COLUMNS + COLUMNS[0]!) + units,
    line(["", ...HEAD.map(([, system]) => system!)]),
    ...sections.flatMap((section) => [
      section.title,
      ...baselineOf(section).map((text) => `  ${text}`),
      ...section.rows.map((row) => line(cellsOf({ ...row, name: `  ${row.name}` }))),
      ...notesOf(section).map((note) => `  ${note}`),
      "",
    ]),
    ...LEGEND,
    ...footer(report),
  ].join("\n");
}

export function heading({ systems, machine, seconds }: WholeReport): string[] {
  const day = machine.date.slice(0, 10);
  const beside = systems.nats === null ? "alone" : `beside ${systems.nats}`;
  return [`${systems.isthmus} ${beside}, ${day}, ${seconds} s`, machineText(machine)];
}

/** What makes the figures doubtful or incomplete. */
export function footer(report: WholeReport): string[] {
  const { busyCores, machine } = report;
  const busy = `WARNING: other programs used ${busyCores.toFixed(1)} of ${machine.cores} cores, so these figures are not reliable.`;
  return [
    ...(busyCores > BUSY_CORES_MAX ? [busy] : []),
    ...[...unsettledLines(report), ...leftOutLines(report)].flatMap((line) =>
      Bun.wrapAnsi(line, LINE_COLUMNS).split("\n"),
    ),
    ...failuresOf(report).map((text) => `FAILED ${text}`),
  ];
}

function unsettledLines({ suites }: WholeReport): string[] {
  const cases = suites.flatMap(({ unsettled = [] }) => unsettled.map((text) => `- ${text}`));
  if (cases.length === 0) return [];
  return [
    "WARNING: the JIT compiler was not quiet after these warm-ups (see --warm-up). It still used:",
    ...cases,
  ];
}

function leftOutLines({ suites }: WholeReport): string[] {
  const all = suites.flatMap(({ leftOut = [] }) => leftOut);
  return [...Map.groupBy(all, ({ why }) => why)].flatMap(([why, parts]) => [
    `LEFT OUT, because ${why}`,
    ...parts.map(({ what }) => `- ${what}`),
  ]);
}

export function baselineOf({ baseline }: Section): string[] {
  return baseline === null ? [] : [`Baseline: ${baseline}.`];
}

export function notesOf({ rows, note }: Section): string[] {
  return [...rows.flatMap((row) => row.note ?? []), ...(note === undefined ? [] : [note])];
}

export function cellsOf(row: SummaryRow): string[] {
  const { name, hasTls, perSecond, p99Micros, cpuMicros, ratio, isLimited } = row;
  const systems = ["isthmus", "nats"] as const;
  const scaled = (value: number | null | undefined, factor: number): string =>
    typeof value === "number" ? figureText(value * factor) : "";
  return [
    name,
    hasTls ? "yes" : "no",
    ...systems.map((system) => (isLimited?.[system] ? "*" : "") + rateText(perSecond[system])),
    ...systems.map((system) => scaled(p99Micros?.[system], 1e-3)),
    ...systems.map((system) => scaled(cpuMicros?.[system], 1)),
    figureText(ratio),
    rangeText(row.ratios),
  ];
}

function rateText(rate: number | null): string {
  if (rate === null || rate < 1e3) return figureText(rate);
  return rate < 1e6 ? `${figureText(rate / 1e3)}k` : `${figureText(rate / 1e6)}M`;
}

// The first screen of a run: at most 40 lines of 100 columns. The HTML page opens with the same.

import { machineText } from "../lib/machine.ts";
import { figureText } from "../lib/ratios.ts";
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
] as const;

export const LEGEND = [
  "CPU: for one message, line or transition. ratio: of CPU, else of p99, else of the rate; above 1",
  "Isthmus is better. * The generator or the machine limited this rate, not the server.",
];

const NAME_COLUMNS = 42;
const FIGURE_COLUMNS = 8;
/** The width of each column of HEAD. */
const COLUMNS = [4, ...Array<number>(6).fill(FIGURE_COLUMNS), 6];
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
  return [`${systems.isthmus} beside ${systems.nats}, ${day}, ${seconds} s`, machineText(machine)];
}

/** What makes the figures doubtful. */
export function footer(report: WholeReport): string[] {
  const { busyCores, machine } = report;
  const busy = `WARNING: other programs used ${busyCores.toFixed(1)} of ${machine.cores} cores, so these figures are not reliable.`;
  return [
    ...(busyCores > BUSY_CORES_MAX ? [busy] : []),
    ...failuresOf(report).map((text) => `FAILED ${text}`),
  ];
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
  ];
}

function rateText(rate: number | null): string {
  if (rate === null || rate < 1e3) return figureText(rate);
  return rate < 1e6 ? `${figureText(rate / 1e3)}k` : `${figureText(rate / 1e6)}M`;
}

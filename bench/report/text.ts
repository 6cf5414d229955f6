// The text of a run: the answers of the default run in at most 110 columns, or all figures of the suites.

import { machineText } from "../lib/machine.ts";
import { failuresOf, type WholeReport } from "../lib/report.ts";
import { type Side, tableFor } from "../lib/table.ts";
import { answersOf, tablesOf } from "./answers.ts";

const LINE_COLUMNS = 110;
const VERDICT_COLUMNS = 28;
const GAP_COLUMNS = 2;
const SIDES: readonly Side[] = ["left", "right", "right", "left"];
/** More work of other programs than this changes the figures. */
const BUSY_CORES_MAX = 0.25;

export const RANGE_NOTE =
  "A verdict divides the larger figure by the smaller one. Its brackets give the range of the rounds' ratios.";

export function answersText(report: WholeReport, isMarkdown: boolean): string {
  const answers = answersOf(report).flatMap((answer) => [
    isMarkdown ? `### ${answer.question}` : `\n${answer.question}\n${"═".repeat(answer.question.length)}`,
    wrapped(answer.setup),
    ...tablesOf(answer).map(([head, ...rows]) =>
      tableFor(isMarkdown)(head!, isMarkdown ? rows : wrappedRows(head!, rows), SIDES),
    ),
    wrapped((answer.notes ?? []).join(" ")),
  ]);
  return framed(report, answers.length === 0 ? [] : [...answers, RANGE_NOTE]);
}

export function fullText(report: WholeReport): string {
  return framed(
    report,
    report.suites.map(({ text }) => text),
  );
}

export function heading({ systems, machine, seconds, isInterrupted }: WholeReport): string[] {
  const beside = systems.nats === null ? "alone" : `beside ${systems.nats}`;
  return [
    `${systems.isthmus} ${beside}, ${machine.date.slice(0, 10)}, ${seconds} s`,
    machineText(machine),
    ...(isInterrupted ? ["INTERRUPTED: this report has only the cases that had finished."] : []),
  ];
}

/** What makes the figures doubtful or incomplete. */
export function footer(report: WholeReport): string[] {
  const { busyCores, machine, suites } = report;
  const busy = `WARNING: other programs used ${busyCores.toFixed(1)} of ${machine.cores} cores, so these figures are not reliable.`;
  const leftOut = suites.flatMap(({ leftOut = [] }) => leftOut);
  return [
    ...warmUpLines(report),
    ...(busyCores > BUSY_CORES_MAX ? [busy] : []),
    ...[...Map.groupBy(leftOut, ({ why }) => why)].flatMap(([why, parts]) => [
      `LEFT OUT, because ${why}`,
      ...parts.map(({ what }) => `- ${what}`),
    ]),
    ...failuresOf(report).map((text) => `FAILED ${text}`),
  ];
}

function warmUpLines({ isQuick, suites }: WholeReport): string[] {
  if (isQuick)
    return [
      "The warm-ups were short, so Isthmus's JIT compiler was still at work, which counts against Isthmus.",
    ];
  const cases = suites.flatMap(({ unsettled = [] }) => unsettled.map((text) => `- ${text}`));
  if (cases.length === 0) return [];
  return [
    "WARNING: the JIT compiler was not quiet after these warm-ups (see --warm-up). It still used:",
    ...cases,
  ];
}

function framed(report: WholeReport, parts: readonly string[]): string {
  const all = [wrapped(heading(report).join("\n")), ...parts, wrapped(footer(report).join("\n"))];
  return all.filter((part) => part !== "").join("\n\n");
}

/** Continues long names and the brackets of other cells on further rows, so that the table fits the line. */
function wrappedRows(head: readonly string[], rows: readonly string[][]): string[][] {
  const broken = (cell: string): string => cell.replace(" (", "\n(");
  const widthOf = (column: number) =>
    Math.max(
      ...[head, ...rows].flatMap((cells) => broken(cells[column]!).split("\n")).map(({ length }) => length),
    );
  const nameColumns = LINE_COLUMNS - widthOf(1) - widthOf(2) - VERDICT_COLUMNS - 3 * GAP_COLUMNS;
  return rows.flatMap(([name, baseline, isthmus, verdict]) => {
    const columns = [
      wrapped(name!, nameColumns - GAP_COLUMNS).replaceAll("\n", "\n  "),
      broken(baseline!),
      broken(isthmus!),
      verdict!.length > VERDICT_COLUMNS ? broken(verdict!) : verdict!,
    ].map((cell) => cell.split("\n"));
    const length = Math.max(...columns.map((lines) => lines.length));
    return Array.from({ length }, (_, at) => columns.map((lines) => lines[at] ?? ""));
  });
}

function wrapped(text: string, columns = LINE_COLUMNS): string {
  return Bun.wrapAnsi(text, columns);
}

// Fits the output of `status` and `traffic` to a terminal's screen.

import { printable } from "../lib/printable.ts";
import { table } from "./output.ts";

/** A terminal's size in characters. */
export interface Screen {
  readonly columns: number;
  readonly rows: number;
}

/** A cell is never truncated below this width, even if the table is then too wide. */
const CELL_COLUMNS_MIN = 10;

/** Stands for a pipe or a file, in which nothing is left out, truncated or wrapped. */
const UNLIMITED = Number.POSITIVE_INFINITY;

/** Returns the terminal's size, minus one row for the prompt. A smaller terminal counts as 80 by 24. */
export function screenOf({ isTTY, columns = 0, rows = 0 }: Partial<Screen & { isTTY: boolean }>): Screen {
  if (!isTTY) return { columns: UNLIMITED, rows: UNLIMITED };
  return { columns: Math.max(80, columns), rows: Math.max(24, rows) - 1 };
}

/**
 * Calls `draw` with limits from `limitMax` down to 1, and returns the first result that fits into `rows`
 * lines.
 */
export function largestFitting(rows: number, limitMax: number, draw: (limit: number) => string[]): string[] {
  for (let limit = Math.min(rows, limitMax); ; limit--) {
    const lines = draw(limit);
    if (lines.length <= rows || limit <= 1) return lines;
  }
}

/** Returns the number of entries of a list to show: `limit` on a terminal, and otherwise all of them. */
export function limitFor(columns: number, limit: number): number {
  return columns === UNLIMITED ? UNLIMITED : limit;
}

/** Escapes the text, and truncates it with an ellipsis to `columns`. */
export function truncate(text: string, columns: number): string {
  const shown = printable(text);
  return Bun.stringWidth(shown) <= columns ? shown : Bun.sliceAnsi(shown, 0, columns, "…");
}

/** Breaks the text into lines. All lines but the first are indented by four spaces, so that a part of a
 *  peer's text cannot look like a heading. */
export function wrapped(text: string, columns: number, indent = "  "): string[] {
  const lines = Bun.wrapAnsi(printable(text), columns - 4, { hard: true }).split("\n");
  return lines.map((line, at) => (at === 0 ? indent : "    ") + line);
}

/** Wraps each text, starting at the left margin. */
export function paragraphs(texts: readonly string[], columns: number): string[] {
  return texts.flatMap((text) => wrapped(text, columns, ""));
}

/** Formats rows like `table`, and truncates the longest cells until the table fits into `columns`. */
export function narrowTable(rows: readonly string[][], columns: number, rightFrom?: number): string[] {
  for (let width = columns; ; width--) {
    const cells = rows.map((row) => row.map((text) => truncate(text, width)));
    const lines = table(cells, rightFrom);
    if (width <= CELL_COLUMNS_MIN || lines.every((line) => Bun.stringWidth(line) <= columns))
      return lines.map((line) => truncate(line, columns));
  }
}

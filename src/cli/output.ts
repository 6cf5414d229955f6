// Writes the output of commands completely, even to a slow pipe, and formats rows as aligned columns.

import { accessSync, constants, existsSync, statSync } from "node:fs";
import { printable } from "../lib/printable.ts";
import { causeOf } from "../lib/system-error.ts";

type OutputStream = "stdout" | "stderr";

/** Moves the cursor to the upper left corner and clears the screen. */
const CLEAR = "\x1b[H\x1b[J";

/** Cells are padded to at most this width, so that one huge cell cannot multiply the size of a table. */
const COLUMN_WIDTH_MAX = 256;

export class Out {
  readonly #lastWrites = { stdout: Promise.resolve(), stderr: Promise.resolve() };

  constructor(private readonly sink = print) {}

  /** Prints text or bytes as they are. */
  write(to: OutputStream, text: string | Uint8Array): void {
    this.#lastWrites[to] = this.sink(to, text);
  }

  /** Prints lines with their control characters escaped. If `isRedrawn`, it clears the terminal first. */
  lines(lines: readonly string[], isRedrawn: boolean): void {
    this.write("stdout", (isRedrawn ? CLEAR : "") + lines.map((line) => `${printable(line)}\n`).join(""));
  }

  /** Prints a text, which may have several lines, with its control characters escaped. */
  line(text: string): void {
    this.lines(text.split("\n"), false);
  }

  /** Resolves when all output is written. */
  async flushed(): Promise<void> {
    await Promise.all(Object.values(this.#lastWrites));
  }
}

/**
 * Resolves once all of `text` has been written, even to a pipe, which accepts 64 KiB at a time. A closed pipe
 * is not an error. Does not use Bun.write: with an empty text, it truncates a file to which the output is
 * appended.
 */
function print(to: OutputStream, text: string | Uint8Array): Promise<void> {
  return new Promise((resolve) => process[to].write(text, () => resolve()));
}

/** Throws if the file cannot be written, so that a command fails before its work and not after it. */
export function checkWritable(file: string): void {
  if (existsSync(file) && statSync(file).isDirectory())
    throw new Error(`cannot write ${file}: it is a directory`);
  try {
    accessSync(existsSync(file) ? file : file.replace(/[^/]*$/, "."), constants.W_OK);
  } catch (error) {
    throw new Error(`cannot write ${file}: ${causeOf(error as Error)}`);
  }
}

/** Aligns rows in columns, and returns the lines. Columns from the index `rightFrom` on are right-aligned.
 *  Rows may differ in length. */
export function table(rows: readonly (readonly string[])[], rightFrom = Number.POSITIVE_INFINITY): string[] {
  const widths: number[] = [];
  for (const row of rows) {
    for (const [at, text] of row.entries()) widths[at] = Math.max(widths[at] ?? 0, Bun.stringWidth(text));
  }
  return rows.map((row) =>
    row
      .map((text, at) => {
        const gap = " ".repeat(Math.max(0, Math.min(widths[at]!, COLUMN_WIDTH_MAX) - Bun.stringWidth(text)));
        return at >= rightFrom ? gap + text : text + gap;
      })
      .filter((_, at) => widths[at]! > 0)
      .join("  ")
      .trimEnd(),
  );
}

// Validates the fields of another server's report. A field of the wrong type counts as empty.

import { printable } from "../lib/printable.ts";

/** The maximum lengths of a keyword and of a name, in characters. */
export const WORD_LENGTH_MAX = 40;
export const NAME_LENGTH_MAX = 128;

export function listOf(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : [];
}

/** Returns a printable text of at most `lengthMax` characters. */
export function textOf(value: unknown, lengthMax: number): string {
  if (typeof value !== "string") return "";
  const text = printable(value.slice(0, lengthMax + 1));
  return (text.length > lengthMax ? `${text.slice(0, lengthMax - 1)}…` : text).toWellFormed();
}

export function countOf(value: unknown): number {
  return Number.isSafeInteger(value) ? Math.max(0, Number(value)) : 0;
}

// Finds the history of links among the series of /historyz.

import type { LinkSummary } from "../api/links.ts";
import type { Historyz, Series } from "../api/shapes/history.ts";

export type Rate = Extract<keyof Series, `${"out" | "in"}_${string}`>;

/** Returns the sum of one rate over these links, for each sample. */
export function ratesOf(
  { at, series }: Historyz,
  links: readonly LinkSummary[],
  rate: Rate,
): (number | null)[] {
  const columns = [...new Set(links.map((link) => link.series))].map((key) => series[key]?.[rate] ?? []);
  return at.map((_, i) => {
    const values = columns.flatMap((column) => column[i] ?? []);
    return values.length === 0 ? null : values.reduce((a, b) => a + b, 0);
  });
}

/** Returns the sum of one rate over these links in the latest sample. */
export function rateOf(history: Historyz, links: readonly LinkSummary[], rate: Rate): number | null {
  return ratesOf(history, links, rate).at(-1) ?? null;
}

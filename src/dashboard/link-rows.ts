// The rows of the table of links: rates, and what was sent today and this month.

import type { LinkSummary } from "../monitoring-api/links.ts";
import type { Rates } from "./series.ts";

export interface LinkRow extends Rates {
  readonly link: LinkSummary;
  /** Bytes on the wire; null for leaf nodes, of which they are not counted by day. */
  readonly dayBytes: number | null;
  readonly monthBytes: number | null;
}

export type Figure = Exclude<keyof LinkRow, "link">;

/** Returns the rows with the largest figure first, or by name. */
export function rowsOf(
  links: readonly LinkSummary[],
  ratesOf: (link: LinkSummary) => Rates,
  order: Figure | "name",
): LinkRow[] {
  const rows = links.map((link) => ({
    link,
    ...ratesOf(link),
    dayBytes: link.sent?.today.wire_bytes ?? null,
    monthBytes: link.sent?.month.wire_bytes ?? null,
  }));
  if (order === "name") return rows.sort((a, b) => (a.link.name < b.link.name ? -1 : 1));
  return rows.sort((a, b) => (b[order] ?? -1) - (a[order] ?? -1));
}

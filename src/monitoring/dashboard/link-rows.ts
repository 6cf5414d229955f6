// The rows of the table of links: rates, and what was sent today and this month.

import { isAccepted, type LinkSummary } from "../api/links.ts";
import type { Historyz } from "../api/shapes/history.ts";
import type { Card } from "./cards.ts";
import { type Rate, rateOf } from "./rates.ts";

export interface LinkRow extends Readonly<Record<Rate, number | null>> {
  /** The key of the link whose page this row opens. */
  readonly key: string;
  readonly name: string;
  readonly state: Card["state"];
  /** Bytes on the wire; null for leaf nodes, whose bytes are not counted by day or month. */
  readonly dayBytes: number | null;
  readonly monthBytes: number | null;
}

export type Figure = Exclude<keyof LinkRow, "key" | "name" | "state">;

/**
 * Returns a row for each gateway, each route, and each cluster that leaf node links lead to. The rows are
 * sorted by name with the edge servers last, or by the figure `order`, largest first.
 */
export function rowsOf(
  cards: readonly Card[],
  routes: readonly LinkSummary[],
  history: Historyz,
  order: Figure | "name",
): LinkRow[] {
  const row = (link: LinkSummary, { name, state }: Pick<Card, "name" | "state"> = link): LinkRow => ({
    key: link.key,
    name,
    state,
    out_msgs: rateOf(history, [link], "out_msgs"),
    in_msgs: rateOf(history, [link], "in_msgs"),
    out_bytes: rateOf(history, [link], "out_bytes"),
    in_bytes: rateOf(history, [link], "in_bytes"),
    dayBytes: link.sent?.today.wire_bytes ?? null,
    monthBytes: link.sent?.month.wire_bytes ?? null,
  });
  const rows = cards
    .flatMap((card) =>
      card.kind === "gateway" ? card.links.map((link) => row(link)) : row(card.links[0]!, card),
    )
    .concat(routes.map((link) => row(link)));
  const rank = (each: LinkRow): number => Number(isAccepted(each));
  if (order === "name") return rows.sort((a, b) => rank(a) - rank(b) || (a.name < b.name ? -1 : 1));
  return rows.sort((a, b) => (b[order] ?? -1) - (a[order] ?? -1));
}

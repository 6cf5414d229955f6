// One figure of both systems with its ratio, and the formats of figures.

import { figureText } from "../../src/cli/load/chart.ts";
import type { Spread } from "./stats.ts";
import { tableFor } from "./table.ts";

export interface Ratio {
  readonly name: string;
  /** Above 1 Isthmus is better, whatever the direction of `better`; null if a figure is missing or 0. */
  readonly ratio: number | null;
  /** The ratios of the individual rounds, if there are several. `ratio` is then their median. */
  readonly ratios: Spread | null;
  readonly nats: number | null;
  readonly isthmus: number | null;
  readonly unit: string;
  readonly better: "lower" | "higher";
}

export function ratioOf(
  name: string,
  unit: string,
  better: Ratio["better"],
  nats: number | null,
  isthmus: number | null,
): Ratio {
  const known = nats !== null && isthmus !== null && nats > 0 && isthmus > 0;
  const ratio = known ? (better === "lower" ? nats / isthmus : isthmus / nats) : null;
  return { name, ratio, ratios: null, nats, isthmus, unit, better };
}

export function ratiosTable(ratios: readonly Ratio[], isMarkdown: boolean): string {
  const rows = ratios.map(({ name, ratio, ratios: rounds, nats, isthmus, unit }) => [
    name,
    figureText(nats),
    figureText(isthmus),
    unit,
    ratio === null ? "" : `${figureText(ratio)}×`,
    rangeText(rounds),
  ]);
  const head = ["figure", "nats-server", "Isthmus", "unit", "ratio", "range"];
  return tableFor(isMarkdown)(head, rows, ["left", "right", "right", "left", "right", "right"]);
}

/** The lowest and highest ratio, with at most two decimals so that they fit the summary's column. */
export function rangeText(rounds: Spread | null | undefined): string {
  const text = (ratio: number) => (ratio < 1 ? ratio.toFixed(2) : figureText(ratio));
  return rounds ? `${text(rounds.min)}–${text(rounds.max)}` : "";
}

/** The median, and the range in brackets. */
export function spreadText({ median, min, max }: Spread, factor = 1): string {
  return `${figureText(median * factor)} [${figureText(min * factor)}–${figureText(max * factor)}]`;
}

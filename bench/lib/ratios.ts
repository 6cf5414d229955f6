// One figure of both systems with its ratio, and the formats of figures.

import { figureText } from "../../src/cli/load/chart.ts";
import type { Both } from "./report.ts";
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
  /** `nats` is the figure of plain gateways, instead of a nats-server in Isthmus's place. */
  readonly baseline?: "gateways";
  /** The figures count some of this many messages or calls, as in "50 of 98". */
  readonly outOf?: Both<number>;
  /** A table shows this in brackets beside each figure. */
  readonly beside?: Both<string>;
  /** Something other than the systems limited the figures, so they do not show which one is better. */
  readonly isInconclusive?: true;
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
    rounds === null ? "" : `${figureText(rounds.min)}–${figureText(rounds.max)}`,
  ]);
  const head = ["figure", "nats-server", "Isthmus", "unit", "ratio", "range"];
  return tableFor(isMarkdown)(head, rows, ["left", "right", "right", "left", "right", "right"]);
}

/** The median, and the range in brackets. */
export function spreadText({ median, min, max }: Spread, factor = 1): string {
  return `${figureText(median * factor)} [${figureText(min * factor)}–${figureText(max * factor)}]`;
}

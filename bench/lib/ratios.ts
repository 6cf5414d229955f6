// One figure of both systems with its ratio, and the formats of figures. A ratio is the quotient of two
// figures as they are shown, so that a reader can check it by division.

import { figureText } from "../../src/cli/load/chart.ts";
import type { Both } from "./report.ts";
import { pairedRatio, type Spread, spread } from "./stats.ts";
import { tableFor } from "./table.ts";

export interface Ratio {
  readonly name: string;
  /** Above 1 Isthmus is better, whatever the direction of `better`; null if a figure is missing or 0. */
  readonly ratio: number | null;
  /** The ratios of the individual rounds, if there are several. Tables show their range. */
  readonly ratios: Pick<Quotient, "min" | "max"> | null;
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

/** The quotient of two medians, with the lowest and highest ratio of the individual rounds. */
export interface Quotient {
  readonly value: number;
  readonly min: number;
  readonly max: number;
}

/** Takes each system's figure, or its figures of all rounds, whose median is then shown. */
export function ratioOf(
  name: string,
  unit: string,
  better: Ratio["better"],
  natsRounds: number | readonly number[] | null,
  isthmusRounds: number | readonly number[] | null,
): Ratio {
  const [theirs, ours] = [[natsRounds ?? []].flat(), [isthmusRounds ?? []].flat()];
  const [nats, isthmus] = [medianOf(theirs), medianOf(ours)];
  const row = { name, ratio: null, ratios: null, nats, isthmus, unit, better };
  if (![nats, isthmus].every((figure) => figure !== null && shown(figure) > 0)) return row;
  const { value, min, max } = better === "lower" ? quotientOf(theirs, ours) : quotientOf(ours, theirs);
  return { ...row, ratio: value, ratios: ours.length > 1 ? { min, max } : null };
}

/** Both lists have a figure for each round, in the unit in which `roundedText` shows their medians. */
export function quotientOf(dividends: readonly number[], divisors: readonly number[]): Quotient {
  const { min, max } = pairedRatio(dividends, divisors);
  return { value: shown(spread(dividends).median) / shown(spread(divisors).median), min, max };
}

export function ratiosTable(ratios: readonly Ratio[], isMarkdown: boolean): string {
  const rows = ratios.map(({ name, ratio, ratios: rounds, nats, isthmus, unit }) => [
    name,
    roundedText(nats),
    roundedText(isthmus),
    unit,
    ratio === null ? "" : `${figureText(ratio)}×`,
    rounds === null ? "" : `${figureText(rounds.min)}–${figureText(rounds.max)}`,
  ]);
  const head = ["figure", "nats-server", "Isthmus", "unit", "ratio", "range"];
  return tableFor(isMarkdown)(head, rows, ["left", "right", "right", "left", "right", "right"]);
}

/** The median, and the range in brackets. */
export function spreadText({ median, min, max }: Spread, factor = 1): string {
  return `${roundedText(median * factor)} [${roundedText(min * factor)}–${roundedText(max * factor)}]`;
}

export function quotientText({ value, min, max }: Quotient): string {
  return `${figureText(value)} [${figureText(min)}–${figureText(max)}]`;
}

/** At most three significant digits. Every figure from which a ratio is calculated must be shown this way. */
export function roundedText(value: number | null): string {
  return figureText(value === null ? null : Number(value.toPrecision(3)));
}

function shown(value: number): number {
  return Number(roundedText(value).replaceAll(",", ""));
}

function medianOf(rounds: readonly number[]): number | null {
  return rounds.length === 0 ? null : spread(rounds).median;
}

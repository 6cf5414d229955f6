// Result types shared by all suites, so that reports can be plotted and compared with the accepted ratios.

import { table } from "./table.ts";

/** One figure of both systems. */
export interface Ratio {
  readonly name: string;
  /** Above 1 Isthmus is better, whatever the direction of `better`; null if a figure is missing. */
  readonly ratio: number | null;
  readonly nats: number | null;
  readonly isthmus: number | null;
  readonly unit: string;
  readonly better: "lower" | "higher";
  /** The minimum target; null for none. */
  readonly target: number | null;
  /** The ratio if Isthmus used as little as a minimal program for the same task. */
  readonly possible?: number;
  /** Minimum and maximum ratio of the rounds. */
  readonly range?: readonly [min: number, max: number];
  /** Too random for a comparison with the accepted ratio. */
  readonly noisy?: true;
}

/** A limit for Isthmus, independent of other systems. */
export interface Bound {
  readonly name: string;
  readonly unit: string;
  /** null: not measured. */
  readonly value: number | null;
  readonly most: number;
}

/** A line of a plot. The text before the first ": " of its name is the title of the plot. */
export interface Series {
  readonly name: string;
  /** Unit of the second number of each point. */
  readonly unit: string;
  /** Unit of the first number. "percentile" and "B" have their own scales; others are linear. */
  readonly xUnit?: string;
  /** y is linear, however large its range. */
  readonly linear?: true;
  readonly points: readonly [number, number][];
}

export function ratioOf(
  name: string,
  unit: string,
  better: Ratio["better"],
  nats: number | null,
  isthmus: number | null,
  target: number | null = null,
): Ratio {
  const known = nats !== null && isthmus !== null && nats > 0 && isthmus > 0;
  const ratio = known ? (better === "lower" ? nats / isthmus : isthmus / nats) : null;
  return { name, ratio, nats, isthmus, unit, better, target };
}

/** Adds the figure of the minimal program, if there is one. Not for memory, because the minimal program
 *  doesn't keep what forwarding needs. */
export function besideLeast(ratio: Ratio, least: number | null): Ratio {
  const { name, unit, better, nats } = ratio;
  const possible = unit.endsWith("B") ? null : ratioOf(name, unit, better, nats, least).ratio;
  return possible === null ? ratio : { ...ratio, possible };
}

/** The table of ratios for the terminal. */
export function ratiosTable(ratios: readonly Ratio[]): string {
  const rows = ratios.map(({ name, ratio, nats, isthmus, unit, target, possible }) => [
    name,
    figureText(nats),
    figureText(isthmus),
    unit,
    ratio === null ? "" : `${ratio.toFixed(2)}×`,
    target === null ? "" : `≥ ${target}×`,
    possibleText(possible),
  ]);
  const head = ["figure", "nats-server", "Isthmus", "unit", "ratio", "target", "possible"];
  return table(head, rows, ["left", "right", "right", "left", "right", "right", "right"]);
}

/** "12×", or an empty text if it was not measured. */
export function possibleText(possible: number | undefined): string {
  if (possible === undefined) return "";
  return `${possible.toFixed(possible < 1 ? 2 : possible < 10 ? 1 : 0)}×`;
}

/** Three significant digits, with thousands separators. */
export function figureText(value: number | null): string {
  if (value === null) return "–";
  if (value === 0) return "0";
  const size = Math.abs(value);
  if (size >= 100) return Math.round(value).toLocaleString("en-US");
  return value.toFixed(size >= 10 ? 1 : size >= 1 ? 2 : 3);
}

// Targets and results of all suites: ratios with a target, and limits for Isthmus.

import { type Bound, figureText, possibleText, type Ratio } from "../lib/ratios.ts";
import { reached, type WholeReport } from "../lib/report.ts";

/** As text, except the ratio itself. */
export interface TargetRow {
  readonly suite: string;
  readonly name: string;
  readonly is: string;
  readonly wanted: string;
  /** The result of a minimal program; "" if unknown. */
  readonly possible: string;
  readonly outcome: "reached" | "missed" | "not measured";
  /** null for a limit. */
  readonly ratio: Ratio | null;
}

export function targetRows(report: WholeReport): TargetRow[] {
  return report.suites.flatMap(({ suite, ratios, bounds }) => [
    ...ratios.filter(({ target }) => target !== null).map((ratio) => ratioRow(suite, ratio)),
    ...(bounds ?? []).map((bound) => boundRow(suite, bound)),
  ]);
}

export function cellsOf({ suite, name, is, wanted, possible, outcome }: TargetRow): string[] {
  return [suite, name, is, wanted, possible, outcome];
}

function ratioRow(suite: string, ratio: Ratio): TargetRow {
  return {
    suite,
    name: ratio.name,
    is: timesText(ratio),
    wanted: `≥ ${ratio.target}×`,
    possible: possibleText(ratio.possible),
    outcome: outcomeOf(reached(ratio)),
    ratio,
  };
}

function boundRow(suite: string, { name, unit, value, most }: Bound): TargetRow {
  return {
    suite,
    name,
    is: value === null ? "–" : `${figureText(value)} ${unit}`,
    wanted: `≤ ${figureText(most)} ${unit}`,
    possible: "",
    outcome: outcomeOf(value === null ? null : value <= most),
    ratio: null,
  };
}

function outcomeOf(is: boolean | null): TargetRow["outcome"] {
  return is === null ? "not measured" : is ? "reached" : "missed";
}

/** "2.85×" with the range of its rounds if known, or "–" without a value. */
export function timesText({ ratio, range }: Ratio): string {
  if (ratio === null) return "–";
  const spread = range === undefined ? "" : ` [${range[0].toFixed(2)}–${range[1].toFixed(2)}]`;
  return `${ratio.toFixed(2)}×${spread}`;
}

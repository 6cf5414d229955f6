// Puts the figures that answer a question into words, for the terminal, the page and the chart of ratios.

import { grouped } from "../../src/monitoring/api/format.ts";
import { type Ratio, roundedText } from "../lib/ratios.ts";
import type { AnsweredQuestion, WholeReport } from "../lib/report.ts";
import { TITLES } from "../lib/systems.ts";

/** A smaller factor is rounded to 1.0. */
const FACTOR_MIN = 1.05;

export interface Verdict {
  /** Null if the figures do not show which system is better. */
  readonly winner: "isthmus" | "baseline" | null;
  readonly text: string;
  /** The lowest and highest ratio of the rounds in brackets, or nothing if there was one round. */
  readonly range: string;
}

export function answersOf({ suites }: WholeReport): AnsweredQuestion[] {
  return suites.flatMap(({ answer }) => (answer?.rows.length ? [answer] : []));
}

export function byBaseline({ rows }: AnsweredQuestion) {
  return [...Map.groupBy(rows, ({ baseline }) => baseline ?? ("nats" as const))];
}

/** Returns a table for each baseline. The first row of a table is its head. */
export function tablesOf(answer: AnsweredQuestion): string[][][] {
  return byBaseline(answer).map(([baseline, rows]) => [
    ["Measurement", TITLES[baseline], TITLES.isthmus, "Verdict on Isthmus"],
    ...rows.map((row) => {
      const { text, range } = verdictOf(row);
      return [row.name, cellText(row, "nats"), cellText(row, "isthmus"), `${text} ${range}`.trimEnd()];
    }),
  ]);
}

function cellText(row: Ratio, system: "nats" | "isthmus"): string {
  return valueText(row, system) + (row.beside === undefined ? "" : ` (${row.beside[system]})`);
}

export function valueText(row: Ratio, system: "nats" | "isthmus"): string {
  const value = row[system];
  if (value === null) return "–";
  if (row.outOf !== undefined) return `${grouped(value)} of ${grouped(row.outOf[system])}`;
  const figure = roundedText(value);
  return row.unit.startsWith("/") ? figure + row.unit : `${figure} ${row.unit}`;
}

export function verdictOf({ ratio, ratios, nats, isthmus, better, isInconclusive }: Ratio): Verdict {
  if (isInconclusive || nats === null || isthmus === null)
    return { winner: null, text: "not compared", range: "" };
  if (ratio === null && nats === isthmus) return { winner: null, text: "the same", range: "" };
  const isSplit = ratios !== null && ratios.min < 1 / FACTOR_MIN && ratios.max > FACTOR_MIN;
  if (isSplit || (ratio !== null && factorOf(ratio) === "1.0")) {
    const end = (each: number): string => `${factorOf(each)}× ${each < 1 ? "worse" : "better"}`;
    const range = ratios === null ? "" : `(${end(ratios.min)} to ${end(ratios.max)})`;
    return { winner: null, text: "no clear difference", range };
  }
  const isBetter = ratio === null ? isthmus < nats === (better === "lower") : ratio > 1;
  const [winner, word] = isBetter ? (["isthmus", "better"] as const) : (["baseline", "worse"] as const);
  if (ratio === null) return { winner, text: word, range: "" };
  const ends = ratios && (isBetter ? [ratios.min, ratios.max] : [ratios.max, ratios.min]);
  return {
    winner,
    text: `${factorOf(ratio)}× ${word}`,
    range: ends ? `(${ends.map(factorOf).join("–")})` : "",
  };
}

/** How many times the larger figure exceeds the smaller one, with two significant digits. */
function factorOf(ratio: number): string {
  const factor = Number(Math.max(ratio, 1 / ratio).toPrecision(2));
  return factor < 10 ? factor.toFixed(1) : grouped(factor);
}

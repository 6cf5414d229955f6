// Groups the series of a suite into plots and scales their axes, for both the HTML page and the SVG files.

import { type Chart, COLORS } from "../../src/cli/load/chart.ts";
import type { Report, Series, SystemName } from "../lib/report.ts";

const TITLE_END = ": ";
/** The ratio of the largest to the smallest value from which on y is logarithmic. */
const LOG_FROM = 30;
const PERCENTILES = [0, 50, 90, 99, 99.9, 99.99] as const;

export const SYSTEM_COLORS: Record<SystemName, string> = {
  isthmus: COLORS[0],
  nats: COLORS[1],
  gateways: COLORS[3],
};
/** For several lines of one system in one plot. */
const DASHES = ["none", "6 3", "2 3", "8 3 2 3"];

export function chartsOf({ series = [] }: Report): Chart[] {
  const drawn = series.filter(({ points }) => points.length > 0);
  return [...Map.groupBy(drawn, (one) => [titleOf(one), one.unit, one.xUnit].join("\n")).values()].map(
    chartOf,
  );
}

function chartOf(all: readonly Series[]): Chart {
  const { unit, xUnit = "", linear = false } = all[0]!;
  const lines = all.map((series) => ({
    name: nameOf(series),
    color: SYSTEM_COLORS[series.system],
    dashes: DASHES[all.filter(({ system }) => system === series.system).indexOf(series) % DASHES.length]!,
    points: series.points.map(([x, y]) => [placeOf(x, xUnit), y] as const),
  }));
  const values = lines.flatMap(({ points }) => points.map(([, y]) => y)).filter((y) => y > 0);
  const isLog = !linear && values.length > 0 && Math.max(...values) > LOG_FROM * Math.min(...values);
  const ticks = ticksOf(xUnit, all);
  return { title: titleOf(all[0]!), unit, xUnit, ticks, isLog, lines };
}

/** Percentiles are placed by their number of nines, sizes by their logarithm. */
function placeOf(x: number, xUnit: string): number {
  if (xUnit === "percentile") return -Math.log10(1 - Math.min(x, 99.9999) / 100);
  return xUnit === "B" ? Math.log2(x) : x;
}

function ticksOf(xUnit: string, all: readonly Series[]): [number, string][] {
  if (xUnit === "percentile") return PERCENTILES.map((one) => [placeOf(one, xUnit), String(one)]);
  if (xUnit !== "B") return [];
  const sizes = [...new Set(all.flatMap(({ points }) => points.map(([x]) => x)))].sort((a, b) => a - b);
  return sizes.map((size) => [placeOf(size, xUnit), size < 1_024 ? `${size}` : `${size / 1_024} Ki`]);
}

function titleOf({ name }: Series): string {
  const end = name.indexOf(TITLE_END);
  return end < 0 ? name : name.slice(0, end);
}

function nameOf({ name }: Series): string {
  const end = name.indexOf(TITLE_END);
  return end < 0 ? name : name.slice(end + TITLE_END.length);
}

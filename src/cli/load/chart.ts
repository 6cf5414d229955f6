// Draws charts as SVG, for the reports of the load test and of the benchmarks.

import { grouped } from "../../monitoring/api/format.ts";

interface Line {
  readonly name: string;
  /** A CSS color. By default, the lines take those of COLORS in turn. */
  readonly color?: string;
  /** The lengths of dashes and gaps, as in `stroke-dasharray`. By default, the line is solid. */
  readonly dashes?: string;
  /** Whether each point is marked. */
  readonly hasDots?: boolean;
  /** Points for the plot: x on the scale of the chart, y unchanged. */
  readonly points: readonly (readonly [x: number, y: number])[];
}

export interface Chart {
  readonly title: string;
  readonly unit: string;
  readonly xUnit: string;
  /** Labels of the x axis, at positions on its scale. Empty for a linear axis, which has automatic labels. */
  readonly ticks?: readonly (readonly [x: number, name: string])[];
  /** Whether y is logarithmic, because otherwise only the largest values would be visible. */
  readonly isLog?: boolean;
  readonly lines: readonly Line[];
}

export const WIDTH = 760;
const HEIGHT = 340;
const LEFT_MARGIN = 70;
const RIGHT_MARGIN = 170;
const TOP_MARGIN = 40;
const BOTTOM_MARGIN = 46;
const TICKS = 5;
/** Distinguishable also with red-green color blindness. */
export const COLORS = ["#0072b2", "#d55e00", "#009e73", "#cc79a7", "#e69f00", "#56b4e9", "#555555"] as const;

/** Follows the reader's theme, as the page around the picture does. */
const STYLE = `<style>
text{fill:#24292f}.back{fill:#fff}.grid{stroke:#d8dee4}.mark{fill:none;stroke:#24292f}
@media(prefers-color-scheme:dark){
text{fill:#e6edf3}.back{fill:#0d1117}.grid{stroke:#3d444d}.mark{stroke:#e6edf3}}
</style>`;

interface Scale {
  readonly min: number;
  readonly max: number;
  readonly isLog: boolean;
}

/** A line chart with its legend on the right. */
export function lineChart({ title, unit, xUnit, ticks = [], isLog = false, lines }: Chart): string {
  const points = lines.flatMap((line) => line.points);
  const x = scaleOf(
    points.map((point) => point[0]),
    false,
  );
  const y = scaleOf(
    points.map((point) => point[1]),
    isLog,
  );
  const across = (value: number): number =>
    LEFT_MARGIN + part(x, value) * (WIDTH - LEFT_MARGIN - RIGHT_MARGIN);
  const down = (value: number): number =>
    HEIGHT - BOTTOM_MARGIN - part(y, value) * (HEIGHT - TOP_MARGIN - BOTTOM_MARGIN);
  const named = ticks.length > 0 ? ticks : ticksOf(x);
  const grid = ticksOf(y).map(([value, name]) => [
    `<path d="M${LEFT_MARGIN} ${at(down(value))}H${WIDTH - RIGHT_MARGIN}" class="grid"/>`,
    words(LEFT_MARGIN - 8, down(value) + 4, name, "end"),
  ]);
  const drawn = lines.map(({ name, points: own, color: chosen, dashes = "none", hasDots }, index) => {
    const color = chosen ?? COLORS[index % COLORS.length]!;
    const places = own
      .filter(([, value]) => !isLog || value > 0)
      .map(([left, value]) => [at(across(left)), at(down(value))]);
    const path = places.join(" ");
    const key = TOP_MARGIN + 12 + index * 20;
    return [
      `<polyline points="${path}" fill="none" stroke="${color}" stroke-width="2" stroke-dasharray="${dashes}"/>`,
      ...(hasDots ? places : []).map(([cx, cy]) => `<circle cx="${cx}" cy="${cy}" r="3" fill="${color}"/>`),
      `<line x1="${WIDTH - RIGHT_MARGIN + 14}" x2="${WIDTH - RIGHT_MARGIN + 34}" y1="${key}" y2="${key}" ` +
        `stroke="${color}" stroke-width="3" stroke-dasharray="${dashes}"/>`,
      words(WIDTH - RIGHT_MARGIN + 40, key + 4, name, "start"),
    ];
  });
  return picture(HEIGHT, title, [
    ...grid.flat(),
    ...named
      .filter(([value]) => value >= x.min && value <= x.max)
      .map(([value, name]) => words(across(value), HEIGHT - BOTTOM_MARGIN + 18, name, "middle")),
    words(LEFT_MARGIN + (WIDTH - LEFT_MARGIN - RIGHT_MARGIN) / 2, HEIGHT - 8, xUnit, "middle"),
    words(LEFT_MARGIN - 8, TOP_MARGIN - 14, unit, "end"),
    ...drawn.flat(),
  ]);
}

/** Three significant digits, with thousands separators. */
export function figureText(value: number | null): string {
  if (value === null) return "–";
  if (value === 0) return "0";
  const size = Math.abs(value);
  if (size >= 100) return grouped(value);
  return value.toFixed(size >= 10 ? 1 : size >= 0.1 ? 2 : 3);
}

/** Returns an SVG with a background and a title. `parts` are markup. */
export function picture(height: number, title: string, parts: readonly string[]): string {
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${WIDTH} ${height}" width="${WIDTH}" height="${height}" ` +
      `font-family="system-ui, sans-serif" font-size="12" role="img" aria-label="${Bun.escapeHTML(title)}">`,
    STYLE,
    `<rect width="${WIDTH}" height="${height}" class="back"/>`,
    `<text x="${WIDTH / 2}" y="18" text-anchor="middle" font-size="14" font-weight="600">${Bun.escapeHTML(title)}</text>`,
    ...parts,
    "</svg>",
    "",
  ].join("\n");
}

/** From zero to a round number, or on a logarithmic scale between powers of ten. */
function scaleOf(values: readonly number[], isLog: boolean): Scale {
  const finite = values.filter((value) => Number.isFinite(value) && (!isLog || value > 0));
  const [least, most] = [Math.min(...finite), Math.max(...finite)];
  if (isLog) {
    const min = 10 ** Math.floor(Math.log10(least));
    return { min, max: Math.max(10 * min, 10 ** Math.ceil(Math.log10(most))), isLog };
  }
  // Below zero, one step is kept in reserve, so that a tick can fall on zero.
  const step = roundStep(least < 0 ? (most - least) / (TICKS - 1) : most / TICKS);
  const min = step * Math.floor(Math.min(0, least) / step);
  return { min, max: min + TICKS * step, isLog };
}

/** The next number above `step` that is easy to read. */
function roundStep(step: number): number {
  if (step <= 0) return 1 / TICKS;
  const power = 10 ** Math.floor(Math.log10(step));
  return [1, 1.5, 2, 2.5, 3, 4, 5, 6, 8, 10]
    .map((times) => times * power)
    .find((round) => round >= step * 0.9999)!;
}

function part({ min, max, isLog }: Scale, value: number): number {
  if (isLog) return Math.log(value / min) / Math.log(max / min);
  return (value - min) / (max - min);
}

function ticksOf({ min, max, isLog }: Scale): (readonly [value: number, name: string])[] {
  const steps = isLog ? Math.round(Math.log10(max / min)) : TICKS;
  return Array.from({ length: steps + 1 }, (_, step) =>
    isLog ? min * 10 ** step : min + (max - min) * (step / steps),
  ).map((value) => [value, value.toLocaleString("en-US", { signDisplay: "negative" })]);
}

export function words(x: number, y: number, text: string, anchor: "start" | "middle" | "end"): string {
  return `<text x="${at(x)}" y="${at(y)}" text-anchor="${anchor}">${Bun.escapeHTML(text)}</text>`;
}

function at(value: number): string {
  return value.toFixed(1);
}

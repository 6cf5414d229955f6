// Draws the ratios of all answers as bars on one logarithmic axis. A bar has the color of the better system.

import { picture, WIDTH, words } from "../../src/cli/load/chart.ts";
import { element } from "../../src/cli/load/html.ts";
import type { Ratio } from "../lib/ratios.ts";
import type { AnsweredQuestion } from "../lib/report.ts";
import { TITLES } from "../lib/systems.ts";
import { byBaseline, valueText, verdictOf } from "./answers.ts";
import { SYSTEM_COLORS } from "./charts.ts";

const MARGIN = 12;
const LABEL_COLUMNS = 52;
const LINE_HEIGHT = 14;
/** The position of the ratio 1, and the length of the axis on each side of it. */
const [MIDDLE, REACH] = [495, 135];
/** The axis ends at this factor. A longer bar ends in an arrowhead. */
const FACTOR_MAX = 10;
const TICKS = [2, 5, FACTOR_MAX];
const GRAY = "#8c959f";

export function ratioChart(answers: readonly AnsweredQuestion[]): string {
  const parts = [
    words(MIDDLE - 10, 44, "← Isthmus is worse", "end"),
    words(MIDDLE + 10, 44, "Isthmus is better →", "start"),
  ];
  let y = 44;
  for (const answer of answers) {
    y += 26;
    parts.push(`<g font-size="14" font-weight="600">${words(MARGIN, y, answer.question, "start")}</g>`);
    for (const [baseline, rows] of byBaseline(answer)) {
      y += 19;
      const caption = words(MARGIN, y, `Compared with ${TITLES[baseline]}`, "start");
      parts.push(`<g opacity="0.7">${caption}${ticksAt(y)}</g>`);
      y += 5;
      for (const row of rows) {
        const label = Bun.wrapAnsi(row.name, LABEL_COLUMNS).split("\n");
        const height = label.length * LINE_HEIGHT + 8;
        parts.push(
          `<g transform="translate(0 ${y})">${element("title", row.name)}${rowOf(row, label, height)}</g>`,
        );
        y += height;
      }
    }
  }
  y += 20;
  const note = words(MIDDLE, y, "Whiskers show the lowest and highest ratio of the rounds.", "middle");
  parts.push(`<g opacity="0.7" font-size="11">${note}</g>`);
  return picture(y + MARGIN, "Isthmus compared with nats-server", parts);
}

function ticksAt(y: number): string {
  const ticks = TICKS.flatMap((factor) =>
    [factor, 1 / factor].map((ratio) => words(placeOf(ratio), y, `${factor}×`, "middle")),
  );
  return `<g font-size="11">${ticks.join("")}${words(MIDDLE, y, "equal", "middle")}</g>`;
}

function rowOf(row: Ratio, label: readonly string[], height: number): string {
  const { winner, text } = verdictOf(row);
  const color =
    winner === null ? GRAY : SYSTEM_COLORS[winner === "isthmus" ? winner : (row.baseline ?? "nats")];
  const grid = TICKS.flatMap((factor) => [factor, 1 / factor]).map(
    (ratio) => `M${placeOf(ratio)} 0v${height}`,
  );
  const y = height / 2;
  return [
    ...label.map((line, at) => words(MARGIN, (at + 1) * LINE_HEIGHT + 1, line, "start")),
    row.ratio === null
      ? words(MIDDLE, y + 4, `${valueText(row, "isthmus")} instead of ${valueText(row, "nats")}`, "middle")
      : `<path d="${grid.join("")}" class="grid"/><path d="M${MIDDLE} 0v${height}" stroke="${GRAY}"/>` +
        barOf(row.ratio, y, color) +
        whiskerOf(row, y),
    `<g font-weight="${winner === null ? 400 : 600}">${words(WIDTH - MARGIN, y + 4, text, "end")}</g>`,
  ].join("");
}

function barOf(ratio: number, y: number, color: string): string {
  const tip = Math.max(ratio, 1 / ratio) > FACTOR_MAX ? 8 * Math.sign(ratio - 1) : 0;
  return `<path d="M${MIDDLE} ${y - 6}H${placeOf(ratio)}l${tip} 6l${-tip} 6H${MIDDLE}z" fill="${color}"/>`;
}

function whiskerOf({ ratios }: Ratio, y: number): string {
  if (ratios === null) return "";
  return `<path d="M${placeOf(ratios.min)} ${y - 4}v8m0 -4H${placeOf(ratios.max)}m0 -4v8" class="mark"/>`;
}

function placeOf(ratio: number): number {
  const share = Math.log(ratio) / Math.log(FACTOR_MAX);
  return Math.round(MIDDLE + REACH * Math.max(-1, Math.min(1, share)));
}

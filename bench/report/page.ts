// The report as one HTML page: the chart of ratios, the answers with their plots, and then all figures.

import { lineChart } from "../../src/cli/load/chart.ts";
import { element, htmlPage, htmlTable } from "../../src/cli/load/html.ts";
import type { AnsweredQuestion, WholeReport } from "../lib/report.ts";
import { answersOf, tablesOf } from "./answers.ts";
import { chartsOf } from "./charts.ts";
import { ratioChart } from "./ratio-chart.ts";
import { footer, heading, RANGE_NOTE } from "./text.ts";

export function pageOf(report: WholeReport): string {
  const answers = answersOf(report);
  return htmlPage("Isthmus benchmarks", [
    ...paragraphs([heading(report).join(". ")]),
    ...(answers.length === 0 ? [] : [ratioChart(answers), ...paragraphs([RANGE_NOTE])]),
    ...paragraphs(footer(report)),
    ...report.suites.flatMap((suite) => [...answerHtml(suite.answer), ...chartsOf(suite).map(lineChart)]),
    element("h2", "All figures"),
    ...report.suites.flatMap(({ suite, text }) => [element("h3", suite), element("pre", text)]),
  ]);
}

function answerHtml(answer: AnsweredQuestion | undefined): string[] {
  if (!answer?.rows.length) return [];
  const { question, setup, notes = [] } = answer;
  return [
    element("h2", question),
    ...paragraphs([setup]),
    ...tablesOf(answer).map(htmlTable),
    ...paragraphs(notes),
  ];
}

function paragraphs(lines: readonly string[]): string[] {
  return lines.map((line) => element("p", line));
}

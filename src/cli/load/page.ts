// The report of a load test as an HTML page: the verdict, the headroom and the chart, and then the details.

import { grouped } from "../../monitoring/api/format.ts";
import { type Chart, figureText, lineChart } from "./chart.ts";
import { busiestOf, explanationOf, headlineOf, isLimitKnown, percent, statusOf } from "./conclusion.ts";
import { element, htmlPage, htmlTable } from "./html.ts";
import { detailsOf, hadOutage, mainStepOf, type Section, setupOf } from "./render.ts";
import type { LoadReport, LoadStep, SweepResult, Workload } from "./report.ts";

type KeyFigure = readonly [name: string, value: string, note: string];

const STYLE = `
body { max-width: 47.5rem; }
h1 { font-size: 1rem; font-weight: 400; }
h2 { font-size: 1.15rem; margin: 2rem 0 0.5rem; break-after: avoid; }
table { display: block; overflow-x: auto; font-size: 0.9rem; break-inside: avoid; }
th { white-space: normal; vertical-align: bottom; } th, td { padding-inline: 0.45rem; }
.verdict { border-left: 6px solid var(--tone); padding: 0.1rem 1.2rem; background: #8881; --tone: #009e73; }
.verdict h2 { font-size: 1.6rem; margin: 0.7rem 0 0; }
.deployment { --tone: #0072b2; } .inconclusive { --tone: #e69f00; } .failed { --tone: #d55e00; }
dd { margin: 0; overflow-wrap: anywhere; }
.figures { display: grid; grid-template-columns: repeat(auto-fit, minmax(9rem, 1fr)); gap: 1rem; }
.figures { font-size: 0.85rem; margin: 1.5rem 0; }
.figures b { display: block; font-size: 1.6rem; line-height: 1.3; }
.setup { display: grid; grid-template-columns: max-content 1fr; gap: 0.2rem 1.5rem; } dt { font-weight: 600; }
`;

const METHOD =
  "Latency counts from the time at which a message was due, and includes the load generator's own " +
  "connections, which can also limit the rate. A server's CPU usage includes its other work.";

export function reportHtml(report: LoadReport): string {
  const { verdict, problems, from, to, date } = report;
  const markup = (each: Section): string => (typeof each === "string" ? element("p", each) : htmlTable(each));
  const figures = keyFiguresOf(report).map(
    ([name, value, note]) =>
      `<div>${element("dt", name)}<dd>${element("b", value)}${Bun.escapeHTML(note)}</dd></div>`,
  );
  const setup = setupOf(report).map(([name, value]) => element("dt", name) + element("dd", value));
  const parts = [
    `<section class="verdict ${problems.length > 0 ? "failed" : verdict.result}">`,
    element("h2", headlineOf(report)),
    ...[explanationOf(report), statusOf(report)]
      .filter(({ length }) => length > 0)
      .map((lines) => element("p", lines.join(" "))),
    "</section>",
    `<dl class="figures">${figures.join("\n")}</dl>`,
    ...chartsOf(report).map(lineChart),
    ...detailsOf(report).flatMap(({ title, sections }) => [element("h2", title), ...sections.map(markup)]),
    element("h2", "Setup"),
    `<dl class="setup">${setup.join("\n")}</dl>`,
    element("p", METHOD),
  ];
  return htmlPage(`Load test from ${from.name} to ${to.name}, ${date.slice(0, 10)}`, parts, STYLE);
}

/** The figures of the main step, and how much room it leaves in rate, latency and CPU. */
function keyFiguresOf(report: LoadReport): KeyFigure[] {
  const { sweep, load } = report;
  const main = mainStepOf(report);
  if (main === undefined) return [];
  const figures: KeyFigure[] = [];
  if (sweep === null) figures.push(["Received", grouped(main.messagesPerSecond), "messages per second"]);
  else {
    const factor = Math.floor((10 * main.rate!) / load.rate!) / 10;
    const times = isLimitKnown(report) ? `${factor}×` : `≥ ${factor}×`;
    figures.push(["Highest rate that held", grouped(main.rate!), "messages per second"]);
    figures.push(["Headroom", times, `the first rate of ${grouped(load.rate!)}`]);
  }
  const p99 = main.messages.delayMillis?.p99;
  if (p99 !== undefined) {
    const { budgetMillis } = load;
    const note =
      budgetMillis === null ? "one way" : `${percent(p99 / budgetMillis)} of the ${budgetMillis} ms budget`;
    figures.push(["p99 latency", `${figureText(p99)} ms`, note]);
  }
  const busiest = busiestOf(main);
  if (busiest !== undefined)
    figures.push(["Busiest server", percent(busiest.cpu), `of a core, at ${busiest.name}`]);
  if (hadOutage(main)) {
    const gaps = [main.messageGap, main.responseGap];
    const seconds = (Math.max(...gaps.map(({ millis }) => millis)) / 1000).toFixed(1);
    figures.push(
      gaps.some(({ isUnfinished }) => isUnfinished)
        ? ["Longest gap", `≥ ${seconds} s`, "traffic had not resumed"]
        : ["Longest gap", `${seconds} s`, "between messages or responses"],
    );
  }
  return figures;
}

function chartsOf({ load, steps, sweep }: LoadReport): Chart[] {
  const measured = steps.filter(
    (step) =>
      step.messages.delayMillis !== null &&
      (sweep === null || (step.limitedBy === null && !step.interrupted)),
  );
  if (new Set(measured.map(({ rate }) => rate)).size > 1) return [rateChart(measured, sweep!)];
  return measured.slice(-1).flatMap((step) => timeCharts(step, load));
}

/** Plots every attempt, so that the spread between the attempts at one rate is visible. */
function rateChart(measured: readonly LoadStep[], { budgetMillis, highestRate }: SweepResult): Chart {
  const steps = measured.toSorted((a, b) => a.rate! - b.rate!);
  const [p99, p50] = (["p99", "p50"] as const).map((name) => ({
    name,
    hasDots: true,
    points: steps.map(({ rate, messages }) => [rate!, messages.delayMillis![name]] as const),
  }));
  const millis = [budgetMillis, ...[...p50!.points, ...p99!.points].map(([, value]) => value)];
  const budget = [0, steps.at(-1)!.rate!].map((rate) => [rate, budgetMillis] as const);
  const held = [Math.min(...millis), Math.max(...millis)].map((value) => [highestRate!, value] as const);
  const lines = [
    p99!,
    p50!,
    { name: `budget, ${budgetMillis} ms`, color: "#888888", dashes: "6 4", points: budget },
    { name: "highest rate that held", color: "#009e73", dashes: "2 3", points: held },
  ];
  const title = "One-way latency by rate (logarithmic latency axis)";
  return { title, unit: "ms", xUnit: "messages per second", isLog: true, lines };
}

function timeCharts({ timeline, seconds }: LoadStep, load: Workload): Chart[] {
  const length = load.seconds / timeline.length;
  const intervals = timeline
    .slice(0, Math.max(1, Math.floor(seconds / length + 0.01)))
    .map((interval, at) => ({ ...interval, end: (at + 1) * length }));
  const chart = (title: string, unit: string, name: string, points: [number, number][]): Chart => ({
    title,
    unit,
    xUnit: "seconds",
    lines: [{ name, points }],
  });
  const rates = intervals.map(({ end, received }): [number, number] => [end, received / length]);
  const delays = intervals
    .filter(({ received }) => received > 0)
    .map(({ end, delayMillis }): [number, number] => [end, delayMillis]);
  return [
    chart("Messages over time", "msgs/s", "received", rates),
    ...(delays.length === 0 ? [] : [chart("One-way latency over time", "ms", "maximum", delays)]),
  ];
}

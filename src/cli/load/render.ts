// Puts the report of a load test into words, as text or as an HTML page. Both have the same sections.

import { table } from "../output.ts";
import { type Chart, figureText, lineChart } from "./chart.ts";
import { element, htmlPage, htmlTable } from "./html.ts";
import type { LoadedServer, LoadReport, LoadStep, SweepResult, Workload } from "./report.ts";
import { FAULTS } from "./step.ts";

/** A paragraph, or a table whose first row is its head. */
type Section = string | readonly (readonly string[])[];

const ENDINGS: Readonly<Record<SweepResult["endedBy"], string>> = {
  latency: "At a higher rate, the deployment exceeded the budget.",
  rate: "At a higher rate, the deployment did not keep up.",
  loss: "The sweep stopped because messages were lost, duplicated or reordered.",
  generator: "The deployment may carry more.",
  "max-rate": "The sweep reached --max-rate, so the deployment may carry more.",
  "max-duration": "The sweep reached --max-duration, so the deployment may carry more.",
  interrupt: "The sweep was interrupted, so the deployment may carry more.",
};

export function reportText(report: LoadReport): string {
  const sections = [headOf(report), ...detailsOf(report), conclusionOf(report)];
  return sections.map((each) => (typeof each === "string" ? each : table(each, 1).join("\n"))).join("\n\n");
}

export function reportHtml(report: LoadReport): string {
  const markup = (each: Section): string =>
    typeof each === "string" ? element("p", each).replaceAll("\n", "<br>\n") : htmlTable(each);
  return htmlPage("Load test", [
    markup(conclusionOf(report)),
    markup(headOf(report)),
    ...chartsOf(report).map(lineChart),
    ...detailsOf(report).map(markup),
  ]);
}

/** A sweep is expected to end with a step that is too fast, so only a fixed rate can be missed. */
export function problemsOf(steps: readonly LoadStep[], sweep: SweepResult | null): string[] {
  const faults = steps.flatMap(({ messages, responses }) =>
    Object.entries({ messages, responses }).flatMap(([name, counts]) =>
      FAULTS.filter((fault) => counts[fault] > 0).map((fault) => `${count(counts[fault])} ${name} ${fault}`),
    ),
  );
  if (sweep !== null) return sweep.highestRate === null ? [...faults, "no rate held"] : faults;
  if (steps.length === 0) return ["nothing measured"];
  if (steps[0]!.failure === "latency") return ["latency budget exceeded"];
  return steps[0]!.failure === "rate" ? ["rate not reached"] : faults;
}

export function paceText(rate: number | null): string {
  return rate === null ? "maximum throughput" : `${count(rate)} messages/s`;
}

export function stepLine(step: LoadStep): string {
  const p99 = figureText(step.messages.delayMillis?.p99 ?? null);
  return `${paceText(step.rate)}: p99 ${p99} ms, ${outcomeOf(step)}`;
}

function headOf({ date, version, from, to, load, sweep }: LoadReport): string {
  const server = (end: LoadedServer): string => `${end.url} (${end.name}, NATS ${end.version})`;
  const pace = sweep === null ? `${paceText(load.rate)} for` : "steps of";
  return [
    `isthmus bench ${version}, ${date.slice(0, 19).replace("T", " ")} UTC`,
    `From: ${server(from)}`,
    `To: ${server(to)}`,
    `Load: ${pace} ${load.seconds} s, ${count(load.sizeBytes)} B on ${count(load.subjectCount)} subjects, ` +
      `${load.requestPercent}% requests`,
    ...(load.budgetMillis === null
      ? []
      : [`Budget: ${load.budgetMillis} ms one way for 99% of the messages`]),
  ].join("\n");
}

function conclusionOf({ steps, sweep, problems }: LoadReport): string {
  const lines = sweep === null ? steps.flatMap(limitOf) : sweepConclusionOf(steps, sweep);
  if (steps.at(-1)?.interrupted)
    lines.push("The test was interrupted. Messages that were in flight are not counted.");
  const isOk = problems.length === 0;
  lines.push(isOk ? "OK: each message arrived once and in order." : `FAILED: ${problems.join(", ")}.`);
  return lines.join("\n");
}

function sweepConclusionOf(steps: readonly LoadStep[], sweep: SweepResult): string[] {
  const { highestRate, budgetMillis, endedBy } = sweep;
  // Each failure is at a lower rate than the one before it, so the last one marks the limit.
  const failed = steps.findLast(({ failure, rate }) => failure !== null && rate! > (highestRate ?? 0));
  if (highestRate === null) {
    if (failed === undefined) return [];
    return [...limitOf(failed), "The first rate did not hold. Try a lower --rate, or a higher --p99."];
  }
  return [
    `The highest rate within the budget of ${budgetMillis} ms is ${paceText(highestRate)}.`,
    ENDINGS[endedBy],
    ...(endedBy === "generator" ? limitOf(failed!) : []),
  ];
}

function limitOf({ limitedBy, generatorCpu, generatorPauseMillis }: LoadStep): string[] {
  const cpu = `${count(100 * generatorCpu)}% of a core`;
  switch (limitedBy) {
    case null:
      return [];
    case "deployment":
      return ["The deployment is the limit. The latencies include the time in its queues."];
    case "generator":
      return [
        `The load generator's CPU is the limit: its busiest process used ${cpu}.`,
        "Run it with more --processes, on a machine that has free cores for them.",
      ];
    case "machine":
      return [
        "This machine is the limit, because it was too busy to run the load generator on time.",
        `The generator got ${cpu}, and paused for up to ${count(generatorPauseMillis)} ms. Run it on an idle machine.`,
      ];
  }
}

function outcomeOf({ interrupted, failure, limitedBy }: LoadStep): string {
  if (failure === "loss") return "delivery faults";
  if (interrupted) return "interrupted";
  if (failure === null) return "held";
  if (limitedBy === "generator") return "generator saturated";
  if (limitedBy === "machine") return "machine too busy";
  return failure === "latency" ? "over budget" : "rate not reached";
}

/** Of a sweep, it shows all steps briefly, and in full the highest that held and the one with a loss. */
function detailsOf({ steps, sweep }: LoadReport): Section[] {
  if (sweep === null || steps.length === 0) return steps.flatMap(stepSections);
  const rows = steps.map((step) => [
    count(step.rate!),
    count(step.messagesPerSecond),
    figureText(step.messages.delayMillis?.p50 ?? null),
    figureText(step.messages.delayMillis?.p99 ?? null),
    count(step.messages.lost + step.responses.lost),
    ...step.servers.map(({ cpu }) => percent(cpu)),
    count(step.processCount),
    outcomeOf(step),
  ]);
  const servers = steps[0]!.servers.map(({ name }) => `CPU of ${name}`);
  const shown = steps.filter(
    (step) => (step.held && step.rate === sweep.highestRate) || step.failure === "loss",
  );
  return [
    [["messages/s", "received/s", "p50 ms", "p99 ms", "lost", ...servers, "processes", "result"], ...rows],
    ...shown.flatMap(stepSections),
  ];
}

function stepSections(step: LoadStep): Section[] {
  const { messages, responses } = step;
  const counts = Object.entries({ messages, responses })
    .filter(([, { sent }]) => sent > 0)
    .map(([name, c]) => [name, ...[c.sent, c.received, c.lost, c.duplicated, c.reordered].map(count)]);
  const delays = Object.entries({ "one way": messages, "round trip": responses }).flatMap(([name, c]) =>
    c.delayMillis === null ? [] : [[name, ...Object.values(c.delayMillis).map(figureText)]],
  );
  const servers = step.servers.map(({ name, version, cpu, cpuMicrosPerMessage, memoryBytes }) => [
    `${name} (${version})`,
    percent(cpu),
    figureText(cpuMicrosPerMessage),
    figureText(memoryBytes === null ? null : memoryBytes / 2 ** 20),
  ]);
  const events = [
    `The longest gap between arrivals lasted ${count(step.gapMillis)} ms, and began after ${step.gapAtSeconds.toFixed(1)} s.`,
    `The longest pause of the load generator itself lasted ${count(step.generatorPauseMillis)} ms.`,
    ...step.reconnects.map(
      ({ end, server, atSeconds }) => `After ${atSeconds.toFixed(1)} s, --${end} reconnected to ${server}.`,
    ),
    ...step.servers
      .filter(({ missedSamples }) => missedSamples > 0)
      .map(({ name, missedSamples }) => `${name} did not answer ${missedSamples} of the requests for /varz.`),
  ];
  return [
    `At ${paceText(step.rate)}, the receiver got ${count(step.messagesPerSecond)} messages/s, ` +
      `${step.megabytesPerSecond.toFixed(2)} MB/s.`,
    [["", "expected", "received", "lost", "duplicated", "reordered"], ...counts],
    [["latency in ms", "p50", "p90", "p99", "p99.9", "max"], ...delays],
    [["server", "share of a core", "CPU µs per message", "peak MiB"], ...servers],
    events.join("\n"),
  ].filter((section) => section.length > 1);
}

function chartsOf({ load, steps, sweep }: LoadReport): Chart[] {
  const measured = steps.filter(({ messages }) => messages.delayMillis !== null);
  // Of the steps that were repeated, the last attempt counts.
  const byRate = [...new Map(measured.map((step) => [step.rate, step])).values()];
  if (byRate.length === 0) return [];
  if (sweep === null || byRate.length === 1) return timeCharts(byRate[0]!, load);
  byRate.sort((a, b) => a.rate! - b.rate!);
  const line = (name: string, millisOf: (step: LoadStep) => number) => ({
    name,
    points: byRate.map((step) => [step.rate!, millisOf(step)] as const),
  });
  const lines = [
    line("p50", (step) => step.messages.delayMillis!.p50),
    line("p99", (step) => step.messages.delayMillis!.p99),
    { ...line(`budget, ${sweep.budgetMillis} ms`, () => sweep.budgetMillis), color: "#888888" },
  ];
  const title = "One-way latency by rate";
  return [{ title, unit: "ms", xUnit: "messages per second", ticks: [], isLog: true, lines }];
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
    ticks: [],
    isLog: false,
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

function count(value: number): string {
  return Math.round(value).toLocaleString("en-US");
}

function percent(share: number | null): string {
  return share === null ? "–" : `${count(100 * share)}%`;
}

// Puts the report of a load test into words, as text or as an HTML page. The page adds a summary and charts.

import { grouped } from "../../monitoring/api/format.ts";
import { table } from "../output.ts";
import { type Chart, figureText, lineChart } from "./chart.ts";
import { element, htmlPage, htmlTable } from "./html.ts";
import { REACH_MILLIS } from "./monitor.ts";
import type { Gap, LoadedServer, LoadReport, LoadStep, SweepResult, Workload } from "./report.ts";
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

const SPOILED_NOTE = "Steps in which the load generator or its machine was the limit are not plotted.";

export function reportText(report: LoadReport): string {
  const sections = [headOf(report), ...detailsOf(report), conclusionOf(report)];
  return sections.map((each) => (typeof each === "string" ? each : table(each, 1).join("\n"))).join("\n\n");
}

export function reportHtml(report: LoadReport): string {
  const markup = (each: Section): string =>
    typeof each === "string" ? element("p", each).replaceAll("\n", "<br>\n") : htmlTable(each);
  return htmlPage("Load test", [
    ...[conclusionOf(report), ...summaryOf(report), headOf(report)].map(markup),
    ...chartsOf(report).map(lineChart),
    ...(report.sweep !== null && report.steps.some(isSpoiled) ? [markup(SPOILED_NOTE)] : []),
    ...detailsOf(report).map(markup),
  ]);
}

/** A sweep is expected to end with a step that is too fast, so only a fixed rate can be missed. */
export function problemsOf(steps: readonly LoadStep[], sweep: SweepResult | null): string[] {
  const faults = steps.flatMap(({ messages, responses }) =>
    Object.entries({ messages, responses }).flatMap(([name, counts]) =>
      FAULTS.filter((fault) => counts[fault] > 0).map(
        (fault) => `${grouped(counts[fault])} ${name} ${fault}`,
      ),
    ),
  );
  if (sweep !== null) {
    if (sweep.highestRate !== null) return faults;
    return [...faults, steps.some(({ failure }) => failure !== null) ? "no rate held" : "no step completed"];
  }
  if (steps.length === 0) return ["nothing measured"];
  if (steps[0]!.failure === "latency") return ["latency budget exceeded"];
  return steps[0]!.failure === "rate" ? ["rate not reached"] : faults;
}

export function paceText(rate: number | null): string {
  return rate === null ? "maximum throughput" : `${grouped(rate)} messages/s`;
}

export function stepLine(step: LoadStep): string {
  const p99 = figureText(step.messages.delayMillis?.p99 ?? null);
  return `${paceText(step.rate)}: p99 ${p99} ms, ${step.held ? "passed" : outcomeOf(step)}`;
}

function headOf(report: LoadReport): string {
  const { date, version, machine, from, to, load, steps } = report;
  const server = (end: LoadedServer): string =>
    `${end.url} (${end.name}, which announces protocol version ${end.version})`;
  const each = steps.some(({ processCount }) => processCount > 1) ? " for each process" : "";
  return [
    `isthmus bench ${version}, ${date.slice(0, 19).replace("T", " ")} UTC`,
    `Generator: ${machine.cpuModel}, ${machine.coreCount} ${machine.coreCount === 1 ? "core" : "cores"}`,
    `From: ${server(from)}`,
    `To: ${server(to)}`,
    `Load: ${scheduleOf(report)}, ${grouped(load.sizeBytes)} B on ${grouped(load.subjectCount)} subjects${each}, ` +
      `${load.requestPercent}% requests`,
    ...(load.budgetMillis === null
      ? []
      : [`Budget: ${load.budgetMillis} ms one way for 99% of the messages`]),
  ].join("\n");
}

function scheduleOf({ load, steps, sweep, interrupted }: LoadReport): string {
  if (sweep !== null) return `steps of ${load.seconds} s`;
  if (!interrupted) return `${paceText(load.rate)} for ${load.seconds} s`;
  const after = steps.map(({ seconds }) => ` after ${seconds.toFixed(1)} s`).join("");
  return `${paceText(load.rate)} until it was interrupted${after}`;
}

function conclusionOf({ steps, sweep, interrupted, problems }: LoadReport): string {
  const lines = sweep === null ? steps.flatMap(limitOf) : sweepConclusionOf(steps, sweep);
  if (problems.length > 0) lines.push(`FAILED: ${problems.join(", ")}.`);
  else if (!interrupted) lines.push("OK: each message arrived once and in order.");
  if (interrupted) {
    const cause =
      sweep?.endedBy === "max-duration" ? "--max-duration cut the last step" : "a signal cut the test";
    lines.push(`INTERRUPTED: ${cause} short. Messages that were in flight are not counted.`);
  }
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
    ...(failed === undefined
      ? []
      : [`The lowest rate that failed is ${paceText(failed.rate)}.`, ...limitOf(failed)]),
  ];
}

/** The figures for a capacity review: those of the main step, and the gaps of each step with an outage. */
function summaryOf(report: LoadReport): Section[] {
  const main = report.steps.filter((step) => isMain(step, report));
  return [
    ...main.flatMap((step) => [throughputOf(step), ...serverTableOf(step)]),
    ...cpuNoteOf(main),
    ...report.steps.filter(hadOutage).map((step) => gapLinesOf(step).join("\n")),
  ];
}

/** The only step of a test at a fixed rate, or the highest step of a sweep that held. */
function isMain({ held, rate }: LoadStep, { sweep }: LoadReport): boolean {
  return sweep === null || (held && rate === sweep.highestRate);
}

function hadOutage({ reconnects, messages, responses, messageGap, responseGap }: LoadStep): boolean {
  const hasLoss = messages.lost + responses.lost > 0;
  return reconnects.length > 0 || hasLoss || messageGap.isUnfinished || responseGap.isUnfinished;
}

/** The latency of such a step says nothing about the deployment. */
export function isSpoiled({ limitedBy }: LoadStep): boolean {
  return limitedBy === "generator" || limitedBy === "machine";
}

function limitOf({ limitedBy, generatorCpu, generatorPauseMillis }: LoadStep): string[] {
  const cpu = `${grouped(100 * generatorCpu)}% of a core`;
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
        `The generator got ${cpu}, and paused for up to ${grouped(generatorPauseMillis)} ms. Run it on an idle machine.`,
      ];
  }
}

function outcomeOf({ interrupted, failure, limitedBy }: LoadStep): string {
  if (failure === "loss") return "delivery faults";
  if (interrupted) return "interrupted";
  if (failure === null) return "within budget";
  if (limitedBy === "generator") return "generator saturated";
  if (limitedBy === "machine") return "machine too busy";
  return failure === "latency" ? "over budget" : "rate not reached";
}

/** Of a sweep, it shows all steps briefly, and in full the highest that held and those with a fault. */
function detailsOf(report: LoadReport): Section[] {
  const { steps, sweep } = report;
  const shown = steps.filter((step) => isMain(step, report) || step.failure === "loss" || hadOutage(step));
  return [
    ...(sweep === null || steps.length === 0 ? [] : [sweepTableOf(steps)]),
    ...shown.flatMap(stepSections),
    ...cpuNoteOf(steps),
  ];
}

function sweepTableOf(steps: readonly LoadStep[]): Section {
  const attemptOf = ({ rate }: LoadStep, at: number): string => {
    const attempt = 1 + at - steps.findIndex((first) => first.rate === rate);
    return attempt === 1 ? "" : ` (attempt ${attempt})`;
  };
  const rows = steps.map((step, at) => [
    grouped(step.rate!),
    grouped(step.messagesPerSecond),
    figureText(step.messages.delayMillis?.p50 ?? null),
    figureText(step.messages.delayMillis?.p99 ?? null),
    grouped(step.messages.lost + step.responses.lost),
    ...step.servers.map(({ cpu }) => percent(cpu)),
    grouped(step.processCount),
    outcomeOf(step) + attemptOf(step, at),
  ]);
  const servers = steps[0]!.servers.map(({ name }) => `CPU of ${name}`);
  return [
    ["messages/s", "received/s", "p50 ms", "p99 ms", "lost", ...servers, "processes", "result"],
    ...rows,
  ];
}

function stepSections(step: LoadStep): Section[] {
  const { messages, responses } = step;
  const counts = Object.entries({ messages, responses })
    .filter(([, { sent }]) => sent > 0)
    .map(([name, c]) => [name, ...[c.sent, c.received, c.lost, c.duplicated, c.reordered].map(grouped)]);
  const delays = Object.entries({ "one way": messages, "round trip": responses }).flatMap(([name, c]) =>
    c.delayMillis === null ? [] : [[name, ...Object.values(c.delayMillis).map(figureText)]],
  );
  const events = [
    ...gapLinesOf(step),
    `The longest pause of the load generator itself lasted ${grouped(step.generatorPauseMillis)} ms.`,
    ...step.reconnects.map(
      ({ end, server, atSeconds }) => `After ${atSeconds.toFixed(1)} s, --${end} reconnected to ${server}.`,
    ),
    ...step.servers
      .filter(({ missedSamples }) => missedSamples > 0)
      .map(({ name, missedSamples }) => `${name} did not answer ${missedSamples} of the requests for /varz.`),
  ];
  return [
    throughputOf(step),
    [["", "expected", "received", "lost", "duplicated", "reordered"], ...counts],
    [["latency in ms", "p50", "p90", "p99", "p99.9", "max"], ...delays],
    ...serverTableOf(step),
    events.join("\n"),
  ].filter((section) => section.length > 1);
}

function throughputOf({ rate, messagesPerSecond, megabytesPerSecond, messages }: LoadStep): string {
  const p99 =
    messages.delayMillis === null ? "" : `, with a p99 latency of ${figureText(messages.delayMillis.p99)} ms`;
  return (
    `At ${paceText(rate)}, the receiver got ${grouped(messagesPerSecond)} messages/s, ` +
    `${megabytesPerSecond.toFixed(2)} MB/s${p99}.`
  );
}

function serverTableOf({ servers }: LoadStep): Section[] {
  const rows = servers.map(({ name, version, cpu, cpuMicrosPerMessage, memoryBytes }) => [
    `${name} (${version})`,
    percent(cpu),
    figureText(cpuMicrosPerMessage),
    figureText(memoryBytes === null ? null : memoryBytes / 2 ** 20),
  ]);
  return rows.length === 0
    ? []
    : [[["server", "share of a core", "CPU µs per message", "peak MiB"], ...rows]];
}

function cpuNoteOf(steps: readonly LoadStep[]): Section[] {
  if (steps.every(({ servers }) => servers.every(({ cpu }) => cpu !== null))) return [];
  return [
    `A dash means that a server's CPU usage has no sample. Sampling begins ${REACH_MILLIS / 1000} s into a step.`,
  ];
}

function gapLinesOf({ messageGap, responseGap, responses }: LoadStep): string[] {
  const line = (name: string, { millis, atSeconds, isUnfinished }: Gap): string =>
    `The longest gap between ${name} began after ${atSeconds.toFixed(1)} s, and lasted ` +
    (isUnfinished
      ? `at least ${grouped(millis)} ms; traffic had not resumed when the test ended.`
      : `${grouped(millis)} ms.`);
  // The count of an interrupted step leaves out the requests in flight, which may be all of them.
  const hasRequests = responses.sent > 0 || responseGap.isUnfinished;
  return [line("messages", messageGap), ...(hasRequests ? [line("responses", responseGap)] : [])];
}

function chartsOf({ load, steps, sweep }: LoadReport): Chart[] {
  const measured = steps.filter(
    (step) => step.messages.delayMillis !== null && (sweep === null || !isSpoiled(step)),
  );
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
  const title = "One-way latency by rate (logarithmic latency axis)";
  return [{ title, unit: "ms", xUnit: "messages per second", isLog: true, lines }];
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

function percent(share: number | null): string {
  return share === null ? "–" : `${grouped(100 * share)}%`;
}

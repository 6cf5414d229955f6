// Puts the figures of a load test into tables and sentences, and the whole report into text.

import { grouped } from "../../monitoring/api/format.ts";
import { table } from "../output.ts";
import { figureText } from "./chart.ts";
import { explanationOf, headlineOf, paceText, percent, statusOf } from "./conclusion.ts";
import { REACH_MILLIS } from "./monitor.ts";
import type { Gap, LoadedServer, LoadReport, LoadStep, StepFinding, SweepResult } from "./report.ts";
import { FAULTS } from "./step.ts";
import { findingOf } from "./verdict.ts";

/** A paragraph, or a table whose first row is its head. */
export type Section = string | readonly (readonly string[])[];

const OUTCOMES: Readonly<Record<StepFinding, string>> = {
  queue: "queue built up",
  loss: "delivery faults",
  "no-queue": "late, no queue",
  outage: "outage",
  generator: "generator saturated",
  window: "window too small",
  machine: "machine too busy",
};

const SPOILED_NOTE =
  "Steps in which the load generator or its machine was the limit say nothing about the deployment.";
const CPU_NOTE = `A dash marks a missing sample. Sampling begins ${REACH_MILLIS / 1000} s into a step.`;

export function reportText(report: LoadReport): string {
  const sections = [
    setupOf(report)
      .map((entry) => entry.join(": "))
      .join("\n"),
    ...detailsOf(report).flatMap(({ sections }) => sections),
    [`${headlineOf(report)}.`, ...explanationOf(report), ...statusOf(report)].join("\n"),
  ];
  return sections.map((each) => (typeof each === "string" ? each : table(each, 1).join("\n"))).join("\n\n");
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

export function stepLine(step: LoadStep): string {
  const p99 = figureText(step.messages.delayMillis?.p99 ?? null);
  return `${paceText(step.rate)}: p99 ${p99} ms, ${step.held ? "passed" : outcomeOf(step)}`;
}

export function setupOf(report: LoadReport): (readonly [name: string, value: string])[] {
  const { date, version, machine, from, to, load, steps } = report;
  const server = (end: LoadedServer): string =>
    `${end.url} (${end.name}, which announces protocol version ${end.version})`;
  const each = steps.some(({ processCount }) => processCount > 1) ? " for each process" : "";
  const messages = `${grouped(load.sizeBytes)} B on ${grouped(load.subjectCount)} subjects${each}`;
  return [
    ["Test", `isthmus bench ${version}, ${date.slice(0, 19).replace("T", " ")} UTC`],
    ["Generator", `${machine.cpuModel}, ${machine.coreCount} ${machine.coreCount === 1 ? "core" : "cores"}`],
    ["From", server(from)],
    ["To", server(to)],
    ["Load", `${scheduleOf(report)}, ${messages}, ${load.requestPercent}% requests`],
    ...(load.budgetMillis === null
      ? []
      : [["Budget", `${load.budgetMillis} ms one way for 99% of the messages`] as const]),
  ];
}

function scheduleOf({ load, steps, sweep, interrupted }: LoadReport): string {
  if (sweep !== null) return `steps of ${load.seconds} s`;
  if (!interrupted) return `${paceText(load.rate)} for ${load.seconds} s`;
  const after = steps.map(({ seconds }) => ` after ${seconds.toFixed(1)} s`).join("");
  return `${paceText(load.rate)} until it was interrupted${after}`;
}

/** The only step of a test at a fixed rate, or the last step that held at the highest rate of a sweep. */
export function mainStepOf({ steps, sweep }: LoadReport): LoadStep | undefined {
  return steps.findLast(({ held, rate }) => sweep === null || (held && rate === sweep.highestRate));
}

export function hadOutage({ reconnects, messages, responses, messageGap, responseGap }: LoadStep): boolean {
  const hasLoss = messages.lost + responses.lost > 0;
  return reconnects.length > 0 || hasLoss || messageGap.isUnfinished || responseGap.isUnfinished;
}

function outcomeOf(step: LoadStep): string {
  if (step.failure === "loss") return OUTCOMES.loss;
  if (step.interrupted) return "interrupted";
  return step.held ? "within budget" : OUTCOMES[findingOf(step)!];
}

/** Of a sweep, it shows all steps briefly, and in full the highest that held and those with a fault. */
export function detailsOf(report: LoadReport): { title: string; sections: Section[] }[] {
  const { steps, sweep } = report;
  const main = mainStepOf(report);
  const details = steps
    .filter((step) => step === main || step.failure === "loss" || hadOutage(step))
    .map((step) => ({
      title: `The step at ${paceText(step.rate)}${attemptOf(step, steps)}`,
      sections: stepSections(step),
    }));
  if (sweep !== null && steps.length > 0) {
    const note = steps.some(({ limitedBy }) => limitedBy !== null) ? [SPOILED_NOTE] : [];
    details.unshift({ title: "All steps", sections: [sweepTableOf(steps), ...note] });
  }
  if (steps.some(({ servers }) => servers.some(({ cpu }) => cpu === null)))
    details.at(-1)?.sections.push(CPU_NOTE);
  return details;
}

function attemptOf(step: LoadStep, steps: readonly LoadStep[]): string {
  const attempt = 1 + steps.filter(({ rate }) => rate === step.rate).indexOf(step);
  return attempt === 1 ? "" : ` (attempt ${attempt})`;
}

function sweepTableOf(steps: readonly LoadStep[]): Section {
  const rows = steps.map((step) => [
    grouped(step.rate!),
    grouped(step.messagesPerSecond),
    figureText(step.messages.delayMillis?.p50 ?? null),
    figureText(step.messages.delayMillis?.p99 ?? null),
    grouped(step.messages.lost + step.responses.lost),
    ...step.servers.map(({ cpu }) => percent(cpu)),
    grouped(step.processCount),
    outcomeOf(step) + attemptOf(step, steps),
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
  const servers = step.servers.map(({ name, version, cpu, cpuMicrosPerMessage, memoryBytes }) => [
    `${name} (${version})`,
    percent(cpu),
    figureText(cpuMicrosPerMessage),
    figureText(memoryBytes === null ? null : memoryBytes / 2 ** 20),
  ]);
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
    [["server", "share of a core", "CPU µs per message", "peak MiB"], ...servers],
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

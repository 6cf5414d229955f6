// Calculates ratios, plots and lost messages from the samples of a case.

import { grouped } from "../../src/monitoring/api/format.ts";
import type { Latency } from "../lib/live.ts";
import { type Ratio, ratioOf } from "../lib/ratios.ts";
import type { Both, Series } from "../lib/report.ts";
import { spread } from "../lib/stats.ts";
import { both, TITLES } from "../lib/systems.ts";
import type { WarmUp } from "../lib/warm-up.ts";
import type { Case } from "./cases.ts";
import type { ChurnSample } from "./churn.ts";
import type { MovingSample } from "./moving.ts";
import { type LiveSample, type ReceivingSample, SINGLE_SUBJECTS_MAX } from "./receiving.ts";
import type { SendingSample, ThresholdSample } from "./sending.ts";
import { roundOf } from "./steps.ts";

export interface CaseResult {
  readonly spec: Case;
  /** The sample of the case's kind; null if the system was left out. */
  readonly samples: Both<unknown>;
  readonly warmUp: WarmUp | null;
}

/** A list has one value for each repetition. */
type Figure<Sample> = (sample: Sample) => number | readonly number[] | null;
type Row<Sample> = readonly [string, string, Ratio["better"], Figure<Sample>];

const RECEIVING: readonly Row<ReceivingSample>[] = [
  ["lines received", "lines/s", "higher", ({ lines, lists }) => lists.map((one) => lines / one.seconds)],
  ["CPU per line", "µs", "lower", ({ lines, lists }) => lists.map((one) => one.cpuMicros / lines)],
];
const SINGLE: readonly Row<ReceivingSample>[] = [
  ["single switch p50", "µs", "lower", ({ singles }) => singles?.p50 ?? null],
  ["single switch p99", "µs", "lower", ({ singles }) => singles?.p99 ?? null],
];
const LIVE: readonly Row<LiveSample>[] = [
  ["live p50 before", "µs", "lower", ({ before }) => before.p50],
  ["live p50 during", "µs", "lower", ({ during }) => during.p50],
  ["live p99 before", "µs", "lower", ({ before }) => before.p99],
  ["live p99 during", "µs", "lower", ({ during }) => during.p99],
  ["live max during", "µs", "lower", ({ during }) => during.max],
  ["live lost during", "messages", "lower", ({ during }) => during.lost],
];
const WAN: readonly Row<LiveSample>[] = [
  ["WAN before", "B/s", "lower", ({ wanBefore }) => wanBefore],
  ["WAN after", "B/s", "lower", ({ wanAfter }) => wanAfter],
];
const SENDING: readonly Row<SendingSample>[] = [
  ["lines sent", "lines/s", "higher", ({ lines, rounds }) => rounds.map((one) => lines / one.seconds)],
  ["CPU per line", "µs", "lower", ({ rounds }) => rounds.map((one) => one.cpuMicrosLine)],
  ["CPU per transition", "µs", "lower", ({ rounds }) => rounds.map((one) => one.cpuMicrosSwitch)],
  ["duration", "ms", "lower", ({ rounds }) => rounds.map((one) => one.seconds * 1e3)],
];
const MOVING: readonly Row<MovingSample>[] = [
  ["applied after", "ms", "lower", ({ millis }) => millis],
  ["memory per entry, beside its subject", "B", "lower", ({ entryBytes }) => entryBytes],
];
const CHURN: readonly Row<ChurnSample>[] = [
  ["lag p50", "µs", "lower", ({ lag }) => lag.p50],
  ["lag p99", "µs", "lower", ({ lag }) => lag.p99],
  ["CPU per line", "µs", "lower", ({ cpuMicrosLine }) => cpuMicrosLine],
  ["burst, CPU per line", "µs", "lower", ({ burstMicrosLine }) => burstMicrosLine],
  ["burst, lines", "lines/s", "higher", ({ burstLines }) => burstLines],
  ["messages p99", "µs", "lower", ({ messages }) => messages.p99],
];

export function ratiosOf({ spec, samples }: CaseResult): Ratio[] {
  const { name } = spec;
  if (spec.kind === "receive") {
    const sides = samples as Both<ReceivingSample | null>;
    if (spec.spec.live) return liveRows(name, samples, [...LIVE, ...WAN]);
    const { accounts, subjects } = spec.spec;
    const many = accounts >= 1_000 && subjects === 1;
    const lines = accounts * subjects;
    return [
      ...(many ? rows(name, sides, [transitions(accounts)]) : []),
      ...(lines >= 1_000 && !many ? rows(name, sides, RECEIVING) : []),
      ...(accounts > 1 ? rows(name, sides, [cpuPerTransition(accounts)]) : []),
      ...(lines >= 100_000 ? rows(name, sides, [memory()]) : []),
      ...(accounts === 1 && subjects <= SINGLE_SUBJECTS_MAX ? rows(name, sides, SINGLE) : []),
    ];
  }
  if (spec.kind === "send") {
    const sides = samples as Both<SendingSample | null>;
    if (spec.spec.live) return liveRows(name, samples, LIVE);
    return rows(name, sides, SENDING);
  }
  if (spec.kind === "threshold") {
    const sides = samples as Both<ThresholdSample | null>;
    const of = (key: keyof Latency) => (sample: ThresholdSample) => ("none" in sample ? null : sample[key]);
    const figures: Row<ThresholdSample>[] = [
      ["switch p50", "µs", "lower", of("p50")],
      ["switch p99", "µs", "lower", of("p99")],
    ];
    return rows(name, sides, figures);
  }
  if (spec.kind === "move") return rows(name, samples as Both<MovingSample | null>, MOVING);
  return rows(name, samples as Both<ChurnSample | null>, CHURN);
}

/** The maximum latency of live messages over the time of a switch. */
export function seriesOf({ spec, samples }: CaseResult): Series[] {
  if (spec.kind !== "receive" && spec.kind !== "send") return [];
  const lives = Object.values(samples).flatMap(livesOf);
  // A line across lost messages would look like their delay.
  if (lives.some(({ during }) => during.lost > 0)) return [];
  const account = "isKnown" in spec.spec && !spec.spec.isKnown ? "a new account" : "a known account";
  const verb = spec.kind === "send" ? "sent" : "received";
  const title = `Delay of live messages while the subscriptions of ${account} are ${verb}`;
  return (["nats", "isthmus"] as const).flatMap((system) => {
    const points = livesOf(samples[system])[0]?.timeline;
    const name = `${title}: ${TITLES[system]}`;
    return points === undefined
      ? []
      : [{ name, system, unit: "µs", xUnit: "ms since the transition began", points }];
  });
}

export function lossesOf({ spec, samples }: CaseResult, system: keyof Both<unknown>): string[] {
  const sample = samples[system];
  if (sample === null || spec.kind === "threshold" || spec.kind === "move") return [];
  const intervals =
    spec.kind === "churn"
      ? [(sample as ChurnSample).messages]
      : livesOf(sample).flatMap(({ before, during, after }) => [before, during, after]);
  return intervals
    .filter(({ lost, duplicated }) => lost + duplicated > 0)
    .map(({ lost, count, duplicated }) => {
      const share = `${grouped(lost)} of ${grouped(lost + count)}`;
      return `${spec.name}: ${TITLES[system]} lost ${share} messages, duplicated ${duplicated}`;
    });
}

function rows<Sample>(name: string, sides: Both<Sample | null>, figures: readonly Row<Sample>[]): Ratio[] {
  return figures.map(([what, unit, better, of]) => {
    const values = both((system) => (sides[system] === null ? [] : [of(sides[system]) ?? []].flat()));
    return ratioOf(
      `${name}: ${what}`,
      unit,
      better,
      mediansByRound(values.nats),
      mediansByRound(values.isthmus),
    );
  });
}

function mediansByRound(values: readonly number[]): number[] {
  return [...Map.groupBy(values, (_, at) => roundOf(at, values.length)).values()].map(middle);
}

/** Each figure is the median of the live samples. */
function liveRows(name: string, samples: Both<unknown>, figures: readonly Row<LiveSample>[]): Ratio[] {
  const medians = figures.map(
    ([what, unit, better, of]): Row<unknown> => [
      what,
      unit,
      better,
      (all) => middle(livesOf(all).map(of) as number[]),
    ],
  );
  return rows(name, samples, medians);
}

function transitions(accounts: number): Row<ReceivingSample> {
  return ["transitions", "per second", "higher", ({ lists }) => lists.map((one) => accounts / one.seconds)];
}

function cpuPerTransition(accounts: number): Row<ReceivingSample> {
  return ["CPU per transition", "µs", "lower", ({ lists }) => lists.map((one) => one.cpuMicros / accounts)];
}

function memory(): Row<ReceivingSample> {
  return ["memory per entry", "B", "lower", ({ entryBytes }) => entryBytes];
}

function livesOf(sample: unknown): LiveSample[] {
  const known = sample as ReceivingSample | SendingSample | null;
  if (known === null) return [];
  return ("rounds" in known ? known.rounds : [known]).flatMap(({ live }) => live ?? []);
}

function middle(values: readonly number[]): number {
  return spread(values).median;
}

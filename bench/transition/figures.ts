// Calculates ratios, plots and lost messages from the samples of a case.

import type { Interval, Latency } from "../lib/live.ts";
import { type Bound, besideLeast, type Ratio, ratioOf, type Series } from "../lib/ratios.ts";
import { spread } from "../lib/stats.ts";
import type { Turns } from "../lib/turns.ts";
import type { ChurnSample } from "./churn.ts";
import {
  type LiveSample,
  type ReceivedSnapshot,
  type ReceivingSample,
  SINGLE_SUBJECTS_MAX,
} from "./receiving.ts";
import type { SendingSample, ThresholdSample } from "./sending.ts";
import type { CaseResult } from "./transition.ts";

const TITLES = { nats: "nats-server", isthmus: "Isthmus" } as const;

type Figure<Sample> = (sample: Sample) => number | null;
type Row<Sample> = readonly [string, string, Ratio["better"], Figure<Sample>, number | null];

const RECEIVING: readonly Row<ReceivingSample>[] = [
  ["lines received", "lines/s", "higher", ({ lines, lists }) => lines / middle(lists.map(secondsOf)), 10],
  ["CPU per line", "µs", "lower", ({ lines, lists }) => middle(lists.map(cpuOf)) / lines, null],
];
const SINGLE: readonly Row<ReceivingSample>[] = [
  ["single switch p50", "µs", "lower", ({ singles }) => singles?.p50 ?? null, null],
  ["single switch p99", "µs", "lower", ({ singles }) => singles?.p99 ?? null, null],
];
const LIVE: readonly Row<LiveSample>[] = [
  ["live p50 before", "µs", "lower", ({ before }) => before.p50, null],
  ["live p50 during", "µs", "lower", ({ during }) => during.p50, null],
  ["live p99 before", "µs", "lower", ({ before }) => before.p99, null],
  ["live p99 during", "µs", "lower", ({ during }) => during.p99, null],
  ["live max during", "µs", "lower", ({ during }) => during.max, null],
  ["live lost during", "messages", "lower", ({ during }) => during.lost, null],
];
const WAN: readonly Row<LiveSample>[] = [
  ["WAN before", "B/s", "lower", ({ wanBefore }) => wanBefore, null],
  ["WAN after", "B/s", "lower", ({ wanAfter }) => wanAfter, null],
];
const SENDING: readonly Row<SendingSample>[] = [
  [
    "lines sent",
    "lines/s",
    "higher",
    ({ lines, rounds }) => middle(rounds.map((one) => lines / one.seconds)),
    6,
  ],
  ["CPU per line", "µs", "lower", ({ rounds }) => middle(rounds.map((one) => one.cpuMicrosLine)), 6],
  [
    "CPU per transition",
    "µs",
    "lower",
    ({ rounds }) => middle(rounds.map((one) => one.cpuMicrosSwitch)),
    null,
  ],
  ["duration", "ms", "lower", ({ rounds }) => middle(rounds.map((one) => one.seconds * 1e3)), 1],
];
const FIRST: readonly Row<SendingSample>[] = [
  ["first remote, CPU per line", "µs", "lower", ({ first }) => first.cpuMicrosLine, 6],
  ["first remote, extra memory", "MB", "lower", ({ first }) => Math.max(0.1, first.extraBytes / 1e6), null],
];
const FIRST_SHORT: readonly Row<SendingSample>[] = [
  ["first remote, duration", "ms", "lower", ({ first }) => first.seconds * 1e3, 1],
];
const CHURN: readonly Row<ChurnSample>[] = [
  ["lag p50", "µs", "lower", ({ lag }) => lag.p50, null],
  ["lag p99", "µs", "lower", ({ lag }) => lag.p99, null],
  ["CPU per line", "µs", "lower", ({ cpuMicrosLine }) => cpuMicrosLine, 10],
  ["burst, CPU per line", "µs", "lower", ({ burstMicrosLine }) => burstMicrosLine, 10],
  ["first burst, CPU per line", "µs", "lower", ({ freshMicrosLine }) => freshMicrosLine, null],
  ["burst, lines", "lines/s", "higher", ({ burstLines }) => burstLines, null],
  ["messages p99", "µs", "lower", ({ messages }) => messages.p99, null],
];

export function ratiosOf({ spec, turns }: CaseResult): Ratio[] {
  const { name } = spec;
  if (spec.kind === "receive") {
    const sides = turns as Both<ReceivingSample>;
    if (spec.spec.live) return rows(name, liveSamplesOf(sides), [...LIVE, ...WAN]);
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
    const sides = turns as Both<SendingSample>;
    const first = spec.spec.accounts * spec.spec.subjects >= 100_000 ? FIRST : FIRST_SHORT;
    if (spec.spec.live) return rows(name, liveSamplesOf(sides), LIVE);
    return rows(name, sides, [...SENDING, ...first]);
  }
  if (spec.kind === "threshold") {
    const sides = turns as Both<ThresholdSample>;
    const of = (key: keyof Latency) => (sample: ThresholdSample) => ("none" in sample ? null : sample[key]);
    const figures: Row<ThresholdSample>[] = [
      ["switch p50", "µs", "lower", of("p50"), null],
      ["switch p99", "µs", "lower", of("p99"), null],
    ];
    return rows(name, sides, figures);
  }
  return rows(name, turns as Both<ChurnSample>, CHURN);
}

/** Maximum effect of a switch on live messages. Source: the targets of the product. */
const LIVE_P50_TIMES = 1.2;
const LIVE_P99_MICROS = 1_000;
/** Maximum additional memory for sending interest to a remote, in MB. */
const EXTRA_MB = 4;

/** Limits for Isthmus, independent of nats-server. */
export function boundsOf({ spec, turns }: CaseResult): Bound[] {
  if (spec.kind !== "receive" && spec.kind !== "send") return [];
  const { isthmus } = turns as Both<ReceivingSample | SendingSample>;
  const bound = (what: string, unit: string, values: readonly number[], most: number): Bound => ({
    name: `${spec.name}: ${what}`,
    unit,
    value: values.length === 0 ? null : middle(values),
    most,
  });
  if (spec.spec.live) {
    const lives = liveSamplesOf({ nats: [], isthmus, bare: [] }).isthmus;
    const before = (of: "p50" | "p99"): number => middle(lives.map((live) => live.before[of]));
    const during = (of: "p50" | "p99"): number[] => lives.map((live) => live.during[of]);
    return [
      bound("live p50 during", "µs", during("p50"), before("p50") * LIVE_P50_TIMES),
      bound("live p99 during", "µs", during("p99"), before("p99") + LIVE_P99_MICROS),
    ];
  }
  const extra = isthmus.flatMap((sample) => ("first" in sample ? [sample.first.extraBytes / 1e6] : []));
  return extra.length === 0 ? [] : [bound("extra memory for the first remote", "MB", extra, EXTRA_MB)];
}

/** The maximum latency of live messages over the time of a switch. */
export function seriesOf({ spec, turns }: CaseResult): Series[] {
  if ((spec.kind !== "receive" && spec.kind !== "send") || !spec.spec.live) return [];
  const sides = liveSamplesOf(turns as Both<ReceivingSample | SendingSample>);
  return (["nats", "isthmus"] as const).flatMap((name) => {
    const points = sides[name][0]?.timeline;
    return points === undefined ? [] : [{ name: `${spec.name}: ${TITLES[name]}`, unit: "µs", points }];
  });
}

/** Reasons to fail the run: a failed system, and each message that Isthmus lost, duplicated or didn't
 *  forward. */
export function lossesOf(result: CaseResult): string[] {
  const { spec, turns } = result;
  const failed = (["nats", "isthmus"] as const).flatMap((name) => {
    const why = turns.failures[name];
    return why === null ? [] : [`${spec.name}, ${TITLES[name]}: ${why}`];
  });
  const lost = intervalsOf(result, "isthmus").flatMap((interval) => {
    if (interval.lost === 0 && interval.duplicated === 0) return [];
    return [`${spec.name}, Isthmus: ${interval.lost} messages lost, ${interval.duplicated} duplicated`];
  });
  return [...failed, ...lost];
}

export function natsLossesOf(result: CaseResult): string[] {
  return intervalsOf(result, "nats").flatMap(({ lost, duplicated, count }) => {
    if (lost === 0 && duplicated === 0) return [];
    const share = ((100 * lost) / (lost + count)).toFixed(1);
    return [`${result.spec.name}: nats-server lost ${lost} of ${lost + count} messages (${share} %)`];
  });
}

type Both<Sample> = Pick<Turns<Sample>, "nats" | "isthmus" | "bare">;

function rows<Sample>(name: string, sides: Both<Sample>, figures: readonly Row<Sample>[]): Ratio[] {
  return figures.map(([what, unit, better, of, target]) => {
    const [nats, isthmus, least] = [sides.nats, sides.isthmus, sides.bare].map((samples) => {
      const values = samples.map(of).filter((value) => value !== null);
      return values.length === 0 ? null : middle(values);
    });
    return besideLeast(ratioOf(`${name}: ${what}`, unit, better, nats!, isthmus!, target), least!);
  });
}

function transitions(accounts: number): Row<ReceivingSample> {
  return ["transitions", "per second", "higher", ({ lists }) => accounts / middle(lists.map(secondsOf)), 10];
}

function cpuPerTransition(accounts: number): Row<ReceivingSample> {
  return ["CPU per transition", "µs", "lower", ({ lists }) => middle(lists.map(cpuOf)) / accounts, null];
}

function memory(): Row<ReceivingSample> {
  return ["memory per entry", "B", "lower", ({ entryBytes }) => entryBytes, 8];
}

function liveSamplesOf(sides: Both<ReceivingSample | SendingSample>): Both<LiveSample> {
  const of = (samples: readonly (ReceivingSample | SendingSample)[]): LiveSample[] =>
    samples.flatMap((sample) =>
      "rounds" in sample ? sample.rounds.flatMap(({ live }) => live ?? []) : (sample.live ?? []),
    );
  return { nats: of(sides.nats), isthmus: of(sides.isthmus), bare: [] };
}

function intervalsOf({ spec, turns }: CaseResult, name: "nats" | "isthmus"): Interval[] {
  if (spec.kind === "churn") return (turns as Both<ChurnSample>)[name].map(({ messages }) => messages);
  if (spec.kind === "threshold" || !spec.spec.live) return [];
  const lives = liveSamplesOf(turns as Both<ReceivingSample | SendingSample>)[name];
  return lives.flatMap(({ before, during, after }) => [before, during, after]);
}

function secondsOf({ seconds }: ReceivedSnapshot): number {
  return seconds;
}

function cpuOf({ cpuMicros }: ReceivedSnapshot): number {
  return cpuMicros;
}

function middle(values: readonly number[]): number {
  return spread(values).median;
}

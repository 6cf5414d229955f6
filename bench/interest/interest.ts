// Measures how fast Isthmus and an unmodified nats-server receive and match the interest of remote
// clusters. Also measures the memory, and whether clients notice.

import { accountName } from "../lib/far-region.ts";
import { LOAD_GATEWAY } from "../lib/handshakes.ts";
import { machineText } from "../lib/machine.ts";
import type { Answers, Span } from "../lib/probe.ts";
import { type Bound, besideLeast, figureText, type Ratio, ratioOf, ratiosTable } from "../lib/ratios.ts";
import { isWanted } from "../lib/report.ts";
import { spread } from "../lib/stats.ts";
import { grouped, table } from "../lib/table.ts";
import {
  type Heading,
  headingOf,
  inTurn,
  type Pair,
  pair,
  type SystemName,
  type Turns,
  withSystem,
} from "../lib/turns.ts";
import { Worker } from "../lib/worker.ts";
import type { MatchSample, MatchSpec } from "./match.ts";
import type { Answer, Question, Received, ReceivingSample, ReceivingSpec } from "./messages.ts";
import type { Watch } from "./watcher.ts";

export interface Options {
  readonly quick: boolean;
  readonly self: boolean;
  readonly only: string;
}

interface Case {
  readonly name: string;
  readonly spec: ReceivingSpec;
  readonly rounds: number;
  readonly systems: readonly SystemName[];
  readonly removes: boolean;
}

export interface CaseResult {
  readonly spec: Case;
  readonly turns: Turns<ReceivingSample>;
}

export interface Report extends Heading {
  readonly suite: "interest";
  readonly ratios: readonly Ratio[];
  readonly bounds: readonly Bound[];
  readonly failures: readonly string[];
  readonly takings: readonly CaseResult[];
  readonly matches: readonly { readonly entries: number; readonly sample: MatchSample }[];
}

const LOAD_SCRIPT = new URL("load-process.ts", import.meta.url).pathname;
const MATCH_SCRIPT = new URL("match.ts", import.meta.url).pathname;
const WATCH_SCRIPT = new URL("watcher.ts", import.meta.url).pathname;
/** A response time in milliseconds that counts as a pause. */
const PAUSE_MILLIS = 5;
const ENTRY_BYTES = 100;
/** With fewer lines, the memory is less than what a process keeps in reserve. */
const WEIGHED_LINES = 100_000;
const BOTH: readonly SystemName[] = ["nats", "isthmus"];
const ALL: readonly SystemName[] = [...BOTH, "bare"];

/** nats-server would need half a minute and 5 GB for five million. */
function casesOf(quick: boolean): Case[] {
  const taking = (
    accounts: number,
    subjects: number,
    rounds: number,
    systems: readonly SystemName[],
    removes = true,
  ) => {
    const name = `${grouped(accounts * subjects)} entries in ${grouped(accounts)} accounts`;
    return { name, spec: { accounts, subjects }, rounds, systems, removes };
  };
  if (quick) return [taking(1_000, 200, 1, BOTH)];
  return [
    taking(100, 100, 3, ALL),
    taking(1_000, 1_000, 1, BOTH),
    taking(1_000, 5_000, 1, ["isthmus"], false),
  ];
}

export async function run({ quick, self, only }: Options): Promise<Report> {
  const systems = pair(self);
  const results: CaseResult[] = [];
  for (const spec of casesOf(quick).filter(({ name }) => isWanted(name, only))) {
    process.stderr.write(`${spec.name} … `);
    const turns = await inTurn(spec.systems, spec.rounds, (name) => sampled(systems, name, spec));
    results.push({ spec, turns });
    process.stderr.write("done\n");
  }
  const matches = [];
  for (const entries of quick ? [200_000] : [10_000, 1_000_000, 5_000_000]) {
    process.stderr.write(`match among ${grouped(entries)} … `);
    matches.push({ entries, sample: await matched(systems, { entries }) });
    process.stderr.write("done\n");
  }
  const failures = results.flatMap(({ spec, turns }) =>
    BOTH.flatMap((name) =>
      turns.failures[name] === null ? [] : [`${spec.name}, ${name}: ${turns.failures[name]}`],
    ),
  );
  const ratios = results.flatMap(ratiosOf);
  const bounds = results.filter(({ spec }) => spec.systems.length === 1).flatMap(boundsOf);
  return { suite: "interest", ...headingOf(systems), ratios, bounds, failures, takings: results, matches };
}

export function text(report: Report): string {
  const head = ["in process, Isthmus's store", "hit ns", "miss ns", "hit, three shapes ns", "B per entry"];
  const rows = report.matches.map(({ entries, sample }) => [
    `${grouped(entries)} entries`,
    figureText(sample.hitNanos),
    figureText(sample.missNanos),
    figureText(sample.wildNanos),
    figureText(sample.entryBytes),
  ]);
  return [
    "",
    machineText(report.machine),
    `nats     ${report.systems.nats} with GOMAXPROCS=1, its best mode on one core`,
    `isthmus  ${report.systems.isthmus}`,
    "method   medians, a new warmed-up process for each sample; above 1× Isthmus is better. Pauses are",
    "         answers to a client's PING, one each millisecond, that took more than 5 ms",
    "",
    ratiosTable(report.ratios),
    "",
    table(head, rows, ["left", "right", "right", "right", "right"]),
    "",
    ...report.failures.map((failure) => `FAILED ${failure}`),
  ].join("\n");
}

function ratiosOf({ spec, turns }: CaseResult): Ratio[] {
  const row = (
    what: string,
    unit: string,
    better: Ratio["better"],
    of: (sample: ReceivingSample) => number | null,
    target: number | null = null,
  ): Ratio => {
    const [nats, isthmus, least] = ALL.map((name) => {
      const values = turns[name].map(of).filter((value) => value !== null);
      return values.length === 0 ? null : spread(values).median;
    });
    return besideLeast(ratioOf(`${spec.name}: ${what}`, unit, better, nats!, isthmus!, target), least!);
  };
  const isAlone = spec.systems.length === 1;
  const isMany = spec.spec.accounts * spec.spec.subjects >= WEIGHED_LINES;
  return [
    row("lines received", "lines/s", "higher", ({ lines, seconds }) => lines / seconds, isAlone ? null : 10),
    row("CPU per line", "µs", "lower", ({ cpuMicrosLine }) => cpuMicrosLine),
    ...(spec.removes
      ? [row("CPU per RS- line", "µs", "lower", ({ removed }) => removed?.cpuMicrosLine ?? null)]
      : []),
    ...(isMany
      ? [row("memory per entry", "B", "lower", ({ entryBytes }) => entryBytes, isAlone ? null : 8)]
      : []),
    ...[
      row("probe p99 before", "µs", "lower", ({ before }) => before.p99),
      row("probe p99 during", "µs", "lower", ({ during }) => during.p99),
      row("probe max before", "µs", "lower", ({ before }) => before.max),
      row("probe max during", "µs", "lower", ({ during }) => during.max),
      row("probes later than 5 ms", "", "lower", ({ during }) => during.late),
    ].map((ratio): Ratio => ({ ...ratio, noisy: true })),
  ];
}

/** Limits for Isthmus alone: the pauses that a client notices, and the memory. */
function boundsOf({ spec, turns }: CaseResult): Bound[] {
  const [sample] = turns.isthmus;
  const pause = sample === undefined ? null : sample.during.max / 1e3;
  const { name } = spec;
  return [
    { name: `${name}: the longest pause`, unit: "ms", value: pause, most: PAUSE_MILLIS },
    { name: `${name}: memory per entry`, unit: "B", value: sample?.entryBytes ?? null, most: ENTRY_BYTES },
  ];
}

async function sampled(systems: Pair, name: SystemName, { spec, removes }: Case): Promise<ReceivingSample> {
  const cores = systems.pinned?.load ?? null;
  const load = new Worker<Question, Answer>(LOAD_SCRIPT, cores);
  const watcher = new Worker<Watch, Answers | null>(WATCH_SCRIPT, cores);
  try {
    const farGateway = (await load.ask({ ask: "listen" })) as number;
    const setting = { accounts: [accountName(0)], farGateway, farName: LOAD_GATEWAY };
    return await withSystem(systems, name, setting, async (system) => {
      await watcher.ask({ port: system.client });
      const taken = (await load.ask({ ask: "take", system, spec, removes })) as Received;
      const felt = async (span: Span) =>
        (await watcher.ask({ span, lateMicros: PAUSE_MILLIS * 1e3 })) as Answers;
      return { ...taken, before: await felt(taken.before), during: await felt(taken.during) };
    });
  } finally {
    await Promise.all([load.stop(), watcher.stop()]);
  }
}

async function matched({ pinned }: Pair, spec: MatchSpec): Promise<MatchSample> {
  const matcher = new Worker<MatchSpec, MatchSample>(MATCH_SCRIPT, pinned?.system ?? null);
  try {
    return await matcher.ask(spec);
  } finally {
    await matcher.stop();
  }
}

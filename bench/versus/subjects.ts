// Measures what many subjects cost in Isthmus and in an unmodified nats-server: CPU time per message, memory,
// the first messages to a subject, and a flood of subjects that never repeat.

import type { CaseResult } from "../lib/comparison.ts";
import { type Bound, figureText, type Ratio, ratioOf, ratiosTable } from "../lib/ratios.ts";
import { checkOnly, isWanted, type Report, type SuiteOptions } from "../lib/report.ts";
import { spread } from "../lib/stats.ts";
import { casesTable, runCases, type SuiteReport, suiteText } from "../lib/suite.ts";
import { inTurn, pair, type Turns } from "../lib/turns.ts";
import { type Flood, flood, newSubjectMicros } from "./new-subjects.ts";
import { CACHED_SUBJECTS, LONG_CASES, subjectsCases } from "./subjects-cases.ts";
import { times } from "./times.ts";

type Part = Required<Pick<Report, "ratios" | "bounds" | "failures">>;

const SYSTEMS = ["nats", "isthmus"] as const;
const RECEIVERS = ["gateway", "client"] as const;
const MIB = 2 ** 20;
const NEW_SUBJECT_ROUNDS = 3;
const NEW_SUBJECT_MICROS_MAX = 20;
const FLOOD = "flood of new subjects";
/** Unless the flood is selected by name. */
const FLOOD_SECONDS = 5;
/** A long flood is a test of Isthmus. */
const FLOOD_NATS_SECONDS_MAX = 60;
const FLOOD_GROWTH_MIB_MAX = 16;

export async function subjects(options: SuiteOptions): Promise<SuiteReport> {
  const { quick, only } = options;
  const cases = [...subjectsCases(quick), ...(only === "" ? [] : LONG_CASES)];
  const others = quick ? [] : [...RECEIVERS.map(newSubjectName), FLOOD];
  checkOnly([...cases.map(({ name }) => name), ...others], only);
  const report = await runCases({ name: "subjects", cases, ...times(quick) }, options);
  const parts: Part[] = [];
  for (const to of RECEIVERS) {
    const name = newSubjectName(to);
    if (!quick && isWanted(name, only)) parts.push(await newSubjectPart(name, to, options));
  }
  if (!quick && isWanted(FLOOD, only)) parts.push(await floodPart(options));
  return {
    ...report,
    ratios: [...report.ratios, ...report.cases.flatMap(memoryRatio), ...parts.flatMap((part) => part.ratios)],
    bounds: parts.flatMap((part) => part.bounds),
    failures: [...(report.failures ?? []), ...parts.flatMap((part) => part.failures)],
  };
}

function newSubjectName(to: string): string {
  return `new subject for a ${to}`;
}

function memoryRatio({ name, spec, nats, isthmus }: CaseResult): Ratio[] {
  if (spec.subjects !== CACHED_SUBJECTS || spec.connections > 1 || nats === null || isthmus === null)
    return [];
  const [theirs, ours] = [nats.residentBytes.median / MIB, isthmus.residentBytes.median / MIB];
  return [ratioOf(`${name}: memory`, "MiB", "lower", theirs, ours, 1)];
}

async function newSubjectPart(name: string, to: "gateway" | "client", { self }: SuiteOptions): Promise<Part> {
  process.stderr.write(`${name}\n`);
  const systems = pair(self);
  const turns = await inTurn(SYSTEMS, NEW_SUBJECT_ROUNDS, (system) => newSubjectMicros(systems, system, to));
  const [nats, ours] = [medianOf(turns.nats), medianOf(turns.isthmus)];
  const ratios = turns.isthmus
    .slice(0, turns.nats.length)
    .map((micros, round) => turns.nats[round]! / micros);
  const range = ratios.length === 0 ? {} : { range: [Math.min(...ratios), Math.max(...ratios)] as const };
  return {
    ratios: [{ ...ratioOf(`${name}: its first two messages`, "CPU-µs", "lower", nats, ours), ...range }],
    bounds: [
      { name: `${name}: until it is cached`, unit: "CPU-µs", value: ours, most: NEW_SUBJECT_MICROS_MAX },
    ],
    failures: failuresOf(name, turns),
  };
}

async function floodPart({ self, only, minutes }: SuiteOptions): Promise<Part> {
  process.stderr.write(`${FLOOD}\n`);
  const systems = pair(self);
  const seconds = only.includes("flood") ? minutes * 60 : FLOOD_SECONDS;
  const secondsOf = { isthmus: seconds, nats: Math.min(seconds, FLOOD_NATS_SECONDS_MAX), bare: 0 };
  const turns = await inTurn(SYSTEMS, 1, (system) => flood(systems, system, secondsOf[system]));
  const [nats, ours] = [turns.nats[0], turns.isthmus[0]];
  const ratio = (what: string, unit: string, figure: keyof Flood, target: number): Ratio =>
    ratioOf(`${FLOOD}: ${what}`, unit, "lower", nats?.[figure] ?? null, ours?.[figure] ?? null, target);
  const value = ours === undefined ? null : ours.grownBytes / MIB;
  return {
    ratios: [
      ratio("its own messages", "CPU-µs/message", "floodMicros", 1),
      ratio("a steady client with 50,000 subjects", "CPU-µs/message", "steadyMicros", 5),
      { ...ratio("longest wait of another client", "ms", "waitMillis", 1), noisy: true },
    ],
    bounds: [{ name: `${FLOOD}: growth of memory`, unit: "MiB", value, most: FLOOD_GROWTH_MIB_MAX }],
    failures: failuresOf(FLOOD, turns),
  };
}

function medianOf(values: readonly number[]): number | null {
  return values.length === 0 ? null : spread(values).median;
}

function failuresOf(name: string, { failures }: Turns<unknown>): string[] {
  return SYSTEMS.flatMap((system) =>
    failures[system] === null ? [] : `${name}, ${system}: ${failures[system]}`,
  );
}

export function subjectsText(report: SuiteReport): string {
  const others = report.ratios.slice(report.cases.length);
  const limit = ({ name, value, most, unit }: Bound): string =>
    `${name}: ${figureText(value)} ${unit}, target at most ${most}`;
  const tables = [
    report.cases.length === 0 ? "" : casesTable(report.cases),
    others.length === 0 ? "" : ratiosTable(others),
    (report.bounds ?? []).map(limit).join("\n"),
  ];
  return suiteText(
    report,
    tables.filter((text) => text !== ""),
  );
}

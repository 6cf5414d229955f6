// A run as text: a line for each round, and tables in Markdown for the terminal and the documents.

import { grouped } from "../../../../src/monitoring/api/format.ts";
import { sum, totalOf } from "../../traffic/delivery.ts";
import { timeText } from "../pair/outcome.ts";
import type { Holding } from "./holdings.ts";
import { growingIn, LASTING, type MemorySample, mediansOf, PLATEAU_SECONDS_MIN } from "./memory.ts";
import { hasTls } from "./plan.ts";
import type { Round } from "./round.ts";

type Cells = readonly (string | number)[];

/** Columns of the table of memory. */
const PERIODS = 12;

export interface Run {
  readonly seed: number;
  seconds: number;
  /** The part of `seconds` in which messages were sent. */
  trafficSeconds: number;
  readonly rounds: (Round & { readonly seed: number })[];
  /** Broken promises that belong to no single round. */
  readonly broken: string[];
  /** Messages that the mirror had at the last look. */
  mirrored: number;
  /** By role: at the first and at the last look. */
  holdings: Record<string, readonly [Holding, Holding]>;
  /** One after each round. */
  readonly memory: MemorySample[];
}

export function roundLine(seed: number, round: Round): string {
  const { faults, longestGapMillis, lost, recoveryMillis, machineMillis, broken, explained } = round;
  const times = `gap ${timeText(longestGapMillis)}, recovered after ${timeText(recoveryMillis)}, machine ${timeText(machineMillis)}`;
  return [
    `seed ${seed}: ${faults.join(" + ")}: ${lost} lost, ${times}`,
    ...broken.map((text) => `  BROKEN ${text}`),
    ...explained.map((text) => `  explained by the machine: ${text}`),
  ].join("\n");
}

/** A sentence for each broken promise. */
export function brokenIn({ seed, rounds, broken, memory }: Run): string[] {
  return [
    ...rounds.flatMap((round) => round.broken.map((text) => `Seed ${round.seed}: ${text}`)),
    ...[...broken, ...growingIn(memory)].map((text) => `Run ${seed}: ${text}`),
  ];
}

export function reportOf(run: Run): string {
  const { rounds } = run;
  const bulk = (of: "lost" | "counted"): string => grouped(sum(rounds.map((round) => round.bulk[of])));
  const broken = brokenIn(run);
  return [
    runTable(run),
    `Congested links, and links that were disconnected for too long, lost ${bulk("lost")} bulk messages, and the servers counted ${bulk("counted")}.`,
    holdingsTable(run),
    memoryTable(run),
    broken.length === 0
      ? `No promise was broken. ${excusedText(rounds)}`
      : `${excusedText(rounds)} Broken promises:\n\n${broken.map((text) => `- ${text}`).join("\n")}`,
  ].join("\n\n");
}

/** What the verdict leaves out. */
function excusedText(rounds: readonly Round[]): string {
  const count = (of: keyof Round["excused"], some = rounds): number =>
    sum(some.map(({ excused }) => excused[of]));
  const together = rounds.filter(({ faults }) => faults.length > 1);
  const [lost, { sent }] = [count("byFaults") + count("byMachine"), totalOf(rounds)];
  return [
    `Excused: the loss of ${grouped(lost)} of ${grouped(sent)} messages (${((100 * lost) / sent).toFixed(1)} %).`,
    `Faults on their path excuse ${grouped(count("byFaults"))}, of which ${grouped(count("byFaults", together))} in rounds with several faults,`,
    `and delays of the machine ${grouped(count("byMachine"))}.`,
    `Links with a second fault also lost ${grouped(count("bulk"))} bulk messages, whose count was not checked.`,
  ].join(" ");
}

function runTable({ seed, seconds, trafficSeconds, rounds, mirrored }: Run): string {
  const head = [
    "seed",
    "minutes",
    "under traffic",
    "rounds",
    "faults",
    "messages",
    "mirrored",
    "longest delay of the machine",
    "rounds that it explains",
  ];
  const row = [
    `${seed}, ${hasTls(seed) ? "TLS" : "in clear"}`,
    seconds / 60,
    `${Math.round((100 * trafficSeconds) / seconds)} %`,
    rounds.length,
    rounds.flatMap(({ faults }) => faults).length,
    totalOf(rounds).sent,
    mirrored,
    timeText(Math.max(...rounds.map(({ machineMillis }) => machineMillis))),
    rounds.filter(({ explained }) => explained.length > 0).length,
  ];
  return markdown(head, [row]);
}

function holdingsTable({ seed, holdings }: Run): string {
  const rows = Object.keys(holdings)
    .sort()
    .map((role) => {
      const [first, last] = holdings[role]!;
      const both = (of: keyof Holding): string => `${first[of]} → ${last[of]}`;
      const growth = (of: keyof Holding): string => `${((last[of] - first[of]) / 2 ** 20).toFixed(1)} MiB`;
      return [
        role,
        both("descriptors"),
        both("rows"),
        both("timers"),
        growth("heapBytes"),
        growth("residentBytes"),
      ];
    });
  return markdown(
    [`in run ${seed}`, "descriptors", "rows", "timers", "growth of the heap", "of resident memory"],
    rows,
  );
}

function memoryTable({ seconds, memory }: Run): string {
  const periods = Math.min(PERIODS, memory.length);
  const minutes = Array.from({ length: periods }, (_, at) => ((at + 1) * seconds) / periods / 60);
  const cellOf = (bytes: number | null) => (bytes === null ? "–" : bytes / 2 ** 20);
  const rows = LASTING.map((name) => [name, ...mediansOf(memory, name, periods).map(cellOf)]);
  const table = markdown(["resident MiB, until minute", ...minutes], rows);
  return seconds >= PLATEAU_SECONDS_MIN ? table : `${table}\n\nThe run is too short to judge the plateau.`;
}

function markdown(head: Cells, rows: readonly Cells[]): string {
  const line = (cells: Cells): string =>
    `| ${cells.map((cell) => (typeof cell === "number" ? grouped(cell) : cell)).join(" | ")} |`;
  return [head, head.map((_, i) => (i === 0 ? "---" : "---:")), ...rows].map(line).join("\n");
}

// Tunnels at maximum throughput on a link without a rate limit. The first table compares them with tuned
// gateways, leaf nodes and a minimal relay. The second one says how much one tunnel can carry.

import { figureText } from "../../src/cli/load/chart.ts";
import { grouped } from "../../src/monitoring/api/format.ts";
import type { Content } from "../lib/payloads.ts";
import { quotientOf, quotientText, spreadText } from "../lib/ratios.ts";
import { type Report, type SuiteOptions, selected } from "../lib/report.ts";
import { spread } from "../lib/stats.ts";
import { isthmus } from "../lib/systems.ts";
import { sizeText, tableFor } from "../lib/table.ts";
import { requirePacketNetwork } from "../tunnel/regions.ts";
import { ACCOUNTS, type Contender } from "./paths.ts";
import { type Result, Rounds, type Sample } from "./rounds.ts";

interface Case {
  readonly name: string;
  readonly roundTripMillis: number;
  readonly content: Content;
  readonly payloadBytes: number;
  readonly accountCount: number;
  /** The goals, as ratios to the minimal relay. */
  readonly cpuMax: number;
  readonly rateMin?: number;
}

function caseOf(
  roundTripMillis: number,
  content: Content,
  payloadBytes: number,
  more: Partial<Pick<Case, "accountCount" | "cpuMax" | "rateMin">> = {},
): Case {
  const accounts = more.accountCount === undefined ? "1 account" : `${more.accountCount} accounts`;
  const payload = `${content === "json" ? "JSON" : "random"} ${sizeText(payloadBytes)}`;
  const name = `${roundTripMillis === 0 ? "no delay" : `${roundTripMillis} ms`}, ${payload}, ${accounts}`;
  return { name, roundTripMillis, content, payloadBytes, accountCount: 1, cpuMax: 1.5, ...more };
}

const [SMALL, MEDIUM, LARGE] = [128, 1_024, 65_536];
const MANY = { accountCount: ACCOUNTS.length };
const FAR = caseOf(20, "json", MEDIUM, { cpuMax: 1.3, rateMin: 0.8 });

const CASES: readonly Case[] = [
  caseOf(0, "json", MEDIUM, { cpuMax: 1.3 }),
  caseOf(0, "json", SMALL),
  caseOf(0, "random", LARGE),
  caseOf(0, "json", MEDIUM, MANY),
  FAR,
  caseOf(20, "json", SMALL),
  caseOf(20, "json", LARGE),
  caseOf(20, "random", MEDIUM),
  caseOf(20, "json", MEDIUM, MANY),
  caseOf(80, "json", MEDIUM),
  caseOf(80, "random", LARGE),
  caseOf(80, "json", SMALL, MANY),
];

const RELAY = "minimal relay";
const COMPRESSING_RELAY = "minimal relay with zstd";
const TUNNELS = "tunnels";
const COMPRESSING_TUNNELS = "tunnels that always compress";

const ROUNDS = 3;
const ROUND_SECONDS = 1.5;

interface Measured {
  readonly of: Case;
  readonly results: readonly Result[];
}

export async function run(options: SuiteOptions): Promise<Report> {
  requirePacketNetwork();
  const compared = await measure(selected(options.quick ? [FAR] : CASES, options.only), options);
  const tables = [comparisonOf(compared), ceilingsOf(compared)];
  const texts = tables
    .filter(({ rows }) => rows.length > 0)
    .map(({ head, rows, note }) => {
      const sides = head.map((_, column) => (column === 0 ? "left" : "right"));
      return `${tableFor(options.markdown)(head, rows, sides)}\n\n${note}`;
    });
  return { text: texts.join("\n\n"), figures: compared, failures: [] };
}

async function measure(cases: readonly Case[], options: SuiteOptions): Promise<Measured[]> {
  const rounds = Number(options.rounds ?? ROUNDS);
  const method = { rounds, millis: 1_000 * Number(options.seconds ?? ROUND_SECONDS) };
  const isChosen = ({ name }: Contender): boolean => new RegExp(options.system ?? "").test(name);
  const measured: Measured[] = [];
  for (const [roundTripMillis, group] of Map.groupBy(cases, (each) => each.roundTripMillis)) {
    await using stack = new AsyncDisposableStack();
    const paths = await Rounds.start(
      stack,
      roundTripMillis,
      contendersAt(roundTripMillis, options).filter(isChosen),
    );
    for (const of of group) {
      const traffic = { ...of, accounts: ACCOUNTS.slice(0, of.accountCount) };
      measured.push({ of, results: await paths.measure(of.name, traffic, method) });
    }
  }
  return measured;
}

function tunnelsOf({ isthmus: paths, env }: SuiteOptions) {
  return (paths.length === 0 ? [undefined] : paths).map((path, at) => {
    const { title, command } = isthmus(path, env);
    return { name: at === 0 ? TUNNELS : `${TUNNELS} of ${title}`, kind: "tunnels" as const, command };
  });
}

/** A tunnel compresses a link with a price even without a delay, and even when it is short of CPU time. */
function compressingTunnels(options: SuiteOptions): Contender {
  return { ...tunnelsOf(options)[0]!, name: COMPRESSING_TUNNELS, link: { price_per_gb: 0.02 } };
}

function contendersAt(roundTripMillis: number, options: SuiteOptions): Contender[] {
  const common: Contender[] = [
    { name: "gateways", kind: "gateways" },
    { name: RELAY, kind: "relay", compresses: false },
    ...tunnelsOf(options),
  ];
  if (roundTripMillis === 0)
    return [{ name: "leaf nodes", kind: "leaf nodes", compression: "off" }, ...common];
  return [
    { name: "leaf nodes with S2", kind: "leaf nodes", compression: "s2_fast" },
    { name: COMPRESSING_RELAY, kind: "relay", compresses: true },
    ...common,
    compressingTunnels(options),
  ];
}

interface Table {
  readonly head: readonly string[];
  readonly rows: readonly string[][];
  readonly note: string;
}

const CPU_HEAD = ["CPU µs", "nats-servers", "proxies"];

function totalMicros({ cpuMicros }: Sample): number {
  return cpuMicros.reduce((sum, micros) => sum + micros);
}

function medianOf({ samples }: Result, figure: (sample: Sample) => number): number {
  return spread(samples.map(figure)).median;
}

/** The CPU time of all processes, and then that of each one. */
function cpuCells(result: Result): string[] {
  const each = result.samples[0]!.cpuMicros.map((_, at) =>
    figureText(medianOf(result, ({ cpuMicros }) => cpuMicros[at]!)),
  );
  const total = spreadText(spread(result.samples.map(totalMicros)));
  return [total, each.slice(0, 2).join(" · "), each.slice(2).join(" · ")];
}

function rateCell({ samples }: Result): string {
  return spreadText(spread(samples.map(({ perSecond }) => perSecond / 1_000)));
}

function comparisonOf(measured: readonly Measured[]): Table {
  const rows = measured.flatMap(({ of, results }) => {
    const compresses = of.roundTripMillis > 0 && of.content === "json";
    const base = results.find(({ name }) => name === (compresses ? COMPRESSING_RELAY : RELAY));
    const rowOf = (result: Result): string[] => [
      `  ${result.name}`,
      rateCell(result),
      ...cpuCells(result),
      of.roundTripMillis === 0 ? "" : grouped(medianOf(result, ({ wanBytes }) => wanBytes ?? 0)),
      result.samples[0]!.peakBytes === 0
        ? ""
        : grouped(medianOf(result, ({ peakBytes }) => peakBytes / 2 ** 20)),
      ...(base === undefined || base === result ? ["", "", ""] : ratioCells(of, result, base)),
    ];
    return [[of.name], ...results.map(rowOf)];
  });
  return {
    head: ["", "1,000 per second", ...CPU_HEAD, "WAN bytes", "MiB", "CPU ÷ relay", "rate ÷ relay", "goal"],
    rows,
    note: `CPU time and WAN bytes are per message. The figures are medians of alternating rounds, with the
range in brackets. Pairs are for the sending and the receiving side. The ratios refer to the relay with zstd
for JSON over a delay, and otherwise to the relay without it.`,
  };
}

function ratioCells({ cpuMax, rateMin }: Case, result: Result, base: Result): string[] {
  const against = (figure: (sample: Sample) => number) =>
    quotientOf(result.samples.map(figure), base.samples.map(figure));
  const [cpu, rate] = [against(totalMicros), against(({ perSecond }) => perSecond / 1_000)];
  const wanted = `≤ ${cpuMax}${rateMin === undefined ? "" : `, ≥ ${rateMin}`}`;
  const holds = cpu.value <= cpuMax && rate.value >= (rateMin ?? 0);
  const goal = result.name === TUNNELS ? `${wanted} ${holds ? "holds" : "MISSED"}` : "";
  return [quotientText(cpu), figureText(rate.value), goal];
}

function ceilingsOf(measured: readonly Measured[]): Table {
  const rows = measured.flatMap(({ of, results }) => {
    const compresses = of.roundTripMillis > 0;
    const result = results.find(({ name }) => name === (compresses ? COMPRESSING_TUNNELS : TUNNELS));
    if (result === undefined) return [];
    const perSecond = 1e6 / medianOf(result, ({ cpuMicros }) => Math.max(...cpuMicros.slice(2)));
    return [
      [of.name, compresses ? "on" : "off", grouped(perSecond), grouped((perSecond * of.payloadBytes) / 1e6)],
    ];
  });
  return {
    head: ["ceiling of one tunnel", "compression", "messages per second", "MB per second"],
    rows,
    note: "The ceiling is the rate at which the busier of the two tunnels would use one whole core.",
  };
}

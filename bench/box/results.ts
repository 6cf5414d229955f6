// The report of the suite `box`: the short answer and the full tables.

import { figureText } from "../../src/cli/load/chart.ts";
import { grouped } from "../../src/monitoring/api/format.ts";
import type { Network } from "../../test/lab/network.ts";
import { quotientOf, quotientText, type Ratio, ratioOf, roundedText, spreadText } from "../lib/ratios.ts";
import type { AnsweredQuestion, Report, SuiteOptions } from "../lib/report.ts";
import { spread } from "../lib/stats.ts";
import { tableFor } from "../lib/table.ts";
import { unsettledOf } from "../lib/warm-up.ts";
import { type Layout, ROUND_TRIP_MILLIS } from "./deployment.ts";
import {
  type Capacity,
  type LimitedResult,
  type Overload,
  type OverloadResult,
  PERIOD_MILLIS,
  peakOf,
  RECOVERY_MILLIS_MAX,
} from "./limited.ts";
import { CLIENT_COUNT, EDGE_COUNT, PAYLOAD_BYTES } from "./loads.ts";
import type { Delay, LoadResult } from "./rounds.ts";

/** If nats-server has run, it is the first system in each list. The answer compares it with the second. */
export interface BoxResult {
  readonly layout: Layout;
  readonly network: Network["kind"];
  readonly loads: LoadResult[];
  readonly capacities: LimitedResult[];
  readonly overloads: OverloadResult[];
}

/** The first two columns of each table are text, and the others are figures. */
type Table = (head: readonly string[], rows: readonly string[][]) => string;

/** If a box uses less of its limit, something else has limited its rate. */
const SATURATED_SHARE = 0.9;
/** A box that delivers this share of the offered rate is not overloaded. */
const KEPT_UP_SHARE = 0.95;

const DELAY = "median/p99 in ms";
const LOADS_LEGEND = `CPU time is the median [and range] of the rounds, for each message, request or login.
It includes all boxes, as does the resident memory. The last column is the busiest box's share.`;
const UNSATURATED = "* The server did not use up its limit, so this rate is only a lower bound.";
const KEPT_UP =
  "† The server kept up with the offered rate, so this round was no overload. Try a higher --rate.";

export function reportOf(results: readonly BoxResult[], failures: string[], options: SuiteOptions): Report {
  if (results.length === 0) return { text: "", figures: null, failures };
  const table: Table = (head, rows) =>
    tableFor(options.markdown)(
      head,
      rows,
      head.map((_, at) => (at < 2 ? "left" : "right")),
    );
  const section = (title: string, parts: readonly string[]): string[] =>
    parts.length === 0 ? [] : [`${options.markdown ? "### " : ""}${title}`, ...parts];
  const parts = results.flatMap(({ layout, loads, capacities, overloads }) => [
    ...section(layout.name, loadsText(loads, table)),
    ...section("Capacity", capacityText(capacities, table)),
    ...overloads.flatMap((each) =>
      section(`Overload of a ${layout.role}: ${each.traffic.name}`, overloadText(each, table)),
    ),
  ]);
  const answer = answerOf(results[0]!);
  return {
    text: [answer.setup, ...parts, ...caveats(results[0]!)].join("\n\n"),
    figures: results,
    answer,
    unsettled: results.flatMap(({ layout, loads, capacities, overloads }) => [
      ...loads.flatMap(({ load, warmUp }) => unsettledOf(`${layout.name}: ${load.name}`, warmUp)),
      ...capacities.flatMap(({ traffic, warmUp }) =>
        unsettledOf(`Capacity of a box: ${traffic.name}`, warmUp),
      ),
      ...overloads.flatMap(({ traffic, warmUp }) =>
        unsettledOf(`Overload of a ${layout.role}: ${traffic.name}`, warmUp),
      ),
    ]),
    failures,
  };
}

function answerOf(result: BoxResult): AnsweredQuestion {
  const loads = result.loads.filter(({ figures }) => isCompared(figures, 1));
  const capacities = result.capacities.filter((each) => isCompared(each.capacities, 1));
  const rows = [...capacities.map(capacityRatio), ...loads.flatMap(loadRatios)];
  const [nats, ours] = loads.at(-1)?.figures ?? [];
  if (nats !== undefined && ours !== undefined)
    rows.push(
      ratioOf("Memory after these loads and the warm-up", "MiB", "lower", nats.memoryMib, ours.memoryMib),
    );
  const setup =
    `${result.layout.name} between a remote region, ${EDGE_COUNT} edge servers and ${CLIENT_COUNT} clients, ` +
    "with TLS on its connections and S2 compression to the edges. The region and the edges are each a " +
    `round trip of ${ROUND_TRIP_MILLIS} ms away, and messages are JSON of ${PAYLOAD_BYTES} bytes. The ` +
    "baseline is a nats-server in its place, with GOMAXPROCS=1, which lowers its CPU time and gives " +
    "it one core, like Isthmus.";
  const notes = [
    "The brackets beside a figure give the median and the 99th percentile of the delay, including the WAN.",
    ...capacities
      .slice(0, 1)
      .map(
        ({ cores }) => `A capacity per core is extrapolated from the rate with ${percent(cores)} of a core.`,
      ),
    ...(rows.some(({ isInconclusive }) => isInconclusive)
      ? ["A rate is not compared if a box did not use up its CPU limit, because something else was slower."]
      : []),
    ...caveats(result),
  ];
  return { question: "What does a box carry?", setup, rows, notes };
}

/** True if the system `at` exists and has a nats-server to be compared with. */
function isCompared(systems: readonly { readonly isNats: boolean }[], at: number): boolean {
  return systems[0]!.isNats && at > 0 && at < systems.length;
}

function loadRatios({ load, figures }: LoadResult): Ratio[] {
  const [nats, ours] = [figures[0]!, figures[1]!];
  const row = ratioOf(
    `${load.name}: CPU time per ${load.unit}`,
    "µs",
    "lower",
    nats.cpuMicros,
    ours.cpuMicros,
  );
  const cpu = { ...row, beside: delaysOf(nats.delay, ours.delay) };
  if (nats.localDelay === null || ours.localDelay === null) return [cpu];
  const medians = [nats.localDelay.medianMillis, ours.localDelay.medianMillis] as const;
  return [cpu, ratioOf("The median round trip of those local requests", "ms", "lower", ...medians)];
}

function capacityRatio({ traffic, cores, underWay, capacities }: LimitedResult): Ratio {
  const [nats, ours] = [capacities[0]!, capacities[1]!];
  const name = `${traffic.name}, with ${grouped(underWay)} under way: capacity per core`;
  const perCore = ({ perSecond }: Capacity): number[] => perSecond.map((rate) => rate / cores);
  const row = {
    ...ratioOf(name, "/s", "higher", perCore(nats), perCore(ours)),
    beside: delaysOf(nats.delay, ours.delay),
  };
  return [nats, ours].every(isSaturated) ? row : { ...row, ratio: null, ratios: null, isInconclusive: true };
}

function isSaturated({ usedShare, perSecond }: Capacity): boolean {
  return usedShare >= SATURATED_SHARE && !perSecond.includes(0);
}

function loadsText(loads: readonly LoadResult[], table: Table): string[] {
  if (loads.length === 0) return [];
  const rows = loads.flatMap(({ load, figures }) => [
    ...figures.map(({ system, cpuMicros, delay, memoryMib, busiestShare }, at) => [
      at === 0 ? load.name : "",
      system,
      spreadText(spread(cpuMicros)),
      isCompared(figures, at) ? quotientText(quotientOf(figures[0]!.cpuMicros, cpuMicros)) : "",
      delayText(delay),
      figureText(memoryMib),
      percent(busiestShare),
    ]),
    ...figures.flatMap(({ system, localDelay }, at) =>
      localDelay === null
        ? []
        : [
            [
              at === 0 ? "The round trip of those local requests" : "",
              system,
              "",
              "",
              delayText(localDelay),
              "",
              "",
            ],
          ],
    ),
  ]);
  const head = ["load", "server", "µs of CPU each", "nats-server ÷ this", DELAY, "MiB", "busiest box"];
  return [table(head, rows), LOADS_LEGEND];
}

function capacityText(results: readonly LimitedResult[], table: Table): string[] {
  if (results.length === 0) return [];
  const rows = results.flatMap(({ traffic, cores, underWay, capacities }) =>
    capacities.map((each, at) => [
      at === 0 ? `${traffic.name}, ${grouped(underWay)} under way` : "",
      each.system,
      spreadText(spread(each.perSecond)) + (isSaturated(each) ? "" : "*"),
      isCompared(capacities, at) && [capacities[0]!, each].every(isSaturated)
        ? quotientText(quotientOf(each.perSecond, capacities[0]!.perSecond))
        : "",
      delayText(each.delay),
      figureText(peakOf(each) / cores),
      percent(each.usedShare),
    ]),
  );
  const head = ["load", "server", "per second", "this ÷ nats-server", DELAY, "per core", "limit used"];
  const legend =
    `The server may use ${percent(results[0]!.cores)} of a core in every ${PERIOD_MILLIS} ms.\n` +
    "A rate is the median [and range] of the rounds. The rate per core is that median divided by the limit.";
  const isMarked = results.some(({ capacities }) => !capacities.every(isSaturated));
  return [table(head, rows), legend, ...(isMarked ? [UNSATURATED] : [])];
}

/** The capacity, whose median is the peak, then each round, and then the worst figure of each column. */
function overloadText(result: OverloadResult, table: Table): string[] {
  const { capacities, overloads, cores } = result;
  const rows = capacities.flatMap((capacity, at) => {
    const cellsOf = (own: readonly Overload[], baseline: readonly Overload[]): string[] => {
      const over = (key: keyof Overload) => spread(own.map((round) => round[key]));
      const [rate, natsRate] = [own, baseline].map((all) => Math.min(...all.map((each) => each.perSecond)));
      return [
        roundedText(rate!) + (own.every(hasKeptUp) ? "†" : ""),
        percent(rate! / peakOf(capacity)),
        isCompared(capacities, at) ? figureText(quotientOf([rate!], [natsRate!]).value) : "",
        percent(over("usedCores").min / cores),
        `${figureText(100 * over("lostShare").max)}%`,
        figureText(over("peakMib").max),
        recoveryText(over("recoveryMillis").max),
      ];
    };
    return [
      ...overloads[at]!.map((each, round) => [
        round === 0 ? capacity.system : "",
        `${round + 1}`,
        grouped(each.offeredPerSecond),
        ...cellsOf([each], [overloads[0]![round]!]),
      ]),
      ["", "worst", "", ...cellsOf(overloads[at]!, overloads[0]!)],
    ];
  });
  const head = ["server", "round", "offered/s", "delivered/s", "of its peak", "÷ nats-server", "limit used"];
  return [
    ...capacityText([result], table),
    table([...head, "lost", "peak MiB", "recovery in s"], rows),
    "A server's peak is its median rate in the first table. Its last row has the worst figure of each\n" +
      "column, and compares its worst round with nats-server's worst round.",
    ...(overloads.flat().some(hasKeptUp) ? [KEPT_UP] : []),
  ];
}

function hasKeptUp({ perSecond, offeredPerSecond }: Overload): boolean {
  return perSecond >= KEPT_UP_SHARE * offeredPerSecond;
}

function recoveryText(millis: number): string {
  return millis > RECOVERY_MILLIS_MAX ? `over ${RECOVERY_MILLIS_MAX / 1_000}` : figureText(millis / 1_000);
}

function delaysOf(nats: Delay, isthmus: Delay) {
  return { nats: `${delayText(nats)} ms`, isthmus: `${delayText(isthmus)} ms` };
}

function delayText({ medianMillis, p99Millis }: Delay): string {
  return `${figureText(medianMillis)}/${figureText(p99Millis)}`;
}

function percent(share: number): string {
  return `${Math.round(100 * share)}%`;
}

function caveats({ network }: BoxResult): string[] {
  return network === "proxy" ? ["Without root, a proxy adds the delay, so TCP itself does not see it."] : [];
}

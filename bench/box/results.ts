// The report of the suite `box`: the short answer, the full tables and the plots.

import { cpus } from "node:os";
import { figureText } from "../../src/cli/load/chart.ts";
import { grouped } from "../../src/monitoring/api/format.ts";
import type { Network } from "../../test/lab/network.ts";
import { type Ratio, ratioOf, spreadText } from "../lib/ratios.ts";
import type { AnsweredQuestion, Report, SuiteOptions } from "../lib/report.ts";
import { pairedRatio, spread } from "../lib/stats.ts";
import { TITLES } from "../lib/systems.ts";
import { tableFor } from "../lib/table.ts";
import { unsettledOf } from "../lib/warm-up.ts";
import { ROUND_TRIP_MILLIS } from "./deployment.ts";
import { CLIENT_COUNT, EDGE_COUNT, PAYLOAD_BYTES } from "./loads.ts";
import type { LoadResult } from "./rounds.ts";
import { SWEEP_NAME, type Sweep } from "./sweep.ts";

/** nats-server is the first system in each list. The answer and the plots compare it with the second. */
export interface BoxResult {
  readonly layout: string;
  readonly network: Network["kind"];
  readonly loads: LoadResult[];
  readonly sweeps: Sweep[];
}

const HEAD = ["load", "server", "µs of CPU each", "nats-server ÷ this", "p99 in ms", "MiB", "busiest box"];
const LEGEND = `CPU time is the median [and range] of the rounds, for each message, request or login.
It includes all boxes, as does the resident memory. The last column is the busiest box's share.`;

const ENDINGS: Record<Sweep["endedBy"], string> = {
  latency: "the latency exceeded the budget",
  loss: "messages were lost",
  rate: "the rate was not reached",
  generator: "the load generator or the machine could not keep up",
  "max-rate": "it reached its highest rate",
  "max-duration": "it ran out of time",
  interrupt: "it was interrupted",
};

export function reportOf(results: readonly BoxResult[], failures: string[], options: SuiteOptions): Report {
  if (results.length === 0) return { text: "", figures: null, failures };
  const table = tableFor(options.markdown);
  const parts = results.flatMap(({ layout, loads, sweeps }) => [
    `${options.markdown ? "### " : ""}${layout}`,
    table(HEAD, loads.flatMap(loadRows), ["left", "left", ...Array(5).fill("right")]),
    ...(sweeps.length === 0
      ? []
      : [[`${SWEEP_NAME}:`, ...sweeps.map((one) => `- ${sweepText(one)}`)].join("\n")]),
  ]);
  const answer = answerOf(results[0]!);
  return {
    text: [answer.setup, ...parts, [LEGEND, ...caveats(results[0]!)].join("\n")].join("\n\n"),
    figures: results,
    answer,
    series: results.flatMap(seriesOf),
    unsettled: results.flatMap(({ layout, loads }) =>
      loads.flatMap(({ load, warmUp }) => unsettledOf(`${layout}: ${load.name}`, warmUp)),
    ),
    failures,
  };
}

function answerOf(result: BoxResult): AnsweredQuestion {
  const { layout, loads, sweeps } = result;
  const rows = loads.map(cpuRow);
  const last = loads.at(-1)?.figures;
  if (last !== undefined)
    rows.push(
      ratioOf(
        "Memory after these loads and the warm-up",
        "MiB",
        "lower",
        last[0]!.memoryMib,
        last[1]!.memoryMib,
      ),
    );
  if (sweeps.length > 1) rows.push(sweepRow(sweeps[0]!, sweeps[1]!));
  const setup =
    `${layout} between a remote region, ${EDGE_COUNT} edge servers and ${CLIENT_COUNT} clients, with TLS ` +
    "on its connections and S2 compression to the edges. The region and the edges are each a round trip of " +
    `${ROUND_TRIP_MILLIS} ms away, and messages are JSON of ${PAYLOAD_BYTES} bytes. The baseline is a ` +
    "nats-server in the box's place, with GOMAXPROCS=1, which lowers its CPU time and gives it one " +
    "core, like Isthmus.";
  const notes = [...sweeps.slice(0, 2).map(sweepText), ...caveats(result)];
  return { question: "What does a box carry?", setup, rows, notes };
}

function cpuRow({ load, figures }: LoadResult): Ratio {
  const [nats, ours] = [figures[0]!.cpuMicros, figures[1]!.cpuMicros];
  const [name, ratios] = [`${load.name}: CPU time per ${load.unit}`, pairedRatio(nats, ours)];
  const row = ratioOf(name, "µs", "lower", spread(nats).median, spread(ours).median);
  return { ...row, ratio: ratios.median, ratios };
}

function loadRows({ load, figures }: LoadResult): string[][] {
  return figures.map(({ system, cpuMicros, p99Millis, memoryMib, busiestShare }, at) => [
    at === 0 ? load.name : "",
    system,
    spreadText(spread(cpuMicros)),
    at === 0 ? "" : spreadText(pairedRatio(figures[0]!.cpuMicros, cpuMicros)),
    figureText(p99Millis),
    figureText(memoryMib),
    `${Math.round(100 * busiestShare)}%`,
  ]);
}

/** Two rates have a ratio only if both sweeps found their limit, and a box's CPU was one of the limits. */
function sweepRow(nats: Sweep, ours: Sweep): Ratio {
  const row = ratioOf(SWEEP_NAME, "/s", "higher", nats.highestRate, ours.highestRate);
  const foundLimits = [nats, ours].every(({ endedBy }) => endedBy === "latency" || endedBy === "rate");
  return foundLimits && [nats, ours].some(isSaturated) ? row : { ...row, ratio: null, isInconclusive: true };
}

function isSaturated({ peakCores }: Sweep): boolean {
  return peakCores.box >= 0.9;
}

function sweepText(sweep: Sweep): string {
  const { system, highestRate, endedBy, peakCores } = sweep;
  const held = highestRate === null ? "no rate" : `${grouped(highestRate)} messages per second`;
  return (
    `With ${system}, ${held} held, and the sweep ended because ${ENDINGS[endedBy]}. The machine used up to ` +
    `${peakCores.machine.toFixed(1)} of its ${cpus().length} cores, and the box up to ` +
    `${Math.round(100 * peakCores.box)}% of one${isSaturated(sweep) ? "" : ", so its CPU was not the limit"}.`
  );
}

function caveats({ network }: BoxResult): string[] {
  return network === "proxy" ? ["Without root, a proxy adds the delay, so TCP itself does not see it."] : [];
}

function seriesOf({ layout, sweeps }: BoxResult) {
  return sweeps.slice(0, 2).map(({ points }, at) => {
    const system = at === 0 ? ("nats" as const) : ("isthmus" as const);
    const name = `${layout}, p99 latency from an edge to the region: ${TITLES[system]}`;
    return { name, system, unit: "ms", xUnit: "messages per second", points };
  });
}

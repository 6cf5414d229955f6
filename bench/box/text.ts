// The results of the suite `box`: the short answer, and the full tables.

import { figureText } from "../../src/cli/load/chart.ts";
import type { Network } from "../../test/lab/network.ts";
import { type Ratio, ratioOf, spreadText } from "../lib/ratios.ts";
import type { AnsweredQuestion } from "../lib/report.ts";
import { pairedRatio, spread } from "../lib/stats.ts";
import { tableFor } from "../lib/table.ts";
import { CLIENT_COUNT, EDGE_COUNT, PAYLOAD_BYTES } from "./loads.ts";
import type { LoadResult } from "./rounds.ts";

export const ROUND_TRIP_MILLIS = 40;

/** nats-server is the first system in each list of figures. */
export interface BoxResult {
  readonly layout: string;
  readonly loads: LoadResult[];
}

export function answerOf(result: BoxResult, network: Network["kind"], isQuick: boolean): AnsweredQuestion {
  const rows = result.loads.map(cpuRow);
  const last = result.loads.at(-1)?.figures;
  if (last !== undefined)
    rows.push(ratioOf("Memory after these loads", "MiB", "lower", last[0]!.memoryMib, last[1]!.memoryMib));
  const setup =
    `${result.layout} between a remote region, ${EDGE_COUNT} edge servers and ${CLIENT_COUNT} clients, with ` +
    `TLS on every connection and S2 compression to the edges. The region and the edges are a round trip of ` +
    `${ROUND_TRIP_MILLIS} ms away, and messages are JSON of ${PAYLOAD_BYTES} bytes. The baseline is a ` +
    "nats-server in the box's place, with GOMAXPROCS=1, which lowers its CPU time.";
  const notes = [];
  if (network === "proxy") notes.push("Without root, a proxy adds the delay, so TCP itself does not see it.");
  if (isQuick) notes.push("The warm-up is short, so Isthmus's CPU time includes work of its JIT compiler.");
  return { question: "What does a box carry?", setup, rows, notes };
}

function cpuRow({ load, figures }: LoadResult): Ratio {
  const [nats, ours] = [figures[0]!.cpuMicros, figures[1]!.cpuMicros];
  const ratios = pairedRatio(nats, ours);
  const row = ratioOf(
    load.name,
    `µs of CPU per ${load.unit}`,
    "lower",
    spread(nats).median,
    spread(ours).median,
  );
  return { ...row, ratio: ratios.median, ratios };
}

const HEAD = ["load", "server", "µs of CPU each", "nats-server ÷ this", "p99 in ms", "MiB", "busiest box"];

export function textOf(results: readonly BoxResult[], answer: AnsweredQuestion, isMarkdown: boolean): string {
  const parts = results.flatMap(({ layout, loads }) => [
    `${isMarkdown ? "### " : ""}${layout}`,
    tableFor(isMarkdown)(HEAD, loads.flatMap(loadRows), ["left", "left", ...Array(5).fill("right")]),
  ]);
  return [answer.setup, ...parts, ...(answer.notes ?? [])].join("\n\n");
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

// Measures how evenly several Isthmus processes share a region's work, when all accounts send equally much.
// Unlike the message rate, these shares do not depend on having a core for each process.

import { join } from "node:path";
import { grouped } from "../../src/monitoring/api/format.ts";
import { monitor } from "../../test/lab/monitoring/endpoints.ts";
import { sum } from "../../test/lab/traffic/delivery.ts";
import { progress } from "../lib/progress.ts";
import { spreadText } from "../lib/ratios.ts";
import { positive, type Report, type SuiteOptions, selected } from "../lib/report.ts";
import { type Spread, spread } from "../lib/stats.ts";
import { isthmus, withJitLog } from "../lib/systems.ts";
import { tableFor } from "../lib/table.ts";
import { jitShareOf, unsettledOf, type WarmUp, warmUp, warmUpMillisOf } from "../lib/warm-up.ts";
import { Worker } from "../lib/worker.ts";
import type { Round, RoundPlan } from "../throughput/load.ts";
import { ACCOUNTS, LAYOUTS, type ScaleCase, type Started } from "./layouts.ts";

const LOAD_SCRIPT = join(import.meta.dir, "../throughput/load.ts");

const HEAD = ["process", "forwarded", "% of messages", "% of CPU", "CPU µs/msg"];
const LEGEND = `Medians [and ranges] of the rounds. ${ACCOUNTS.length} accounts send equally many
messages of 1 KiB, at the maximum rate and with TLS.
forwarded: what the process sent in all rounds, including a few probes.
% of messages: of all that crossed.
% of CPU: of all Isthmus processes in its region. CPU µs/msg: its CPU time ÷ all messages that crossed.`;

interface Work {
  readonly name: string;
  readonly forwarded: number;
  readonly messageShare: Spread;
  readonly cpuShare: Spread;
  readonly cpuMicros: Spread;
}

export interface ScaleResult {
  readonly layout: ScaleCase;
  readonly warmUp: WarmUp;
  readonly perSecond: Spread;
  readonly processes: readonly Work[];
}

export async function run(options: SuiteOptions): Promise<Report> {
  const [results, failures]: [ScaleResult[], string[]] = [[], []];
  for (const layout of selected(LAYOUTS, options.only)) {
    progress(`scale: ${layout.name}`);
    try {
      results.push(await measure(layout, options));
    } catch (error) {
      failures.push(`${layout.name}: ${(error as Error).message}`);
    }
  }
  return {
    text: [...results.map((result) => textOf(result, options.markdown)), LEGEND].join("\n\n"),
    figures: results,
    unsettled: results.flatMap((result) => unsettledOf(result.layout.name, result.warmUp)),
    failures,
  };
}

async function measure(layout: ScaleCase, options: SuiteOptions): Promise<ScaleResult> {
  const count = positive("--rounds", options.rounds ?? "3");
  const millis = 1_000 * positive("--seconds", options.seconds ?? "2");
  await using stack = new AsyncDisposableStack();
  const load = stack.use(new Worker<RoundPlan, Round>(LOAD_SCRIPT, null));
  const started = await layout.start(stack, withJitLog(isthmus(options.isthmus[0], options.env)));
  const { measured } = started;
  const round = (): Promise<Round> => load.ask(planOf(started, millis));
  const counters = () => Promise.all(measured.map((each) => monitor<{ out_msgs: number }>(each, "varz")));
  const warmed = await warmUp([measured], warmUpMillisOf(options), (all) => jitShareOf(all, round));
  const samples: (Round & { readonly forwarded: readonly number[] })[] = [];
  while (samples.length < count) {
    const [before, sample, after] = [await counters(), await round(), await counters()];
    samples.push({ ...sample, forwarded: after.map((varz, at) => varz.out_msgs - before[at]!.out_msgs) });
  }
  const isInEast = measured.map(({ name }) => name.startsWith("east"));
  const processes = measured.map(({ name }, at): Work => {
    const ofRegion = (micros: readonly number[]) =>
      sum(micros.filter((_, i) => isInEast[i] === isInEast[at]));
    return {
      name,
      forwarded: sum(samples.map(({ forwarded }) => forwarded[at]!)),
      messageShare: spread(samples.map(({ forwarded, messages }) => forwarded[at]! / messages)),
      cpuShare: spread(samples.map(({ cpuMicros }) => cpuMicros[at]! / ofRegion(cpuMicros))),
      cpuMicros: spread(samples.map(({ cpuMicros }) => cpuMicros[at]!)),
    };
  });
  return { layout, warmUp: warmed, perSecond: spread(samples.map((one) => one.perSecond)), processes };
}

/** Half of the accounts send in each direction, and their clients are spread evenly over the servers. */
function planOf({ measured, entries }: Started, millis: number): RoundPlan {
  const clientPorts = ACCOUNTS.map((_, at): [number, number] => {
    const east = entries.east[at % entries.east.length]!.ports.client;
    const west = entries.west[(at >> 2) % entries.west.length]!.ports.client;
    return at < ACCOUNTS.length / 2 ? [east, west] : [west, east];
  });
  const pids = measured.map(({ process }) => process.pid);
  const traffic = { content: "json", payloadBytes: 1_024, accounts: ACCOUNTS } as const;
  return { traffic, clientPorts, pids, leadMillis: millis / 4, millis };
}

function textOf({ layout, perSecond, processes }: ScaleResult, isMarkdown: boolean): string {
  const percent = (share: number): string => (100 * share).toFixed(1);
  const rows = processes.map(({ name, forwarded, messageShare, cpuShare, cpuMicros }) => [
    name,
    grouped(forwarded),
    ...[messageShare, cpuShare].map(
      (one) => `${percent(one.median)} [${percent(one.min)}–${percent(one.max)}]`,
    ),
    spreadText(cpuMicros),
  ]);
  const { name, shareMax } = layout;
  const largest = Math.max(...processes.map(({ messageShare }) => messageShare.max));
  const verdict =
    shareMax === undefined
      ? ""
      : ` Target: ≤ ${percent(shareMax)} %, ${largest <= shareMax ? "holds" : "MISSED"}.`;
  return [
    `${isMarkdown ? "### " : ""}${name}: ${spreadText(perSecond)} messages per second`,
    tableFor(isMarkdown)(HEAD, rows, ["left", "right", "right", "right", "right"]),
    `The busiest process forwarded up to ${percent(largest)} % of the messages.${verdict}`,
  ].join("\n\n");
}

// What tunnels cost at a steady rate on a link that is not congested: the CPU time of all servers and the
// delay, beside the same two nats-servers with plain gateways. Messages and rounds are those of the sidecar
// suite. The suite `throughput` measures the cost at the maximum rate.

import { figureText } from "../../src/cli/load/chart.ts";
import { progress } from "../lib/progress.ts";
import { quotientOf, quotientText, roundedText } from "../lib/ratios.ts";
import type { SuiteOptions } from "../lib/report.ts";
import { spread } from "../lib/stats.ts";
import { isthmus, natsServer, withJitLog } from "../lib/systems.ts";
import { unsettledOf, warmUpMillisOf } from "../lib/warm-up.ts";
import { type Figures, figuresOf } from "../sidecar/figures.ts";
import type { Mix } from "../sidecar/mixes.ts";
import type { Sample } from "../sidecar/rounds.ts";
import { type Case, memoryRow, type Outcome, type Row } from "./case.ts";
import { LOADS, PAIR, startPairs } from "./pairs.ts";

const ROUNDS = 7;
const ROUND_SECONDS = 2;

interface Goals {
  /** CPU time of all servers, with tunnels ÷ with gateways. */
  readonly cpuMax?: number;
  readonly addedMillisMax?: { readonly p50: number; readonly p99: number };
}

const GOALS: readonly (readonly [Mix, Goals])[] = [
  [LOADS.fast, { addedMillisMax: { p50: 4, p99: 8 } }],
  [LOADS.slow, { cpuMax: 1.25, addedMillisMax: { p50: 4, p99: 8 } }],
  [LOADS.requests, {}],
];

export const COST_CASE: Case = {
  name: "cost",
  says: `One server and its tunnel in each region, at ${PAIR.roundTripMillis} ms without a limit`,
  measure,
};

interface Measured extends Figures {
  readonly samples: readonly Sample[];
}

async function measure(options: SuiteOptions): Promise<Outcome> {
  const paths = options.isthmus.length === 0 ? [undefined] : options.isthmus;
  const method = {
    rounds: Number(options.rounds ?? ROUNDS),
    millis: 1_000 * Number(options.seconds ?? ROUND_SECONDS),
  };
  await using stack = new AsyncDisposableStack();
  const systems = [natsServer(), ...paths.map((path) => withJitLog(isthmus(path, options.env)))];
  const { rounds, middles } = await startPairs(stack, systems);
  const [rows, unsettled, failures]: [Row[], string[], string[]] = [[], [], []];
  let peakBytes = 0;
  for (const [mix, goals] of GOALS) {
    progress(`tunnel: cost: ${mix.title}`);
    unsettled.push(...unsettledOf(`cost, ${mix.title}`, await rounds.warmUp(mix, warmUpMillisOf(options))));
    const [gateways, ...all] = (await rounds.measure(mix, method)).map(
      (samples, at): Measured => ({ ...figuresOf(mix, middles[at]!, samples, {}), samples }),
    );
    for (const tunnels of all) {
      const { system, lost, duplicated, changed } = tunnels;
      const title = all.length === 1 ? mix.title : `${system}, ${mix.title}`;
      rows.push(
        ...rowsOf(gateways!, tunnels, goals).map((row) => ({ ...row, name: `${title}: ${row.name}` })),
      );
      if (lost + duplicated + changed > 0)
        failures.push(`${title}: lost ${lost}, duplicated ${duplicated} and changed ${changed} messages`);
    }
    peakBytes = Math.max(peakBytes, all[0]!.peakBytes);
  }
  return { rows: [...rows, memoryRow(peakBytes)], unsettled, failures };
}

function rowsOf(gateways: Measured, tunnels: Measured, { cpuMax, addedMillisMax }: Goals): Row[] {
  const cells = (text: (figures: Measured) => string) => ({ nats: text(gateways), isthmus: text(tunnels) });
  const goalOf = (figure: number, max: number | undefined, sign = "") =>
    max === undefined ? {} : { goal: { wanted: `≤ ${sign}${max}`, holds: figure <= max } };
  const totals = ({ samples }: Measured): number[] => samples.map((one) => cpuMicros(one));
  const ratio = quotientOf(totals(tunnels), totals(gateways));
  const own = spread(tunnels.samples.map((one) => cpuMicros(one, 2))).median;
  const delays = (["p50", "p99"] as const).map((percentile) => {
    const millis = ({ latency }: Measured): number => latency![percentile] / 1_000;
    const goal = goalOf(millis(tunnels) - millis(gateways), addedMillisMax?.[percentile], "+");
    return { name: `${percentile}, ms`, ...cells((one) => millis(one).toFixed(1)), ...goal };
  });
  return [
    {
      name: "CPU µs per message, in all servers",
      ...cells((one) => roundedText(spread(totals(one)).median)),
    },
    { name: "of that, in the tunnels", nats: "", isthmus: figureText(own) },
    { name: "÷ gateways", nats: "", isthmus: quotientText(ratio), ...goalOf(ratio.value, cpuMax) },
    ...delays,
  ];
}

/** Of the first `count` servers of the path, by default of all. */
function cpuMicros({ middleMicros, messages }: Sample, count?: number): number {
  return middleMicros.slice(0, count).reduce((sum, micros) => sum + micros) / messages;
}

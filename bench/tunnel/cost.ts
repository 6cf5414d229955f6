// What tunnels cost on a link that is not full: the CPU time of all servers and the delay, beside the same
// two nats-servers with plain gateways and with the least relay. Messages and rounds are those of the sidecar
// suite.

import { progress } from "../lib/progress.ts";
import { figureText, spreadText } from "../lib/ratios.ts";
import type { SuiteOptions } from "../lib/report.ts";
import { type Spread, spread } from "../lib/stats.ts";
import { isthmus, natsServer } from "../lib/systems.ts";
import { grouped } from "../lib/table.ts";
import { type Figures, figuresOf } from "../sidecar/figures.ts";
import type { Mix } from "../sidecar/mixes.ts";
import type { Sample } from "../sidecar/rounds.ts";
import { type Case, memoryRow, type Outcome, type Row } from "./case.ts";
import { LEAST_RELAY, LOADS, PAIR, startPairs } from "./pairs.ts";

const ROUNDS = 7;
const ROUND_SECONDS = 2;

interface Goals {
  /** CPU time of all servers, with tunnels ÷ with gateways. */
  readonly cpuMax?: number;
  /** Messages a second, with tunnels ÷ with gateways. */
  readonly rateMin?: number;
  readonly addedMillisMax?: { readonly p50?: number; readonly p99?: number };
}

const GOALS: readonly (readonly [Mix, Goals])[] = [
  [LOADS.flatOut, { cpuMax: 1.3, rateMin: 3 }],
  [LOADS.fast, { cpuMax: 1.15, addedMillisMax: { p50: 4, p99: 8 } }],
  [LOADS.slow, { cpuMax: 1.25, addedMillisMax: { p50: 4, p99: 8 } }],
  [LOADS.requests, { addedMillisMax: { p50: 1 } }],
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
  const systems = [natsServer(), LEAST_RELAY, ...paths.map((path) => isthmus(path, options.env))];
  const { rounds, middles } = await startPairs(stack, systems);
  await rounds.warmUp(method);
  const [rows, failures]: [Row[], string[]] = [[], []];
  let peakBytes = 0;
  for (const [mix, goals] of GOALS) {
    progress(`tunnel: cost: ${mix.title}`);
    const [gateways, least, ...all] = (await rounds.measure(mix, method)).map(
      (samples, at): Measured => ({ ...figuresOf(mix, middles[at]!, samples, undefined), samples }),
    );
    rows.push(floorRow(mix, gateways!, least!, goals));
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
  return { rows: [...rows, memoryRow(peakBytes)], failures };
}

function rowsOf(gateways: Measured, tunnels: Measured, { cpuMax, rateMin, addedMillisMax }: Goals): Row[] {
  const rows: Row[] = [];
  const cells = (text: (figures: Measured) => string) => ({ nats: text(gateways), isthmus: text(tunnels) });
  if (cpuMax !== undefined) {
    const ratio = cpuRatio(gateways, tunnels);
    const own = spread(tunnels.samples.map((one) => cpuMicros(one, 2))).median;
    rows.push(
      { name: "CPU µs a message, in all servers", ...cells((one) => figureText(one.cpuMicros!.median)) },
      { name: "of that, in the tunnels", nats: "", isthmus: figureText(own) },
      {
        name: "÷ gateways, round by round",
        nats: "",
        isthmus: spreadText(ratio),
        goal: { wanted: `≤ ${cpuMax}`, holds: ratio.median <= cpuMax },
      },
    );
  }
  if (rateMin !== undefined) {
    const goal = { wanted: `≥ ${rateMin}×`, holds: tunnels.perSecond >= rateMin * gateways.perSecond };
    rows.push({ name: "messages a second", ...cells((one) => grouped(one.perSecond)), goal });
  }
  for (const [percentile, millisMax] of Object.entries(addedMillisMax ?? {})) {
    const millis = ({ latency }: Measured): number => latency![percentile as "p50" | "p99"] / 1_000;
    const goal = { wanted: `≤ +${millisMax}`, holds: millis(tunnels) - millis(gateways) <= millisMax };
    rows.push({ name: `${percentile}, ms`, ...cells((one) => millis(one).toFixed(1)), goal });
  }
  return rows;
}

/** What the least relay reaches. It has no goal. */
function floorRow({ title }: Mix, gateways: Measured, least: Measured, { cpuMax, rateMin }: Goals): Row {
  const row = (what: string, isthmus: string) => ({
    name: `${title}: least relay, ${what}`,
    nats: "",
    isthmus,
  });
  if (cpuMax === undefined) return row("p50, ms", (least.latency!.p50 / 1_000).toFixed(1));
  const rate =
    rateMin === undefined ? "" : `, at ${figureText(least.perSecond / gateways.perSecond)}× the rate`;
  return row(`CPU ÷ gateways${rate}`, spreadText(cpuRatio(gateways, least)));
}

function cpuRatio(gateways: Measured, { samples }: Measured): Spread {
  return spread(samples.map((one, at) => cpuMicros(one) / cpuMicros(gateways.samples[at]!)));
}

/** Of the first `count` servers of the path, by default of all. */
function cpuMicros({ middleMicros, messages }: Sample, count?: number): number {
  return middleMicros.slice(0, count).reduce((sum, micros) => sum + micros) / messages;
}

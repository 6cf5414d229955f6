// Finds the highest rate from an edge server through the box to the region, with `isthmus bench --sweep`.

import { isSpoiled } from "../../src/cli/load/render.ts";
import type { LoadReport, SweepResult } from "../../src/cli/load/report.ts";
import type { Network } from "../../test/lab/network.ts";
import { loopback } from "../../test/lab/ports.ts";
import { killAtExit } from "../lib/interruption.ts";
import { busyMicros } from "../lib/machine.ts";
import { positive, type SuiteOptions } from "../lib/report.ts";
import { isthmus } from "../lib/systems.ts";
import { PAYLOAD_BYTES } from "./loads.ts";
import { cpuOf, type Side } from "./rounds.ts";

/** A message crosses the WAN twice, which takes one round trip of this budget. */
const BUDGET_MILLIS = 200;
export const SWEEP_NAME = `The highest rate from one edge with a p99 latency of at most ${BUDGET_MILLIS} ms`;

const FIRST_RATE = 2_000;
const START_SECONDS = 5;
const QUICK = { seconds: "1", stepCount: 7 };
const FULL = { seconds: "3", stepCount: 20 };

export interface Sweep extends SweepResult {
  readonly system: string;
  /** Messages per second and the p99 latency in milliseconds, in the order of the rates. */
  readonly points: readonly (readonly [number, number])[];
  /** The cores that the busiest box used in its busiest second, and the whole machine in its own. */
  readonly peakCores: { readonly box: number; readonly machine: number };
}

/** Throws if the load test cannot run, or if Isthmus loses a message. */
export async function sweep(side: Side, network: Network, options: SuiteOptions): Promise<Sweep> {
  const { seconds: standard, stepCount } = options.quick ? QUICK : FULL;
  const seconds = positive("--seconds", options.seconds ?? standard);
  const flags = {
    from: `nats://${loopback(side.entries.edges[0]!)}`,
    to: `nats://${loopback(side.entries.region)}`,
    size: PAYLOAD_BYTES,
    requests: 0,
    p99: `${BUDGET_MILLIS}ms`,
    rate: FIRST_RATE,
    duration: `${seconds}s`,
    "max-duration": `${Math.ceil(START_SECONDS + stepCount * seconds)}s`,
  };
  const args = Object.entries(flags).flatMap(([name, value]) => [`--${name}`, `${value}`]);
  const command = [...network.enter, ...isthmus().command, "bench", "--sweep", "--json", ...args];
  const child = Bun.spawn(command, { stderr: "pipe" });
  killAtExit(child);
  using meter = peakMeter(side);
  const [output, errors] = await Promise.all([child.stdout.text(), child.stderr.text(), child.exited]);

  const system = side.system.title;
  if (output === "") throw new Error(`with ${system}, ${errors.trim().split("\n").at(-1)}`);
  const { steps, sweep: result, problems } = JSON.parse(output) as LoadReport;
  const hasLost = steps.some(({ failure }) => failure === "loss");
  if (result!.endedBy === "interrupt" || (hasLost && !side.system.isNats))
    throw new Error(`with ${system}, ${problems.join("; ")}`);
  // If a step was repeated, the last attempt counts.
  const latencies = new Map<number, number>();
  for (const { rate, messages } of steps.filter((step) => !isSpoiled(step)))
    if (messages.delayMillis !== null) latencies.set(rate!, messages.delayMillis.p99);
  return { ...result!, system, points: [...latencies].sort(([a], [b]) => a - b), peakCores: meter.peak };
}

function peakMeter(side: Side) {
  const read = () => ({ boxes: cpuOf(side), machine: busyMicros(), micros: 1_000 * performance.now() });
  const peak = { box: 0, machine: 0 };
  let before = read();
  const timer = setInterval(() => {
    if (side.boxes.some(({ running }) => !running)) return;
    const now = read();
    const micros = now.micros - before.micros;
    peak.box = Math.max(peak.box, ...now.boxes.map((used, at) => (used - before.boxes[at]!) / micros));
    peak.machine = Math.max(peak.machine, (now.machine - before.machine) / micros);
    before = now;
  }, 1_000);
  return { peak, [Symbol.dispose]: () => clearInterval(timer) };
}

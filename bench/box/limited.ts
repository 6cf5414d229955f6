// Measures a box under a CPU limit, where the box and not the machine is the bottleneck: its capacity, and
// what it delivers when it is offered more.

import { limitByCgroup } from "../../test/lab/faults/cpu-limit.ts";
import { during, freeze } from "../../test/lab/faults/faults.ts";
import { memoryOf, resetPeak } from "../../test/lab/usage.ts";
import { latencyOf } from "../lib/histogram.ts";
import { progress } from "../lib/progress.ts";
import { positive, type SuiteOptions } from "../lib/report.ts";
import { spread } from "../lib/stats.ts";
import { jitShareOf, type WarmUp, warmUp, warmUpMillisOf } from "../lib/warm-up.ts";
import { LEAD_IN_SHARE, type OverloadRound, type Traffic } from "./loads.ts";
import { alternate, ask, type Delay, delayOf, type Side, scheduleOf } from "./rounds.ts";

const CORES = "0.15";
/** With Linux's default of 100 ms, the pauses would gather larger batches than a busy core ever sees. */
export const PERIOD_MILLIS = 20;
/** Linux grants at least a millisecond in each period. */
const CORES_MIN = 1 / PERIOD_MILLIS;

const QUICK = { rounds: "3", seconds: "0.8" };
const FULL = { rounds: "5", seconds: "3" };
const PEAK = { count: 3, millis: 2_000 };
const OVERLOAD = { rounds: "10", seconds: "4" };
/** The rounds of an overload offer these multiples of the highest peak in turn. */
const FACTORS = [2, 3, 1.5];
/** After this time, the limit is lifted, so that the next round need not wait for minutes. */
export const RECOVERY_MILLIS_MAX = 20_000;

export interface Capacity {
  readonly system: string;
  readonly isNats: boolean;
  /** For each round. */
  readonly perSecond: readonly number[];
  /** The share of its limit that the box used in the median round. */
  readonly usedShare: number;
  readonly delay: Delay;
}

export interface Overload extends OverloadRound {
  readonly offeredPerSecond: number;
  readonly peakMib: number;
}

export interface LimitedResult {
  readonly traffic: Traffic;
  readonly cores: number;
  readonly underWay: number;
  /** Null after the fixed warm-up of a quick run. */
  readonly warmUp: WarmUp | null;
  /** In the order of the sides. */
  readonly capacities: readonly Capacity[];
}

export interface OverloadResult extends LimitedResult {
  /** The rounds of each side. */
  readonly overloads: readonly (readonly Overload[])[];
}

/** Throws if `--cpu-limit` is invalid. */
export function coresOf(options: SuiteOptions): number {
  const cores = Number(options["cpu-limit"] ?? CORES);
  if (cores >= CORES_MIN && cores <= 1) return cores;
  throw new Error(
    `--cpu-limit: expected a share of a core from ${CORES_MIN} to 1, got "${options["cpu-limit"]}"`,
  );
}

/** Tries the limit on a process of its own. */
export function whyNoCpuLimit(cores = Number(CORES)): string | undefined {
  const child = Bun.spawn(["sleep", "10"]);
  try {
    limitByCgroup(child.pid, cores, PERIOD_MILLIS)();
    return undefined;
  } catch (error) {
    const code = (error as NodeJS.ErrnoException).code;
    return `a CPU limit needs Linux and the right to create a cgroup with the CPU controller (${code})`;
  } finally {
    child.kill("SIGKILL");
  }
}

/** Throws if a message is lost, duplicated or changed, also during the warm-up. */
export async function measureCapacity(
  sides: readonly Side[],
  traffic: Traffic,
  options: SuiteOptions,
  { count, millis } = scheduleOf(options, options.quick ? QUICK : FULL),
): Promise<LimitedResult> {
  const cores = coresOf(options);
  const underWay = Math.round(cores * traffic.underWayPerCore);
  const run = (side: Side) => ask(side, "capacity", { traffic, millis, underWay, boxPid: pidOf(side) });
  // The warm-up has no limit, which would slow the JIT compiler down too.
  const round = (side: Side) => jitShareOf(side.measured, () => run(side));
  const warmed = await warmUp(sides, options.quick ? 0 : warmUpMillisOf(options), round);
  const rounds = await alternate(sides, count, (side) => {
    const lift = limitByCgroup(pidOf(side), cores, PERIOD_MILLIS);
    return run(side).finally(lift);
  });
  const capacities = sides.map(({ system }, at) => ({
    system: system.title,
    isNats: system.isNats,
    perSecond: rounds[at]!.map(({ perSecond }) => perSecond),
    usedShare: spread(rounds[at]!.map(({ usedCores }) => usedCores)).median / cores,
    delay: delayOf(latencyOf(rounds[at]!.map(({ latency }) => latency))),
  }));
  return { traffic, cores, underWay, warmUp: options.quick ? null : warmed, capacities };
}

/** Measures each side's peak, and then offers all of them the same higher rates. */
export async function measureOverload(
  sides: readonly Side[],
  traffic: Traffic,
  options: SuiteOptions,
): Promise<OverloadResult> {
  const { count, millis } = scheduleOf(options, OVERLOAD);
  const rate = options.rate === undefined ? undefined : positive("--rate", options.rate);
  const peakSchedule = { ...PEAK, millis: Math.min(millis, PEAK.millis) };
  const result = await measureCapacity(sides, traffic, options, peakSchedule);
  const highest = Math.max(...result.capacities.map(peakOf));
  const overloads = await alternate(sides, count, async (side, round) => {
    const perSecond = rate ?? Math.max(1, Math.round(FACTORS[round % FACTORS.length]! * highest));
    progress(`box: overload ${round + 1} of ${count}: ${perSecond} per second for ${side.system.title}`);
    const boxPid = pidOf(side);
    resetPeak(boxPid);
    const lift = limitByCgroup(boxPid, result.cores, PERIOD_MILLIS);
    const timer = setTimeout(lift, (1 + LEAD_IN_SHARE) * millis + RECOVERY_MILLIS_MAX);
    try {
      // A pause of the edge servers moves their output to the fair queue, which is slower and must not last.
      const paused = round % 2 === 0 ? [] : side.edges;
      const [figures] = await Promise.all([
        ask(side, "overload", { traffic, millis, perSecond, boxPid }),
        ...paused.map((edge) => during(freeze(edge), LEAD_IN_SHARE * millis)),
      ]);
      return { ...figures, offeredPerSecond: perSecond, peakMib: memoryOf(boxPid).peak / 2 ** 20 };
    } finally {
      clearTimeout(timer);
      lift();
    }
  });
  return { ...result, overloads };
}

export function peakOf({ perSecond }: Capacity): number {
  return spread(perSecond).median;
}

function pidOf({ measured }: Side): number {
  return measured[0]!.process.pid;
}

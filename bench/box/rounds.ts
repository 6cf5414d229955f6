// Runs one load through the deployments of all systems, which take turns.

import { join } from "node:path";
import type { Network } from "../../test/lab/network.ts";
import { World } from "../../test/lab/topology/world.ts";
import { sum } from "../../test/lab/traffic/delivery.ts";
import { cpuMicros, memoryOf } from "../../test/lab/usage.ts";
import { latencyOf } from "../lib/histogram.ts";
import { positive, type SuiteOptions } from "../lib/report.ts";
import { spread } from "../lib/stats.ts";
import type { System } from "../lib/systems.ts";
import { jitShareOf, type WarmUp, warmUp, warmUpMillisOf } from "../lib/warm-up.ts";
import { Worker } from "../lib/worker.ts";
import { type Deployment, deploy } from "./deployment.ts";
import type { Load, Order, Round } from "./loads.ts";

const QUICK = { rounds: "3", seconds: "0.7" };
const FULL = { rounds: "5", seconds: "3" };
const TURN_MILLIS = 300;

/** One system with its own deployment and applications. */
export interface Side extends Deployment {
  readonly system: System;
  readonly applications: Worker<Order, Round>;
}

export interface Figures {
  readonly system: string;
  /** For each round: the CPU time of all boxes, divided by the number of messages, requests or logins. */
  readonly cpuMicros: readonly number[];
  /** The busiest box's share of that time, from 0 to 1. */
  readonly busiestShare: number;
  readonly p99Millis: number;
  /** The resident memory of all boxes after the last round. */
  readonly memoryMib: number;
}

export interface LoadResult {
  readonly load: Load;
  /** Null after the fixed warm-up of a quick run. */
  readonly warmUp: WarmUp | null;
  /** In the order of the sides. */
  readonly figures: readonly Figures[];
}

export async function startSide(
  stack: AsyncDisposableStack,
  network: Network,
  system: System,
  boxCount: number,
): Promise<Side> {
  const world = stack.use(new World());
  const script = join(import.meta.dir, "load-process.ts");
  const applications = stack.use(new Worker<Order, Round>(script, null, network.enter));
  return { system, applications, ...(await deploy(world, network, system, boxCount)) };
}

/** Throws if a message is lost, duplicated or changed, also during the warm-up. */
export async function measure(
  sides: readonly Side[],
  load: Load,
  options: SuiteOptions,
): Promise<LoadResult> {
  const defaults = options.quick ? QUICK : FULL;
  const count = positive("--rounds", options.rounds ?? defaults.rounds);
  const millis = 1_000 * positive("--seconds", options.seconds ?? defaults.seconds);
  const round = (side: Side) => jitShareOf(side.boxes, () => ask(side, warmUpOrder(load, millis)));
  const warmed = options.quick ? null : await warmUp(sides, warmUpMillisOf(options), round);
  const samples = new Map(sides.map((side) => [side, [] as Sample[]]));
  for (let round = 0; round < count; round++)
    for (const side of round % 2 === 0 ? sides : sides.toReversed())
      samples.get(side)!.push(await sample(side, { load, millis }));
  return { load, warmUp: warmed, figures: sides.map((side) => figuresOf(side, samples.get(side)!)) };
}

/**
 * Runs the loads briefly in turn, again and again. The JIT compiler then knows all of them when it optimizes
 * a function, and need not discard its work when the load changes. `millis` is the time for each load and
 * system, but nats-server has no such compiler, so it gets one pass and leaves its time to Isthmus.
 * Returns the error of each load that has failed.
 */
export async function warmUpInTurn(sides: readonly Side[], loads: readonly Load[], millis: number) {
  const failures = new Map<Load, Error>();
  for (const side of sides) {
    const until = performance.now() + (side.system.isNats ? 0 : 2 * millis * loads.length);
    do {
      for (const load of loads.filter((each) => !failures.has(each)))
        await ask(side, warmUpOrder(load, Math.min(millis, TURN_MILLIS))).catch((error) =>
          failures.set(load, error),
        );
    } while (performance.now() < until && failures.size < loads.length);
  }
  return failures;
}

function warmUpOrder(load: Load, millis: number): Order {
  return { load: { ...load, perSecond: load.warmUpPerSecond }, millis };
}

/** Asks all sides at the same time. If one fails, it still waits for the others. */
export async function askAll(sides: readonly Side[], orderFor: (side: Side) => Order): Promise<void> {
  const answers = sides.map((side) => ask(side, orderFor(side)));
  await Promise.allSettled(answers);
  await Promise.all(answers);
}

function ask({ applications, system }: Side, order: Order): Promise<Round> {
  return applications.ask(order).catch((error: Error) => {
    throw new Error(`with ${system.title}, ${error.message}`);
  });
}

interface Sample extends Round {
  /** The CPU time of each box. */
  readonly micros: readonly number[];
}

async function sample(side: Side, order: Order): Promise<Sample> {
  const before = cpuOf(side);
  const round = await ask(side, order);
  return { ...round, micros: cpuOf(side).map((micros, at) => micros - before[at]!) };
}

export function cpuOf({ boxes }: Side): number[] {
  return boxes.map(({ process }) => cpuMicros(process.pid));
}

function figuresOf({ system, boxes }: Side, samples: readonly Sample[]): Figures {
  return {
    system: system.title,
    cpuMicros: samples.map(({ micros, count }) => sum(micros) / count),
    busiestShare: spread(samples.map(({ micros }) => Math.max(...micros) / sum(micros))).median,
    p99Millis: latencyOf(samples.map(({ latency }) => latency)).p99 / 1_000,
    memoryMib: sum(boxes.map(({ process }) => memoryOf(process.pid).resident)) / 2 ** 20,
  };
}

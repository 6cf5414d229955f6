// Runs one load through the deployments of all systems, which take turns.

import { join } from "node:path";
import type { Network } from "../../test/lab/network.ts";
import { World } from "../../test/lab/topology/world.ts";
import { sum } from "../../test/lab/traffic/delivery.ts";
import { cpuMicros, memoryOf } from "../../test/lab/usage.ts";
import { type Latency, latencyOf } from "../lib/histogram.ts";
import { positive, type SuiteOptions } from "../lib/report.ts";
import { spread } from "../lib/stats.ts";
import type { System } from "../lib/systems.ts";
import { jitShareOf, type WarmUp, warmUp, warmUpMillisOf } from "../lib/warm-up.ts";
import { Worker } from "../lib/worker.ts";
import { type Deployment, deploy, type Layout } from "./deployment.ts";
import type { Load, Order, Orders, Paced, Round } from "./loads.ts";

const QUICK = { rounds: "3", seconds: "0.7" };
const FULL = { rounds: "5", seconds: "3" };
const TURN_MILLIS = 300;

/** One system with its own deployment and applications. */
export interface Side extends Deployment {
  readonly system: System;
  readonly applications: Worker<Order, unknown>;
}

export interface Delay {
  readonly medianMillis: number;
  readonly p99Millis: number;
}

export interface Figures {
  readonly system: string;
  readonly isNats: boolean;
  /** For each round: the CPU time of all boxes, divided by the number of messages, requests or logins. */
  readonly cpuMicros: readonly number[];
  /** The busiest box's share of that time, from 0 to 1. */
  readonly busiestShare: number;
  readonly delay: Delay;
  /** The round trip between two clients of a box, if the load has such requests. */
  readonly localDelay: Delay | null;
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
  layout: Layout,
): Promise<Side> {
  const world = stack.use(new World());
  const script = join(import.meta.dir, "load-process.ts");
  const applications = stack.use(new Worker<Order, unknown>(script, null, network.enter));
  return { system, applications, ...(await deploy(world, network, system, layout)) };
}

/** Throws if a message is lost, duplicated or changed, also during the warm-up. */
export async function measure(
  sides: readonly Side[],
  load: Load,
  options: SuiteOptions,
): Promise<LoadResult> {
  const { count, millis } = scheduleOf(options, options.quick ? QUICK : FULL);
  const round = (side: Side) =>
    jitShareOf(side.measured, () => ask(side, "round", warmUpOrder(load, millis)));
  const warmed = options.quick ? null : await warmUp(sides, warmUpMillisOf(options), round);
  const samples = await alternate(sides, count, (side) => sample(side, { load, millis }));
  return { load, warmUp: warmed, figures: sides.map((side, at) => figuresOf(side, load, samples[at]!)) };
}

export function scheduleOf(options: SuiteOptions, defaults: { rounds: string; seconds: string }) {
  return {
    count: positive("--rounds", options.rounds ?? defaults.rounds),
    millis: 1_000 * positive("--seconds", options.seconds ?? defaults.seconds),
  };
}

/** Returns the results of each side's rounds. The order of the sides is reversed after each round. */
export async function alternate<Result>(
  sides: readonly Side[],
  count: number,
  run: (side: Side, round: number) => Promise<Result>,
): Promise<Result[][]> {
  const results = new Map(sides.map((side) => [side, [] as Result[]]));
  for (let round = 0; round < count; round++)
    for (const side of round % 2 === 0 ? sides : sides.toReversed())
      results.get(side)!.push(await run(side, round));
  return [...results.values()];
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
        await ask(side, "round", warmUpOrder(load, Math.min(millis, TURN_MILLIS))).catch((error) =>
          failures.set(load, error),
        );
    } while (performance.now() < until && failures.size < loads.length);
  }
  return failures;
}

function warmUpOrder(load: Load, millis: number): Paced {
  return { load: { ...load, perSecond: load.warmUpPerSecond }, millis };
}

/** Connects all sides at the same time. If one fails, it still waits for the others. */
export async function connectAll(sides: readonly Side[]): Promise<void> {
  const answers = sides.map((side) => ask(side, "connect", side.entries));
  await Promise.allSettled(answers);
  await Promise.all(answers);
}

export function ask<Name extends keyof Orders>(
  { applications, system }: Side,
  name: Name,
  argument: Parameters<Orders[Name]>[0],
): ReturnType<Orders[Name]> {
  return applications.ask([name, argument]).catch((error: Error) => {
    throw new Error(`with ${system.title}, ${error.message}`);
  }) as ReturnType<Orders[Name]>;
}

export function delayOf({ p50, p99 }: Latency): Delay {
  return { medianMillis: p50 / 1_000, p99Millis: p99 / 1_000 };
}

interface Sample extends Round {
  /** The CPU time of each box. */
  readonly micros: readonly number[];
}

async function sample(side: Side, order: Paced): Promise<Sample> {
  const before = cpuOf(side);
  const round = await ask(side, "round", order);
  return { ...round, micros: cpuOf(side).map((micros, at) => micros - before[at]!) };
}

function cpuOf({ measured }: Side): number[] {
  return measured.map(({ process }) => cpuMicros(process.pid));
}

function figuresOf({ system, measured }: Side, load: Load, samples: readonly Sample[]): Figures {
  return {
    system: system.title,
    isNats: system.isNats,
    cpuMicros: samples.map(({ micros, count }) => sum(micros) / count),
    busiestShare: spread(samples.map(({ micros }) => Math.max(...micros) / sum(micros))).median,
    delay: delayOf(latencyOf(samples.map(({ latency }) => latency))),
    localDelay:
      load.localPerSecond === 0 ? null : delayOf(latencyOf(samples.map((each) => each.localLatency))),
    memoryMib: sum(measured.map(({ process }) => memoryOf(process.pid).resident)) / 2 ** 20,
  };
}

// Conducts a load test: checks the servers, runs one step or a sweep, and returns the report.

import { availableParallelism, cpus } from "node:os";
import { PRODUCT_VERSION } from "../../lib/version.ts";
import { type LoadEnd, openEnd } from "./endpoint.ts";
import { LoadGenerator } from "./generator.ts";
import type { LoadEnds } from "./generator-process.ts";
import { SIZE_BYTES_MIN } from "./load-test.ts";
import { ServerMonitor } from "./monitor.ts";
import type { ProgressLines } from "./progress.ts";
import { problemsOf } from "./render.ts";
import type { LoadedServer, LoadReport, LoadStep, SweepResult, Workload } from "./report.ts";
import { stepOf } from "./step.ts";
import { sweep } from "./sweep.ts";
import { verdictOf } from "./verdict.ts";

export interface LoadPlan {
  readonly ends: LoadEnds;
  /** In a sweep, it has a rate and a budget. */
  readonly load: Workload;
  readonly sweep: { readonly maxRate: number; readonly maxSeconds: number } | null;
  /** Null to begin with one process, and to add more as a sweep needs them. */
  readonly processCount: number | null;
  readonly monitorUrls: readonly string[];
}

/**
 * Aborting `interrupt` ends the test with a report of what has been measured. Throws an Error with the remedy
 * if something fails before the first step is complete. Leaves no process behind.
 */
export async function measure(
  plan: LoadPlan,
  progress: ProgressLines,
  interrupt: AbortSignal,
): Promise<LoadReport> {
  const { ends, load } = plan;
  const { from, to, monitors } = await unlessAborted(checkServers(plan), interrupt);
  const machine = { cpuModel: cpus()[0]?.model.trim() || "unknown CPU", coreCount: availableParallelism() };
  const head = { date: new Date().toISOString(), version: PRODUCT_VERSION, machine, from, to, load };
  const generator = new LoadGenerator(ends, plan.processCount ?? 1);
  interrupt.addEventListener("abort", () => generator.stop());
  const steps: LoadStep[] = [];
  const errors: string[] = [];
  let interrupted = false;

  /** Returns null if the step did not run to its end. */
  const run = async (rate: number | null, stop: AbortSignal): Promise<LoadStep | null> => {
    try {
      const step = await runStep({ ...load, rate }, generator, monitors, progress, stop);
      steps.push(step);
      progress.ended(step);
      interrupted = step.interrupted;
      return interrupted ? null : step;
    } catch (error) {
      interrupted = stop.aborted;
      if (interrupted) return null;
      if (steps.length === 0) throw error;
      errors.push((error as Error).message);
      return null;
    }
  };

  const runSweep = async (maxRate: number, maxMillis: number): Promise<SweepResult> => {
    const lastStart = performance.now() + maxMillis - 1000 * load.seconds;
    const timeout = AbortSignal.timeout(maxMillis);
    const stop = AbortSignal.any([interrupt, timeout]);
    timeout.addEventListener("abort", () => generator.stop());
    const result = await sweep(load.rate!, maxRate, {
      run: async (rate) => {
        if (performance.now() > lastStart) return "max-duration";
        return (await run(rate, stop)) ?? (timeout.aborted ? "max-duration" : "interrupt");
      },
      addProcess: () => plan.processCount === null && generator.addProcess(),
      lacksQueue: (highestRate) =>
        verdictOf(steps, { highestRate, endedBy: "latency" }).reason === "no-queue",
    });
    return { budgetMillis: load.budgetMillis!, ...result };
  };

  try {
    if (plan.sweep === null) await run(load.rate, interrupt);
    const result = plan.sweep && (await runSweep(plan.sweep.maxRate, 1000 * plan.sweep.maxSeconds));
    return {
      ...head,
      steps,
      sweep: result,
      verdict: verdictOf(steps, result),
      interrupted,
      problems: [...problemsOf(steps, result), ...errors],
    };
  } finally {
    await generator.close();
  }
}

function unlessAborted<T>(work: Promise<T>, signal: AbortSignal): Promise<T> {
  return new Promise((resolve, reject) => {
    signal.addEventListener("abort", () => reject(new Error("interrupted before the load began")));
    work.then(resolve, reject);
  });
}

async function checkServers({ ends, load, monitorUrls }: LoadPlan) {
  return {
    from: await checkEnd(ends[0], load),
    to: await checkEnd(ends[1], load),
    monitors: await Promise.all(monitorUrls.map((url) => ServerMonitor.open(url, load.timeoutMillis))),
  };
}

/** Connects to each server of an end, so that a mistake shows before a failover. Returns the first. */
async function checkEnd(end: LoadEnd, { sizeBytes, timeoutMillis }: Workload): Promise<LoadedServer> {
  const servers: LoadedServer[] = [];
  for (const url of end.urls) {
    const { name, connection } = await openEnd({ ...end, urls: [url] }, timeoutMillis);
    const { server_name, version, max_payload } = connection.info!;
    await connection.close();
    if (sizeBytes < SIZE_BYTES_MIN || sizeBytes > max_payload)
      throw new Error(
        `--size must be between ${SIZE_BYTES_MIN} and ${max_payload}, the max_payload of ${name}`,
      );
    servers.push({ url: name, name: server_name, version });
  }
  return servers[0]!;
}

/** Throws if `stop` is aborted before the load begins. */
async function runStep(
  load: Workload,
  generator: LoadGenerator,
  monitors: readonly ServerMonitor[],
  progress: ProgressLines,
  stop: AbortSignal,
): Promise<LoadStep> {
  stop.throwIfAborted();
  await unlessAborted(generator.prepare(load), stop);
  progress.began(load);
  const watched = Promise.all(monitors.map((monitor) => monitor.watch(load.seconds, stop)));
  const step = stepOf(load, await generator.run());
  const servers = (await watched).map((usage) => ({
    ...usage,
    cpuMicrosPerMessage:
      usage.cpu === null || step.messages.received === 0 ? null : (1e6 * usage.cpu) / step.messagesPerSecond,
  }));
  return { ...step, servers };
}

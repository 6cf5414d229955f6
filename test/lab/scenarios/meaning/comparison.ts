// Runs a plan with Isthmus and with its control side by side, and compares what the applications observe.

import type { Kind } from "../../member.ts";
import { shrink } from "../../shrink.ts";
import { Configuration } from "./configuration.ts";
import { ACCOUNTS } from "./deployments.ts";
import { describeError } from "./observations.ts";
import { EXCHANGES } from "./operations/exchanges.ts";
import { actorsOf, JETSTREAM_OPERATIONS } from "./operations/jetstream.ts";
import { createStreams, observeStreams } from "./operations/streams.ts";
import { SYSTEM_OPERATIONS } from "./operations/system.ts";
import type { Plan, Step } from "./plan.ts";
import { Run } from "./run.ts";

/** The first comparison is impatient. A difference is confirmed with a timeout that a busy machine meets. */
const TIMEOUT_MILLIS = { first: 3_000, confirming: 6_000 };
/** A comparison ends after this many differences, because each of them may cost a timeout. */
const DIFFERENCES_MAX = 6;
const SHRINKING_RUNS_MAX = 40;
/** The default of `Settings.replays`. */
export const REPLAYS = 2;

export interface Settings {
  /** What runs at the tested sites. With a nats-server, every difference is a fault of the test. */
  readonly tested: Kind;
  readonly executable: string;
  /** How often a difference has to appear again. */
  readonly replays: number;
  /** Receives what the control has observed in each stage. */
  readonly trace?: (stage: Stage, outcome: Outcome, millis: number) => void;
}

export type Stage = "start" | Step | "final state";

export interface Outcome {
  readonly hasSucceeded: boolean;
  readonly observations: readonly string[];
}

export interface Difference {
  readonly stage: Stage;
  readonly control: readonly string[];
  readonly tested: readonly string[];
}

export interface Verdict {
  /** `unstable`: the control disagreed with itself. `not repeatable`: only the tested side did. */
  readonly result: "same" | "unstable" | "not repeatable" | "DIFFERENT";
  readonly differences: readonly Difference[];
  /** The steps that have succeeded in the control. */
  readonly successes: readonly Step[];
}

/** Compares a plan. nats-server has races of its own, so a difference counts only if the same stage differs
 *  in each replay, and the control observes the same there each time. */
export async function judge(plan: Plan, settings: Settings): Promise<Verdict> {
  const { differences, outcomes } = await compare(plan, settings, TIMEOUT_MILLIS.first);
  const successes = plan.steps.filter((step) => outcomes.get(step)?.hasSucceeded);
  let confirmed = differences;
  let isUnstable = false;
  for (let replay = 0; replay < settings.replays && confirmed.length > 0; replay++) {
    const again = await compare(plan, settings, TIMEOUT_MILLIS.confirming, confirmed.at(-1)!.stage);
    const stable = confirmed.filter(({ stage, control }) =>
      Bun.deepEquals(control, again.outcomes.get(stage)?.observations),
    );
    isUnstable ||= stable.length < confirmed.length;
    confirmed = stable.filter(({ stage }) => again.differences.some((other) => other.stage === stage));
  }
  if (confirmed.length > 0) return { result: "DIFFERENT", differences: confirmed, successes };
  const result = differences.length === 0 ? "same" : isUnstable ? "unstable" : "not repeatable";
  return { result, differences, successes };
}

/** Removes the other steps, and then rules, as long as the stage still differs and the control still
 *  gets as far with it. */
export async function smallestCase(plan: Plan, first: Difference, settings: Settings) {
  let smallest = { plan, difference: first };
  let runs = 0;
  const hasFailed = (observations: readonly string[]) =>
    observations.some((line) => line.startsWith("fails"));
  const stillDiffers = async (changes: Partial<Plan>): Promise<boolean> => {
    if (++runs > SHRINKING_RUNS_MAX) return false;
    const smaller = { ...smallest.plan, ...changes };
    const { differences } = await compare(smaller, settings, TIMEOUT_MILLIS.first, first.stage);
    const difference = differences.find(({ stage }) => stage === first.stage);
    if (difference === undefined || hasFailed(difference.control) !== hasFailed(first.control)) return false;
    smallest = { plan: smaller, difference };
    return true;
  };
  const last = plan.steps.filter((step) => step === first.stage);
  const end = first.stage === "final state" ? plan.steps.length : plan.steps.indexOf(last[0]!);
  smallest.plan = { ...plan, steps: plan.steps.slice(0, end + 1) };
  await shrink(plan.steps.slice(0, Math.max(end, 0)), (steps) =>
    stillDiffers({ steps: [...steps, ...last] }),
  );
  await shrink(plan.rules, (rules) => stillDiffers({ rules }));
  return smallest;
}

/** Runs the stages up to `lastStage` on both sides. Throws if the control does not start. */
async function compare(plan: Plan, settings: Settings, timeoutMillis: number, lastStage?: Stage) {
  using configuration = await Configuration.create(plan);
  await using controlRun = new Run(configuration, timeoutMillis);
  await using testedRun = new Run(configuration, timeoutMillis);
  const outcomes = new Map<Stage, Outcome>();
  const differences: Difference[] = [];
  for (const stage of ["start", ...plan.steps, "final state"] as const) {
    const startedAt = performance.now();
    const [control, tested] = await Promise.all([
      outcomeOf(controlRun, stage, { ...settings, tested: "2.15" }),
      outcomeOf(testedRun, stage, settings),
    ]);
    settings.trace?.(stage, control, performance.now() - startedAt);
    if (stage === "start" && !control.hasSucceeded) throw new Error(`the control ${control.observations}`);
    outcomes.set(stage, control);
    if (!Bun.deepEquals(control.observations, tested.observations))
      differences.push({ stage, control: control.observations, tested: tested.observations });
    const hasNotStarted = stage === "start" && !tested.hasSucceeded;
    if (stage === lastStage || hasNotStarted || differences.length === DIFFERENCES_MAX) break;
  }
  return { differences, outcomes };
}

async function outcomeOf(run: Run, stage: Stage, settings: Settings): Promise<Outcome> {
  const hasSucceeded = await perform(run, stage, settings).catch((error) => {
    run.observe("fails", describeError(error).replace(/\d+ ms/, "some time"));
    return false;
  });
  return { hasSucceeded: hasSucceeded !== false, observations: run.finishStep() };
}

/** Returns false or throws if the stage has not done what it was meant to do. */
async function perform(run: Run, stage: Stage, { tested, executable }: Settings): Promise<unknown> {
  if (stage === "start") return run.start(tested, executable).then(() => createStreams(run));
  if (stage === "final state")
    return run.awaitMessages(ACCOUNTS.toReversed()).then(() => observeStreams(run));
  switch (stage.kind) {
    case "exchange":
      return EXCHANGES[stage.operation](run, stage);
    case "jetstream":
      return JETSTREAM_OPERATIONS[stage.operation](await actorsOf(run, stage));
    case "system":
      return SYSTEM_OPERATIONS[stage.operation](run, stage);
    case "reload":
      if (stage.operation === "idle reload") return run.reload();
      return run.reload(run.plan.rules.filter((rule) => !stage.without.includes(rule)));
  }
}

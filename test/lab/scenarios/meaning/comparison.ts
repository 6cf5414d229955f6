// Runs a plan with Isthmus and with its control side by side, and compares what the applications observe.

import type { Kind } from "../../member.ts";
import { shrink } from "../../shrink.ts";
import { Configuration } from "./configuration.ts";
import { ACCOUNTS } from "./deployments.ts";
import type { Violation } from "./ledger.ts";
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

/** How many replays a run of this many seeds may need in total. Races are rare, whereas a bug that loses a
 *  few messages at random is excused by one replay after another. */
export function replaysAllowed(seeds: number): number {
  return 2 * Math.max(1, Math.floor(seeds / 32));
}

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

export interface OutcomePair {
  readonly stage: Stage;
  readonly control: Outcome;
  readonly tested: Outcome;
}

export interface Difference {
  readonly stage: Stage;
  readonly control: readonly string[];
  readonly tested: readonly string[];
}

export interface Verdict {
  /** `WRONG`: there are violations. `unstable`: the control disagreed with itself. `not repeatable`: only the
   *  tested side did. */
  readonly result: "same" | "unstable" | "not repeatable" | "DIFFERENT" | "WRONG";
  readonly differences: readonly Difference[];
  readonly violations: readonly Violation[];
  /** How often the plan was run again. */
  readonly replays: number;
  /** The steps that have succeeded in the control. */
  readonly successes: readonly Step[];
}

/** The result of running a plan once on both sides. */
export interface Round {
  readonly differences: readonly Difference[];
  readonly violations: readonly Violation[];
  /** The control's outcome of each stage that has run. */
  readonly outcomes: ReadonlyMap<Stage, Outcome>;
}

/** Compares a plan. A violation ends the comparison at once. Any other difference may be a race, which
 *  nats-server has too, so it counts only if the same stage differs in each replay, and the control observes
 *  the same there each time. Throws if a round proves nothing. */
export async function judge(plan: Plan, settings: Settings, runRound = compare): Promise<Verdict> {
  const first = await runRound(plan, settings, TIMEOUT_MILLIS.first);
  if (first.differences[0]?.stage === "start" && first.violations.length === 0 && settings.replays > 0) {
    // Nothing has been compared yet, so the replay takes the place of the first round.
    const again = await judge(plan, { ...settings, replays: settings.replays - 1 }, runRound);
    const late =
      again.result === "same" && ({ result: "not repeatable", differences: first.differences } as const);
    return { ...again, ...late, replays: again.replays + 1 };
  }
  const successes = plan.steps.filter((step) => first.outcomes.get(step)?.hasSucceeded);
  const hasCompleted = first.outcomes.has("final state");
  requireEvidence(first, hasCompleted ? plan.steps : []);
  let latest = first;
  let confirmed = first.differences;
  let isUnstable = false;
  let replays = 0;
  for (; replays < settings.replays && confirmed.length > 0 && latest.violations.length === 0; replays++) {
    // A first round that was cut short has not looked at the later stages.
    const lastStage = hasCompleted ? confirmed.at(-1)!.stage : "final state";
    latest = await runRound(plan, settings, TIMEOUT_MILLIS.confirming, lastStage);
    const { outcomes, differences } = latest;
    if (!confirmed.every(({ stage }) => outcomes.has(stage)))
      throw new Error("a replay has not run, because its servers did not start");
    requireEvidence(latest, successes);
    const stable = confirmed.filter(({ stage, control }) =>
      Bun.deepEquals(control, outcomes.get(stage)!.observations),
    );
    isUnstable ||= stable.length < confirmed.length;
    confirmed = stable.filter(({ stage }) => differences.some((other) => other.stage === stage));
    // For the stages that the first round has not reached, the first replay takes its place.
    if (replays === 0)
      confirmed = [...confirmed, ...differences.filter(({ stage }) => !first.outcomes.has(stage))];
  }
  const { violations } = latest;
  const common = { violations, replays, successes };
  if (violations.length > 0) return { ...common, result: "WRONG", differences: latest.differences };
  if (confirmed.length > 0) return { ...common, result: "DIFFERENT", differences: confirmed };
  const result = first.differences.length === 0 ? "same" : isUnstable ? "unstable" : "not repeatable";
  return { ...common, result, differences: first.differences };
}

/** Throws if the control has run exchanges among `steps` but none has succeeded, or if it could not read
 *  its streams at the end. */
function requireEvidence({ outcomes }: Round, steps: readonly Step[]): void {
  const exchanges = steps.flatMap((step) => (step.kind === "exchange" && outcomes.get(step)) || []);
  if (exchanges.length > 0 && !exchanges.some(({ hasSucceeded }) => hasSucceeded))
    throw new Error("no message has arrived in the control");
  const last = outcomes.get("final state");
  if (last?.hasSucceeded === false) throw new Error(`in its final state, the control ${last.observations}`);
}

/** Removes the other steps, and then rules, as long as the stage still differs and the control still
 *  gets as far with it. */
export async function smallestCase(plan: Plan, first: Difference, settings: Settings) {
  let smallest = { plan, difference: first };
  let runs = 0;
  const stillDiffers = async (changes: Partial<Plan>): Promise<boolean> => {
    if (++runs > SHRINKING_RUNS_MAX) return false;
    const smaller = { ...smallest.plan, ...changes };
    const { differences } = await compare(smaller, settings, TIMEOUT_MILLIS.first, first.stage);
    const difference = differences.find(({ stage }) => stage === first.stage);
    if (difference === undefined || hasThrown(difference.control) !== hasThrown(first.control)) return false;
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

/** Runs the stages on both sides, either up to `lastStage` or until there are enough differences. Throws if
 *  the control does not start. */
async function compare(
  plan: Plan,
  settings: Settings,
  timeoutMillis: number,
  lastStage?: Stage,
): Promise<Round> {
  using configuration = await Configuration.create(plan);
  await using controlRun = new Run(configuration, timeoutMillis);
  await using testedRun = new Run(configuration, timeoutMillis);
  const pairs: OutcomePair[] = [];
  const differences: Difference[] = [];
  const crashes: Violation[] = [];
  for (const stage of ["start", ...plan.steps, "final state"] as const) {
    const startedAt = performance.now();
    const [control, tested] = await Promise.all([
      outcomeOf(controlRun, stage, { ...settings, tested: "2.15" }),
      outcomeOf(testedRun, stage, settings),
    ]);
    settings.trace?.(stage, control, performance.now() - startedAt);
    if (stage === "start" && !control.hasSucceeded) throw new Error(`the control ${control.observations}`);
    pairs.push({ stage, control, tested });
    if (!Bun.deepEquals(control.observations, tested.observations))
      differences.push({ stage, control: control.observations, tested: tested.observations });
    if (stage === "start" && !tested.hasSucceeded) break;
    if (crashes.length === 0)
      crashes.push(...testedRun.ended.map((name) => ({ stage, what: `${name} has ended by itself` })));
    if (lastStage === undefined ? differences.length === DIFFERENCES_MAX : stage === lastStage) break;
  }
  const failed = new Set(
    pairs.filter(({ control }) => hasThrown(control.observations)).map(({ stage }) => stage),
  );
  return {
    differences,
    violations: [
      ...crashes,
      ...testedRun.ledger.violations(controlRun.ledger, failed),
      ...foreignChanges(pairs),
    ],
    outcomes: new Map(pairs.map(({ stage, control }) => [stage, control])),
  };
}

/** The accounts whose data differs at the end, although no step that was meant to act on it was disturbed. */
export function foreignChanges(pairs: readonly OutcomePair[]): Violation[] {
  const { stage, control, tested } = pairs.at(-1)!;
  if (stage !== "final state" || !control.hasSucceeded || !tested.hasSucceeded) return [];
  const disturbed = pairs.flatMap(({ stage, control, tested }) => {
    if (typeof stage === "string" || stage.kind !== "jetstream") return [];
    if (control.hasSucceeded === tested.hasSucceeded && ![control, tested].some(hasTimedOut)) return [];
    const isCopy = stage.operation === "mirror" || stage.operation === "source";
    return isCopy ? [stage.owner, stage.client.account] : [stage.owner];
  });
  return ACCOUNTS.filter((account) => {
    const dataOf = ({ observations }: Outcome) =>
      observations.filter((line) => line.startsWith(`${account}'s `));
    return !disturbed.includes(account) && !Bun.deepEquals(dataOf(control), dataOf(tested));
  }).map((account) => ({ stage, what: `a change to the data of the account ${account}` }));
}

function hasThrown(observations: readonly string[]): boolean {
  return observations.some((line) => line.startsWith("fails"));
}

function hasTimedOut({ observations }: Outcome): boolean {
  return observations.some((line) => /TimeoutError|some time|^fails.*messages arrive/.test(line));
}

async function outcomeOf(run: Run, stage: Stage, settings: Settings): Promise<Outcome> {
  run.ledger.stage = stage;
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

// Runs one plan with Isthmus and with its control. Both systems run at the same time and in step, so that
// they send the same messages, have faults of the same length, and share the noise of the machine.

import { MachineDelay } from "../../machine-delay.ts";
import type { Fate } from "../../traffic/delivery.ts";
import { until } from "../../wait.ts";
import { MARKERS, RunningApplication } from "./application.ts";
import { STEP_MILLIS, settleAll } from "./deployments/deployment.ts";
import type { Period } from "./measures.ts";
import { type ComparisonPlan, describeFault, type PlannedApplication } from "./plan.ts";
import { ComparedSystem } from "./system.ts";
import type { Observations } from "./verdict.ts";

const TICK_MILLIS = 50;
const POLL_MILLIS = 250;
/** The applications go on for this long after they have recovered, and listen for this long at the end. */
const TAIL_MILLIS = 2_000;
const LINGER_MILLIS = 500;
/** The limit for the recovery after the last fault, and again for draining. What has not arrived by then
 *  counts as lost. A mirror whose request for a consumer was lost waits for 40 s before it asks again. */
const GIVE_UP_MILLIS = 60_000;

export interface RunOptions {
  /** The command that runs Isthmus. With null, both systems are controls. */
  readonly command: readonly string[] | null;
  /** Gets the timeline of the run and the logs of all processes, also if the run fails. */
  readonly log: (text: string) => void;
}

/** The tested system has done something that no fault or timing can explain. */
export class ViolationError extends Error {}

/** Throws a `ViolationError` for a damaged payload, a wrong receiver or a second copy of a core message.
 *  Throws another error if a system cannot be set up, or if one of its processes ends by itself. */
export async function runPlan(plan: ComparisonPlan, { command, log }: RunOptions): Promise<Observations> {
  const note = (text: string): void => log(`${new Date().toISOString()} ${text}`);
  await using stack = new AsyncDisposableStack();
  const control = stack.use(await ComparedSystem.open("the control", plan, null));
  const isthmus = stack.use(await ComparedSystem.open("the tested system", plan, command));
  const systems = [control, isthmus];
  const inBoth = <T>(step: (system: ComparedSystem) => Promise<T>) => settleAll(systems.map(step));
  stack.defer(() => log(systems.map(({ name, logs }) => `\n=== ${name}\n${logs}`).join("")));

  note("starting the servers");
  await inBoth((system) => system.start());
  await control.deployment.connectLike?.(isthmus.deployment);
  note("waiting for JetStream");
  await inBoth((system) => system.electMetaLeaders());
  await inBoth((system) => system.verify());

  note("preparing the applications");
  const [inControl, withIsthmus] = await inBoth((system) =>
    settleAll(
      plan.applications.map(async (each) => stack.use(await RunningApplication.prepare(each, system))),
    ),
  );
  const all = [...inControl!, ...withIsthmus!];
  const live = all.filter(({ plan }) => plan.backlog === undefined);
  await settleAll(live.map((application) => application.receive()));
  const silent = await stragglers(live, (application) => application.hasPassed(MARKERS.start), STEP_MILLIS);
  if (silent.length > 0) throw new Error(`nothing arrives for ${silent.join(", ")}`);

  note("starting the traffic");
  const machine = stack.use(new MachineDelay([]));
  const startedAt = performance.now();
  const ticker = setInterval(() => sendDue(live, performance.now() - startedAt), TICK_MILLIS);
  stack.defer(() => clearInterval(ticker));
  await settleAll(all.filter((each) => !live.includes(each)).map((application) => application.receive()));
  const faults = await injectFaults(plan, systems, note);

  const repairedAt = faults.at(-1)?.to ?? startedAt;
  const hasRecovered = ({ messages }: RunningApplication): boolean =>
    messages.some(({ sentAt, copies }) => sentAt > repairedAt && copies > 0);
  const steady = live.filter(({ plan }) => plan.flood === undefined);
  note(`not recovered: ${(await stragglers(steady, hasRecovered, GIVE_UP_MILLIS)).join(", ") || "none"}`);
  await Bun.sleep(Math.max(TAIL_MILLIS, startedAt + plan.seconds * 1_000 - performance.now()));
  clearInterval(ticker);

  note("draining");
  const unsettled = await stragglers(all, (application) => application.hasSettled(), GIVE_UP_MILLIS);
  note(`not settled: ${unsettled.join(", ") || "none"}`);
  await Bun.sleep(LINGER_MILLIS);
  const endedAt = performance.now();
  for (const application of all) log(describeWorstMoments(application));
  const messagesOf = (applications: readonly RunningApplication[]) =>
    applications.map(({ messages }) =>
      // A backlog was stored during the setup, but is due only from the start.
      messages.map((message) => ({ ...message, sentAt: Math.max(message.sentAt, startedAt) })),
    );
  const observed = { control: messagesOf(inControl!), isthmus: messagesOf(withIsthmus!) };
  const found = withIsthmus!.flatMap(({ plan, violations }) =>
    [...violations].map(([what, count]) => `${plan.name} ${plan.kind}: ${what} (${count} times)`),
  );
  if (found.length > 0) throw new ViolationError(found.join("; "));
  await inBoth((system) => system.verify());
  return { ...observed, faults, endedAt, machineDelayMillis: machine.millis };
}

async function injectFaults(
  plan: ComparisonPlan,
  systems: readonly ComparedSystem[],
  note: (text: string) => void,
): Promise<Period[]> {
  const periods: Period[] = [];
  for (const fault of plan.faults) {
    await Bun.sleep(fault.afterSeconds * 1_000);
    const targets = await settleAll(systems.map((system) => system.deployment.targetsOf(fault)));
    const names = systems.map(
      ({ name }, at) => `${targets[at]!.map((server) => server.name).join() || "nothing"} in ${name}`,
    );
    note(`${describeFault(fault, plan)}: ${names.join("; ")}`);
    const from = performance.now();
    const repairs = await settleAll(systems.map((system, at) => system.inject(fault, targets[at]!)));
    await Bun.sleep(fault.seconds * 1_000);
    await settleAll(repairs.map(async (repair) => repair()));
    periods.push({ from, to: performance.now() });
    note("repaired");
  }
  return periods;
}

/** When an application's losses began and ended, and when its slowest message was sent. */
function describeWorstMoments({ label, messages }: RunningApplication): string {
  const timeOf = ({ sentAt }: Fate): string => new Date(performance.timeOrigin + sentAt).toISOString();
  const delayOf = ({ sentAt, arrivedAt }: Fate): number => arrivedAt - sentAt;
  const lost = messages.filter(({ copies }) => copies === 0);
  const [slowest] = messages.filter(({ copies }) => copies > 0).sort((a, b) => delayOf(b) - delayOf(a));
  const moments = [
    slowest &&
      `the slowest message was sent at ${timeOf(slowest)} and took ${Math.round(delayOf(slowest))} ms`,
    lost.length > 0 && `the lost ones were sent from ${timeOf(lost[0]!)} to ${timeOf(lost.at(-1)!)}`,
  ];
  return `${label}: ${moments.filter(Boolean).join("; ")}`;
}

/** A late timer sends all messages that have become due, so the rates hold on a busy machine. */
function sendDue(applications: readonly RunningApplication[], elapsedMillis: number): void {
  const dueBy = ({ perSecond, flood }: PlannedApplication, seconds: number): number =>
    perSecond * (flood === undefined ? seconds : Math.min(flood.seconds, seconds - flood.afterSeconds));
  for (const application of applications)
    while (application.messages.length < dueBy(application.plan, elapsedMillis / 1_000)) application.send();
}

/** Waits until each application has met the condition once. Returns the names of those that have not. */
async function stragglers(
  applications: readonly RunningApplication[],
  condition: (application: RunningApplication) => boolean | Promise<boolean>,
  withinMillis: number,
): Promise<string[]> {
  const waiting = new Set(applications);
  const haveAllMet = async (): Promise<boolean> => {
    await Bun.sleep(POLL_MILLIS);
    for (const application of waiting) if (await condition(application)) waiting.delete(application);
    return waiting.size === 0;
  };
  await until("all applications are ready", haveAllMet, withinMillis).catch(() => {});
  return [...waiting].map(({ label }) => label);
}

// Measures what each application has experienced in both systems, and finds where it was worse off with
// Isthmus. All tolerances for noise are in `toleranceOf`.

import { ageMillis, deliveryOf, type Fate, longest, sum } from "../../traffic/delivery.ts";
import { COUNTS, type Measure, type Period, TIMES } from "./measures.ts";
import {
  bulkBytesOf,
  type ComparisonPlan,
  describeFault,
  hasSidecarFaults,
  isPause,
  isReader,
  type PlannedApplication,
  victimOf,
} from "./plan.ts";
import { promisedCostOf } from "./promises.ts";

export interface TrackedMessage extends Fate {
  /** "timeout": a request or a publication to a remote stream got no answer in time. "not stored": the
   *  stream of a reader did not acknowledge the message, so the reader cannot be expected to get it. */
  failure?: "timeout" | "not stored";
}

export interface Observations {
  /** The messages of each application, in the order of the plan. */
  readonly control: readonly (readonly TrackedMessage[])[];
  readonly isthmus: readonly (readonly TrackedMessage[])[];
  /** When each fault of the plan began, and when it was repaired. */
  readonly faults: readonly Period[];
  readonly endedAt: number;
  readonly machineDelayMillis: number;
}

export interface Comparison {
  readonly application: PlannedApplication;
  readonly measure: Measure;
  readonly control: number;
  readonly isthmus: number;
  /** Whether Isthmus's figure exceeds the control's by more than the tolerance. */
  readonly isWorse: boolean;
}

/** How long the pull requests of all consumers last. The client asks again after two missed heartbeats,
 *  which takes up to one and a half times as long. */
export const PULL_EXPIRES_MILLIS = 5_000;

/** The most messages that a pull consumer asks for, which is the client's default. */
const PULL_WINDOW = 100;

/** A gateway redials after 1 s plus jitter, and then once per second, so two recoveries from the same fault
 *  differ by up to 2 s. The handshake takes a few round trips more. Source: gateway.go. */
const REDIAL_MILLIS = 2_500;
/** With the default settings, a gateway connection survives a pause that is shorter than this. */
export const WRITE_DEADLINE_SECONDS = 10;
/** A new consumer needs a meta leader, whose election begins after a random 4 to 9 s. Source: raft.go. */
const ELECTION_MILLIS = 9_000;
/** A mirror checks its consumer every 10 s (stream.go). The client of an ordered consumer waits for 5 s for a
 *  new one, and then pauses for up to 5 s more. */
export const NEW_CONSUMER_MILLIS = 10_000;
/** TCP does not divide a congested link in the same way twice. */
const RELATIVE_NOISE = { congested: 0.25, otherwise: 0.05 };
/** For the scheduling of some twenty processes on a few cores, and for streams that are only polled. */
const MEAN_NOISE_MILLIS = 300;
const PEAK_NOISE_MILLIS = 1_000;

/** By how much Isthmus's figure may exceed the control's before it counts as a difference. */
function toleranceOf(
  measure: Measure,
  application: PlannedApplication,
  plan: ComparisonPlan,
  control: number,
  periods: readonly Period[],
): number {
  const { kind, acks, perSecond } = application;
  const messagesIn = (millis: number): number => (perSecond * millis) / 1_000;
  const faults = plan.faults.length;
  const breaks = plan.faults.filter(
    (fault) => !isPause(fault.kind) || plan.hasShortPings || fault.seconds >= WRITE_DEADLINE_SECONDS,
  ).length;
  const relative = control * RELATIVE_NOISE[bulkBytesOf(plan) > 0 ? "congested" : "otherwise"];
  // After a broken connection, a reader also waits for timers whose phase is a matter of chance.
  const retryMillis =
    (acks === undefined ? 0 : acks.waitSeconds * 1_000) +
    (kind === "pull consumer" ? 1.5 * PULL_EXPIRES_MILLIS : 0) +
    (kind === "mirror" || kind === "ordered consumer" ? ELECTION_MILLIS + NEW_CONSUMER_MILLIS : 0);
  if (hasSidecarFaults(plan)) {
    const noise = toleranceOf(measure, application, { ...plan, faults: [] }, control, []);
    return noise + promisedCostOf(measure, application, plan, periods, retryMillis);
  }
  const recoveryMillis = breaks === 0 ? 0 : REDIAL_MILLIS + retryMillis;
  switch (measure) {
    case "lost":
      // A consumer that catches up has a whole window in flight, which it may skip without a second attempt.
      if (perSecond === 0 && acks?.maxDeliver === 1)
        return relative + breaks * (kind === "pull consumer" ? PULL_WINDOW : acks.maxPending);
      if (control > 0) return relative + faults * messagesIn(REDIAL_MILLIS);
      // The control may have been lucky that no message was in flight when its connection broke.
      return breaks * Math.ceil(messagesIn(plan.roundTripMillis));
    case "timeouts":
      return relative + faults * messagesIn(REDIAL_MILLIS);
    case "duplicated":
    case "reordered":
      // The members of a queue group have no common order. Otherwise, only redeliveries may cause either.
      if (kind === "queue group" && measure === "reordered") return Number.POSITIVE_INFINITY;
      if (acks === undefined) return relative;
      return relative + faults * (perSecond === 0 ? acks.maxPending : messagesIn(REDIAL_MILLIS));
    case "mean delay":
      return relative + MEAN_NOISE_MILLIS + recoveryMillis / 2;
    case "p99 delay":
    case "recovery":
      // A flood may end before the link is back, and then has no recovery time.
      if (measure === "recovery" && application.flood !== undefined) return Number.POSITIVE_INFINITY;
      return relative + PEAK_NOISE_MILLIS + recoveryMillis;
  }
}

/** One comparison for each measure of each application. */
export function compareAll(plan: ComparisonPlan, observed: Observations): Comparison[] {
  return plan.applications.flatMap((application, index) => {
    // If the control's application has waited for a message in vain, a late arrival is an improvement. That
    // does not hold for a write that is stored only after its publisher has given up.
    const isTimed = (at: number): boolean =>
      observed.isthmus[index]![at]!.failure === "timeout" ||
      !wasAwaitedInVain(observed.control[index]![at]!, application);
    const control = figuresOf(observed.control[index]!, observed, isTimed);
    const isthmus = figuresOf(observed.isthmus[index]!, observed, isTimed);
    // A heavy flood makes the control lose most messages on its link. The few that arrive are those from
    // before the flood, so their delay says nothing.
    const isSwamped =
      plan.applications.some(({ leavesBacklog }) => leavesBacklog) &&
      control.lost > Math.max(isthmus.lost, observed.control[index]!.length / 2);
    return [...COUNTS, ...TIMES].map((measure) => {
      const tolerance = toleranceOf(measure, application, plan, control[measure], observed.faults);
      const isComparable = !isSwamped || (measure !== "mean delay" && measure !== "p99 delay");
      const isWorse = isComparable && isthmus[measure] > control[measure] + tolerance;
      return { application, measure, control: control[measure], isthmus: isthmus[measure], isWorse };
    });
  });
}

/** True for a request that has timed out, and for a stored message that its reader never got. Nobody waits
 *  for a lost core message or after "no responders", so delivering those late can make a user worse off. */
function wasAwaitedInVain({ copies, failure }: TrackedMessage, application: PlannedApplication): boolean {
  return copies === 0 && (isReader(application) ? failure !== "not stored" : failure === "timeout");
}

/** `isTimed` selects the messages whose delay counts, by their index. */
function figuresOf(
  all: readonly TrackedMessage[],
  observed: Observations,
  isTimed: (at: number) => boolean,
): Record<Measure, number> {
  const messages = all.filter(({ failure, copies }) => failure !== "not stored" || copies > 0);
  const { lost, duplicated, reordered } = deliveryOf(messages);
  const timed = all.filter(({ copies }, at) => copies > 0 && isTimed(at));
  const delays = timed.map(({ sentAt, arrivedAt }) => arrivedAt - sentAt);
  // From the repair until the first message arrives that was sent after it.
  const recoveryFrom = ({ to }: Period): number => {
    const later = all.filter(({ sentAt }) => sentAt >= to);
    const firstAt = later.reduce((first, { arrivedAt }) => Math.min(first, arrivedAt), observed.endedAt);
    return later.length === 0 ? 0 : firstAt - to;
  };
  return {
    lost,
    duplicated,
    reordered,
    timeouts: messages.filter(({ failure }) => failure === "timeout").length,
    "mean delay": sum(delays) / Math.max(1, delays.length),
    "p99 delay": ageMillis(timed, 99) ?? 0,
    recovery: longest(observed.faults.map(recoveryFrom)),
  };
}

/** Every fault stops a gateway connection for at least a second, so some message waits for half of that. */
const DISTURBED_MILLIS = 500;

/** Throws if the run cannot show a difference, because in the control an application received nothing
 *  or a fault had no effect. */
export function requireEvidence(plan: ComparisonPlan, { control, faults }: Observations): void {
  // A short flood may fall entirely into an outage, so it only has to be sent.
  for (const [index, { name, flood }] of plan.applications.entries())
    if (!control[index]!.some(({ copies }) => copies > 0 || flood !== undefined))
      throw new Error(`${name} received nothing in the control`);
  for (const [index, fault] of plan.faults.entries()) {
    // The control has no equivalent of these faults.
    if (fault.target === "sidecar" || fault.target === "standby's server") continue;
    const { from, to } = faults[index]!;
    const isDisturbed = ({ sentAt, arrivedAt }: Fate): boolean =>
      sentAt >= from && sentAt <= to && arrivedAt - sentAt > DISTURBED_MILLIS;
    if (!control[plan.applications.indexOf(victimOf(fault, plan))]!.some(isDisturbed))
      throw new Error(`${fault.victim} did not notice this in the control: ${describeFault(fault, plan)}`);
  }
}

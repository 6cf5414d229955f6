// The cases in which an application is deliberately worse off with Isthmus. They are described under the same
// names in docs/explanation/tunnel-differences.md and docs/explanation/sidecar-differences.md, and a test
// keeps the lists equal.

import { ageMillis, deliveryOf, sum } from "../../traffic/delivery.ts";
import { type Period, TIMES } from "./measures.ts";
import {
  bulkBytesOf,
  type ComparisonPlan,
  DEPLOYMENTS,
  type DeploymentName,
  hasSidecarFaults,
  isNetworkFault,
  isPause,
  isReader,
  offeredBy,
  type PlannedApplication,
  type PlannedFault,
  siteOf,
} from "./plan.ts";
import {
  type Comparison,
  compareAll,
  NEW_CONSUMER_MILLIS,
  type Observations,
  type TrackedMessage,
  WRITE_DEADLINE_SECONDS,
} from "./verdict.ts";

interface TradeOff {
  readonly name: string;
  readonly deployments: readonly DeploymentName[];
  /** If set, it applies only to plans in which a sidecar itself fails. The others never apply to those. */
  readonly isForSidecarFaults?: boolean;
  /** The periods in which the trade-off can cause this difference for the messages that are sent. */
  periods(difference: Comparison, plan: ComparisonPlan, observed: Observations): Period[];
}

/** TCP and acknowledgements take a part of the link, so a queue drains more slowly than its bytes suggest. */
const LINK_EFFICIENCY = 0.85;
/** The time to resume a link, which includes a dial that began just before the outage ended. */
const RESUME_MILLIS = 3_000;
/** Messages that were sent this shortly before a period may still be on their way when it begins. */
const IN_FLIGHT_MILLIS = 1_000;
/** With its default settings, a nats-server gives up a silent gateway connection after 30 to 45 s. */
const PINGS_SECONDS_MIN = 30;
/** With the short ping settings of a plan, it does so after at most this time. */
const SHORT_PINGS_SECONDS = 3;

/** Sidecars wait at least this long for a nats-server whose connection is open but silent. */
const SILENT_SERVER_SECONDS = { pair: 10, single: 30 };

/** A nats-server serves open pull requests for 2 s after their gateway connection has closed, and it needs a
 *  moment to notice a reset. */
const OPEN_PULL_MILLIS = 2_500;

const WHOLE_RUN: Period = { from: Number.NEGATIVE_INFINITY, to: Number.POSITIVE_INFINITY };

export const TRADE_OFFS: readonly TradeOff[] = [
  {
    name: "Own backlog",
    deployments: DEPLOYMENTS,
    periods(difference, plan, observed) {
      if (plan.deployment === "boxes") return behindOwnSender(difference, plan, observed);
      const { application, measure } = difference;
      const flood = plan.applications[floodIndexOf(plan)];
      const isShed = measure === "lost" && plan.maxBacklog !== null && !isReader(application);
      const applies = flood?.account === application.account && (isWaiting(difference) || isShed);
      return applies ? behindFlood(difference, plan, observed) : [];
    },
  },
  {
    name: "Pausing at a small limit",
    deployments: ["tunnels"],
    periods(difference, plan, observed) {
      const index = floodIndexOf(plan);
      const deadlineBytes = plan.linkBytesPerSecond * WRITE_DEADLINE_SECONDS;
      const limitBytes = Number.parseInt(plan.maxBacklog ?? "0", 10) * 2 ** 20;
      const isSmall = plan.maxBacklog !== null && limitBytes < deadlineBytes;
      // A consumer that catches up fills the queue too, and the pause then outlasts the server's short pings.
      const isRepeated = isRedelivery(difference) || difference.measure === "reordered";
      const fillsQueue = ({ kind, seconds }: PlannedFault): boolean =>
        isNetworkFault(kind) && seconds * steadyBytesPerSecond(plan) + bulkBytesOf(plan) >= limitBytes;
      if (isSmall && plan.hasShortPings && isRepeated && difference.application.acks !== undefined)
        return duringFaults(difference, plan, observed, fillsQueue);
      if (index < 0 || !isSmall || !isWaiting(difference)) return [];
      const [control, isthmus] = [observed.control[index]!, observed.isthmus[index]!];
      const hasKeptMore = isthmus.some(({ copies }, at) => copies > 0 && control[at]!.copies === 0);
      return hasKeptMore ? behindFlood(difference, plan, observed) : [];
    },
  },
  {
    name: "Waiting out an outage",
    // The peers of the box are nats-servers, so its links are not resumable.
    deployments: ["tunnels", "sidecars", "pairs"],
    periods(difference, plan, observed) {
      const { application } = difference;
      if (plan.hasShortPings || !isWaiting(difference)) return [];
      const messages = observed.isthmus[plan.applications.indexOf(application)]!;
      return duringFaults(difference, plan, observed, ({ kind }, outage) => {
        // After a long outage Isthmus gives up its queue, and then nothing is left to wait behind.
        const hasWaited = messages.some(
          ({ sentAt, arrivedAt, copies }) => copies > 0 && sentAt < outage.to && arrivedAt >= outage.to,
        );
        if (kind === "pause host") return hasWaited && difference.measure === "recovery";
        return isNetworkFault(kind) && (hasWaited || !isOneWay(difference));
      });
    },
  },
  {
    name: "Order before failover",
    deployments: ["tunnels"],
    periods(difference, plan, observed) {
      const isLoss = difference.measure === "lost" && !isReader(difference.application);
      if (plan.hasShortPings || !(isWaiting(difference) || isLoss)) return [];
      const secondsMin = isWaiting(difference) ? WRITE_DEADLINE_SECONDS : PINGS_SECONDS_MIN;
      return duringFaults(
        difference,
        plan,
        observed,
        ({ kind, seconds }) => isPause(kind) && seconds >= secondsMin,
      );
    },
  },
  {
    name: "No late messages",
    deployments: ["tunnels"],
    periods({ measure, application }, plan, observed) {
      const { acks, to } = application;
      const attempts = acks === undefined || acks.maxDeliver < 0 ? Number.POSITIVE_INFINITY : acks.maxDeliver;
      const usesUpAttempts = (attempts - 1) * (acks?.waitSeconds ?? 1) < SHORT_PINGS_SECONDS;
      if (!plan.hasShortPings || measure !== "lost" || (isReader(application) && !usesUpAttempts)) return [];
      return observed.faults.flatMap(({ from }, at) => {
        const { kind, region, seconds } = plan.faults[at]!;
        const isStale = isPause(kind) && to.includes(region) && seconds >= SHORT_PINGS_SECONDS;
        return isStale ? { from, to: from + SHORT_PINGS_SECONDS * 1_000 } : [];
      });
    },
  },
  {
    name: "Leaving a frozen server",
    deployments: ["sidecars", "pairs"],
    periods({ measure, application }, plan, observed) {
      const retries = isReader(application) && (application.acks?.maxDeliver ?? -1) < 0;
      if (measure === "lost" ? retries : measure === "duplicated" && application.acks === undefined)
        return [];
      const waitSeconds = SILENT_SERVER_SECONDS[plan.deployment === "pairs" ? "pair" : "single"];
      return observed.faults.filter((_, at) => {
        const { kind, target, region, seconds } = plan.faults[at]!;
        const isLeft = isPause(kind) && target === "sidecar's server" && seconds >= waitSeconds;
        return isLeft && [application.from, ...application.to].includes(region);
      });
    },
  },
  {
    name: "Failing repeatedly",
    deployments: ["sidecars"],
    isForSidecarFaults: true,
    periods(difference, plan, observed) {
      const { kind } = difference.application;
      if (!isTime(difference) || (kind !== "ordered consumer" && kind !== "mirror")) return [];
      // A reader can miss a pause between two faults that is shorter than the interval of its attempts.
      const runs: (Period & { count: number })[] = [];
      for (const { from, to } of observed.faults.filter((_, at) => isOnPath(plan.faults[at]!, difference))) {
        const last = runs.at(-1);
        if (last !== undefined && from - last.to < NEW_CONSUMER_MILLIS)
          Object.assign(last, { to, count: last.count + 1 });
        else runs.push({ from, to, count: 1 });
      }
      return runs.filter(({ count }) => count > 1);
    },
  },
  {
    name: "Live traffic first",
    deployments: DEPLOYMENTS,
    periods(difference, plan, { faults }) {
      const { application, isthmus } = difference;
      const hasFallenBehind = isReader(application) && faults.length > 0 && bulkBytesOf(plan) > 0;
      if (application.backlog === undefined && !hasFallenBehind) return [];
      if (difference.measure === "lost") return ofOpenPulls(difference, plan, faults);
      const bulkMillis = (1_000 * bulkBytesOf(plan)) / spareBytesPerSecond(plan);
      const draining = faults.map((fault) => withDraining(fault, plan));
      if (isRedelivery(difference))
        return hasFallenBehind && application.backlog === undefined
          ? draining.map(({ from, to }) => ({ from, to: to + bulkMillis }))
          : [WHOLE_RUN];
      const limitMillis = sum(draining.map(({ from, to }) => to - from)) + bulkMillis;
      return isTime(difference) && isthmus <= limitMillis ? [WHOLE_RUN] : [];
    },
  },
  {
    name: "Own redeliveries",
    deployments: DEPLOYMENTS,
    periods(difference, plan, observed) {
      const { application, control, isthmus } = difference;
      if (application.acks === undefined) return [];
      // The control must have the same redeliveries, so that Isthmus cannot be their cause.
      const messages = observed.control[plan.applications.indexOf(application)]!;
      const ofControl = deliveryOf(messages);
      // The queue drops the copies once they have waited for the write deadline.
      const isBounded = isTime(difference) && isthmus <= control + WRITE_DEADLINE_SECONDS * 1_000;
      // The control's first new message can also overtake older ones, which arrive no sooner than ours.
      const hasOvertaken =
        plan.deployment === "tunnels" &&
        difference.measure === "recovery" &&
        ofControl.reordered > 0 &&
        isthmus <= (ageMillis(messages, 99) ?? 0);
      return (isBounded || hasOvertaken) && ofControl.duplicated > ofControl.sent / 2 ? [WHOLE_RUN] : [];
    },
  },
];

/** The names of the trade-offs that together explain a difference; empty if they do not. */
export function tradeOffsFor(difference: Comparison, plan: ComparisonPlan, observed: Observations): string[] {
  const applies = ({ deployments, isForSidecarFaults = false }: TradeOff): boolean =>
    deployments.includes(plan.deployment) && isForSidecarFaults === hasSidecarFaults(plan);
  const found = TRADE_OFFS.filter(applies).map(({ name, periods }) => ({
    name,
    periods: periods(difference, plan, observed),
  }));
  const causes = found.filter(({ periods }) => periods.length > 0);
  const periods = causes.flatMap(({ periods }) => periods).sort((one, other) => one.to - other.to);
  return isConfinedTo(periods, difference, plan, observed) ? causes.map(({ name }) => name) : [];
}

/** The periods in which a stream's server that has no tunnel serves pull requests into a closed connection,
 *  for a consumer that has no second attempt. With gateways, congestion may have stalled that consumer. */
function ofOpenPulls(difference: Comparison, plan: ComparisonPlan, faults: readonly Period[]): Period[] {
  const { kind, acks, from: region, backlog } = difference.application;
  const isLiveAndOnce = kind === "pull consumer" && backlog === undefined && acks?.maxDeliver === 1;
  if (!isLiveAndOnce || !plan.withoutTunnel.includes(`${region}-1`)) return [];
  return faults.flatMap(({ from }, at) => {
    const fault = plan.faults[at]!;
    return fault.kind === "reset" && isOnPath(fault, difference) ? { from, to: from + OPEN_PULL_MILLIS } : [];
  });
}

/** Whether the fault is in one of the application's regions. */
function isOnPath({ region }: PlannedFault, { application: { from, to } }: Comparison): boolean {
  return [from, ...to].includes(region);
}

/** The position of the flood among the plan's applications; -1 if it has none. */
function floodIndexOf({ applications }: ComparisonPlan): number {
  return applications.findIndex(({ flood }) => flood !== undefined);
}

/** The period in which the application's messages are queued behind the flood, if they share its link. */
function behindFlood(difference: Comparison, plan: ComparisonPlan, observed: Observations): Period[] {
  const { from, to } = difference.application;
  const index = floodIndexOf(plan);
  const flood = plan.applications[index]!;
  // Tunnels share the flooding region's uplink. Otherwise, only the flooded region's link is congested.
  const isCongested = (source: string, destination: string): boolean =>
    plan.deployment === "tunnels" ? source === flood.from : destination === flood.to[0];
  if (!to.some((region) => isCongested(from, region) || (!isOneWay(difference) && isCongested(region, from))))
    return [];
  return [periodOfFlood(index, plan, observed)];
}

/** In a cluster of boxes, a flood may delay only itself, and what its edge server sends in its account. */
function behindOwnSender(difference: Comparison, plan: ComparisonPlan, observed: Observations): Period[] {
  const { application } = difference;
  const sources = isOneWay(difference) ? [application.from] : [application.from, ...application.to];
  const isOwn = (flood: PlannedApplication): boolean =>
    flood === application ||
    (flood.account === application.account &&
      flood.from !== siteOf(flood.from) &&
      sources.includes(flood.from));
  if (!isWaiting(difference)) return [];
  return plan.applications.flatMap((each, index) =>
    each.flood !== undefined && isOwn(each) ? periodOfFlood(index, plan, observed) : [],
  );
}

function periodOfFlood(index: number, plan: ComparisonPlan, observed: Observations): Period {
  const messages = observed.isthmus[index]!;
  const lastAt = messages.findLast(({ copies }) => copies > 0)?.arrivedAt ?? 0;
  return withDraining({ from: messages[0]!.sentAt, to: lastAt }, plan);
}

/** The periods of the chosen faults in the application's regions, each until its queue has drained. */
function duringFaults(
  difference: Comparison,
  plan: ComparisonPlan,
  observed: Observations,
  isChosen: (fault: PlannedFault, period: Period) => boolean,
): Period[] {
  return observed.faults
    .filter((period, at) => isOnPath(plan.faults[at]!, difference) && isChosen(plan.faults[at]!, period))
    .map((period) => {
      const drained = withDraining({ from: period.from, to: period.to + RESUME_MILLIS }, plan);
      const floodMillis = (1_000 * floodBytesIn(period, plan, observed)) / spareBytesPerSecond(plan);
      return { from: drained.from, to: drained.to + floodMillis };
    });
}

/** The payload that a flood has sent in this period, and that only Isthmus has delivered. */
function floodBytesIn({ from, to }: Period, plan: ComparisonPlan, observed: Observations): number {
  const index = floodIndexOf(plan);
  if (index < 0) return 0;
  const kept = observed.isthmus[index]!.filter(
    ({ sentAt, copies }, at) =>
      sentAt >= from && sentAt < to && copies > 0 && observed.control[index]![at]!.copies === 0,
  );
  return kept.length * plan.applications[index]!.payloadBytes;
}

/** Whether waiting alone can cause the difference. A request that times out also counts as lost. */
function isWaiting(difference: Comparison): boolean {
  const { measure, application } = difference;
  const isTimeout = measure === "timeouts" || (measure === "lost" && application.kind === "requests");
  return isTime(difference) || isTimeout || isRedelivery(difference);
}

function isTime({ measure }: Comparison): boolean {
  return TIMES.some((time) => time === measure);
}

/** JetStream repeats a delivery that has waited for longer than `ack_wait`, or whose acknowledgement has. */
function isRedelivery({ measure, application }: Comparison): boolean {
  return measure === "duplicated" && application.acks !== undefined;
}

/** Other applications also send responses, acknowledgements or pull requests in the opposite direction. */
function isOneWay({ application }: Comparison): boolean {
  return application.kind === "publisher" || application.kind === "queue group";
}

/** Whether the difference disappears without the messages that were sent during these periods. */
function isConfinedTo(
  periods: readonly Period[],
  { application, measure }: Comparison,
  plan: ComparisonPlan,
  observed: Observations,
): boolean {
  const periodAt = (at: number) =>
    periods.findLast(({ from, to }) => at >= from - IN_FLIGHT_MILLIS && at < to);
  // Both systems lose the same messages here, because the comparison pairs them by their index.
  const outside = (messages: readonly TrackedMessage[], index: number) =>
    messages.filter((_, at) => !periodAt(observed.isthmus[index]![at]!.sentAt));
  const rest = {
    ...observed,
    control: observed.control.map(outside),
    isthmus: observed.isthmus.map(outside),
    faults: observed.faults.map(({ from, to }) => ({ from, to: periodAt(to)?.to ?? to })),
  };
  return !compareAll(plan, rest).some(
    (each) => each.application === application && each.measure === measure && each.isWorse,
  );
}

/** Extends a period in which the steady traffic was held up by the time that its queue needs to drain. */
function withDraining({ from, to }: Period, plan: ComparisonPlan): Period {
  return { from, to: to + ((to - from) * steadyBytesPerSecond(plan)) / spareBytesPerSecond(plan) };
}

function steadyBytesPerSecond({ applications }: ComparisonPlan): number {
  return offeredBy(applications.filter(({ flood }) => flood === undefined));
}

function spareBytesPerSecond(plan: ComparisonPlan): number {
  return plan.linkBytesPerSecond * LINK_EFFICIENCY - steadyBytesPerSecond(plan);
}

// The cases in which an application is deliberately worse off with tunnels. The same names and sentences are
// in docs/reference/tunnel-differences.md, and a test keeps the two lists equal.

import { sum } from "../../traffic/delivery.ts";
import { bulkBytesOf, type ComparisonPlan, isNetworkFault, isReader, offeredBy } from "./plan.ts";
import {
  type Comparison,
  compareAll,
  type Measure,
  type Observations,
  type Period,
  TIMES,
  type TrackedMessage,
} from "./verdict.ts";

interface TradeOff {
  readonly name: string;
  readonly sentence: string;
  explains(difference: Comparison, plan: ComparisonPlan, observed: Observations): boolean;
}

/** TCP and acknowledgements take a part of the link, so a queue drains more slowly than its bytes suggest. */
const LINK_EFFICIENCY = 0.85;
/** The time to resume a link, which includes a dial that began just before the outage ended. */
const RESUME_MILLIS = 3_000;
/** Messages that were sent this shortly before a period may still be on their way when it begins. */
const IN_FLIGHT_MILLIS = 1_000;

export const TRADE_OFFS: readonly TradeOff[] = [
  {
    name: "Own backlog",
    sentence:
      "An account that publishes more than the link carries waits behind its own backlog, where gateways would slow down the publisher or drop messages. Beyond `max_backlog`, it loses its newest messages.",
    explains(difference, plan, observed) {
      const { account, from, to } = difference.application;
      const index = plan.applications.findIndex((each) => each.flood && each.account === account);
      const flood = plan.applications[index];
      const isShed =
        difference.measure === "lost" && plan.maxBacklog !== null && !isReader(difference.application);
      if (flood === undefined || !(isWaiting(difference) || isShed)) return false;
      if (from !== flood.from && (isOneWay(difference) || !to.includes(flood.from))) return false;
      const messages = observed.tunnels[index]!;
      const lastAt = messages.findLast(({ copies }) => copies > 0)?.arrivedAt ?? 0;
      // What the account has sent in the meantime is queued behind the flood.
      const backlog = withDraining({ from: messages[0]!.sentAt, to: lastAt }, plan);
      return isConfinedTo([backlog], difference, plan, observed);
    },
  },
  {
    name: "Waiting out an outage",
    sentence:
      "During a network outage, with the default ping settings, core messages and requests wait for the link instead of being lost or answered with *no responders*. In a silent outage, so do a consumer's redeliveries, which then arrive as duplicates.",
    explains(difference, plan, observed) {
      const isRedelivery = difference.measure === "duplicated" && difference.application.acks !== undefined;
      const isCore = !isReader(difference.application) && isWaiting(difference);
      if (plan.hasShortPings || !(isCore || isRedelivery)) return false;
      const { from, to } = difference.application;
      const messages = observed.tunnels[plan.applications.indexOf(difference.application)]!;
      const outages = observed.faults.filter((outage, index) => {
        const { kind, region } = plan.faults[index]!;
        // After a long outage the tunnels give up their queue, and then nothing is left to wait behind.
        const hasWaited = messages.some(
          ({ sentAt, arrivedAt, copies }) => copies > 0 && sentAt < outage.to && arrivedAt >= outage.to,
        );
        return (
          (isCore ? isNetworkFault(kind) : kind === "silence") &&
          [from, ...to].includes(region) &&
          (hasWaited || !isOneWay(difference))
        );
      });
      const periods = outages.map(({ from, to }) => withDraining({ from, to: to + RESUME_MILLIS }, plan));
      return isConfinedTo(periods, difference, plan, observed);
    },
  },
  {
    name: "Live traffic first",
    sentence:
      "Consumers and mirrors that catch up, also after a fault, yield to live traffic and share the rest of the link.",
    explains({ application, measure, tunnels }, plan, { faults }) {
      const hasFallenBehind = isReader(application) && faults.length > 0 && bulkBytesOf(plan) > 0;
      const isCatchingUp = application.backlog !== undefined || hasFallenBehind;
      if (!isCatchingUp || !TIMES.some((time) => time === measure)) return false;
      const faultMillis = sum(faults.map(({ from, to }) => withDraining({ from, to }, plan).to - from));
      return tunnels <= faultMillis + (1_000 * bulkBytesOf(plan)) / spareBytesPerSecond(plan);
    },
  },
];

/** The name of the trade-off that explains a difference, if there is one. */
export function tradeOffFor(difference: Comparison, plan: ComparisonPlan, observed: Observations) {
  return TRADE_OFFS.find((tradeOff) => tradeOff.explains(difference, plan, observed))?.name;
}

/** Whether waiting alone can cause the difference. A request that times out also counts as lost. */
function isWaiting({ measure, application }: Comparison): boolean {
  const measures: Measure[] = [...TIMES, "timeouts"];
  return measures.includes(measure) || (measure === "lost" && application.kind === "requests");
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
  const outside = (messages: readonly TrackedMessage[]) => messages.filter(({ sentAt }) => !periodAt(sentAt));
  const rest = {
    ...observed,
    gateways: observed.gateways.map(outside),
    tunnels: observed.tunnels.map(outside),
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

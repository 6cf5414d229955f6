// Merges what the generator's processes measured in one step, and decides whether it held, and if not, why.

import { type Measurement, TICK_MILLIS } from "./load-test.ts";
import type { Gap, LoadStep, Workload } from "./report.ts";
import { countsOf, percentilesOf } from "./tally.ts";

const RATE_SHARE_MIN = 0.97;
/** The last messages are always late by the path's latency. */
const GRACE_MILLIS = 1000;
const SATURATED_SHARE = 0.85;
/** Just above the budget, any pause tips the scale. The machine is blamed only for this share or more. */
const PAUSED_SHARE_MIN = 0.2;
/** A shorter queue does not fail a step, however short the step is. */
const QUEUE_MILLIS_ALLOWED = 100;

export const FAULTS = ["lost", "duplicated", "reordered"] as const;

/** `parts` has one measurement for each process. */
export function stepOf(load: Workload, parts: readonly Measurement[]): Omit<LoadStep, "servers"> {
  const { rate, budgetMillis } = load;
  const highest = (figure: (part: Measurement) => number): number => Math.max(...parts.map(figure));
  const messages = countsOf(parts.map((part) => part.messages));
  const responses = countsOf(parts.map((part) => part.responses));
  const seconds = highest((part) => part.seconds);
  const interrupted = parts.some((part) => part.interrupted);

  const queueMillis = highest((part) => Math.max(0, part.queueMillis - ownQueueMillis(part)));
  const fellBehind = queueMillis > Math.max(QUEUE_MILLIS_ALLOWED, shortfallMillis(load) / 2);
  const hadBacklog = fellBehind || 1000 * (seconds - load.seconds) > GRACE_MILLIS + shortfallMillis(load);
  const isShort = rate !== null && messages.sent + parts.length < RATE_SHARE_MIN * rate * load.seconds;
  const missedRate = !interrupted && rate !== null && (isShort || hadBacklog);
  const p99 = messages.delayMillis?.p99 ?? 0;
  const missedBudget = budgetMillis !== null && p99 > budgetMillis;
  const hasFault = FAULTS.some((fault) => messages[fault] + responses[fault] > 0);
  const failure = hasFault ? "loss" : missedBudget ? "latency" : missedRate ? "rate" : null;
  const isExplained = fellBehind || isSlowInTransit(load, parts, p99);

  return {
    rate,
    seconds,
    messagesPerSecond: messages.received / seconds,
    megabytesPerSecond: (messages.received * load.sizeBytes) / seconds / 1e6,
    messages,
    responses,
    queueMillis,
    held: failure === null && !interrupted,
    failure,
    interrupted,
    limitedBy: missedBudget || missedRate || rate === null ? ownLimitOf(parts, isExplained) : null,
    processCount: parts.length,
    generatorCpu: highest((part) => part.cpu),
    generatorPauseMillis: highest((part) => part.pauseMillis),
    messageGap: longestOf(parts.map((part) => part.messageGap)),
    responseGap: longestOf(parts.map((part) => part.responseGap)),
    reconnects: parts.flatMap((part) => part.reconnects),
    timeline: parts[0]!.timeline.map((_, at) => ({
      received: parts.reduce((sum, { timeline }) => sum + timeline[at]!.received, 0),
      delayMillis: highest(({ timeline }) => timeline[at]!.delayMillis),
    })),
  };
}

/**
 * The part of a queue that the generator may have caused. The burst after a pause can queue for as long as
 * the pause lasted. And messages that are sent late wait in the generator, unless a full window held them up.
 */
function ownQueueMillis({ pauseMillis, lagMillis, blockedMillis }: Measurement): number {
  return Math.max(pauseMillis, lagMillis - blockedMillis);
}

function longestOf(gaps: readonly Gap[]): Gap {
  return gaps.reduce((longest, gap) => (gap.millis > longest.millis ? gap : longest));
}

/** `isExplained` says whether the step would also have failed with a generator that is always on time. */
function ownLimitOf(parts: readonly Measurement[], isExplained: boolean): LoadStep["limitedBy"] {
  if (parts.some(({ windowShare }) => windowShare >= SATURATED_SHARE)) return "window";
  // A process that is never idle also reads late, which cannot be told from a slow deployment.
  if (parts.some(({ cpu }) => cpu >= SATURATED_SHARE)) return "generator";
  const isStarved = parts.some(({ cpu, pausedShare }) => cpu + pausedShare >= SATURATED_SHARE);
  return isExplained && !isStarved ? null : "machine";
}

function isSlowInTransit(load: Workload, parts: readonly Measurement[], p99: number): boolean {
  // The burst after a pause shows in the 99th percentile only if it has more than 1% of the messages.
  const pauseMillis = Math.max(...parts.map((part) => part.pauseMillis));
  const burstMillis = pauseMillis > 0.01 * 1000 * load.seconds ? pauseMillis : 0;
  const blockedMillis = Math.max(...parts.map((part) => part.blockedMillis));
  const transitMillis = percentilesOf(parts.map((part) => part.transitDelays))?.p99 ?? 0;
  return load.budgetMillis !== null && p99 > load.budgetMillis
    ? transitMillis + blockedMillis - burstMillis + TICK_MILLIS >
        Math.min(load.budgetMillis, (1 - PAUSED_SHARE_MIN) * p99)
    : Math.max(blockedMillis, transitMillis - GRACE_MILLIS) - burstMillis > shortfallMillis(load);
}

/** How far a step may have fallen behind its rate at its end. */
function shortfallMillis({ seconds }: Workload): number {
  return (1 - RATE_SHARE_MIN) * 1000 * seconds;
}

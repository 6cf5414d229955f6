// Merges what the generator's processes measured in one step, and decides whether it held, and if not, why.

import { type Measurement, TICK_MILLIS } from "./load-test.ts";
import type { Gap, LoadStep, Workload } from "./report.ts";
import { countsOf, percentilesOf } from "./tally.ts";

const RATE_SHARE_MIN = 0.97;
const SATURATED_CPU_SHARE = 0.85;

export const FAULTS = ["lost", "duplicated", "reordered"] as const;

/** `parts` has one measurement for each process. */
export function stepOf(load: Workload, parts: readonly Measurement[]): Omit<LoadStep, "servers"> {
  const { rate, budgetMillis } = load;
  const highest = (figure: (part: Measurement) => number): number => Math.max(...parts.map(figure));
  const messages = countsOf(parts.map((part) => part.messages));
  const responses = countsOf(parts.map((part) => part.responses));
  const seconds = highest((part) => part.seconds);
  const interrupted = parts.some((part) => part.interrupted);

  const hadBacklog = 1000 * (seconds - load.seconds) > backlogMillis(load);
  const isShort = rate !== null && messages.sent + parts.length < RATE_SHARE_MIN * rate * load.seconds;
  const missedRate = !interrupted && rate !== null && (isShort || hadBacklog);
  const missedBudget = budgetMillis !== null && (messages.delayMillis?.p99 ?? 0) > budgetMillis;
  const hasFault = FAULTS.some((fault) => messages[fault] + responses[fault] > 0);
  const failure = hasFault ? "loss" : missedBudget ? "latency" : missedRate ? "rate" : null;

  return {
    rate,
    seconds,
    messagesPerSecond: messages.received / seconds,
    megabytesPerSecond: (messages.received * load.sizeBytes) / seconds / 1e6,
    messages,
    responses,
    held: failure === null && !interrupted,
    failure,
    interrupted,
    limitedBy: missedBudget || missedRate || rate === null ? bottleneckOf(load, parts, missedBudget) : null,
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

function longestOf(gaps: readonly Gap[]): Gap {
  return gaps.reduce((longest, gap) => (gap.millis > longest.millis ? gap : longest));
}

/** The deployment is to blame only if it would also have failed with a generator that is always on time. */
function bottleneckOf(
  load: Workload,
  parts: readonly Measurement[],
  missedBudget: boolean,
): LoadStep["limitedBy"] {
  // A process that is never idle also reads late, which cannot be told from a slow deployment.
  if (parts.some(({ cpu }) => cpu >= SATURATED_CPU_SHARE)) return "generator";
  if (parts.some(({ cpu, pausedShare }) => cpu + pausedShare >= SATURATED_CPU_SHARE)) return "machine";

  // After a pause, the generator catches up in a burst, which can queue for as long as the pause lasted. That
  // shows in the 99th percentile only if the burst has more than 1% of the messages.
  const pauseMillis = Math.max(...parts.map((part) => part.pauseMillis));
  const burstMillis = pauseMillis > 0.01 * 1000 * load.seconds ? pauseMillis : 0;
  const blockedMillis = Math.max(...parts.map((part) => part.blockedMillis));
  const transitMillis = percentilesOf(parts.map((part) => part.transitDelays))?.p99 ?? 0;
  const isSlow = missedBudget
    ? transitMillis + blockedMillis - burstMillis + TICK_MILLIS > load.budgetMillis!
    : blockedMillis - burstMillis > (1 - RATE_SHARE_MIN) * 1000 * load.seconds ||
      transitMillis - burstMillis > backlogMillis(load);
  return isSlow ? "deployment" : "machine";
}

/** The last messages are always late by the path's latency. A longer delay than this indicates a backlog. */
function backlogMillis({ seconds }: Workload): number {
  return 1000 + (1 - RATE_SHARE_MIN) * 1000 * seconds;
}

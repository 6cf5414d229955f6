// Finds queued messages that have waited so long that their senders have probably timed out, for monitoring.

import { latin1TextOf } from "../../lib/bytes.ts";
import { type Millis, NEVER } from "../../lib/clock.ts";
import { printableName } from "../../lib/printable.ts";
import type { Flow } from "./backlog.ts";
import type { FlowQueue } from "./flow-queue.ts";
import { FlowKind, Publisher } from "./publisher.ts";
import { WrittenLine } from "./written-line.ts";

/** Many clients time out a request after this long. Even a satellite round trip takes only a third of it. */
export const LATE_MILLIS: Millis = 2_000;

/** The threshold for deliveries is higher, because a consumer that works through a stream requests several
 *  seconds' worth of messages at once. */
const CONSUMER_MILLIS: Millis = 10_000;

export interface Overdue {
  readonly account: string;
  /** A description such as "its clients' messages". */
  readonly flow: string;
  readonly waitedMillis: Millis;
}

/** Returns the overdue flow that has waited longest in a gateway's queue, or null if none is overdue. Time
 *  before `since` does not count. */
export function overdueIn(queue: FlowQueue, since: Millis, now: Millis): Overdue | null {
  const waitOf = ({ nextSince }: Flow): Millis => now - Math.max(nextSince, since);
  const flows = queue.trafficClasses.flatMap(({ backlogs }) =>
    [...backlogs].flatMap((backlog) => backlog.flows),
  );
  const late = flows.filter((flow) => waitOf(flow) >= LATE_MILLIS).sort((a, b) => waitOf(b) - waitOf(a));
  if (late.length === 0) return null;
  const [line, publisher] = [new WrittenLine(), new Publisher(queue.core)];
  for (const flow of late) {
    const buf = publisher.readOldest(flow, line, 0, true);
    if (waitOf(flow) < allowedMillis(publisher, buf)) continue;
    const words = printableName(publisher.describe(buf, line));
    return { account: flow.backlog.account.name, flow: words, waitedMillis: waitOf(flow) };
  }
  return null;
}

/** Returns how long a message may wait. Mirrors, sources and replicas that catch up are never overdue,
 *  because nobody waits for them and each limits its own backlog. */
function allowedMillis(publisher: Publisher, buf: Uint8Array): Millis {
  const { kind, subjectFrom, subjectTo } = publisher;
  if (kind === FlowKind.CatchUp) return NEVER;
  if (kind !== FlowKind.Consumer && kind !== FlowKind.Status && kind !== FlowKind.OtherStatus)
    return LATE_MILLIS;
  return /^\$JS\.[MS]\./.test(latin1TextOf(buf, subjectFrom, subjectTo)) ? NEVER : CONSUMER_MILLIS;
}

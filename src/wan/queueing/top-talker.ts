// Finds the account and the flow that use most of a congested link, for monitoring.

import { textOf } from "../../lib/bytes.ts";
import type { Millis } from "../../lib/clock.ts";
import { printableName } from "../../lib/printable.ts";
import { afterPrefixes } from "../../protocol/subject/reserved.ts";
import type { Flow } from "./backlog.ts";
import { largestOf } from "./backlog-bound.ts";
import type { FlowQueue } from "./flow-queue.ts";
import { UNKNOWN_ACCOUNT } from "./publisher.ts";
import { WrittenLine } from "./written-line.ts";

/** The busiest subject is estimated from this many places in a flow, with this many messages at each. */
const SAMPLE_PLACES = 16;
const SAMPLE_MESSAGES = 16;
/** If a subject is longer than this, only the tokens within this many bytes are shown. */
const SUBJECT_BYTES_MAX = 64;

export interface TopTalker {
  readonly account: string;
  /** The account's largest flow, in words, such as "a mirror of stream ORDERS". */
  readonly flow: string;
  /** Estimates the subject or pattern with the most bytes in that flow, on a gateway's queue. It returns null
   *  unless the flow holds what a tenant's clients publish, because a traffic class cannot usefully divide
   *  any other flow. */
  busiestSubject(): string | null;
  /** The account's queued bytes, and the total for all accounts. */
  readonly bytes: number;
  readonly linkBytes: number;
  /** How long the account's oldest message has waited while the link was sending. */
  readonly waitedMillis: Millis;
}

/** Returns the account with the largest backlog across a link's queues, or null if no fair queue holds a
 *  message. */
export function topTalkerOf(queues: readonly FlowQueue[]): TopTalker | null {
  const backlogs = queues
    .filter(({ isFair }) => isFair)
    .flatMap((queue) =>
      queue.trafficClasses.flatMap(({ backlogs }) => Array.from(backlogs, (backlog) => ({ queue, backlog }))),
    );
  if (backlogs.length === 0) return null;
  const bytesOf = (some: typeof backlogs): number =>
    some.reduce((sum, { backlog }) => sum + backlog.bytes, 0);
  const byAccount = Map.groupBy(backlogs, ({ backlog }) => backlog.account.name);
  const [[account, own]] = largestOf(byAccount, ([, some]) => bytesOf(some));
  const flows = own.flatMap(({ queue, backlog }) => backlog.flows.map((flow) => ({ queue, flow })));
  const [largest] = largestOf(flows, ({ flow }) => flow.bytes);
  return {
    account,
    flow: printableName(largest.queue.describe(largest.flow)),
    busiestSubject: () => busiestSubjectOf(largest.flow),
    bytes: bytesOf(own),
    linkBytes: bytesOf(backlogs),
    waitedMillis: flows.reduce(
      (most, { queue, flow }) => Math.max(most, queue.waitedMillis(flow.nextSince)),
      0,
    ),
  };
}

function busiestSubjectOf(flow: Flow): string | null {
  const { clients, account } = flow.backlog;
  if (flow !== clients || account.isSystem || account.name === UNKNOWN_ACCOUNT) return null;
  const line = new WrittenLine();
  const bytesByPattern = new Map<string, number>();
  let sampledBytes = 0;
  for (const { buf, from, to } of flow.sampleRanges(SAMPLE_PLACES)) {
    for (let [at, count] = [from, 0]; at < to && count < SAMPLE_MESSAGES; at = line.end, count++) {
      line.read(buf, at, true);
      sampledBytes += line.end - at;
      for (const pattern of patternsOf(buf, line))
        bytesByPattern.set(pattern, (bytesByPattern.get(pattern) ?? 0) + line.end - at);
    }
  }
  // Prefer the narrowest pattern that has most of the bytes.
  const majority = [...bytesByPattern.keys()].filter((each) => bytesByPattern.get(each)! > sampledBytes / 2);
  if (majority.length > 0) return largestOf(majority, (each) => each.replace(/>$/, "").length)[0];
  return bytesByPattern.size === 0 ? null : largestOf(bytesByPattern, ([, bytes]) => bytes)[0][0];
}

/** For the subject `a.b.c`, returns `a.b.c`, `a.b.>` and `a.>`. */
function patternsOf(buf: Uint8Array, { subjectFrom, subjectTo }: WrittenLine): string[] {
  const from = afterPrefixes(buf, subjectFrom, subjectTo);
  const start = textOf(buf, from, Math.min(subjectTo, from + SUBJECT_BYTES_MAX));
  const patterns = Array.from(start.matchAll(/\./g), ({ index }) => `${start.slice(0, index)}.>`).reverse();
  return subjectTo - from <= SUBJECT_BYTES_MAX ? [start, ...patterns] : patterns;
}

/** Returns a clause that names the top talker, for appending to a reason. It is "" if nothing is queued. */
export function topTalkerText(queues: readonly FlowQueue[]): string {
  const topTalker = topTalkerOf(queues);
  if (topTalker === null) return "";
  const { account, flow, bytes, linkBytes } = topTalker;
  const share = `${Math.round((100 * bytes) / linkBytes)} % of the ${(linkBytes / 1e6).toFixed(1)} MB`;
  return `; account ${account} has ${share} queued, mostly ${flow}`;
}

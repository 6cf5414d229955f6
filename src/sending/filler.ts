// Finds the account and the flow that fill a link, for an operator.

import type { Millis } from "../lib/clock.ts";
import { printableName } from "../lib/printable.ts";
import type { FlowQueue } from "./flow-queue.ts";
import { largestOf } from "./lane.ts";

export interface Filler {
  readonly account: string;
  /** The account's largest flow, in words, such as "a mirror of stream ORDERS". */
  readonly flow: string;
  /** The waiting bytes of the account, and of all accounts. */
  readonly bytes: number;
  readonly linkBytes: number;
  /** How long the account's oldest message has waited while the link was sending. */
  readonly waitedMillis: Millis;
}

/** Returns the account with the largest backlog in the queues of one link; null if no message waits. */
export function fillerOf(queues: readonly FlowQueue[]): Filler | null {
  const backlogs = queues.flatMap((queue) =>
    queue.lanes.flatMap(({ backlogs }) => Array.from(backlogs, (backlog) => ({ queue, backlog }))),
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
    bytes: bytesOf(own),
    linkBytes: bytesOf(backlogs),
    waitedMillis: flows.reduce(
      (most, { queue, flow }) => Math.max(most, queue.waitedMillis(flow.nextSince)),
      0,
    ),
  };
}

/** The end of a reason that names the filler; "" if no message waits. */
export function fillerText(queues: readonly FlowQueue[]): string {
  const filler = fillerOf(queues);
  if (filler === null) return "";
  const { account, flow, bytes, linkBytes } = filler;
  const share = `${Math.round((100 * bytes) / linkBytes)} % of the ${(linkBytes / 1e6).toFixed(1)} MB`;
  return `; account ${account} has ${share} that wait, mostly ${flow}`;
}

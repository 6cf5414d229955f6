// Collects the monitoring data that only a tunnel has: the names of its nats-servers, and the messages that
// its rules have denied.

import { printable, printableName } from "../../lib/printable.ts";
import { partsOfAccountKey } from "../../server/statistics/totals.ts";
import type { TunnelCore } from "../../server/tunnel-core.ts";
import type { TunnelSession } from "../../tunnel/sockets/session.ts";
import type { DeniedMessages } from "../api/shapes/statusz.ts";

/** The maximum number of accounts listed in one entry of denied messages. */
const ACCOUNTS_MAX = 5;

/** The name of the nats-server that a socket leads to. It is peer input, so it is truncated and escaped. */
export function serverNameOf({ serverName, serverId }: TunnelSession): string {
  return printableName(serverName || serverId);
}

/** Returns the messages denied since the start, with one entry for each region and direction. */
export function deniedMessagesOf({ past, accounts, regions }: TunnelCore): DeniedMessages[] {
  const counts: DeniedMessages[] = [];
  for (const [key, { refused, refusedQueueMessages }] of past.accounts) {
    const entry = entryOf(partsOfAccountKey(key), refused, refusedQueueMessages);
    if (entry.messages > 0) counts.push(entry);
  }
  for (const { gateway, direction, tunneled } of regions.connections) {
    for (const { account, denied, deniedQueueMessages } of tunneled!.relay.accounts.all.values()) {
      if (denied === null) continue;
      const link = { gateway, direction, account: accounts.text(account) };
      counts.push(entryOf(link, denied, deniedQueueMessages));
    }
  }
  counts.sort((one, other) => other.messages - one.messages);
  return sumOfDenied(counts).map((sum) => ({ ...sum, accounts: sum.accounts.slice(0, ACCOUNTS_MAX) }));
}

function entryOf(
  { gateway: about, direction, account }: ReturnType<typeof partsOfAccountKey>,
  byRule: ReadonlyMap<string, number>,
  queue_messages: number,
): DeniedMessages {
  const accounts = account === "" ? [] : [printable(account)];
  return { about, direction, messages: sumOf(byRule.values()), queue_messages, accounts };
}

/** Adds up the entries of each region and direction. */
export function sumOfDenied(entries: readonly DeniedMessages[]): DeniedMessages[] {
  const groups = Map.groupBy(entries, ({ about, direction }) => `${direction} ${about}`);
  return Array.from(groups.values(), (all) => ({
    ...all[0]!,
    messages: sumOf(all.map(({ messages }) => messages)),
    queue_messages: sumOf(all.map(({ queue_messages: queueMessages }) => queueMessages)),
    accounts: [...new Set(all.flatMap(({ accounts }) => accounts))],
  }));
}

export function sumOf(numbers: Iterable<number>): number {
  return Iterator.from(numbers).reduce((sum, each) => sum + each, 0);
}

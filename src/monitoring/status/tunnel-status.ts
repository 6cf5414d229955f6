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
  const counts: Denied[] = [];
  for (const [key, { refused, refusedQueueMessages: queueMessages }] of past.accounts) {
    const messages = sumOf(refused.values());
    if (messages > 0) counts.push({ ...partsOfAccountKey(key), messages, queueMessages });
  }
  for (const { gateway, direction, tunneled } of regions.connections) {
    for (const {
      account,
      denied,
      deniedQueueMessages: queueMessages,
    } of tunneled!.relay.accounts.all.values()) {
      if (denied === null) continue;
      counts.push({
        gateway,
        direction,
        account: accounts.text(account),
        messages: sumOf(denied.values()),
        queueMessages,
      });
    }
  }
  counts.sort((one, other) => other.messages - one.messages);
  return [...Map.groupBy(counts, ({ gateway, direction }) => `${direction} ${gateway}`).values()].map(
    (all) => ({
      about: all[0]!.gateway,
      direction: all[0]!.direction,
      messages: sumOf(all.map(({ messages }) => messages)),
      queue_messages: sumOf(all.map(({ queueMessages }) => queueMessages)),
      accounts: [...new Set(all.map(({ account }) => printable(account)))]
        .filter(Boolean)
        .slice(0, ACCOUNTS_MAX),
    }),
  );
}

type Denied = ReturnType<typeof partsOfAccountKey> & {
  readonly messages: number;
  readonly queueMessages: number;
};

export function sumOf(numbers: Iterable<number>): number {
  return Iterator.from(numbers).reduce((sum, each) => sum + each, 0);
}

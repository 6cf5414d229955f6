// What /statusz shows only of a tunnel: the tunnels of its region, the nats-servers that use each, and the
// messages that its rules have denied.

import { printable, printableName } from "../lib/printable.ts";
import type { DeniedMessages, RegionTunnel } from "../monitoring-api/shapes/statusz.ts";
import type { Core } from "../server/core.ts";
import { partsOfAccountKey } from "../server/statistics/totals.ts";
import type { DialedSession } from "../tunnel/dialed-session.ts";
import type { TunnelSession } from "../tunnel/session.ts";
import type { Tunnel } from "../tunnel/tunnel.ts";

/** Maximum number of accounts that an entry of denied messages names. */
const ACCOUNTS_MAX = 5;

/** The name of the nats-server that a socket leads to. It is peer input, so it is truncated and escaped. */
export function serverNameOf({ serverName, serverId }: TunnelSession): string {
  return printableName(serverName || serverId);
}

/** Returns the region's other tunnels by name, each with its reply to the last census. The census is the
 *  periodic poll in which a tunnel asks the others which nats-servers use them (tunnel/census.ts). */
export function otherTunnels({ census, options }: Tunnel): [name: string, answer: DialedSession][] {
  const others = census.tunnels.answers.filter(
    ({ peerTunnel }) => peerTunnel?.dialers != null && peerTunnel.id !== options.identity.serverId,
  );
  const byName = new Map(others.map((answer) => [answer.peerTunnel!.name, answer]));
  return [...byName].sort(([a], [b]) => (a < b ? -1 : 1));
}

/** Lists the tunnels of our region: this one first, then those that replied to the last census. */
export function tunnelsOfRegion(tunnel: Tunnel): RegionTunnel[] {
  const { census, options } = tunnel;
  const entry = (name: string, dialers: ReadonlyMap<string, readonly string[]> | null): RegionTunnel => {
    const used = [...tunnel.regions.keys()].sort().filter((region) => dialers?.get(region)?.length);
    const namesIn = (region: string) => dialers!.get(region)!.map((id) => census.nameOf(id));
    return { name, servers: Object.fromEntries(used.map((region) => [region, namesIn(region).sort()])) };
  };
  return [
    entry(options.identity.serverName, census.ownDialers()),
    ...otherTunnels(tunnel).map(([name, { peerTunnel }]) => entry(name, peerTunnel!.dialers)),
  ];
}

/** Returns the messages denied since the start, with one entry for each region and direction. */
export function deniedMessagesOf({ past, accounts, tunnelStatistics }: Core): DeniedMessages[] {
  const counts: Denied[] = [];
  for (const [key, { refused, refusedJobs: jobs }] of past.accounts) {
    const messages = sumOf(refused.values());
    if (messages > 0) counts.push({ ...partsOfAccountKey(key), messages, jobs });
  }
  for (const { gateway, direction, tunneled } of tunnelStatistics!.connections) {
    for (const { account, denied, deniedJobs: jobs } of tunneled!.relay!.accounts.all.values()) {
      if (denied === null) continue;
      counts.push({
        gateway,
        direction,
        account: accounts.text(account),
        messages: sumOf(denied.values()),
        jobs,
      });
    }
  }
  counts.sort((one, other) => other.messages - one.messages);
  return [...Map.groupBy(counts, ({ gateway, direction }) => `${direction} ${gateway}`).values()].map(
    (all) => ({
      about: all[0]!.gateway,
      direction: all[0]!.direction,
      messages: sumOf(all.map(({ messages }) => messages)),
      jobs: sumOf(all.map(({ jobs }) => jobs)),
      accounts: [...new Set(all.map(({ account }) => printable(account)))]
        .filter(Boolean)
        .slice(0, ACCOUNTS_MAX),
    }),
  );
}

type Denied = ReturnType<typeof partsOfAccountKey> & { readonly messages: number; readonly jobs: number };

export function sumOf(numbers: Iterable<number>): number {
  return Iterator.from(numbers).reduce((sum, each) => sum + each, 0);
}

// The messages that the links of this server have dropped since its start, for /statusz. A problem ends with
// its cause; a loss stays.

import type { Millis } from "../lib/clock.ts";
import { printable } from "../lib/printable.ts";
import { regionOf } from "../lib/region-name.ts";
import type { LinkLosses } from "../monitoring-api/shapes/statusz.ts";
import type { Core } from "../server/core.ts";
import { leafKey } from "../server/statistics/totals.ts";
import { Losses } from "../wan/lanes/losses.ts";
import { connectionsOf } from "./region-links.ts";

/** Maximum number of accounts that an entry of dropped or denied messages names. */
export const ACCOUNTS_MAX = 5;

/** Returns one entry for each region, leaf node, hub or route, the latest loss first. `timeText` formats a
 *  time of the server's clock. */
export function lossesOf(core: Core, timeText: (at: Millis) => string): LinkLosses[] {
  const { past, leafs, routes } = core;
  const byPeer = new Map<string, Losses>();
  // A key is the name of the peer, or ends with it.
  const add = (key: string, losses: Losses | undefined): void => {
    if (losses === undefined || losses.messages === 0) return;
    const peer = regionOf(key.split("\n").at(-1)!);
    byPeer.set(peer, byPeer.get(peer) ?? new Losses());
    byPeer.get(peer)!.addAll(losses);
  };
  for (const closed of [past.gateways, past.leafs, past.routes])
    for (const [key, { losses }] of closed) add(key, losses);
  for (const { gateway, session } of connectionsOf(core)) add(gateway, session.egress.lanes?.losses);
  if (core.tunnel !== null) add(core.tunnel.cluster.name, core.tunnelStatistics!.clusterLosses);
  for (const leaf of leafs?.all ?? []) add(leafKey(leaf), leaf.egress.lanes?.losses);
  for (const { serverName, egress } of routes.ready) add(serverName, egress.lanes?.losses);
  const latestFirst = [...byPeer].sort(([, one], [, other]) => other.lastAt - one.lastAt);
  return latestFirst.map(([peer, losses]) => ({
    about: printable(peer),
    messages: losses.messages,
    causes: Object.fromEntries(Object.entries(losses.byCause()).filter(([, count]) => count > 0)),
    accounts: accountsOf(losses),
    last: timeText(losses.lastAt),
  }));
}

function accountsOf(losses: Losses): string[] {
  const mostFirst = [...losses.counts()].sort((one, other) => other.messages - one.messages);
  const names = new Set(mostFirst.map(({ account }) => account).filter((account) => account !== ""));
  return [...names].slice(0, ACCOUNTS_MAX);
}

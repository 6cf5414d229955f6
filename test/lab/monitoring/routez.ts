// Waits for the routes of a cluster, as its servers report them in /routez.

import type { Member } from "../member.ts";
import { until } from "../wait.ts";
import { monitor } from "./endpoints.ts";

/** The default `pool_size`. Before nats-server 2.10, two servers had only one route between them. */
const POOL_SIZE = 3;

/**
 * Waits until each of a cluster's `servers` has its whole pool of routes to each of the others.
 *
 * The system account has a route of its own, which can connect before the pool. JetStream then elects its
 * leader and creates streams, while a publisher on another server still gets "no responders".
 */
export async function routesLinked(servers: readonly Member[], millis?: number): Promise<void> {
  if (servers.length === 1) return;
  const perPeer = servers.some(({ kind }) => kind === "2.8" || kind === "2.9") ? 1 : POOL_SIZE;
  for (const server of servers)
    await until(
      `${server.name} has all its routes`,
      async () => {
        const { routes } = await monitor<{ routes: { account?: string }[] }>(server, "routez");
        return routes.filter(({ account }) => account === undefined).length >= perPeer * (servers.length - 1);
      },
      millis,
    );
}

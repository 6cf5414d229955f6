// Starts a super-cluster of about 90 nats-servers on two cores.

import type { JsonObject } from "../member.ts";
import type { SuperCluster } from "./super-cluster.ts";

/** Only the named servers get their tunnel and a system account. With pools of routes, statistics from each
 *  server to each other, and a tunnel beside each, they would overload the machine. */
export async function startLargeSuperCluster(
  cluster: SuperCluster,
  withTunnel: readonly string[],
): Promise<void> {
  const hosts = cluster.hosts();
  const tunneled = hosts.filter(({ server }) => withTunnel.includes(server.name));
  for (const host of hosts) {
    await host.server.edit(({ system_account, ...config }) => ({
      ...config,
      ...(tunneled.includes(host) ? { system_account: system_account! } : { no_system_account: true }),
      cluster: { ...(config["cluster"] as JsonObject), pool_size: -1 },
    }));
  }
  await Promise.all(tunneled.map((host) => host.enable()));
  await cluster.world.startAll(cluster.servers().filter(({ running }) => !running));
  await cluster.linked(120_000);
}

// Where the gateway connections of the nats-servers lead, by their own monitoring and the system's sockets.
// The tunnels are not asked.

import { expect } from "bun:test";
import type { Member } from "../../../lab/member.ts";
import { monitor } from "../../../lab/monitoring/endpoints.ts";
import { type GatewayConnection, inbound, outbound } from "../../../lab/monitoring/gatewayz.ts";
import { ownerOfPort } from "../../../lab/sockets.ts";
import type { SuperCluster } from "../../../lab/topology/super-cluster.ts";

/** Expects that each nats-server dials every other region at a tunnel of its own region, and accepts gateway
 *  connections only from such tunnels. Returns the ids of all these connections: while they stay the same,
 *  there has been no other one. */
export async function expectTunneled(cluster: SuperCluster): Promise<string[]> {
  const ids: string[] = [];
  for (const region of cluster.regions)
    for (const other of cluster.regions.filter((each) => each !== region)) {
      const acceptedFrom: (Member | undefined)[] = [];
      for (const server of cluster.servers(region)) {
        const [dialed, accepted] = [await outbound(server, other), await inbound(server, other)];
        const listener = (await monitor<{ gateway: { host: string; port: number } }>(server, "varz")).gateway;
        const path = `${server.name} to ${other}`;
        expect(dialed?.port, path).toBe(cluster.tunnelPort(region, other));
        const ownerOf = ({ port }: GatewayConnection) =>
          ownerOfPort(cluster.tunnels(region), port, listener.port, listener.host);
        acceptedFrom.push(...accepted.map(ownerOf));
        ids.push(`${path}: ${[dialed!, ...accepted].map(({ cid }) => cid).sort()}`);
      }
      expect(acceptedFrom.length, `${other} to ${region}`).toBe(cluster.servers(other).length);
      expect(acceptedFrom.includes(undefined), `${other} reaches ${region} around its tunnels`).toBe(false);
    }
  return ids;
}

/** What all servers have logged about closed gateway connections, to explain a failure. */
export function closesIn({ world }: SuperCluster): string {
  const linesOf = ({ name, log }: Member) =>
    (log.match(/^.*(?:Gateway connection closed|Gateway Error).*$/gm) ?? []).map(
      (line) => `${name}: ${line}`,
    );
  return world.members().flatMap(linesOf).join("\n");
}

// What a tunnel keeps about its nats-server for the time after its own exit.

import { expect, setDefaultTimeout, test } from "bun:test";
import { expectProblem } from "../../lab/monitoring/commands.ts";
import { guardProcesses } from "../../lab/process.ts";
import { describeUnless, whyNoLinux } from "../../lab/skip.ts";
import type { HostTunnel } from "../../lab/topology/host-tunnel.ts";
import { SuperCluster } from "../../lab/topology/super-cluster.ts";
import { allReach } from "../../lab/traffic/messages.ts";
import { eventually } from "../../lab/wait.ts";
import { whyNoTunnels, withGateway } from "./checks.ts";

setDefaultTimeout(120_000);
guardProcesses();

const portOf = ({ server }: HostTunnel): string => `${server.ports.gateway}`;
const predecessorsIn = ({ world }: SuperCluster) => Bun.file(`${world.dir}/predecessors`).text();

/** Returns the three hosts of east in the order of their gateway addresses. */
function inOrder(cluster: SuperCluster) {
  const hosts = cluster.hosts("east").toSorted((one, other) => (portOf(one) < portOf(other) ? -1 : 1));
  return hosts as [HostTunnel, HostTunnel, HostTunnel];
}

describeUnless(whyNoTunnels() ?? whyNoLinux(), "a tunnel that exits", () => {
  test("starts again with its server's password, unless that server has restarted meanwhile", async () => {
    await using cluster = new SuperCluster({ tunnels: 0, isSecure: true });
    const [host] = cluster.hosts("east") as [HostTunnel];
    const { server, tunnel } = host;
    await Promise.all([host.enable(), cluster.world.startAll(cluster.servers("west"))]);
    await cluster.linked(30_000);
    await server.edit(withGateway({ authorization: { user: "gateway", password: "the-next-password" } }));
    await tunnel.edit((config) => ({ ...config, htp: 1 }));
    await tunnel.restart();
    await eventually(() => expect(tunnel.log).toMatch(/last good version.*\.yaml:\d+:\d+ htp/));
    const { reason } = await eventually(() => expectProblem(tunnel, "restart pending"));
    expect(reason).toBe("the changes to gateway.authorization in nats.conf are not in use yet");

    await tunnel.kill();
    await Bun.write(server.file, "gateway { name: ");
    await tunnel.start();
    await eventually(() => expectProblem(tunnel, "reload failed"));
    await cluster.linked(30_000);
    await allReach(await cluster.client("east"), await cluster.client("west"));

    await tunnel.stop();
    await server.restart();
    await tunnel.start();
    await eventually(() => expect(tunnel.log).toMatch(/changed +gateway\.authorization\.password/));
  });

  test("leaves the addresses of the servers that come before its own", async () => {
    await using cluster = new SuperCluster({ regions: ["east"], servers: 3, tunnels: 0 });
    const [first, second, third] = inOrder(cluster);
    await cluster.world.startAll([first.server, third.server]);
    await second.enable();
    await eventually(async () => expect(await predecessorsIn(cluster)).not.toBe(""), 30_000);
    await second.tunnel.stop();
    expect(await predecessorsIn(cluster)).toBe(`127.0.0.1 ${portOf(first)}\n`);
  });

  test("keeps the address of a server that has left the cluster to restart", async () => {
    await using cluster = new SuperCluster({ regions: ["east"], servers: 3, tunnels: 0 });
    const [first, second, third] = inOrder(cluster);
    const expectListed = async (host: HostTunnel) =>
      expect(await predecessorsIn(cluster)).toContain(portOf(host));
    await first.server.start();
    await third.enable();
    await eventually(() => expectListed(first), 30_000);
    await third.tunnel.kill();
    await first.server.stop();
    // The new server shows when the restarted tunnel has rewritten the file.
    await second.server.start();
    await third.tunnel.start();
    await eventually(() => expectListed(second), 30_000);
    await expectListed(first);
  });
});

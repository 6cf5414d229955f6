// What a tunnel keeps about its nats-server for the time after its own exit.

import { expect, setDefaultTimeout, test } from "bun:test";
import { untilProblem } from "../../lab/monitoring/commands.ts";
import { guardProcesses } from "../../lab/process.ts";
import { describeUnless, whyNoLinux } from "../../lab/skip.ts";
import type { HostTunnel } from "../../lab/topology/host-tunnel.ts";
import { SuperCluster } from "../../lab/topology/super-cluster.ts";
import { allReach } from "../../lab/traffic/messages.ts";
import { until } from "../../lab/wait.ts";
import { whyNoTunnels, withGateway } from "./checks.ts";

setDefaultTimeout(120_000);
guardProcesses();

describeUnless(whyNoTunnels() ?? whyNoLinux(), "a tunnel that exits", () => {
  test("starts again with its server's password, unless that server has restarted meanwhile", async () => {
    await using cluster = new SuperCluster({ tunnels: 0, isSecure: true });
    const [host] = cluster.hosts("east") as [HostTunnel];
    const { server, tunnel } = host;
    await Promise.all([host.enable(), cluster.world.startAll(cluster.servers("west"))]);
    await cluster.linked(30_000);
    await server.edit(withGateway({ authorization: { user: "gateway", password: "the-next-password" } }));
    await tunnel.restart();
    const { reason } = await untilProblem(tunnel, "restart pending");
    expect(reason).toBe("the changes to gateway.authorization in nats.conf are not in use yet");

    await tunnel.kill();
    await Bun.write(server.file, "gateway { name: ");
    await tunnel.start();
    await untilProblem(tunnel, "reload failed");
    await cluster.linked(30_000);
    await allReach(await cluster.client("east"), await cluster.client("west"));

    await tunnel.stop();
    await server.restart();
    await tunnel.start();
    await tunnel.process.logged(/changed +gateway\.authorization\.password/, 30_000);
  });

  test("leaves the addresses of the servers that come before its own", async () => {
    await using cluster = new SuperCluster({ regions: ["east"], servers: 3, tunnels: 0 });
    const portOf = ({ server }: HostTunnel): string => `${server.ports.gateway}`;
    const hosts = cluster.hosts("east").toSorted((one, other) => (portOf(one) < portOf(other) ? -1 : 1));
    const [first, second, third] = hosts as [HostTunnel, HostTunnel, HostTunnel];
    await cluster.world.startAll([first.server, third.server]);
    await second.enable();
    const read = () => Bun.file(`${cluster.world.dir}/predecessors`).text();
    await until("the tunnel knows its cluster", async () => (await read()) !== "", 30_000);
    await second.tunnel.stop();
    expect(await read()).toBe(`127.0.0.1 ${portOf(first)}\n`);
  });
});

// A new JetStream expects as many servers with a tunnel as without one. Up to 2.12 it counts the addresses of
// the gateways' URLs, and later the URLs.

import { expect, setDefaultTimeout, test } from "bun:test";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { isOnHop } from "../../../src/tunnel/base/loopback.ts";
import { Authority } from "../../lab/certificates.ts";
import { commandFor } from "../../lab/member.ts";
import { monitor } from "../../lab/monitoring/endpoints.ts";
import { outbound } from "../../lab/monitoring/gatewayz.ts";
import { freePorts, loopback } from "../../lab/ports.ts";
import { guardProcesses } from "../../lab/process.ts";
import { describeUnless, whyNoMountNamespace } from "../../lab/skip.ts";
import { HostTunnel } from "../../lab/topology/host-tunnel.ts";
import { useWorld } from "../../lab/topology/sides.ts";
import { until } from "../../lab/wait.ts";
import { whyNoTunnels } from "./checks.ts";

setDefaultTimeout(120_000);
guardProcesses();

/** Runs the command that follows with this file as /etc/hosts. */
function withHosts(file: string): string[] {
  return ["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /etc/hosts && exec "$@"', file];
}

const noMount = whyNoMountNamespace();

describeUnless(whyNoTunnels() ?? noMount, "a region with one name for three addresses", () => {
  const world = useWorld("each");

  test.each([
    ["2.12", 5],
    ["2.15", 3],
  ] as const)("nats-server %s expects %d servers, and dials through its tunnel", async (kind, expected) => {
    const [hosts, store] = [join(world.dir, "hosts"), join(world.dir, `store-${kind}`)];
    await Bun.write(hosts, [1, 2, 3].map((last) => `127.0.0.${last} west.test\n`).join(""));
    const authority = new Authority(world.dir, "gateways");
    const [ports, westPorts] = [freePorts(), freePorts()];
    const gateways = [
      { name: "east", url: `nats://${loopback(ports.gateway)}` },
      { name: "west", url: `nats://gateway:secret@west.test:${westPorts.gateway}` },
      { name: "north", url: `nats://${loopback()}` },
    ];
    const route = loopback();
    const keys = {
      jetstream: { store_dir: store },
      cluster: { name: "east", listen: route, routes: [`nats://${route}`] },
      gateway: { name: "east", listen: loopback(ports.gateway), tls: authority.tls("east"), gateways },
    };
    const server = world.add("east-1", kind, keys, ports);
    server.command = [...withHosts(hosts), ...commandFor(kind)];
    type Jsz = { meta_cluster: { cluster_size: number } };
    const size = async () => (await monitor<Jsz>(server, "jsz")).meta_cluster.cluster_size;
    await server.start();
    expect(await size()).toBe(expected);
    await server.stop();
    rmSync(store, { recursive: true });

    const host = new HostTunnel(world, server);
    await host.enable();
    expect(await size()).toBe(expected);
    expect(await Bun.file(host.written).text()).not.toContain("secret");
    const gateway = {
      name: "west",
      listen: `0.0.0.0:${westPorts.gateway}`,
      authorization: { user: "gateway", password: "secret" },
      tls: authority.tls("west", { names: "DNS:west.test" }),
    };
    await world.run("west-1", "2.15", { gateway }, westPorts);
    const connection = await until("east is connected", () => outbound(server, "west"), 60_000);
    expect(connection.ip).toSatisfy(isOnHop);
  });
});

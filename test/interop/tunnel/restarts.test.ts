// Two regions with three nats-servers and two tunnels each, of which one after the other stops.

import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import type { Member } from "../../lab/member.ts";
import { monitor } from "../../lab/monitoring/endpoints.ts";
import { outbound } from "../../lab/monitoring/gatewayz.ts";
import { guardProcesses } from "../../lab/process.ts";
import { describeUnless } from "../../lab/skip.ts";
import { SuperCluster } from "../../lab/topology/super-cluster.ts";
import { collect, reaches } from "../../lab/traffic/messages.ts";
import { whyNoTunnels, withEntry } from "./checks.ts";

setDefaultTimeout(120_000);
guardProcesses();

interface Varz {
  readonly gateway: { readonly gateways: readonly { readonly urls: readonly string[] }[] };
}

describeUnless(whyNoTunnels(), "two tunnels in each region", () => {
  let cluster: SuperCluster;
  beforeAll(async () => {
    // No link is given up for its time within a test.
    const gateway = { link: { resume: { max_time: "10m" } } };
    cluster = await SuperCluster.up({ servers: 3, tunnels: 2, isSecure: true, gateway });
  });
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  const clients = (region: string) =>
    Promise.all([0, 1, 2].map((index) => cluster.client(region, { index })));

  /** The index of the tunnel that each nats-server of east is connected to. */
  async function tunnelsInUse(): Promise<number[]> {
    const ips = cluster
      .servers("east")
      .map(async (server) => ((await outbound(server, "west")) as { ip?: string }).ip);
    return (await Promise.all(ips)).map((ip) => Number(ip!.at(-1)) - 1);
  }

  async function allConnected(): Promise<void> {
    const [east, west] = [await clients("east"), await clients("west")];
    await Promise.all(
      east.flatMap((one, at) => [reaches(one, west[at]!, 30_000), reaches(west[at]!, one, 30_000)]),
    );
    await cluster.world.closeClients();
  }

  test("max_rate limits all connections of a tunnel to a region together", async () => {
    const [tunnel, other] = cluster.tunnels("east") as [Member, Member];
    await tunnel.edit(withEntry("west", { link: { max_rate: 1_000_000, compression: "off" } }));
    await Promise.all([other.stop(), tunnel.restart()]);
    await allConnected();
    const [senders, receiver] = [await clients("east"), await cluster.client("west")];
    const received = await collect(receiver, "bulk");
    for (const sender of senders) await reaches(sender, receiver);
    const begun = performance.now();
    for (const sender of senders)
      for (let i = 0; i < 100; i++) sender.publish("bulk", new Uint8Array(10_000));
    await received.has(300, 60_000);
    // They need 3 s together. If each connection had the whole rate, they would need 1 s.
    expect(performance.now() - begun).toBeGreaterThan(2_000);
    await other.start();
  });

  test("both tunnels of a region forward at the same time", async () => {
    const last = cluster.servers("east")[2]!;
    // A nats-server takes one of its URLs at random.
    while (new Set(await tunnelsInUse()).size === 1) {
      await last.restart();
      await cluster.linked();
    }
    await allConnected();
    expect(new Set(await tunnelsInUse()).size).toBe(2);
  });

  test("after restarts of tunnels and nats-servers, each nats-server knows only the tunnels of its region", async () => {
    for (const restarted of [
      cluster.tunnels(),
      cluster.regions.map((region) => cluster.servers(region)[0]!),
    ]) {
      await Promise.all(restarted.map((member) => member.restart()));
      await allConnected();
    }
    for (const [region, other] of [cluster.regions, cluster.regions.toReversed()] as [string, string][]) {
      const port = cluster.tunnelPort(region, other);
      for (const server of cluster.servers(region)) {
        const { gateways } = (await monitor<Varz>(server, "varz")).gateway;
        expect(gateways.flatMap(({ urls }) => urls).sort()).toEqual([
          `127.0.0.1:${port}`,
          `127.0.0.2:${port}`,
        ]);
        expect(await outbound(server, other)).toMatchObject({ port });
      }
    }
  });
});

// The cluster name of a server that has neither routes nor gateways. Its peers use that name to recognize
// echoes, so it decides whether a mapped message returns to the server's queue groups.

import { expect, onTestFinished, setDefaultTimeout, test } from "bun:test";
import { LinkTap } from "../../lab/faults/link-tap.ts";
import type { JsonObject, Kind, Member } from "../../lab/member.ts";
import { monitor } from "../../lab/monitoring/endpoints.ts";
import { leafs } from "../../lab/monitoring/leafz.ts";
import { freePorts, loopback } from "../../lab/ports.ts";
import { guardProcesses } from "../../lab/process.ts";
import { dialRaw } from "../../lab/raw/raw-client.ts";
import { describeWith, useWorld } from "../../lab/topology/sides.ts";
import { World } from "../../lab/topology/world.ts";
import { reaches } from "../../lab/traffic/messages.ts";
import { eventually } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

async function clusterInInfo(port: number): Promise<unknown> {
  const { link, info } = await dialRaw(port);
  link.close();
  return info["cluster"];
}

async function clusterNames(member: Member) {
  return {
    forClients: await clusterInInfo(member.ports.client),
    forLeafNodes: await clusterInInfo(member.ports.leaf!),
    inVarz: (await monitor<{ cluster: { name?: string } }>(member, "/varz")).cluster.name,
  };
}

describeWith("the announced cluster name is the same as nats-server's", ["isthmus", "2.15"], () => {
  const world = useWorld("each");

  test.each([
    { when: "a reload adds its first remote", isNamed: true, startsAsSpoke: false },
    { when: "a reload removes its last remote", isNamed: true, startsAsSpoke: true },
    { when: "it has a remote but no server name", isNamed: false, startsAsSpoke: true },
  ])("when $when", async ({ isNamed, startsAsSpoke }) => {
    const hubPorts = freePorts();
    await world.run("hub", "2.15", { leafnodes: { listen: loopback(hubPorts.leaf) } }, hubPorts);

    async function namesAroundReload(kind: Kind) {
      const ports = freePorts();
      const member = world.add(kind, kind, {}, ports);
      const configured = (isSpoke: boolean): JsonObject => ({
        ...(isNamed ? { server_name: "edge" } : {}),
        listen: loopback(ports.client),
        http: loopback(ports.monitor),
        leafnodes: {
          listen: loopback(ports.leaf),
          remotes: isSpoke ? [{ url: `nats://${loopback(hubPorts.leaf)}` }] : [],
        },
      });
      async function observe(isSpoke: boolean) {
        if (isSpoke) await reaches(await world.client("hub"), await world.client(kind));
        return clusterNames(member);
      }

      await member.reconfigured(() => configured(startsAsSpoke));
      const before = await observe(startsAsSpoke);
      expect(await member.reload(() => configured(!startsAsSpoke))).toContain("Reloaded");
      const after = await observe(!startsAsSpoke);
      await world.closeClients();
      await member.stop();
      return { before, after };
    }

    expect(await namesAroundReload("isthmus")).toEqual(await namesAroundReload("2.15"));
  });
});

describeWith("a spoke without a server name", ["isthmus", "2.15"], () => {
  test.each(["isthmus", "2.15"] as const)(
    "fails over within a cluster of %s that has not noticed the loss of the connection",
    async (kind) => {
      const world = await World.up({
        clusters: [{ name: "HUB", kind, servers: 2, leafnodes: { no_advertise: true } }],
      });
      const [first, second] = world.members("HUB") as [Member, Member];
      const tap = new LinkTap(first.ports.leaf!);
      onTestFinished(async () => {
        tap.close();
        await world.close();
      });
      const urls = [tap.port, second.ports.leaf!].map((port) => `nats://${loopback(port)}`);
      const spoke = world.add("SPOKE", "isthmus", {
        ping_interval: "1s",
        leafnodes: { remotes: [{ urls, no_randomize: true }] },
      });
      await spoke.reconfigured(({ server_name: _, ...rest }) => rest);
      const [near, far] = [await world.client("SPOKE"), await world.client("HUB", { index: 1 })];
      await reaches(far, near);
      expect(await leafs(first)).toHaveLength(1);

      tap.unplug();
      await eventually(async () => expect(await leafs(second)).toHaveLength(1));
      await reaches(near, far);
      expect(spoke.log).not.toContain("Loop detected");
    },
  );
});

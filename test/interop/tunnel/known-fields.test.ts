// The fields of INFO and CONNECT, as real nats-servers send and read them.

import { expect, setDefaultTimeout, test } from "bun:test";
import { whyAbsent } from "../../lab/member.ts";
import { guardProcesses } from "../../lab/process.ts";
import { infoLine } from "../../lab/raw/raw-gateway.ts";
import { RawListener } from "../../lab/raw/raw-listener.ts";
import { describeUnless } from "../../lab/skip.ts";
import { SuperCluster } from "../../lab/topology/super-cluster.ts";
import { until } from "../../lab/wait.ts";
import { whyNoTunnels } from "./checks.ts";

setDefaultTimeout(60_000);
guardProcesses();

/** Plays west, and gossips about north with this JSON member. Returns whether east dials the URL in it. */
async function isDialed(tunnels: number, member: (url: string) => string): Promise<boolean> {
  await using cluster = new SuperCluster({ tunnels: (region) => (region === "east" ? tunnels : 0) });
  const north = new RawListener();
  const greeting = infoLine({ gateway: "west" });
  const west = new RawListener((link) => link.send(greeting), cluster.servers("west")[0]!.ports.gateway);
  try {
    await cluster.world.startAll([...cluster.servers("east"), ...cluster.tunnels("east")]);
    const link = await until("east logs in", () => west.links.find(({ frames }) => frames.length >= 2));
    link.send(`INFO {"gateway":"north","gateway_cmd":1,${member(`127.0.0.1:${north.port}`)}}\r\nPING\r\n`);
    await link.next("PONG");
    // A nats-server dials a gossiped region at once, so a short wait shows that it does not.
    if (tunnels > 0) await Bun.sleep(1_000);
    else await until("east dials north", () => north.links.length > 0);
    return north.links.length > 0;
  } finally {
    for (const listener of [north, west]) listener.close();
  }
}

describeUnless(whyNoTunnels(), "gossip", () => {
  test.each([
    ["a name with a long s", (url: string) => `"gateway_urlſ":["${url}"]`],
    ["an escaped name in upper case", (url: string) => `"GATEWAY_URL\\u017f":["${url}"]`],
  ])("a nats-server dials the URL in %s, but not if it has passed a tunnel", async (_, member) => {
    expect([await isDialed(0, member), await isDialed(1, member)]).toEqual([true, false]);
  });
});

for (const kind of ["2.8", "2.9", "2.10", "2.11", "2.12", "2.14", "2.15"] as const)
  describeUnless(whyNoTunnels() ?? whyAbsent(kind), `nats-server ${kind}`, () => {
    test("sends only fields that a tunnel knows", async () => {
      const regions = ["east", "west", "north"];
      await using cluster = await SuperCluster.up({ kind, regions, isSecure: true });
      for (const { log } of cluster.tunnels()) expect(log).not.toContain("does not know");
    });
  });

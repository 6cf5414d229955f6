// How the servers of a cluster find each other, what they tell clients and leaf nodes of it, and what happens
// when one of them leaves.

import { afterEach, expect, setDefaultTimeout, test } from "bun:test";
import type { Kind } from "../../lab/member.ts";
import { guardProcesses } from "../../lab/process.ts";
import { connectRaw } from "../../lab/raw/raw-client.ts";
import { ACCOUNT, startRouted } from "../../lab/topology/clusters.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import type { World } from "../../lab/topology/world.ts";
import { allReach } from "../../lab/traffic/messages.ts";
import { eventually } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

const LOGIN = { user: `${ACCOUNT}-user`, pass: `${ACCOUNT}-pass` };

/** The addresses of the cluster that a server tells a new client. */
async function told(world: World, index: number): Promise<string[]> {
  const { link, info } = await connectRaw(world.member("M", index).ports.client, LOGIN);
  link.close();
  return ((info["connect_urls"] ?? []) as string[]).toSorted();
}

const ORDERS: readonly (readonly Kind[])[] = [
  ["isthmus", "isthmus", "2.15"],
  ["2.15", "isthmus", "isthmus"],
];

describeWith("servers that know only the first one", ["isthmus", "2.15"], () => {
  let world: World;
  afterEach(() => world?.close());

  test.each(ORDERS.map((kinds) => [kinds.join(", "), kinds] as const))("%s", async (_, kinds) => {
    world = await startRouted({ name: "M", kind: kinds, seeds: (index) => (index === 0 ? [] : [0]) });
    const clients = await world.clients(["M"], { account: ACCOUNT });
    await allReach(...clients);
    const all = world.members("M").map(({ ports }) => `127.0.0.1:${ports.client}`);
    const says = (index: number, addresses: readonly string[]) =>
      eventually(async () => expect(await told(world, index)).toEqual(addresses.toSorted()));
    for (const index of kinds.keys()) await says(index, all);
    await world.member("M", 0).stop();
    for (const index of [1, 2]) await says(index, all.slice(1));
    await allReach(clients[1]!, clients[2]!);
  });
});

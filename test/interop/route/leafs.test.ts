// Leaf nodes at the servers of one cluster: they reach each other and all clients of the cluster once, and no
// message comes back to the leaf cluster that it came from.

import { afterAll, afterEach, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import type { NatsConnection } from "@nats-io/transport-node";
import { guardProcesses } from "../../lab/process.ts";
import { ACCOUNT, startRouted } from "../../lab/topology/clusters.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import type { World } from "../../lab/topology/world.ts";
import { allReach, collect, publishNumbers, unique } from "../../lab/traffic/messages.ts";
import { until } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

const COUNT = 50;

describeWith("leaf nodes at three servers of a cluster", ["isthmus", "2.15"], () => {
  let world: World;
  beforeAll(async () => {
    world = await startRouted(
      { name: "M", kind: ["isthmus", "2.15", "isthmus"] },
      // One cluster of leaf nodes, each at another server of M.
      { name: "E", kind: ["2.15", "2.15", "2.15"], leafOf: "M" },
      // Another one, at the first server only.
      { name: "F", kind: ["2.15"], leafOf: "M" },
    );
  });
  afterEach(() => world?.closeClients());
  afterAll(() => world?.close());

  const everywhere = (): Promise<NatsConnection[]> =>
    Promise.all(
      ["M", "E", "F"].flatMap((cluster) =>
        world.members(cluster).map((_, index) => world.client(cluster, { index, account: ACCOUNT })),
      ),
    );

  test("each message reaches each client once", async () => {
    const all = await everywhere();
    await allReach(...all);
    const subject = unique("edge");
    const heard = await Promise.all(all.map((client) => collect(client, subject)));
    await allReach(...all);
    for (const client of all) await publishNumbers(client, subject, COUNT);
    await until("the messages are there", () => heard.every(({ count }) => count >= all.length * COUNT));
    await allReach(...all);
    expect(heard.map(({ count }) => count)).toEqual(all.map(() => all.length * COUNT));
  });

  test("a group with members everywhere gets each message once", async () => {
    const all = await everywhere();
    const subject = unique("crew");
    const heard = await Promise.all(all.map((client) => collect(client, subject, "crew")));
    await allReach(...all);
    for (const client of all) await publishNumbers(client, subject, COUNT);
    const sum = (): number => heard.reduce((all, { count }) => all + count, 0);
    await until("the messages are there", () => sum() >= all.length * COUNT);
    await allReach(...all);
    expect(sum()).toBe(all.length * COUNT);
  });

  test("a group with members behind one leaf node is reached from everywhere", async () => {
    const all = await everywhere();
    const subject = unique("far");
    const far = await collect(all.at(-1)!, subject, "crew");
    await allReach(...all);
    for (const client of all) await publishNumbers(client, subject, COUNT);
    await far.has(all.length * COUNT);
    await allReach(...all);
    expect(far.count).toBe(all.length * COUNT);
  });

  test("requests are answered across leaf nodes and servers", async () => {
    const all = await everywhere();
    const subject = unique("ask");
    for (const [i, client] of all.entries()) {
      client.subscribe(`${subject}.${i}`, { callback: (_, message) => void message.respond(`by ${i}`) });
    }
    await allReach(...all);
    const asked = all.flatMap((client) =>
      all.map(async (_, i) => (await client.request(`${subject}.${i}`, "", { timeout: 5_000 })).string()),
    );
    expect(await Promise.all(asked)).toEqual(all.flatMap(() => all.map((_, i) => `by ${i}`)));
  });
});

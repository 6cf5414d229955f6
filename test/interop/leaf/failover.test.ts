// A hub is killed while messages flow: the spoke connects to the next configured or discovered hub and
// continues. Messages may be lost at the interruption, but none is duplicated or out of order.

import { afterEach, expect, setDefaultTimeout, test } from "bun:test";
import type { NatsConnection } from "@nats-io/transport-node";
import type { Kind, Member } from "../../lab/member.ts";
import { leafs, leafsTo } from "../../lab/monitoring/leafz.ts";
import { guardProcesses } from "../../lab/process.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { World } from "../../lab/topology/world.ts";
import { Flow } from "../../lab/traffic/flow.ts";
import { allReach, collect, reaches, unique } from "../../lab/traffic/messages.ts";
import { eventually, until } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

const RATE = { batch: 10, everyMillis: 10 };

let world: World | undefined;
afterEach(async () => {
  await world?.close();
  world = undefined;
});

for (const kind of ["2.15", "2.10", "2.9"] as const) {
  describeWith(`Isthmus as spoke of a cluster of three ${kind}`, ["isthmus", kind], () => {
    if (kind === "2.15")
      test("connects to another configured hub when its hub is killed", async () => {
        world = await World.up({
          clusters: [
            { name: "HUB", kind, servers: 3 },
            { name: "SPOKE", kind: "isthmus" },
          ],
          links: [{ from: "SPOKE", to: "HUB" }],
        });
        await survivesKill(world, "HUB");
      });

    test("connects to another announced hub when its hub is killed", async () => {
      world = await World.up({
        clusters: [
          { name: "HUB", kind, servers: 3 },
          { name: "SPOKE", kind: "isthmus" },
        ],
        links: [{ from: "SPOKE", to: "HUB", only: () => 0 }],
      });
      await survivesKill(world, "HUB");
    });
  });
}

for (const kind of ["2.15", "2.9"] as const) {
  describeWith(
    `a ${kind} as spoke of two Isthmus servers that are joined by gateways`,
    ["isthmus", kind],
    () => {
      test("connects to the other server when its hub is killed, and its messages reach both regions", async () => {
        world = await regions(kind);
        await survivesKill(world, "EAST", "WEST");
      });
    },
  );
}

describeWith("Isthmus as spoke of two nats-servers that are joined by gateways", ["isthmus", "2.15"], () => {
  test("connects to the other server when its hub is killed, and its messages reach both regions", async () => {
    world = await regions("isthmus", "2.15");
    await survivesKill(world, "EAST", "WEST");
  });
});

describeWith("Isthmus whose only hub is killed again and again", ["isthmus", "2.15"], () => {
  test("sends its current interest to the hub after each reconnect", async () => {
    world = await World.up({
      clusters: [
        { name: "HUB", kind: "2.15" },
        { name: "SPOKE", kind: "isthmus" },
      ],
      links: [{ from: "SPOKE", to: "HUB" }],
    });
    const spoke = await world.client("SPOKE");
    const stem = unique("kept");
    const kept = await collect(spoke, `${stem}.kept`);
    for (let round = 1; round <= 2; round++) {
      const dropped = await collect(spoke, `${stem}.dropped`);
      await world.member("HUB").kill();
      await eventually(async () => expect(await leafs(world!.member("SPOKE"))).toEqual([]));
      dropped.unsubscribe();
      const added = await collect(spoke, `${stem}.added${round}`);
      await world.member("HUB").start();
      await world.linked();
      const hub = await world.client("HUB");
      await allReach(hub, spoke);
      for (const tail of ["kept", "dropped", `added${round}`]) hub.publish(`${stem}.${tail}`, `${round}`);
      await kept.has(round);
      await reaches(hub, spoke);
      expect([kept.count, added.count, dropped.count]).toEqual([round, 1, 0]);
      const wanted = await leafs(world.member("HUB"), "?subs=1");
      expect(wanted[0]!.subscriptions_list).not.toContain(`${stem}.dropped`);
    }
  });
});

function regions(spoke: Kind, hub: Kind = "isthmus"): Promise<World> {
  return World.up({
    clusters: [
      { name: "EAST", kind: hub, gateways: ["WEST"] },
      { name: "WEST", kind: hub, gateways: ["EAST"] },
      { name: "SPOKE", kind: spoke },
    ],
    links: [{ from: "SPOKE", to: "EAST", or: "WEST" }],
  });
}

/** Kills the hub to which the spoke is connected, with load in both directions between the spoke and a hub
 *  that keeps running. */
async function survivesKill(joined: World, ...clusters: readonly string[]): Promise<void> {
  const spoke = joined.member("SPOKE");
  const hubs = clusters.flatMap((name) => joined.members(name));
  const victim = await linkedTo(spoke, hubs);
  const stays = hubs.find((hub) => hub !== victim)!;
  const far = await clientOf(joined, clusters, stays);
  const near = await joined.client("SPOKE");
  const flows = [await Flow.established(near, far, RATE), await Flow.established(far, near, RATE)];
  const allFlow = (count: number) => Promise.all(flows.map((flow) => flow.flows(count)));
  await allFlow(200);

  await victim.kill();
  const successor = await until("the spoke has another hub", async () => {
    const now = await linkedTo(spoke, hubs);
    return now === victim ? undefined : now;
  });
  await allReach(near, far);
  await allFlow(200);

  // The killed hub starts again, which must not affect spokes that are connected to another one.
  await victim.start();
  await allFlow(300);
  for (const flow of flows) {
    expect(await flow.stop(10_000)).toMatchObject({ duplicated: 0, reordered: 0 });
    // At most one run of messages is lost, at the interruption.
    expect(flow.fates.map(({ copies }) => copies).join("")).toMatch(/^1+(?:0+1+)?$/);
  }
  expect((await linkedTo(spoke, hubs)).name).toBe(successor.name);
}

/** The hub to which a spoke is connected; throws if there is none. */
async function linkedTo(spoke: Member, hubs: readonly Member[]): Promise<Member> {
  const [link] = await leafsTo(spoke, hubs);
  const hub = hubs.find(({ name }) => name === link?.name);
  if (hub === undefined) throw new Error(`${spoke.name} has no hub`);
  return hub;
}

function clientOf(joined: World, clusters: readonly string[], at: Member): Promise<NatsConnection> {
  for (const cluster of clusters) {
    const index = joined.members(cluster).indexOf(at);
    if (index >= 0) return joined.client(cluster, { index });
  }
  throw new Error(`${at.name} is of none of ${clusters}`);
}

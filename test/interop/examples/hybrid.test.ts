// The pattern hybrid: a cluster without gateways, with a server beside it as its leaf node. Isthmus
// has a region behind its gateway, and a fleet of edge servers at its leaf node listener.

import { afterAll, afterEach, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import type { NatsConnection } from "@nats-io/transport-node";
import { whyAbsent, whyNoIsthmus } from "../../lab/member.ts";
import { gatewayz, outbound } from "../../lab/monitoring/gatewayz.ts";
import { leafs, leafsTo } from "../../lab/monitoring/leafz.ts";
import { guardProcesses } from "../../lab/process.ts";
import { describeUnless } from "../../lab/skip.ts";
import { collect, publishNumbers, reaches, unique } from "../../lab/traffic/messages.ts";
import { eventually } from "../../lab/wait.ts";
import { PatternWorld } from "./pattern-world.ts";

setDefaultTimeout(60_000);
guardProcesses();

const EAST = ["east-1", "east-2", "east-3"] as const;
const EDGES = ["edge-1", "edge-2"] as const;
const COUNT = 100;

describeUnless(whyNoIsthmus() ?? whyAbsent("2.15"), "the pattern hybrid", () => {
  let world: PatternWorld;
  beforeAll(async () => {
    world = await PatternWorld.open("hybrid", {
      leafs: [["east-gw", EAST], ...EDGES.map((edge) => [edge, ["east-gw"]] as const)],
      gateways: [["east-gw", "west"]],
    });
  });
  afterEach(() => world?.closeClients());
  afterAll(() => world?.close());

  const everywhere = () => clientsOf(world, [...EAST, "west", ...EDGES]);

  test("messages of the cluster arrive once in the other region and at every edge server", async () => {
    const { east, rest } = split(await everywhere());
    const subject = unique("orders");
    const received = await Promise.all(rest.map((client) => collect(client, subject)));
    for (const client of rest) for (const publisher of east) await reaches(publisher, client);
    for (const [round, publisher] of east.entries()) {
      await publishNumbers(publisher, subject, COUNT);
      for (const collector of received) await collector.has((round + 1) * COUNT);
    }
    for (const client of rest) for (const publisher of east) await reaches(publisher, client);
    for (const collector of received) expect(collector.count).toBe(EAST.length * COUNT);
  });

  test("messages of an edge server are sent to the cluster and the other region, not to another edge server", async () => {
    const [first, second, west, ...east] = await clientsOf(world, [...EDGES, "west", ...EAST]);
    const subject = unique("telemetry");
    const others = [await collect(second!, subject), await collect(second!, `${subject}.edges`)];
    const received = await Promise.all([west!, ...east].map((client) => collect(client, subject)));
    for (const client of [west!, ...east]) await reaches(first!, client);
    await publishNumbers(first!, `${subject}.edges`, COUNT);
    await publishNumbers(first!, subject, COUNT);
    for (const collector of received) await collector.has(COUNT);
    for (const client of [west!, ...east]) await reaches(first!, client);
    for (const collector of received) expect(collector.count).toBe(COUNT);
    await reaches(west!, second!);
    expect(others.map(({ count }) => count)).toEqual([0, 0]);
  });

  test("no edge server receives the interest of another one", async () => {
    const [first, second] = await clientsOf(world, EDGES);
    const east = await world.client("east-2");
    const subject = unique("fleet");
    await collect(first!, `${subject}.edge`);
    await reaches(east, first!);
    // The cluster's interest takes the same path after it.
    await collect(east, `${subject}.east`);
    await reaches(second!, east);
    const advertised = (await leafs(world.member("edge-2"), "?subs=1"))[0]!.subscriptions_list!;
    expect(advertised).toContain(`${subject}.east`);
    expect(advertised).not.toContain(`${subject}.edge`);
  });

  test("requests between any two of them are answered", async () => {
    const clients = await clientsOf(world, ["east-1", "west", "edge-1"]);
    for (const service of clients) {
      const subject = unique("svc");
      service.subscribe(subject, { callback: (_, message) => void message.respond("served") });
      await service.flush();
      for (const asker of clients.filter((client) => client !== service)) {
        await reaches(asker, service);
        expect((await asker.request(subject, "", { timeout: 3_000 })).string()).toBe("served");
      }
    }
  });

  test("the cluster has one leaf node connection and no gateway", async () => {
    const links = await Promise.all(EAST.map((name) => leafs(world.member(name))));
    expect(links.flat().map(({ name }) => name)).toEqual(["east-gw"]);
    for (const name of EAST) expect((await gatewayz(world.member(name))).name ?? "").toBe("");
  });

  test("Isthmus connects to another server of the cluster when its server is killed", async () => {
    const isthmus = world.member("east-gw");
    const cluster = EAST.map((name) => world.member(name));
    const [link] = await leafsTo(isthmus, cluster);
    const victim = cluster.find(({ name }) => name === link!.name)!;
    const stays = cluster.find((member) => member !== victim)!;
    const [west, edge, east] = await clientsOf(world, ["west", "edge-1", stays.name]);
    await victim.kill();
    await eventually(async () => {
      const [now] = await leafsTo(isthmus, cluster);
      expect(now?.name ?? victim.name).not.toBe(victim.name);
    });
    for (const client of [west!, edge!]) {
      await reaches(client, east!);
      await reaches(east!, client);
    }
    await victim.start();
  });

  test("when the other region is killed, cluster and edge servers continue, and connect again after its restart", async () => {
    const [edge, east] = await clientsOf(world, ["edge-2", "east-3"]);
    await world.member("west").kill();
    await eventually(async () => expect(await outbound(world.member("east-gw"), "west")).toBeUndefined());
    await reaches(edge!, east!);
    await reaches(east!, edge!);
    await world.member("west").start();
    await world.linked();
    const west = await world.client("west");
    for (const client of [edge!, east!]) await reaches(west, client);
  });

  test("when Isthmus is killed, the cluster continues, and all are connected again after its restart", async () => {
    const [one, two, edge, west] = await clientsOf(world, ["east-1", "east-2", "edge-1", "west"]);
    await world.member("east-gw").kill();
    await reaches(one!, two!);
    await world.member("east-gw").start();
    await world.linked();
    for (const client of [edge!, west!]) {
      await reaches(one!, client);
      await reaches(client, one!);
    }
  });
});

function clientsOf(world: PatternWorld, names: readonly string[]): Promise<NatsConnection[]> {
  return Promise.all(names.map((name) => world.client(name)));
}

function split(clients: readonly NatsConnection[]) {
  return { east: clients.slice(0, EAST.length), rest: clients.slice(EAST.length) };
}

// Several spokes of one hub exchange messages through it, in a star and in a chain, unless a link is
// isolated.

import { afterAll, afterEach, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import type { NatsConnection } from "@nats-io/transport-node";
import type { Kind } from "../../lab/member.ts";
import { leafs } from "../../lab/monitoring/leafz.ts";
import { guardProcesses } from "../../lab/process.ts";
import { leafInterest } from "../../lab/raw/leaf-frames.ts";
import type { ClusterSpec, LeafLink } from "../../lab/topology/description.ts";
import { acrossLeafs, type LeafPair, newest } from "../../lab/topology/leaf-sides.ts";
import { World } from "../../lab/topology/world.ts";
import {
  allReach,
  type Collector,
  collect,
  publishNumbers,
  reaches,
  unique,
} from "../../lab/traffic/messages.ts";

setDefaultTimeout(60_000);
guardProcesses();

const COUNT = 100;
const NUMBERS = Array.from({ length: COUNT }, (_, i) => String(i));

acrossLeafs((pair) => {
  let world: World;
  beforeAll(async () => {
    // The middle server is a spoke of the top one and a hub of both edges, so the hub of the pair has both
    // roles.
    world = await World.up({
      clusters: [
        { name: "TOP", kind: pair.spoke },
        { name: "MIDDLE", kind: pair.hub },
        { name: "LEFT", kind: pair.spoke },
        { name: "RIGHT", kind: pair.spoke },
      ],
      links: [
        { from: "MIDDLE", to: "TOP" },
        { from: "LEFT", to: "MIDDLE" },
        { from: "RIGHT", to: "MIDDLE" },
      ],
    });
  });
  afterEach(() => world?.closeClients());
  afterAll(() => world?.close());
  everyoneHearsEveryone(() => world, ["TOP", "MIDDLE", "LEFT", "RIGHT"]);
});

acrossLeafs(
  (pair) => {
    test("an isolating hub sends its own interest and messages, but none of other leaf nodes", async () => {
      const world = await star(pair, { leafnodes: { isolate_leafnode_interest: true, compression: "off" } });
      try {
        await isolatedBothWays(world);
        for (const leaf of await leafs(world.member("HUB"))) expect(leaf.is_isolated).toBe(true);
      } finally {
        await world.close();
      }
    });
  },
  ({ hub }) => isolatesMessages(hub),
);

acrossLeafs((pair) => {
  test("a spoke that requests isolation gets neither interest nor messages of other spokes", async () => {
    const world = await star(pair, {}, { remote: { request_isolation: true } });
    try {
      const [hub, one, two] = await threeClients(world);
      const subject = unique("apart");
      const [atOne, atTwo] = [await collect(one, subject), await collect(two, subject)];
      await allReach(hub, two);
      await allReach(hub, one);
      await publishNumbers(one, subject, COUNT);
      await publishNumbers(two, subject, COUNT);
      for (const spoke of [one, two]) await reaches(spoke, hub);
      for (const spoke of [one, two]) await reaches(hub, spoke);
      expect([atOne.count, atTwo.count]).toEqual([COUNT, COUNT]);
    } finally {
      await world.close();
    }
  });
}, newest);

acrossLeafs((pair) => {
  test("an isolated remote sends the hub the interest of clients, but not of leaf nodes", async () => {
    const world = await World.up({
      clusters: [
        { name: "TOP", kind: pair.hub, tapped: true },
        { name: "MIDDLE", kind: pair.spoke },
        { name: "EDGE", kind: pair.spoke },
      ],
      links: [
        { from: "MIDDLE", to: "TOP", remote: { isolate_leafnode_interest: true } },
        { from: "EDGE", to: "MIDDLE" },
      ],
    });
    try {
      const [top, middle, edge] = [
        await world.client("TOP"),
        await world.client("MIDDLE"),
        await world.client("EDGE"),
      ];
      const subject = unique("shy");
      const collectors = [await collect(middle, `${subject}.m`), await collect(edge, `${subject}.e`)];
      await reaches(top, middle);
      await allReach(middle, edge);
      for (const tail of ["m", "e"]) top.publish(`${subject}.${tail}`, "from the top");
      await reaches(top, middle);
      await reaches(middle, edge);
      expect(collectors.map(({ count }) => count)).toEqual([1, 0]);
      const advertised = world.tap("TOP").frames("forth", "MIDDLE");
      expect(leafInterest(advertised, `${subject}.m`).length).toBe(1);
      expect(leafInterest(advertised, `${subject}.e`)).toEqual([]);
    } finally {
      await world.close();
    }
  });
}, newest);

/** Older nats-servers hide only the interest. */
function isolatesMessages(kind: Kind): boolean {
  return kind === "isthmus" || kind === "2.15";
}

function everyoneHearsEveryone(world: () => World, names: readonly string[]): void {
  test("messages published in any place arrive in all others, once and in order", async () => {
    const clients = await Promise.all(names.map((name) => world().client(name)));
    const subject = unique("all");
    const collectors = await Promise.all(clients.map((client) => collect(client, subject)));
    await allReach(...clients);
    for (const [round, publisher] of clients.entries()) {
      await publishNumbers(publisher, subject, COUNT);
      for (const collector of collectors) await collector.has((round + 1) * COUNT);
    }
    await allReach(...clients);
    for (const { texts } of collectors) expect(texts).toEqual(names.flatMap(() => NUMBERS));
  });

  test("a request is answered by a service in any place", async () => {
    const clients = await Promise.all(names.map((name) => world().client(name)));
    for (const [i, service] of clients.entries()) {
      const subject = unique("svc");
      service.subscribe(subject, { callback: (_, message) => void message.respond(names[i]!) });
      await service.flush();
      await allReach(...clients);
      for (const asker of clients)
        expect((await asker.request(subject, "", { timeout: 3_000 })).string()).toBe(names[i]!);
    }
  });
}

async function isolatedBothWays(world: World): Promise<void> {
  const [hub, one, two] = await threeClients(world);
  const subject = unique("apart");
  const collectors: Collector[] = [];
  for (const client of [hub, one, two]) collectors.push(await collect(client, subject));
  await allReach(hub, one);
  await allReach(hub, two);
  for (const client of [hub, one, two]) await publishNumbers(client, subject, COUNT);
  await collectors[0]!.has(COUNT * 3);
  await allReach(hub, one);
  await allReach(hub, two);
  // Interest of the hub itself brings each message there, but it stays there.
  expect(collectors.map(({ count }) => count)).toEqual([COUNT * 3, COUNT * 2, COUNT * 2]);
  const alone = `${subject}.alone`;
  const [atOne, atTwo] = [await collect(one, alone), await collect(two, alone)];
  await reaches(hub, one);
  await reaches(hub, two);
  await publishNumbers(one, alone, COUNT);
  await reaches(one, hub);
  await reaches(hub, two);
  expect([atOne.count, atTwo.count]).toEqual([COUNT, 0]);
}

function threeClients(world: World): Promise<[NatsConnection, NatsConnection, NatsConnection]> {
  return Promise.all([world.client("HUB"), world.client("ONE"), world.client("TWO")]);
}

function star(pair: LeafPair, hub: Partial<ClusterSpec> = {}, one: Partial<LeafLink> = {}): Promise<World> {
  return World.up({
    clusters: [
      { name: "HUB", kind: pair.hub, ...hub },
      { name: "ONE", kind: pair.spoke },
      { name: "TWO", kind: pair.spoke },
    ],
    links: [
      { from: "ONE", to: "HUB", ...one },
      { from: "TWO", to: "HUB" },
    ],
  });
}

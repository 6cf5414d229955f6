// Leaf node connections that must be refused or limited: loops, duplicate server names, and the name of the
// hub's own cluster. Several servers of one cluster must not duplicate messages.

import { afterAll, afterEach, beforeAll, describe, expect, setDefaultTimeout, test } from "bun:test";
import { HAS_STAND_IN, type Kind } from "../../lab/member.ts";
import { leafs } from "../../lab/monitoring/leafz.ts";
import { guardProcesses } from "../../lab/process.ts";
import { acrossLeafs, mixed, newest } from "../../lab/topology/leaf-sides.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { World } from "../../lab/topology/world.ts";
import { allReach, collect, publishNumbers, reaches, unique } from "../../lab/traffic/messages.ts";
import { until } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

const COUNT = 100;

let world: World | undefined;
afterEach(async () => {
  await world?.close();
  world = undefined;
});

type Loop = readonly [Kind, Kind, Kind];

const LOOPS: readonly Loop[] = [
  ["isthmus", "2.15", "2.15"],
  ["isthmus", "isthmus", "2.15"],
  ["isthmus", "isthmus", "isthmus"],
];
const CORNERS = ["ONE", "TWO", "THREE"] as const;

describeWith("a loop", ["isthmus", "2.15"], () => loopsOf(LOOPS));
describeWith("a loop", ["isthmus", "2.10", "2.9"], () => loopsOf([["isthmus", "2.10", "2.9"]]));

function loopsOf(all: readonly Loop[]): void {
  const loops: World[] = [];
  /** The time at which all loops had been reported and closed. */
  let told = 0;
  beforeAll(async () => {
    for (const kinds of all) {
      const clusters = CORNERS.map((name, i) => ({ name, kind: kinds[i]!, tapped: true }));
      const links = CORNERS.map((from, i) => ({ from, to: CORNERS[(i + 1) % 3]! }));
      loops.push(await World.start({ clusters, links }));
    }
    for (const loop of loops) await cutCorner(loop);
    told = performance.now();
  });
  afterAll(async () => {
    for (const loop of loops) await loop.close();
  });

  for (const [i, kinds] of all.entries()) {
    test(`of ${kinds.join(", ")} is detected and closed, and not dialed again soon`, async () => {
      const tap = loops[i]!.tap(await cutCorner(loops[i]!));
      const dials = tap.connections.length;
      await until("it would be dialed again", () => performance.now() > told + 2_200);
      expect(tap.connections.length).toBe(dials);
      expect(tap.connections.every(({ closed }) => closed)).toBe(true);
    });
  }

  test("causes no duplicate messages, and affects no server", async () => {
    await Promise.all(
      loops.map(async (loop) => {
        const clients = await Promise.all(CORNERS.map((name) => loop.client(name)));
        const subject = unique("round");
        const collectors = await Promise.all(clients.map((client) => collect(client, subject)));
        for (let round = 0; round < 50; round++) {
          for (const [i, client] of clients.entries()) client.publish(subject, `${i} ${round}`);
          for (const client of clients) await client.flush();
          await Bun.sleep(10);
        }
        for (const { texts } of collectors) expect(new Set(texts).size).toBe(texts.length);
        for (const [i, { texts }] of collectors.entries())
          expect(texts.filter((text) => text.startsWith(`${i} `)).length).toBe(50);
      }),
    );
  });
}

/** Waits until a loop is reported on the link to one of the corners and that link is closed; returns the
 *  corner. */
function cutCorner(loop: World): Promise<(typeof CORNERS)[number]> {
  const text = `-ERR 'Loop detected for leafnode account="$G". Delaying attempt to reconnect for 30s'`;
  const isTold = (name: string, at: number) => {
    const tap = loop.tap(name);
    const told = tap.connections.filter(({ forth, back }) =>
      [...forth.reader.frames, ...back.reader.frames].some(({ line }) => line === text),
    );
    // Isthmus dials once more after a loop, because it may have been a mistake.
    const dialer = loop.member(CORNERS.at(at - 1)!);
    const dials = dialer.kind === "isthmus" && !HAS_STAND_IN ? 2 : 1;
    return told.length >= dials && tap.connections.every(({ closed }) => closed);
  };
  return until("a loop is told and cut", () => CORNERS.find(isTold));
}

// 2.9 doesn't send the account of the connection, and without it duplicate names are allowed.
acrossLeafs(
  (pair) => {
    test("two leaf nodes with the same name replace each other", async () => {
      const twin = (name: string) => ({ name, kind: pair.spoke, top: { server_name: "TWIN" } });
      world = await World.start({
        clusters: [{ name: "HUB", kind: pair.hub, tapped: true }, twin("LEFT"), twin("RIGHT")],
        links: [
          { from: "LEFT", to: "HUB" },
          { from: "RIGHT", to: "HUB" },
        ],
      });
      const thrown = () =>
        world!
          .tap("HUB")
          .frames("back")
          .filter(({ line }) => line === "-ERR 'Duplicate Remote LeafNode Connection'").length;
      await until("one is thrown out twice", () => thrown() >= 2);
      expect(world.members().map(({ running }) => running)).toEqual([true, true, true]);
      expect((await leafs(world.member("HUB"))).length).toBeLessThanOrEqual(2);
    });
  },
  (pair) => pair.spoke !== "2.9" && mixed(pair),
);

acrossLeafs((pair) => {
  test("a leaf node with the hub's cluster name is rejected, and retries after a delay", async () => {
    world = await World.start({
      clusters: [
        { name: "HUB", kind: pair.hub, top: { cluster: { name: "SAME" } }, tapped: true },
        { name: "SPOKE", kind: pair.spoke, top: { cluster: { name: "SAME" } } },
      ],
      links: [{ from: "SPOKE", to: "HUB" }],
    });
    const refused = () =>
      world!
        .tap("HUB")
        .frames("back")
        .filter(({ line }) => line.startsWith("-ERR")).length;
    await until("it is refused", () => refused() > 0);
    const said = world
      .tap("HUB")
      .frames("back")
      .find(({ verb }) => verb === "-ERR");
    expect(said?.line).toBe("-ERR 'remote leafnode has same cluster name'");
    // Twice the normal delay; pairs with other versions need not wait for it too.
    if (newest(pair) && mixed(pair)) await Bun.sleep(2_200);
    expect(world.tap("HUB").connections.length).toBe(1);
    expect(await leafs(world.member("SPOKE"))).toEqual([]);
  });
});

describe("one cluster of spokes", () => {
  for (const kind of ["2.15", "2.10", "2.9"] as const) {
    describeWith(`of three nats-servers ${kind} with Isthmus as hub`, ["isthmus", kind], () => {
      test("receives every message once, and shares the messages of queue groups", async () => {
        world = await World.up({
          clusters: [
            { name: "HUB", kind: "isthmus" },
            { name: "SPOKE", kind, servers: 3 },
            { name: "OTHER", kind: "isthmus" },
          ],
          links: [
            { from: "SPOKE", to: "HUB" },
            { from: "OTHER", to: "HUB" },
          ],
        });
        const clients = await Promise.all([
          world.client("HUB"),
          world.client("OTHER"),
          ...[0, 1, 2].map((index) => world!.client("SPOKE", { index })),
        ]);
        const subject = unique("once");
        const plain = await Promise.all(clients.map((client) => collect(client, subject)));
        const crew = await Promise.all(
          clients.slice(2).map((client) => collect(client, `${subject}.work`, "crew")),
        );
        await allReach(...clients);
        for (const [i, client] of clients.entries()) {
          await publishNumbers(client, subject, COUNT);
          await publishNumbers(client, `${subject}.work`, COUNT);
          for (const collector of plain) await collector.has((i + 1) * COUNT);
        }
        await allReach(...clients);
        const numbers = Array.from({ length: COUNT }, (_, i) => String(i));
        for (const { texts } of plain) expect(texts).toEqual(clients.flatMap(() => numbers));
        expect(crew.reduce((sum, { count }) => sum + count, 0)).toBe(COUNT * clients.length);
        for (const { count } of crew) expect(count).toBeGreaterThan(0);
      });
    });
  }
});

acrossLeafs((pair) => {
  test("two leaf nodes of one cluster without a route do not receive each other's messages through the hub", async () => {
    const member = (name: string) => ({ name, kind: pair.spoke, top: { cluster: { name: "TOGETHER" } } });
    world = await World.up({
      clusters: [{ name: "HUB", kind: pair.hub }, member("LEFT"), member("RIGHT")],
      links: [
        { from: "LEFT", to: "HUB" },
        { from: "RIGHT", to: "HUB" },
      ],
    });
    const [hub, left, right] = [
      await world.client("HUB"),
      await world.client("LEFT"),
      await world.client("RIGHT"),
    ];
    const subject = unique("kin");
    const [atHub, atLeft, atRight] = [
      await collect(hub, subject),
      await collect(left, subject),
      await collect(right, subject),
    ];
    await allReach(hub, left);
    await allReach(hub, right);
    for (const client of [left, right, hub]) await publishNumbers(client, subject, COUNT);
    await atHub.has(COUNT * 3);
    await reaches(hub, left);
    await reaches(hub, right);
    expect([atHub.count, atLeft.count, atRight.count]).toEqual([COUNT * 3, COUNT * 2, COUNT * 2]);
  });
}, newest);

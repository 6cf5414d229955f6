// Three regions. They learn of each other by gossip, no message passes through a third one, and the nearest
// one serves a queue group.

import { afterAll, afterEach, beforeAll, describe, expect, setDefaultTimeout, test } from "bun:test";
import type { Kind } from "../../lab/member.ts";
import { inbound, outbound, rttMillis } from "../../lab/monitoring/gatewayz.ts";
import { guardProcesses } from "../../lab/process.ts";
import { meshRegions, startRegions } from "../../lab/topology/clusters.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { World } from "../../lab/topology/world.ts";
import { allReach, collect, publishNumbers, reaches, unique } from "../../lab/traffic/messages.ts";
import { eventually, until } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

const NAMES = ["A", "B", "C"] as const;
const COUNT = 200;

describe("gossip", () => {
  let world: World | undefined;
  afterEach(async () => {
    await world?.close();
    world = undefined;
  });

  const cases: readonly (readonly [string, Kind, Kind, Kind])[] = [
    ["a third that knows only Isthmus is told of the other", "isthmus", "2.15", "2.15"],
    ["a third that knows only a nats-server finds Isthmus", "2.15", "isthmus", "2.15"],
    ["Isthmus that knows only a nats-server finds the other nats-server", "2.15", "2.15", "isthmus"],
    ["Isthmus that knows only Isthmus finds the nats-server", "isthmus", "2.15", "isthmus"],
    ["an old third that knows only Isthmus is told of the other", "isthmus", "2.10", "2.8"],
  ];
  for (const [title, first, second, third] of cases) {
    describeWith(title, [first, second, third], () => {
      test("and all three become a full mesh", async () => {
        world = await meshRegions(
          { name: "A", kind: first, gateways: ["B"] },
          { name: "B", kind: second, gateways: ["A"] },
          { name: "C", kind: third, gateways: ["A"] },
        );
        const clients = await Promise.all(NAMES.map((name) => world!.client(name)));
        await allReach(...clients);
        const found = await outbound(world.member("C"), "B");
        expect(found).toBeDefined();
      });
    });
  }

  describeWith("a listed region that starts later", ["isthmus", "2.15"], () => {
    test.each([
      ["a pair", "isthmus", ["B/1", "B/2"]],
      ["a cluster", "2.15", ["B"]],
    ] as const)("is announced under the names with which it answers: %s", async (_, kind, names) => {
      // The region ignores gossip, so C can only learn of it from A.
      const late = { kind, gateways: ["A"], gateway: { reject_unknown: true }, stopped: true };
      world = await World.start({
        clusters: [
          { name: "A", kind: "isthmus", gateways: ["B"] },
          { name: "C", kind: "2.15", gateways: ["A"] },
          { name: "HUB", kind: "2.15" },
          ...names.map((name) => ({ ...late, name })),
        ],
        links: kind === "isthmus" ? names.map((from) => ({ from, to: "HUB" })) : [],
      });
      const dialed = () => new Set(world!.member("C").log.match(/(?<=implicit gateway ")[^"]+/g));
      await allReach(await world.client("A"), await world.client("C"));
      expect(dialed()).toEqual(new Set());
      await world.startAll(names.map((name) => world!.member(name)));
      await eventually(() => expect(dialed()).toEqual(new Set(names)));
    });
  });

  describeWith("Isthmus without configured gateways", ["isthmus", "2.15"], () => {
    test("dials the gateways that connect to it", async () => {
      world = await meshRegions(
        { name: "A", kind: "isthmus", gateways: [] },
        { name: "B", kind: "2.15", gateways: ["A"], servers: 3 },
      );
      for (const index of [0, 1, 2])
        await allReach(await world.client("A"), await world.client("B", { index }));
      await world.member("A").restart();
      await world.meshed();
      for (const index of [0, 1, 2])
        await allReach(await world.client("A"), await world.client("B", { index }));
    });
  });
});

// With reject_unknown at both ends the two outer regions can't connect, so only Isthmus could join them.
describeWith("two regions that are connected only to Isthmus", ["isthmus", "2.15"], () => {
  let world: World;
  beforeAll(async () => {
    const strict = { reject_unknown: true };
    world = await startRegions(
      { name: "LEFT", kind: "2.15", gateways: ["ISTHMUS"], gateway: strict },
      { name: "ISTHMUS", kind: "isthmus", gateways: ["LEFT", "RIGHT"] },
      { name: "RIGHT", kind: "2.15", gateways: ["ISTHMUS"], gateway: strict },
    );
    await world.meshed("LEFT", "ISTHMUS");
    await world.meshed("RIGHT", "ISTHMUS");
  });
  afterEach(() => world?.closeClients());
  afterAll(() => world?.close());

  test("receive messages from Isthmus, but not from each other through it", async () => {
    const [left, isthmus, right] = [
      await world.client("LEFT"),
      await world.client("ISTHMUS"),
      await world.client("RIGHT"),
    ];
    const subject = unique("transit");
    const [atIsthmus, atRight] = [await collect(isthmus, subject), await collect(right, subject)];
    await reaches(left, isthmus);
    await reaches(isthmus, right);
    await publishNumbers(left, subject, 100);
    await atIsthmus.has(100);
    await reaches(left, isthmus);
    await reaches(isthmus, right);
    expect([atIsthmus.count, atRight.count]).toEqual([100, 0]);
    expect(await outbound(world.member("LEFT"), "RIGHT")).toBeUndefined();
    expect(await inbound(world.member("RIGHT"), "LEFT")).toEqual([]);
  });
});

// The publisher's own server chooses the nearest region, so Isthmus publishes here.
describeWith("three regions", ["isthmus", "2.15"], () => {
  let world: World;
  beforeAll(async () => {
    world = await meshRegions(
      { name: "ISTHMUS", kind: "isthmus" },
      { name: "NEAR", kind: "2.15", tapped: true },
      { name: "FAR", kind: "2.15", tapped: { delayMillis: 150, bytesPerSecond: Number.POSITIVE_INFINITY } },
    );
    await until("the round-trip times are known", async () => {
      const [near, far] = [
        await outbound(world.member("ISTHMUS"), "NEAR"),
        await outbound(world.member("ISTHMUS"), "FAR"),
      ];
      const [nearMillis, farMillis] = [rttMillis(near?.rtt), rttMillis(far?.rtt)];
      return nearMillis !== undefined && farMillis !== undefined && farMillis > 150 && nearMillis < farMillis;
    });
  });
  afterEach(() => world?.closeClients());
  afterAll(() => world?.close());

  test("a queue group in two regions is served by the nearer region, and by the other one if that fails", async () => {
    const [publisher, near, far] = [
      await world.client("ISTHMUS"),
      await world.client("NEAR"),
      await world.client("FAR"),
    ];
    const subject = unique("near");
    const atNear = await collect(near, subject, "crew");
    const atFar = await collect(far, subject, "crew");
    await allReach(publisher, near, far);
    await publishNumbers(publisher, subject, COUNT);
    await atNear.has(COUNT);
    await reaches(publisher, far);
    expect([atNear.count, atFar.count]).toEqual([COUNT, 0]);

    atNear.unsubscribe();
    await near.flush();
    await reaches(publisher, near);
    await publishNumbers(publisher, subject, COUNT);
    await atFar.has(COUNT);
    expect([atNear.count, atFar.count]).toEqual([COUNT, COUNT]);
  });
});

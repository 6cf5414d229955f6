// The weights of queue groups across leaf nodes: a leaf node gets messages in proportion to its members.

import { afterAll, afterEach, beforeAll, describe, expect, setDefaultTimeout, test } from "bun:test";
import { guardProcesses } from "../../lab/process.ts";
import type { Frame } from "../../lab/raw/gateway-frames.ts";
import { leafInterest } from "../../lab/raw/leaf-frames.ts";
import {
  acrossLeafs,
  LEAF_WAYS,
  type LeafEnd,
  type LeafPair,
  startPair,
} from "../../lab/topology/leaf-sides.ts";
import { World } from "../../lab/topology/world.ts";
import {
  allReach,
  type Collector,
  collect,
  haveTogether,
  publishNumbers,
  reaches,
  sortedNumbers,
  unique,
} from "../../lab/traffic/messages.ts";
import { until } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

const COUNT = 200;

acrossLeafs((pair) => {
  let world: World;
  beforeAll(async () => {
    world = await startPair(pair, { hub: { tapped: true } });
  });
  afterEach(() => world?.closeClients());
  afterAll(() => world?.close());
  describe.each([...LEAF_WAYS])("from %s to %s", (from, to) => weights(() => world, from, to));
});

acrossLeafs((pair) => twoSpokes(pair));

function weights(world: () => World, from: LeafEnd, to: LeafEnd): void {
  test("the weight of a queue group is updated for each new and removed member", async () => {
    const [near, far] = [await world().client(from), await world().client(to)];
    const subject = unique("weight");
    const advertised = () => leafInterest(said(world(), to), subject);
    const crew: Collector[] = [];
    for (let size = 1; size <= 3; size++) {
      crew.push(await collect(far, subject, "crew"));
      await until("the weight is told", () => advertised().length === size);
    }
    for (let left = 2; left >= 0; left--) {
      crew.pop()!.unsubscribe();
      await far.flush();
      await until("the weight is told", () => advertised().length === 6 - left);
    }
    await reaches(near, far);
    const up = [1, 2, 3, 2, 1].map((weight) => `LS+ ${subject} crew ${weight}`);
    expect(advertised()).toEqual([...up, `LS- ${subject} crew`]);
  });
}

function twoSpokes(pair: LeafPair): void {
  describe("two spokes of the hub", () => {
    let world: World;
    beforeAll(async () => {
      world = await World.up({
        clusters: [
          { name: "HUB", kind: pair.hub },
          { name: "ONE", kind: pair.spoke },
          { name: "TWO", kind: pair.spoke },
        ],
        links: [
          { from: "ONE", to: "HUB" },
          { from: "TWO", to: "HUB" },
        ],
      });
    });
    afterEach(() => world?.closeClients());
    afterAll(() => world?.close());

    test("receive the messages of the hub according to their weights", async () => {
      const publisher = await world.client("HUB");
      const [one, two] = [await world.client("ONE"), await world.client("TWO")];
      const subject = unique("shares");
      const single = [await collect(one, subject, "crew")];
      const triple = await Promise.all([0, 1, 2].map(() => collect(two, subject, "crew")));
      await allReach(publisher, one, two);
      const many = COUNT * 5;
      await publishNumbers(publisher, subject, many);
      await haveTogether([...single, ...triple], many);
      for (const member of [one, two]) await reaches(publisher, member);
      expect(sortedNumbers([...single, ...triple])).toEqual(
        Array.from({ length: many }, (_, i) => String(i)),
      );
      // A quarter of a thousand is 250 on average; 68 is 5 standard deviations.
      expect(single[0]!.count).toBeGreaterThan(182);
      expect(single[0]!.count).toBeLessThan(318);
    });

    test("reach a queue group at the hub first, and at the other spoke if the hub has no member", async () => {
      const [hub, one, two] = [
        await world.client("HUB"),
        await world.client("ONE"),
        await world.client("TWO"),
      ];
      const subject = unique("nearest");
      const farthest = await collect(two, subject, "crew");
      await allReach(hub, one, two);
      await publishNumbers(one, subject, COUNT);
      await farthest.has(COUNT);
      const middle = await collect(hub, subject, "crew");
      await allReach(hub, one, two);
      await publishNumbers(one, subject, COUNT);
      await middle.has(COUNT);
      await allReach(hub, one, two);
      expect([farthest.count, middle.count]).toEqual([COUNT, COUNT]);
    });
  });
}

/** The frames that one end has sent on the link. */
function said(world: World, by: LeafEnd): Frame[] {
  return world.tap("HUB").frames(by === "SPOKE" ? "forth" : "back");
}

// Servers with a smaller max_payload than Isthmus. Messages that are too large for them are dropped and
// counted, and the connection stays open.

import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { monitor } from "../../lab/monitoring/endpoints.ts";
import { guardProcesses } from "../../lab/process.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { World } from "../../lab/topology/world.ts";
import { collect, reaches, unique } from "../../lab/traffic/messages.ts";
import { until } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

const SMALL = { top: { max_payload: 100_000 } };
const LARGE = "x".repeat(200_000);

describeWith("a large message", ["isthmus", "2.15"], () => {
  let world: World;
  beforeAll(async () => {
    world = await World.up({
      clusters: [
        { name: "H", kind: "2.15", ...SMALL },
        { name: "L", kind: "isthmus", gateways: ["W", "V"] },
        { name: "W", kind: "2.15", gateways: ["L", "V"], ...SMALL },
        { name: "V", kind: "isthmus", gateways: ["L", "W"], ...SMALL },
        { name: "S", kind: "2.15", ...SMALL },
        { name: "T", kind: "2.15", ...SMALL },
      ],
      links: [
        { from: "L", to: "H" },
        { from: "S", to: "L" },
        { from: "T", to: "L", remote: { compression: "off" } },
      ],
    });
  });
  afterAll(() => world?.close());

  /** The sizes of the messages that arrive when a large one is sent between two small ones. */
  async function arriving(name: string): Promise<number[]> {
    const [from, to] = [await world.client("L"), await world.client(name)];
    const subject = unique("large");
    const got = await collect(to, subject);
    await reaches(from, to);
    for (const text of ["before", LARGE, "after"]) from.publish(subject, text);
    await from.flush();
    await reaches(from, to);
    return got.texts.map((text) => text.length);
  }

  async function droppedTo(name: string): Promise<number | undefined> {
    const { leafs } = await monitor<{ leafs: { name: string; dropped_too_large: number }[] }>(
      world.member("L"),
      "leafz",
    );
    return leafs.find((leaf) => leaf.name === name)?.dropped_too_large;
  }

  test.each(["H", "S"])("is dropped and counted for %s, which has a lower max_payload", async (name) => {
    expect(await arriving(name)).toEqual([6, 5]);
    expect(await droppedTo(name)).toBe(1);
    expect(world.member(name).log).not.toMatch(/maximum payload/i);
  });

  test.each(["W", "V"])("reaches region %s, because gateways have no such limit", async (name) => {
    expect(await arriving(name)).toEqual([6, LARGE.length, 5]);
  });

  test("is dropped for a leaf node that does not announce its limit, after it has closed with that reason", async () => {
    const why = "Leafnode connection closed: Maximum Message Payload Exceeded";
    const times = (): number => world.member("L").log.split(why).length - 1;
    // A reset can end the write of the message before the leaf node's error is read.
    await until("the error is read", async () => (await arriving("T")).length > 0 && times() > 0, 20_000);
    expect(times()).toBe(1);
    expect(await arriving("T")).toEqual([6, 5]);
    expect([times(), await droppedTo("T")]).toEqual([1, 1]);
  });
});

// A cluster of two Isthmus servers and a nats-server: the shares of queue members.

import { afterAll, afterEach, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import type { NatsConnection } from "@nats-io/transport-node";
import { guardProcesses } from "../../lab/process.ts";
import { startRegions } from "../../lab/topology/clusters.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import type { World } from "../../lab/topology/world.ts";
import { allReach, collect, publishNumbers, unique } from "../../lab/traffic/messages.ts";
import { until } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

const COUNT = 300;

describeWith("a cluster of three servers", ["isthmus", "2.15"], () => {
  let world: World;
  beforeAll(async () => {
    world = await startRegions({ name: "M", kind: ["isthmus", "2.15", "isthmus"], accounts: ["ONE"] });
  });
  afterEach(() => world?.closeClients());
  afterAll(() => world?.close());

  const clients = (account = "ONE", at = [0, 1, 2]): Promise<NatsConnection[]> =>
    Promise.all(at.map((index) => world.client("M", { index, account })));

  test("one member of a group gets each message, and a server with more members gets more", async () => {
    const [one, two, three] = await clients();
    const more = await Promise.all([0, 0, 0].map((index) => world.client("M", { index, account: "ONE" })));
    const subject = unique("work");
    const members = [one!, two!, three!, ...more];
    const heard = await Promise.all(members.map((client) => collect(client, subject, "crew")));
    await allReach(one!, two!, three!);
    for (const from of [one!, two!, three!]) await publishNumbers(from, subject, COUNT);
    await until("all messages come", () => heard.reduce((sum, { count }) => sum + count, 0) >= 3 * COUNT);
    await allReach(one!, two!, three!);
    const counts = heard.map(({ count }) => count);
    expect(counts.reduce((sum, count) => sum + count)).toBe(3 * COUNT);
    // Each of the six members has the same chance: 150 of 900 messages, give or take five deviations.
    for (const count of counts) expect(Math.abs(count - COUNT / 2)).toBeLessThan(60);
  });
});

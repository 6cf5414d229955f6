// A cluster whose servers are leaf nodes of two regions that exchange messages. Messages between its own
// servers arrive twice, with nats-servers in the regions too, and no loop detection notices it. Isthmus
// reports it in both regions until one connection is closed.

import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { problemsAt } from "../../lab/monitoring/endpoints.ts";
import { freePort } from "../../lab/ports.ts";
import { guardProcesses } from "../../lab/process.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { World } from "../../lab/topology/world.ts";
import { collect, publishNumbers, reaches, unique } from "../../lab/traffic/messages.ts";
import { eventually, until } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

const COUNT = 20;

describeWith("a cluster linked to two regions", ["isthmus", "2.15"], () => {
  let world: World;
  beforeAll(async () => {
    const ports = [freePort(), freePort()];
    const routes = ports.map((port) => `nats-route://127.0.0.1:${port}`);
    const routed = ports.map((port) => ({
      cluster: { name: "C", listen: `127.0.0.1:${port}`, routes },
    }));
    world = await World.up({
      clusters: [
        { name: "A", kind: "isthmus", gateways: ["B"] },
        { name: "B", kind: "isthmus", gateways: ["A"] },
        { name: "C1", kind: "2.15", top: routed[0]! },
        { name: "C2", kind: "2.15", top: routed[1]! },
        { name: "other", kind: "2.15" },
      ],
      links: [
        { from: "C1", to: "A" },
        { from: "C2", to: "B" },
        { from: "other", to: "B" },
      ],
    });
  });
  afterAll(() => world?.close());

  /** How many of 20 messages from a client of one server arrive at a client of the other. */
  async function arriving(from: string, to: string): Promise<number> {
    const [sender, receiver] = [await world.client(from), await world.client(to)];
    const subject = unique("twice");
    const got = await collect(receiver, subject);
    await reaches(sender, receiver);
    await publishNumbers(sender, subject, COUNT);
    // The second copies take longer.
    await Bun.sleep(200);
    await world.closeClients();
    return got.count;
  }

  /** The leaf nodes that /healthz of a region reports, each with the other region. */
  async function reported(region: string): Promise<string[]> {
    return (await problemsAt(world.member(region))).map(({ about, reason }) => `${about}: ${reason}`).sort();
  }

  test("is reported in both regions, until one connection is closed", async () => {
    await until("messages arrive twice", async () => (await arriving("C1", "C2")) === 2 * COUNT);
    const error = 'messages of cluster "C" arrive twice, also by its connection to region';
    await eventually(async () => {
      expect(await reported("A")).toEqual([`C1: ${error} "B"`]);
      expect(await reported("B")).toEqual([`C2: ${error} "A"`]);
    });
    const said = 'Account "$G" has links to one cluster, "C", here and in region';
    await eventually(() => {
      expect(world.member("A").log.split(`${said} "B"`)).toHaveLength(2);
      expect(world.member("B").log.split(`${said} "A"`)).toHaveLength(2);
    });
    await world.member("C2").stop();
    await eventually(async () => expect(await reported("A")).toEqual([]));
    await eventually(async () => expect(await reported("B")).toEqual([]));
  });
});

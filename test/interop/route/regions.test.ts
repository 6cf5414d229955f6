// A cluster of two servers and a nats-server, connected to a region of nats-servers: each message crosses
// once, whichever server carries it, and answers find the server that asked.

import { afterAll, afterEach, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import type { NatsConnection } from "@nats-io/transport-node";
import type { Gatewayz } from "../../../src/monitoring/api/shapes/gatewayz.ts";
import { monitor, problemsAt } from "../../lab/monitoring/endpoints.ts";
import { freePort } from "../../lab/ports.ts";
import { guardProcesses } from "../../lab/process.ts";
import { startRegions, startRouted } from "../../lab/topology/clusters.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import type { World } from "../../lab/topology/world.ts";
import { allReach, collect, publishNumbers, unique } from "../../lab/traffic/messages.ts";
import { eventually, until } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

const COUNT = 100;
const SYSTEM = { accounts: ["ONE", "SYS"], top: { system_account: "SYS" } };

describeWith("a cluster of three servers beside a region", ["isthmus", "2.15"], () => {
  let world: World;
  beforeAll(async () => {
    // The cluster is told of the region by whoever connects, and its servers tell each other.
    world = await startRegions(
      { name: "M", kind: ["isthmus", "2.15", "isthmus"], gateways: [], ...SYSTEM },
      { name: "R", kind: ["2.15", "2.15"], ...SYSTEM },
    );
    await world.gatewayLinked("M", "R");
  });
  afterEach(() => world?.closeClients());
  afterAll(() => world?.close());

  const clients = (cluster: string, account = "ONE"): Promise<NatsConnection[]> =>
    world.clients([cluster], { account });

  test.each([
    ["M", "R"],
    ["R", "M"],
  ])("from %s to %s, each client gets each message once", async (from, to) => {
    const [senders, receivers] = await Promise.all([clients(from), clients(to)]);
    const all = [...senders, ...receivers];
    const subject = unique("cross");
    const heard = await Promise.all(all.map((client) => collect(client, subject)));
    const crews = await Promise.all(receivers.map((client) => collect(client, subject, "crew")));
    await allReach(...all);
    for (const sender of senders) await publishNumbers(sender, subject, COUNT);
    await until("the messages are there", () => heard.every(({ count }) => count >= senders.length * COUNT));
    await allReach(...all);
    for (const { count } of heard) expect(count).toBe(senders.length * COUNT);
    expect(crews.reduce((sum, { count }) => sum + count, 0)).toBe(senders.length * COUNT);
  });

  test.each([
    ["M", "R"],
    ["R", "M"],
  ])("requests from %s to %s are answered before interest in the reply has crossed", async (from, to) => {
    const [askers, responders] = await Promise.all([clients(from), clients(to)]);
    const subject = unique("ask");
    for (const [i, client] of responders.entries()) {
      client.subscribe(`${subject}.${i}`, { callback: (_, message) => void message.respond(`by ${i}`) });
    }
    await allReach(...askers, ...responders);
    for (let round = 0; round < 10; round++) {
      // A new client has an inbox that nobody knows.
      const fresh = await clients(from);
      const answers = fresh.flatMap((client) =>
        responders.map(async (_, i) =>
          (await client.request(`${subject}.${i}`, "", { timeout: 5_000 })).string(),
        ),
      );
      const wanted = fresh.flatMap(() => responders.map((_, i) => `by ${i}`));
      expect(await Promise.all(answers)).toEqual(wanted);
      for (const client of fresh) await client.close();
    }
  });

  test("the region is up for each server, also for one to which it has no connection", async () => {
    for (const index of [0, 2]) {
      await eventually(async () => {
        const { regions } = await monitor<Gatewayz>(world.member("M", index), "/gatewayz");
        expect(regions).toEqual({ R: { state: "up", configured: false, gateways: ["R"] } });
      });
    }
  });

  test("each server answers requests to all servers once, wherever they are asked", async () => {
    const all = [...(await clients("M", "SYS")), ...(await clients("R", "SYS"))];
    await allReach(...all);
    for (const client of all) {
      const inbox = unique("_INBOX");
      const answers = await collect(client, inbox);
      client.publish("$SYS.REQ.SERVER.PING.IDZ", "", { reply: inbox });
      await answers.has(all.length);
      await allReach(...all);
      const names = answers.messages.map((message) => message.json<{ name: string }>().name);
      expect(names.toSorted()).toEqual(["M1", "M2", "M3", "R1", "R2"]);
    }
  });

  test("when a server is killed, regions reach the others", async () => {
    const [one, , three] = await clients("M");
    const far = await clients("R");
    await world.member("M", 0).kill();
    await allReach(three!, ...far);
    await world.member("M", 0).start();
    await allReach(one!, three!, ...far);
  });
});

describeWith("a box in a cluster whose nats-servers have no gateways", ["isthmus", "2.15"], () => {
  test("lists each of them as a problem that advises sidecars, until it has gateways", async () => {
    const gateway = () => ({ name: "M", listen: `127.0.0.1:${freePort()}` });
    await using world = await startRouted({
      name: "M",
      kind: ["isthmus", "2.15", "2.15"],
      accounts: SYSTEM.accounts,
      top: (at) => ({ ...SYSTEM.top, ...(at === 0 ? { gateway: gateway() } : {}) }),
    });
    const listed = async () =>
      (await problemsAt(world.member("M"))).filter(({ kind }) => kind === "server without gateways");
    await eventually(async () => {
      const problems = await listed();
      expect(problems.map(({ about }) => about).toSorted()).toEqual(["M2", "M3"]);
      expect(problems[0]!.remedy).toContain("sidecars");
    });
    for (const at of [1, 2]) {
      await world.member("M", at).stop();
      await world.member("M", at).reconfigured((config) => ({ ...config, gateway: gateway() }));
    }
    await allReach(...(await world.clients(["M"], { account: "ONE" })));
    expect(await listed()).toEqual([]);
  });
});

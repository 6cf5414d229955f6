// A cluster of nats-servers without gateways, and two bridges that are members of it and connect it to a
// region: an active one, and one that waits.

import { afterAll, afterEach, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import type { NatsConnection } from "@nats-io/transport-node";
import type { JsonObject, Kind } from "../../lab/member.ts";
import { freePort } from "../../lab/ports.ts";
import { guardProcesses } from "../../lab/process.ts";
import { startRouted } from "../../lab/topology/clusters.ts";
import { accountsOf } from "../../lab/topology/description.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import type { World } from "../../lab/topology/world.ts";
import { allReach, collect, publishNumbers, unique } from "../../lab/traffic/messages.ts";
import { until } from "../../lab/wait.ts";

setDefaultTimeout(40_000);
guardProcesses();

const COUNT = 100;
const HOME: Kind = "2.15";
const ACCOUNTS = { accounts: accountsOf(["ONE", "TWO", "SYS"]), system_account: "SYS" };
/** The bridge learns of account TWO later. */
const FEWER = { accounts: accountsOf(["ONE", "SYS"]) };
const BRIDGES = [2, 3];

describeWith("two bridges between two nats-servers and a region", ["isthmus", HOME, "2.15"], () => {
  let world: World;
  beforeAll(async () => {
    const far = freePort();
    const gateways = [{ name: "R", url: `nats://127.0.0.1:${far}` }];
    const gateway = (): JsonObject => ({
      name: "M-gw",
      listen: `127.0.0.1:${freePort()}`,
      gateways,
    });
    const region = { ...ACCOUNTS, gateway: { name: "R", listen: `127.0.0.1:${far}` } };
    const top = (at: number): JsonObject =>
      BRIDGES.includes(at) ? { ...ACCOUNTS, ...FEWER, gateway: gateway() } : ACCOUNTS;
    const cluster = (at: number): JsonObject => (BRIDGES.includes(at) ? { bridge: true } : {});
    world = await startRouted(
      { name: "M", kind: [HOME, HOME, "isthmus", "isthmus"], top, cluster },
      // Leaf nodes of a nats-server and of both bridges.
      { name: "E", kind: [HOME, HOME, HOME], leafOf: "M", leafAt: 1 },
      { name: "R", kind: ["2.15"], top: () => region },
    );
  });
  afterEach(() => world?.closeClients());
  afterAll(() => world?.close());

  /** A client of each server: of the cluster, with the bridges last, and of the region. */
  const clients = (account = "ONE", clusters = ["M", "R"]): Promise<NatsConnection[]> =>
    world.clients(clusters, { account });

  test("each client gets each message once, also behind a leaf node of the cluster", async () => {
    const all = await clients("ONE", ["M", "E", "R"]);
    await allReach(...all);
    const subject = unique("plain");
    const heard = await Promise.all(all.map((client) => collect(client, subject)));
    await allReach(...all);
    for (const client of all) await publishNumbers(client, subject, COUNT);
    await until("the messages are there", () => heard.every(({ count }) => count >= all.length * COUNT));
    await allReach(...all);
    expect(heard.map(({ count }) => count)).toEqual(all.map(() => all.length * COUNT));
  });

  test("a queue group gets each message once, in the region only if no member is in the cluster", async () => {
    const all = await clients();
    const [one, two, far] = [all[0]!, all[1]!, all.at(-1)!];
    const subject = unique("work");
    const there = await collect(far, subject, "crew");
    await allReach(...all);
    await publishNumbers(one, subject, COUNT);
    await there.has(COUNT);
    const here = await collect(two, subject, "crew");
    await allReach(...all);
    await publishNumbers(one, subject, COUNT);
    await here.has(COUNT);
    await publishNumbers(far, subject, COUNT);
    await there.has(2 * COUNT);
    await allReach(...all);
    expect([here.count, there.count]).toEqual([COUNT, 2 * COUNT]);
  });

  test("requests are answered before interest in the reply has crossed, and seen once", async () => {
    const all = await clients();
    const subject = unique("ask");
    for (const [i, client] of all.entries()) {
      client.subscribe(`${subject}.${i}`, { callback: (_, message) => void message.respond(`by ${i}`) });
    }
    // Somebody who listens to everything gets neither requests nor answers twice.
    const taps = await Promise.all(all.map((client) => collect(client, "_INBOX.>")));
    await allReach(...all);
    const rounds = 10;
    for (let round = 0; round < rounds; round++) {
      const fresh = await clients();
      const answers = fresh.flatMap((client) =>
        all.map(async (_, i) => (await client.request(`${subject}.${i}`, "", { timeout: 5_000 })).string()),
      );
      expect(await Promise.all(answers)).toEqual(fresh.flatMap(() => all.map((_, i) => `by ${i}`)));
      for (const client of fresh) await client.close();
    }
    await allReach(...all);
    expect(taps.map(({ count }) => count)).toEqual(all.map(() => rounds * all.length ** 2));
  });

  test("interest in the replies of these requests ends", async () => {
    const replies = async (): Promise<string[]> => {
      const answer = await fetch(`${world.member("M").monitorUrl}/routez?subs=1`);
      // Servers have inboxes too, with fewer tokens.
      return (await answer.text()).match(/"_INBOX\.[^".]+\.[^"]+/g) ?? [];
    };
    await until("the cluster has none", async () => (await replies()).length === 0);
  });

  test("system accounts and key-value stores of the two sides are separate", async () => {
    const system = await clients("SYS");
    const active = world.members("M").find(({ log }) => log.includes("Bridge is active"))!;
    for (const [client, names] of [
      [system[0]!, ["M1", "M2", "M3", "M4"]],
      [system.at(-1)!, [active.name, "R1"]],
    ] as const) {
      const inbox = unique("_INBOX");
      const answers = await collect(client, inbox);
      client.publish("$SYS.REQ.SERVER.PING.IDZ", "", { reply: inbox });
      await answers.has(names.length);
      expect(answers.messages.map((message) => message.json<{ name: string }>().name).toSorted()).toEqual([
        ...names,
      ]);
    }
    const all = await clients();
    const heard = await Promise.all(all.map((client) => collect(client, "$KV.>")));
    await allReach(...all);
    all[0]!.publish("$KV.bucket.near");
    all.at(-1)!.publish("$KV.bucket.far");
    await allReach(...all);
    expect(heard[1]!.messages.map(({ subject }) => subject)).toEqual(["$KV.bucket.near"]);
    expect(heard.at(-1)!.messages.map(({ subject }) => subject)).toEqual(["$KV.bucket.far"]);
  });

  test("an account that the bridge learns of by a reload crosses too", async () => {
    const near = await world.client("M", { account: "TWO" });
    const far = await world.client("R", { account: "TWO" });
    const subject = unique("new");
    const heard = await collect(far, subject);
    for (const at of BRIDGES)
      await world.member("M", at).reload((config) => ({ ...config, accounts: ACCOUNTS.accounts }));
    await allReach(near, far);
    near.publish(subject, "once");
    await allReach(near, far);
    expect(heard.texts).toEqual(["once"]);
  });

  test("while the region is disconnected, requests to it fail at once", async () => {
    const [near] = await clients("ONE", ["M"]);
    const responder = await world.client("R", { account: "ONE" });
    const subject = unique("away");
    responder.subscribe(subject, { callback: (_, message) => void message.respond("yes") });
    await allReach(near!, responder);
    expect((await near!.request(subject)).string()).toBe("yes");
    await world.member("R").stop();
    await until("the cluster knows", () =>
      near!.request(subject, "", { timeout: 1_000 }).then(
        () => false,
        (error: Error) => /no responders/i.test(error.message),
      ),
    );
    await world.member("R").start();
    await allReach(near!, await world.client("R", { account: "ONE" }));
  });

  test("a server of the cluster that was disconnected hears of the region's interest again", async () => {
    const far = await world.client("R", { account: "ONE" });
    const subject = unique("again");
    const heard = await collect(far, subject);
    await world.member("M").restart();
    const near = await world.client("M", { account: "ONE" });
    await allReach(near, far);
    near.publish(subject, "back");
    await allReach(near, far);
    expect(heard.texts).toEqual(["back"]);
  });

  test("the region finds the second bridge under the same gateway name", async () => {
    const active = world.members("M").find(({ log }) => log.includes("Bridge is active"))!;
    await active.restart();
    await allReach(await world.client("M", { account: "ONE" }), await world.client("R", { account: "ONE" }));
  });

  test("a server with gateways of its own is refused, and the log says what to do", async () => {
    const gateway: JsonObject = { name: "M", listen: `127.0.0.1:${freePort()}` };
    await world.member("M", 1).stop();
    await world.member("M", 1).reconfigured((config) => ({ ...config, gateway }));
    await until("the bridge notices", () =>
      /Server "M2" of cluster "M" has gateways too.*remove its gateway block/.test(
        world.member("M", BRIDGES[0]).log,
      ),
    );
  });
});

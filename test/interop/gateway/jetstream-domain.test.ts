// A gateway box that has the JetStream domain of its super-cluster, and no JetStream of its own. Every test
// also runs with a nats-server as the box, which proves the expected values. Source: rewrites.md §7, §8.

import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { AckPolicy, jetstream, jetstreamManager } from "@nats-io/jetstream";
import { describeKind } from "../../lab/member.ts";
import { guardProcesses } from "../../lab/process.ts";
import { accountsOf } from "../../lab/topology/description.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { World } from "../../lab/topology/world.ts";
import { hasMetaLeader } from "../../lab/traffic/jetstream.ts";
import { allReach } from "../../lab/traffic/messages.ts";
import { until } from "../../lab/wait.ts";

setDefaultTimeout(120_000);
guardProcesses();

const { SYS, APP } = accountsOf(["SYS", "APP"]) as Record<"SYS" | "APP", object>;
const TOP = { accounts: { SYS: { ...SYS }, APP: { ...APP, jetstream: "enabled" } }, system_account: "SYS" };
const IN_DOMAIN = { ...TOP, jetstream: { enabled: false, domain: "hub" } };
/** A spoke that knows the account APP as LOCAL. */
const RENAMED = { ...IN_DOMAIN, accounts: { SYS: TOP.accounts.SYS, LOCAL: TOP.accounts.APP } };

for (const kind of ["isthmus", "2.15"] as const) {
  describeWith(`${describeKind(kind)} as a box in the JetStream domain "hub"`, [kind, "2.15"], () => {
    let world: World;
    const client = (place: string, account = "APP") => world.client(place, { account });

    beforeAll(async () => {
      world = await World.up({
        clusters: [
          {
            name: "west",
            kind: "2.15",
            servers: 3,
            jetstream: true,
            domain: "hub",
            gateways: ["box"],
            top: TOP,
          },
          { name: "box", kind, gateways: ["west"], accounts: [], top: IN_DOMAIN },
          { name: "edge", kind: "2.15", accounts: ["APP"] },
          { name: "extension", kind: "2.15", top: IN_DOMAIN },
          { name: "renamed", kind, top: RENAMED },
        ],
        links: [
          { from: "edge", to: "box", account: "APP" },
          ...["APP", "SYS"].map((account) => ({ from: "extension", to: "box", account })),
          { from: "renamed", to: "box", account: "SYS" },
          { from: "renamed", to: "box", account: "LOCAL", login: "APP-user:APP-pass" },
        ],
      });
      await hasMetaLeader(world.members("west"), await client("west"));
    });
    afterAll(() => world?.close());

    test.each(["box", "edge"])(
      "a client of the %s creates, fills and reads a stream by its domain",
      async (place) => {
        const own = await client(place);
        const options = { domain: "hub", timeout: 2_000 };
        const manager = await until("JetStream answers", () => jetstreamManager(own, options));
        const name = `KV_${place}`;
        await manager.streams.add({ name, subjects: [`$KV.${place}.>`] });
        await manager.consumers.add(name, { durable_name: "reader", ack_policy: AckPolicy.Explicit });
        await allReach(own, ...(await world.clients(["west"], { account: "APP" })));
        await own.request(`$JS.hub.API.$KV.${place}.sky`, "blue");
        const message = await (await jetstream(own, options).consumers.get(name, "reader")).next();
        expect([message?.subject, message?.string()]).toEqual([`$KV.${place}.sky`, "blue"]);
        expect(await message!.ackAck()).toBe(true);
      },
    );

    test("a leaf node in the same domain and in the system account needs no domain in its requests", async () => {
      const own = await client("extension");
      const manager = await until("JetStream answers", () => jetstreamManager(own, { timeout: 2_000 }));
      expect(await manager.getAccountInfo()).toMatchObject({ domain: "hub" });
    });

    test("a spoke that has its own name for the account acts on the account's streams at the hub", async () => {
      const own = await client("renamed");
      const manager = await until("JetStream answers", () => jetstreamManager(own, { timeout: 2_000 }));
      await manager.streams.add({ name: "RENAMED", placement: { cluster: "west", tags: [] } });
      expect(await (await jetstreamManager(await client("west"))).streams.names().next()).toContain(
        "RENAMED",
      );
    });

    test("the box names its domain to clients, and matches a system request's filter for it", async () => {
      const system = await client("box", "SYS");
      expect(system.info).toMatchObject({ domain: "hub" });
      const filter = JSON.stringify({ server_name: "box", domain: "hub" });
      const answer = await system.request("$SYS.REQ.SERVER.PING.VARZ", filter);
      expect(answer.json()).toMatchObject({ server: { name: "box", domain: "hub" } });
    });
  });
}

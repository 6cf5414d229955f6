// The system account over a leaf node connection, as between nats-servers. A server connected in it is
// visible from the other end, answers requests from there, and sends its events.

import { afterAll, afterEach, beforeAll, describe, expect, setDefaultTimeout, test } from "bun:test";
import {
  asked,
  askedAll,
  idOf,
  rows,
  type ServerReply,
  SYSTEM_ACCOUNTS,
  tool,
} from "../../lab/monitoring/system.ts";
import { guardProcesses } from "../../lab/process.ts";
import { testUnless } from "../../lab/skip.ts";
import { whyNoNatsCli } from "../../lab/tools/nats-cli.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { World } from "../../lab/topology/world.ts";
import { allReach, collect, reaches, unique } from "../../lab/traffic/messages.ts";
import { eventually, until } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

for (const [hub, spoke] of [
  ["isthmus", "2.15"],
  ["2.15", "isthmus"],
  ["isthmus", "isthmus"],
] as const) {
  describeWith(`a ${spoke} spoke and a ${hub} hub`, [hub, spoke], () => {
    let world: World;
    beforeAll(async () => {
      world = await World.up({
        clusters: [
          { name: "HUB", kind: hub, ...SYSTEM_ACCOUNTS },
          { name: "SPOKE", kind: spoke, ...SYSTEM_ACCOUNTS },
        ],
        links: [
          { from: "SPOKE", to: "HUB", account: "SYS" },
          { from: "SPOKE", to: "HUB", account: "APP" },
        ],
      });
    });
    afterEach(() => world?.closeClients());
    afterAll(() => world?.close());

    describe.each(["HUB", "SPOKE"])("requested at %s", (at) => {
      test("both servers answer", async () => {
        const client = await world.client(at, { account: "SYS" });
        await eventually(async () =>
          expect((await askedAll(client, "$SYS.REQ.SERVER.PING", 2)).size).toBe(2),
        );
        for (const name of ["HUB", "SPOKE"]) {
          const id = await idOf(world, name);
          expect((await asked(client, `$SYS.REQ.SERVER.${id}.VARZ`)).server.name).toBe(name);
        }
      });

      test("both servers list the connections of an account", async () => {
        await world.client("HUB", { account: "APP" });
        await world.client("SPOKE", { account: "APP" });
        const client = await world.client(at, { account: "SYS" });
        const answers = await askedAll(client, "$SYS.REQ.ACCOUNT.APP.CONNZ", 2);
        expect([...answers.keys()].sort()).toEqual(["HUB", "SPOKE"]);
      });

      test("the statistics of both servers arrive", async () => {
        const client = await world.client(at, { account: "SYS" });
        const statistics = await collect(client, "$SYS.SERVER.*.STATSZ");
        const names = () => new Set(statistics.messages.map((each) => each.json<ServerReply>().server.name));
        await reaches(await world.client(at === "HUB" ? "SPOKE" : "HUB", { account: "SYS" }), client);
        // Without a reply subject, all servers publish their statistics.
        client.publish("$SYS.REQ.SERVER.PING");
        await until("both have published", () => names().size === 2);
      });

      test("an ordinary account's own subject below $SYS crosses", async () => {
        const from = await world.client(at === "HUB" ? "SPOKE" : "HUB", { account: "APP" });
        const client = await world.client(at, { account: "APP" });
        const events = await collect(client, "$SYS.ACCOUNT.APP.>");
        await reaches(from, client);
        from.publish("$SYS.ACCOUNT.APP.EVENT");
        await events.has(1);
      });

      test("a login at either server is reported", async () => {
        const client = await world.client(at, { account: "SYS" });
        const told: string[] = [];
        client.subscribe("$SYS.ACCOUNT.APP.CONNECT", {
          callback: (_, message) => void told.push(message.json<{ server: { name: string } }>().server.name),
        });
        await reaches(await world.client(at === "HUB" ? "SPOKE" : "HUB", { account: "SYS" }), client);
        await world.client("HUB", { account: "APP" });
        await world.client("SPOKE", { account: "APP" });
        await until("both told", () => told.length >= 2);
        expect(told.sort()).toEqual(["HUB", "SPOKE"]);
      });

      test("a client receives its user information from its own server", async () => {
        for (const account of ["APP", "SYS"]) {
          const client = await world.client(at, { account });
          const inbox = unique("_INBOX");
          const answers = await collect(client, inbox);
          client.publish("$SYS.REQ.USER.INFO", "", { reply: inbox });
          await answers.has(1);
          // An answer of the other server would come later.
          await Bun.sleep(300);
          const servers = answers.messages.map((message) => message.json<ServerReply>().server.name);
          // In the system account itself, nats-servers also answer for each other's clients, and later.
          expect(account === "SYS" ? servers.slice(0, 1) : servers).toEqual([at]);
        }
      });

      testUnless(whyNoNatsCli(), "server report leafnodes has both ends of both links", async () => {
        const table = rows(await tool(world, at, "SYS", "server", "report", "leafnodes", "2"));
        const ends = table.filter(([server]) => ["HUB", "SPOKE"].includes(server!));
        expect(ends.map(([server, name, account]) => `${server} ${name} ${account}`).sort()).toEqual([
          "HUB SPOKE APP",
          "HUB SPOKE SYS",
          "SPOKE HUB APP",
          "SPOKE HUB SYS",
        ]);
      });
    });
  });
}

describeWith("a leaf node that is not connected in the system account", ["isthmus", "2.15"], () => {
  test.each([
    ["2.15", "2.15"],
    ["isthmus", "2.15"],
    ["2.15", "isthmus"],
  ] as const)("and its hub both list an account's own connections, as %s and %s", async (hub, spoke) => {
    await using world = await World.up({
      clusters: [
        { name: "HUB", kind: hub, ...SYSTEM_ACCOUNTS },
        { name: "SPOKE", kind: spoke, ...SYSTEM_ACCOUNTS },
      ],
      links: [{ from: "SPOKE", to: "HUB", account: "APP" }],
    });
    const clients = await world.clients(["HUB", "SPOKE"], { account: "APP" });
    await allReach(...clients);
    for (const client of clients) {
      const answers = await askedAll(client, "$SYS.REQ.ACCOUNT.PING.CONNZ", 2);
      expect([...answers.keys()].sort()).toEqual(["HUB", "SPOKE"]);
    }
  });
});

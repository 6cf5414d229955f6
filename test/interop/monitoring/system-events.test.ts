// Events about connections in the system account. Those of Isthmus have the same fields as those of a
// nats-server 2.15 for the same actions, and both servers receive them.

import { afterAll, afterEach, beforeAll, describe, expect, setDefaultTimeout, test } from "bun:test";
import { connect, type NatsConnection } from "@nats-io/transport-node";
import { asked, idOf, type Reply, SYSTEM_ACCOUNTS, shape } from "../../lab/monitoring/system.ts";
import { guardProcesses } from "../../lab/process.ts";
import { meshRegions } from "../../lab/topology/clusters.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import type { World } from "../../lab/topology/world.ts";
import { reaches } from "../../lab/traffic/messages.ts";
import { until } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

interface Event extends Reply {
  readonly server: { readonly name: string; readonly id: string; readonly seq: number };
}

describeWith("events of Isthmus and a nats-server 2.15", ["isthmus", "2.15"], () => {
  let world: World;
  beforeAll(async () => {
    const top = { ...SYSTEM_ACCOUNTS.top, lame_duck_grace_period: "1s" };
    world = await meshRegions(
      { name: "ISTHMUS", kind: "isthmus", ...SYSTEM_ACCOUNTS, top },
      { name: "EAST", kind: "2.15", ...SYSTEM_ACCOUNTS },
    );
  });
  afterEach(() => world?.closeClients());
  afterAll(() => world?.close());

  /** All events under a subject from now on, received at one of the servers. */
  async function listening(at: string, subject: string): Promise<{ subject: string; event: Event }[]> {
    const client = await world.client(at, { account: "SYS" });
    const events: { subject: string; event: Event }[] = [];
    client.subscribe(subject, {
      callback: (_, message) => void events.push({ subject: message.subject, event: message.json<Event>() }),
    });
    const other = await world.client(at === "ISTHMUS" ? "EAST" : "ISTHMUS", { account: "SYS" });
    await reaches(other, client);
    return events;
  }

  // The round-trip time is known after the first PONG; nats-server already measures one at the login.
  const members = (event: Event): string[] =>
    shape(event)
      .filter((name) => !name.startsWith(".server") && name !== ".client.rtt:number")
      .sort();

  async function visit(at: string): Promise<NatsConnection> {
    const client = await world.client(at, { account: "APP", more: { name: "visitor" } });
    client.publish("a", "12345");
    await client.flush();
    return client;
  }

  describe.each(["ISTHMUS", "EAST"])("received at %s", (at) => {
    test("CONNECT and DISCONNECT of an account", async () => {
      const events = await listening(at, "$SYS.ACCOUNT.APP.*");
      const byServer = new Map<string, Event[]>();
      for (const cluster of ["ISTHMUS", "EAST"]) {
        const client = await visit(cluster);
        const cid = client.info!.client_id;
        await client.close();
        const own = await until(`${cluster} told of it`, () => {
          const of = events
            .filter(({ event }) => event.server.name === `${cluster}1`)
            .map(({ event }) => event);
          return of.length >= 2 ? of : undefined;
        });
        byServer.set(cluster, own);
        expect(own.map(({ type }) => type as unknown)).toEqual([
          "io.nats.server.advisory.v1.client_connect",
          "io.nats.server.advisory.v1.client_disconnect",
        ]);
        const [, left] = own;
        expect(left!["client"]).toMatchObject({
          id: cid,
          acc: "APP",
          user: "APP-user",
          name: "visitor",
          kind: "Client",
        });
        expect([left!["reason"], left!["sent"]]).toEqual(["Client Closed", { msgs: 1, bytes: 5 }]);
      }
      for (const i of [0, 1])
        expect(members(byServer.get("ISTHMUS")![i]!)).toEqual(members(byServer.get("EAST")![i]!));
    });

    test("CONNS of an account, under both of its subjects", async () => {
      const events = [
        await listening(at, "$SYS.ACCOUNT.APP.SERVER.CONNS"),
        await listening(at, "$SYS.SERVER.ACCOUNT.APP.CONNS"),
      ];
      for (const cluster of ["ISTHMUS", "EAST"]) await visit(cluster);
      const told = await until("both servers tell of one connection, twice", () => {
        const all = events.map((list) =>
          ["ISTHMUS1", "EAST1"].map((name) =>
            list.find(({ event }) => event.server.name === name && event["conns"] === 1),
          ),
        );
        return all.flat().every((found) => found !== undefined)
          ? all.flat().map((found) => found!.event)
          : undefined;
      });
      expect(members(told[0]!)).toEqual(members(told[1]!));
      await world.closeClients();
    });

    test("CLIENT.AUTH.ERR and the following events after a rejected login", async () => {
      const refused = await listening(at, "$SYS.SERVER.*.CLIENT.AUTH.ERR");
      const ended = await listening(at, "$SYS.ACCOUNT.$G.DISCONNECT");
      for (const cluster of ["ISTHMUS", "EAST"]) {
        const servers = `127.0.0.1:${world.member(cluster).ports.client}`;
        await connect({ servers, user: "APP-user", pass: "wrong", reconnect: false }).catch(() => {});
      }
      const [isthmus, east] = await until("both told of it", () => {
        const found = ["ISTHMUS1", "EAST1"].map((name) =>
          refused.find(({ event }) => event.server.name === name),
        );
        return found.every((one) => one !== undefined) ? found.map((one) => one!.event) : undefined;
      });
      expect(members(isthmus!)).toEqual(members(east!));
      const what = (event: Event) => {
        const { acc, user } = event["client"] as { acc: string; user: string };
        return [event["reason"], acc, user, event["type"]];
      };
      expect(what(isthmus!)).toEqual(what(east!));
      await until("the end is told alike", () => ended.length === 2);
      expect(ended.map(({ event }) => event.server.name).sort()).toEqual(["EAST1", "ISTHMUS1"]);
    });

    // test/monitoring/system.test.ts has a local subscriber, in virtual time.
    if (at === "ISTHMUS") return;
    test("STATSZ is sent periodically", async () => {
      const events = await listening(at, "$SYS.SERVER.*.STATSZ");
      const id = await idOf(world, "ISTHMUS");
      await until("Isthmus told its figures", () =>
        events.some(({ subject }) => subject === `$SYS.SERVER.${id}.STATSZ`),
      );
    });
  });

  test("SHUTDOWN is published before the stop, and LAMEDUCK at the start of lame duck mode", async () => {
    for (const [how, wanted] of [
      ["SIGTERM", ["SHUTDOWN"]],
      ["SIGUSR2", ["LAMEDUCK", "SHUTDOWN"]],
      ["LDM without a client", ["LAMEDUCK", "SHUTDOWN"]],
    ] as const) {
      const id = await idOf(world, "ISTHMUS");
      const client = await world.client("EAST", { account: "SYS" });
      const said: string[] = [];
      for (const what of ["SHUTDOWN", "LAMEDUCK"]) {
        client.subscribe(`$SYS.SERVER.${id}.${what}`, {
          callback: (_, message) => {
            expect(message.json<{ id: string }>().id).toBe(id);
            said.push(what);
          },
        });
      }
      await reaches(await world.client("ISTHMUS", { account: "SYS" }), client);
      if (how !== "LDM without a client") world.member("ISTHMUS").process.signal(how);
      else expect((await asked(client, `$SYS.REQ.SERVER.${id}.LDM`)).error).toBeUndefined();
      // There is a grace period before the last client is disconnected.
      await until("Isthmus said that it goes", () => said.length === wanted.length, 20_000);
      expect(said).toEqual([...wanted]);
      await world.closeClients();
      await world.member("ISTHMUS").restart();
      await world.meshed();
    }
  });
});

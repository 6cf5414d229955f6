// `default_js_domain` has the same effects in Isthmus and in a nats-server in its place.

import { afterEach, beforeEach, expect, setDefaultTimeout, test } from "bun:test";
import { join } from "node:path";
import { jetstream } from "@nats-io/jetstream";
import { Kvm } from "@nats-io/kv";
import { credsAuthenticator, type NatsConnection } from "@nats-io/transport-node";
import type { JsonObject, Kind } from "../../lab/member.ts";
import { Operator } from "../../lab/operator.ts";
import { loopback } from "../../lab/ports.ts";
import { guardProcesses } from "../../lab/process.ts";
import { loginOf } from "../../lab/topology/description.ts";
import { SIDECAR_PATHS, startPath } from "../../lab/topology/leaf-paths.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { World } from "../../lab/topology/world.ts";
import { allReach, Collector } from "../../lab/traffic/messages.ts";
import { eventually, rejectionOf, until } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

/** Published subjects, and what becomes of them under the default domain east. */
const MAPPED = {
  "$JS.API.INFO": "$JS.east.API.INFO",
  "$JS.API.STREAM.INFO.S": "$JS.east.API.STREAM.INFO.S",
  "$JS.API.CONSUMER.MSG.NEXT.S.c": "$JS.east.API.CONSUMER.MSG.NEXT.S.c",
  "$JS.API.DIRECT.GET.S": "$JS.east.API.DIRECT.GET.S",
  "$JS.API.META.LEADER.STEPDOWN": "$JS.east.API.META.LEADER.STEPDOWN",
  "$JS.API.SERVER.REMOVE": "$JS.east.API.SERVER.REMOVE",
  "$JS.API.ACCOUNT.PURGE.A": "$JS.east.API.ACCOUNT.PURGE.A",
  "$KV.b.k": "$JS.east.API.$KV.b.k",
  "$OBJ.b.k": "$JS.east.API.$OBJ.b.k",
  "$O.b.C.k": "$O.b.C.k",
  "$JS.API.OTHER": "$JS.API.OTHER",
  "$JS.west.API.INFO": "$JS.west.API.INFO",
};
const [PLAIN, IN_EAST] = [Object.keys(MAPPED), Object.values(MAPPED)];

/** Publishes on the subjects, and returns those on which the client receives its own messages. */
async function arrivals(client: NatsConnection, subjects = PLAIN): Promise<string[]> {
  const all = new Collector(client, ">");
  for (const subject of subjects) client.publish(subject, "own");
  await client.flush();
  all.unsubscribe();
  return all.messages.filter((message) => message.string() === "own").map(({ subject }) => subject);
}

function account(name: string, more: JsonObject = {}): JsonObject {
  const { user, pass: password } = loginOf(name);
  return { [name]: { users: [{ user, password }], ...more } };
}

const storing = (world: World, more: JsonObject = {}) => ({
  jetstream: { store_dir: join(world.dir, "store"), ...more },
});

async function storesKey(client: NatsConnection): Promise<void> {
  const buckets = new Kvm(jetstream(client));
  const bucket = await until("a bucket is created", () => buckets.create("B", { allow_direct: true }));
  await until("a key is stored", () => bucket.put("colour", "red"));
  expect(await until("it is read", async () => (await bucket.get("colour"))?.string())).toBe("red");
}

/** Starts a hub and an edge server of the same JetStream domain, with these values of `default_js_domain`. */
async function startHubAndEdge(world: World, kind: Kind, atHub: JsonObject, atEdge: JsonObject) {
  const listen = loopback();
  const common = {
    accounts: { ...account("A"), ...account("B"), ...account("SYS") },
    system_account: "SYS",
    jetstream: { enabled: false, domain: "hub" },
  };
  const remotes = Object.keys(common.accounts).map((name) => {
    const { user, pass } = loginOf(name);
    return { account: name, url: `nats://${user}:${pass}@${listen}` };
  });
  return [
    await world.run("box", kind, { ...common, leafnodes: { listen }, default_js_domain: atHub }),
    await world.run("edge", "2.15", { ...common, leafnodes: { remotes }, default_js_domain: atEdge }),
  ] as const;
}

function clientsOf(world: World, name: string) {
  return Promise.all([world.client("box", { account: name }), world.client("edge", { account: name })]);
}

/** Returns the subjects that reach the edge server from the hub, and then those that reach the hub. */
async function crossing(world: World, name: string, subjects: readonly string[]): Promise<string[]> {
  const [box, edge] = await clientsOf(world, name);
  const crossed: string[] = [];
  for (const [from, to] of [
    [box, edge],
    [edge, box],
  ] as const) {
    const collectors = subjects.map((subject) => new Collector(to, subject.replace(/\w+$/, "*")));
    await allReach(from, to);
    for (const subject of subjects) from.publish(subject);
    await allReach(from, to);
    for (const { messages, unsubscribe } of collectors) {
      crossed.push(...messages.map(({ subject }) => subject));
      unsubscribe();
    }
  }
  return crossed;
}

for (const kind of ["isthmus", "2.15"] as const) {
  describeWith(`default_js_domain in ${kind}`, [kind, "2.15"], () => {
    let world: World;
    beforeEach(() => {
      world = new World();
    });
    afterEach(() => world.close());

    test("inserts the domain into an account's JetStream subjects", async () => {
      const box = await world.run("box", kind, {
        accounts: {
          ...account("A", { mappings: { "$KV.>": "replaced.>" } }),
          ...account("B"),
          ...account("C", { mappings: { "$JS.API.STREAM.LIST": "list" } }),
        },
        default_js_domain: { A: "east", C: "a.b" },
      });
      const [a, b, c] = await Promise.all(
        ["A", "B", "C"].map((name) => world.client("box", { account: name })),
      );
      expect(await arrivals(a!)).toEqual(IN_EAST);
      expect(await arrivals(b!)).toEqual(PLAIN);
      expect(await arrivals(c!, ["$JS.API.STREAM.LIST", "$KV.b.k"])).toEqual(["list", "$JS.a.b.API.$KV.b.k"]);
      expect([a!.info!.jetstream, (a!.info as { domain?: string }).domain]).toEqual([undefined, undefined]);

      await box.reload((config) => ({ ...config, ping_max: 7 }));
      expect(await arrivals(b!)).toEqual(PLAIN);
      expect(await arrivals(c!, ["$KV.b.k"])).toEqual([
        kind === "isthmus" ? "$JS.a.b.API.$KV.b.k" : "$KV.b.k",
      ]);

      const log = box.logFromNow();
      await box.edit((config) => ({ ...config, default_js_domain: { A: "west" } }));
      box.process.signal("SIGHUP");
      await eventually(() => expect(log()).toMatch(/cannot be changed by a reload|not supported for JsAcc/));
    });

    test("applies to the global account of a server with gateways", async () => {
      const gateway = { name: "east", listen: loopback() };
      await world.run("box", kind, { gateway, default_js_domain: { $G: "east" } });
      expect(await arrivals(await world.client("box"))).toEqual(IN_EAST);
    });

    test("is refused for the wrong accounts and domains", async () => {
      const accounts = { A: {}, JS: { jetstream: true }, SYS: {} };
      for (const domains of [{ X: "east" }, { SYS: "" }, { JS: "east" }, { A: "ACK" }, { A: "a b" }]) {
        const keys = { accounts, system_account: "SYS", default_js_domain: domains };
        expect(await rejectionOf(world.run("box", kind, keys))).toContain("default_js_domain");
      }
    });

    test("lets requests cross a leaf node connection if it is empty at both ends", async () => {
      const [box, edge] = await startHubAndEdge(world, kind, { A: "" }, { A: "", B: "" });
      const subjects = ["$JS.API.INFO", "$KV.b", "$OBJ.b"];
      expect(await crossing(world, "A", subjects)).toEqual([...subjects, ...subjects]);
      expect(await crossing(world, "B", subjects)).toEqual([]);

      // Only nats-server closes the connection for a literal subscription that it denies.
      const [atBox, atEdge] = await clientsOf(world, "B");
      atEdge.subscribe("$KV.b");
      if (kind === "isthmus") await allReach(atBox, atEdge);
      else await eventually(() => expect(box.log + edge.log).toMatch(/Violation/));
    });

    test.each([
      ["shares", "east", ["$NRG.vote", "$NRG.vote"]],
      ["does not share", "", []],
    ])("%s the hub's JetStream with a leaf node if a domain is '%s'", async (_, domain, expected) => {
      await startHubAndEdge(world, kind, { A: domain }, { A: "east" });
      expect(await crossing(world, "SYS", ["$NRG.vote"])).toEqual([...expected]);
    });

    test("reaches a JetStream without a domain if it is empty", async () => {
      const [listen, empty] = [loopback(), { default_js_domain: { $G: "" } }];
      await world.run("box", kind, { leafnodes: { listen }, ...empty });
      const leafnodes = { remotes: [{ url: `nats://${listen}` }] };
      await world.run("store", "2.15", { ...storing(world), leafnodes, ...empty });
      await storesKey(await world.client("box"));
    });

    test("in operator mode, skips an account whose JWT enables JetStream", async () => {
      const operator = await Operator.create(world.dir);
      const plain = await operator.account("PLAIN");
      const enabled = await operator.renew(await operator.account("JS"), { limits: { disk_storage: -1 } });
      for (const name of ["PLAIN", "$G", operator.system.id]) {
        const keys = { ...operator.config(), default_js_domain: { [name]: "east" } };
        expect(await rejectionOf(world.run("box", kind, keys))).toContain("default_js_domain");
      }
      const domains = { [plain.id]: "east", [enabled.id]: "east" };
      const box = await world.run("box", kind, { ...operator.config(), default_js_domain: domains });
      const [one, other] = await Promise.all(
        [plain, enabled].map(async (keys) => {
          const creds = new TextEncoder().encode(await operator.credentials(keys, "app"));
          return world.client("box", { more: { authenticator: credsAuthenticator(creds) } });
        }),
      );
      expect(await arrivals(one!)).toEqual(IN_EAST);
      expect(await arrivals(other!, ["$KV.b.k"])).toEqual(["$KV.b.k"]);
      await eventually(() =>
        expect(box.log).toMatch(/default_js_domain has no effect|Skipping Default Domain/),
      );

      await operator.renew(plain, { description: "renewed" });
      await box.reload((config) => ({ ...config, ...operator.config() }));
      expect(await arrivals(one!)).toEqual(kind === "isthmus" ? IN_EAST : PLAIN);
    });
  });
}

describeWith("default_js_domain in a cluster with a sidecar", ["isthmus", "2.15"], () => {
  test("reaches the JetStream of another region", async () => {
    await using files = new World();
    await using world = await startPath(SIDECAR_PATHS[0]!, {
      A: { top: { default_js_domain: { $G: "west" } } },
      B: { top: storing(files, { domain: "west" }) },
    });
    await storesKey(await world.client("A"));
  });
});

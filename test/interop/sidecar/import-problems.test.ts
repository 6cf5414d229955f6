// Imports with which sidecars differ from gateways. Each test shows the difference and the problem that is
// listed for it, and then follows the remedy.

import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import type { NatsConnection } from "@nats-io/transport-node";
import type { JsonObject } from "../../lab/member.ts";
import { problemsAt } from "../../lab/monitoring/endpoints.ts";
import { guardProcesses } from "../../lab/process.ts";
import { seededId } from "../../lab/seed.ts";
import { accountsOf } from "../../lab/topology/description.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { World } from "../../lab/topology/world.ts";
import { eventually, until } from "../../lab/wait.ts";

setDefaultTimeout(90_000);
guardProcesses();

const WAIT_MILLIS = 30_000;
const ONCE = { timeout: 1_500 };
/** For requests within a region, which no import stops. */
const LOCAL = { timeout: 10_000 };

const stream = (subject: string, more = {}, account = "SHOP") => ({ stream: { account, subject }, ...more });
const service = (subject: string, more = {}, account = "SHOP") => ({
  service: { account, subject },
  ...more,
});

/** Traffic within one account, from a client in east to west. Rejects if it does not get through. */
type Probe = (east: NatsConnection, west: NatsConnection) => Promise<unknown>;

const request =
  (inbox: string): Probe =>
  (east) =>
    east.request("own", "", { ...ONCE, noMux: true, reply: `${inbox}.${seededId()}` });

/** All attempts use one consumer, so that a later one finds its interest in the other region. */
const acknowledge: Probe = async (east, west) => {
  const name = await filledStream(west, "JOBS");
  await api(west, `CONSUMER.DURABLE.CREATE.${name}.reader`, {
    stream_name: name,
    config: { durable_name: "reader", ack_policy: "explicit" },
  });
  const pull = { ...ONCE, noMux: true };
  const { reply } = await east.request(`$JS.west.API.CONSUMER.MSG.NEXT.${name}.reader`, "1", pull);
  await east.request(reply!, "+ACK", ONCE);
};

const mirror: Probe = async (east, west) => {
  const name = await filledStream(west, `S${seededId()}`);
  const origin = { name, external: { api: "$JS.west.API" } };
  await api(east, `STREAM.CREATE.M${name}`, { name: `M${name}`, storage: "memory", mirror: origin });
  const isCopied = async () => (await api(east, `STREAM.INFO.M${name}`)).state.messages === 1;
  await until("the mirror has the message", isCopied, ONCE.timeout);
};

const putChunk: Probe = async (east, west) => {
  await api(west, "STREAM.CREATE.OBJ_own", { name: "OBJ_own", storage: "memory", subjects: ["$O.own.>"] });
  await east.request("$O.own.C.chunk", "", ONCE);
};

/** By account: an import that is too wide, and the account's own traffic that it stops. */
const WIDE: Readonly<Record<string, readonly [JsonObject, Probe]>> = {
  INBOX: [stream("_INBOX.>"), request("_INBOX")],
  CUSTOM: [stream("_INBOX_app.>"), request("_INBOX_app")],
  ACKS: [stream("$JS.ACK.>"), acknowledge],
  COPIES: [stream("$JS.M.>"), mirror],
  REPLIES: [stream("$JSC.R.>"), mirror],
  OBJECTS: [service("$O.>"), putChunk],
};

/** The usual imports of another account's JetStream, as the remedy describes them. */
const NARROW = [
  service("$JS.west.API.>", { to: "JS.shop.>" }),
  ...["$JS.ACK.>", "$JS.FC.>", "$O.theirs.>"].map((subject) => service(subject)),
  stream("from-shop.>"),
];

const EVENTS = "$SYS.ACCOUNT.SHOP.CONNECT";
const PING = "$SYS.REQ.SERVER.PING.IDZ";
const EXPORTS: Readonly<Record<string, JsonObject[]>> = {
  SHOP: [{ stream: ">" }, ...["$JS.>", "$O.>", "price"].map((subject) => ({ service: subject }))],
  SYS: [{ stream: EVENTS }, { service: PING, response_type: "stream" }],
};

const NAMES = ["SHOP", "APP", ...Object.keys(WIDE)];

function accountsWith(settings: Readonly<Record<string, JsonObject>>): JsonObject {
  const accounts = Object.entries(accountsOf([...NAMES, "SYS"]) as Record<string, JsonObject>);
  return Object.fromEntries(
    accounts.map(([name, users]) => [
      name,
      { ...users, exports: EXPORTS[name] ?? [], jetstream: name !== "SYS", ...settings[name] },
    ]),
  );
}

describeWith("two clusters with sidecars", ["2.15"], () => {
  let world: World;
  beforeAll(async () => {
    const top = { accounts: accountsWith({}), system_account: "SYS" };
    const regions = Object.entries({ east: "west", west: "east" });
    world = await World.start({
      clusters: regions.flatMap(([name, other]) => [
        { name, kind: "2.15", accounts: NAMES, jetstream: true, domain: name, top },
        { name: `${name}/1`, kind: "isthmus", accounts: NAMES, gateways: [`${other}/1`] },
      ]),
      links: regions.flatMap(([to]) => [
        { from: `${to}/1`, to, login: "SYS-user:SYS-pass", remote: { inspect: true } },
        ...NAMES.map((account) => ({ from: `${to}/1`, to, account })),
      ]),
    });
  });
  afterAll(() => world?.close());

  const clientsOf = (account: string) =>
    Promise.all([world.client("east", { account }), world.client("west", { account })]);

  async function configure(settings: Record<string, JsonObject>, regions = ["east", "west"]): Promise<void> {
    const accounts = accountsWith(settings);
    for (const region of regions) await world.member(region).reload((config) => ({ ...config, accounts }));
  }

  /** Waits until the sidecars list exactly these problems, as "kind account". */
  async function listed(east: readonly string[], west = east): Promise<void> {
    await eventually(async () => {
      const lists = await Promise.all(["east/1", "west/1"].map((name) => problemsAt(world.member(name))));
      const words = lists.map((list) => list.map(({ kind, account }) => `${kind} ${account}`).sort());
      expect(words).toEqual([east.toSorted(), west.toSorted()]);
    }, WAIT_MILLIS);
  }

  test("an import that is too wide stops the account's own traffic, and narrow ones do not", async () => {
    const names = Object.keys(WIDE);
    const probes = await Promise.all(
      names.map(async (name) => {
        const [east, west] = await clientsOf(name);
        west.subscribe("own", { callback: (_, message) => void message.respond() });
        return () => WIDE[name]![1](east, west).then(() => true);
      }),
    );
    const succeed = () => Promise.all(probes.map((probe, at) => until(names[at]!, probe, WAIT_MILLIS)));
    await succeed();
    await configure(Object.fromEntries(names.map((name) => [name, { imports: [WIDE[name]![0]] }])));
    await listed(names.map((name) => `import too wide ${name}`));
    expect(await Promise.all(probes.map((probe) => probe().catch(() => false)))).not.toContain(true);
    await configure(Object.fromEntries(names.map((name) => [name, { imports: NARROW }])));
    await listed([]);
    await succeed();
    // The narrow imports still serve their purpose: deliveries of the exporter's stream in the other region.
    const [[importer], [, shop]] = await Promise.all([clientsOf("INBOX"), clientsOf("SHOP")]);
    const stream_name = await filledStream(shop, "ORDERS");
    const deliveries = importer.subscribe("from-shop.1", { callback: () => {} });
    const config = { durable_name: "importer", deliver_subject: "from-shop.1" };
    const consumer = JSON.stringify({ stream_name, config });
    const isDelivered = async (): Promise<boolean> => {
      await importer.request("JS.shop.CONSUMER.DURABLE.CREATE.ORDERS.importer", consumer, ONCE);
      return deliveries.getReceived() > 0;
    };
    await until("the stored message arrives", isDelivered, WAIT_MILLIS);
  });

  test("a queue group that is wider than an import gives plain subscribers duplicates", async () => {
    const imports = [stream("ev.x")];
    // The mapping's problem shows that the sidecars have read the import.
    await configure({ APP: { imports, mappings: { "log.>": "log.all.>" } } });
    const known = ["mapping applied twice APP"];
    const [shop] = await clientsOf("SHOP");
    const [east, west] = await clientsOf("APP");
    const wide = west.subscribe("ev.*", { queue: "workers", callback: () => {} });
    await listed(known);
    const seen: string[] = [];
    west.subscribe("ev.x", { callback: (_, message) => void seen.push(message.string()) });
    await listed([...known, "queue group too wide APP"], known);
    west.subscribe("end", { callback: (_, message) => void message.respond() });
    const hasDuplicates = async (): Promise<boolean> => {
      const ids = Array.from({ length: 40 }, () => seededId());
      for (const id of ids) shop.publish("ev.x", id);
      await until("all arrive", () => ids.every((id) => seen.includes(id)), ONCE.timeout);
      // The copies travel on the account's own connections, ahead of this request.
      await east.request("end", "", ONCE);
      return seen.filter((id) => ids.includes(id)).length > ids.length;
    };
    const arriveOnce = () => until("each arrives once", async () => !(await hasDuplicates()), WAIT_MILLIS);
    await until("a message arrives twice", hasDuplicates, WAIT_MILLIS);
    const member = east.subscribe("ev.*", { queue: "workers", callback: () => {} });
    await listed(known);
    await arriveOnce();
    for (const subject of ["ev.x", "ev.y"]) west.subscribe(subject, { queue: "workers", callback: () => {} });
    for (const subscription of [wide, member]) subscription.unsubscribe();
    await listed(known);
    await arriveOnce();
    await Promise.all([east.close(), west.close()]);
  });

  test("imports from the system account cover all regions only outside $SYS.", async () => {
    const [monitor] = await clientsOf("APP");
    const regionsHeard = async (prefix: string): Promise<number[]> => {
      const [events, responses] = [new Set<string>(), new Set<string>()];
      const reply = `_INBOX.${seededId()}`;
      monitor.subscribe(prefix + EVENTS, {
        callback: (_, message) => void events.add(message.json<{ server: { id: string } }>().server.id),
      });
      monitor.subscribe(reply, { callback: (_, message) => void responses.add(message.string()) });
      for (let round = 0; round < 5; round++, await Bun.sleep(100)) {
        monitor.publish(prefix + PING, "", { reply });
        for (const client of await clientsOf("SHOP")) await client.close();
      }
      return [events.size, responses.size];
    };
    await configure({ APP: { imports: [stream(EVENTS, {}, "SYS"), service(PING, {}, "SYS")] } });
    await listed(["system import local APP"]);
    await until("one is heard", async () => `${await regionsHeard("")}` === "1,1", WAIT_MILLIS);
    const renamed = [stream(EVENTS, { prefix: "all" }, "SYS"), service(PING, { to: `all.${PING}` }, "SYS")];
    await configure({ APP: { imports: renamed } });
    await listed([]);
    await until("both are heard", async () => `${await regionsHeard("all.")}` === "2,2", WAIT_MILLIS);
  });

  test("a mapping that splits a token can be applied twice", async () => {
    const mappings = { "in.*": "id.{{split(1,-)}}", "id.*.*": "again.$1.$2" };
    await configure({ APP: { mappings } });
    await listed(["mapping applied twice APP"]);
    const [east, west] = await clientsOf("APP");
    west.subscribe("again.a.b", { callback: (_, message) => void message.respond() });
    west.subscribe("id.a.b", { callback: () => {} });
    await until("west maps it again", () => east.request("in.a-b", "", ONCE), WAIT_MILLIS);
    await configure({ APP: { mappings: { "in.*": "in.{{split(1,-)}}" } } });
    await listed([]);
  });

  test("a service is called from another region only if that region has the exporter and the import", async () => {
    const [sidecar, other] = [world.member("east/1"), world.member("west/1")];
    const [ours, theirs] = [sidecar.config, other.config];
    const withoutShop = (config: JsonObject): JsonObject => {
      const leafnodes = config["leafnodes"] as { remotes: JsonObject[] };
      const { SHOP: _, ...accounts } = config["accounts"] as JsonObject;
      const remotes = leafnodes.remotes.filter(({ account }) => account !== "SHOP");
      return { ...config, accounts, leafnodes: { ...leafnodes, remotes } };
    };
    const [shop] = await clientsOf("SHOP");
    const [, tenant] = await clientsOf("APP");
    shop.subscribe("price", { callback: (_, message) => void message.respond() });
    const importing = { APP: { imports: [service("price")] } };
    await configure({}, ["west"]);
    await configure(importing, ["east"]);
    await other.reload(withoutShop);
    await listed(["service not shared SHOP"], []);
    const outcome = () => tenant.request("price", "", ONCE).then(() => "a response", String);
    await until("nobody responds", async () => /no responders/i.test(await outcome()), WAIT_MILLIS);
    // Rules that keep the exporter at home are the remedy of `account unmatched`, but not of this problem.
    const gateway = ours["gateway"] as { gateways: JsonObject[] };
    const accounts = { APP: {} };
    const gateways = gateway.gateways.map((entry) => ({ ...entry, accounts }));
    const log = await sidecar.reload(() => ({ ...ours, gateway: { ...gateway, gateways } }));
    expect(log).toContain("Reloaded");
    await listed(["service not shared SHOP"], []);
    await sidecar.reload(() => withoutShop(ours));
    await listed([]);
    await Promise.all([sidecar.reload(() => ours), other.reload(() => theirs), configure(importing)]);
    await until("the service responds", () => tenant.request("price", "", ONCE), WAIT_MILLIS);
    await listed([]);
  });
});

/** Adds a message to the stream, which it creates if need be, and returns its name. */
async function filledStream(client: NatsConnection, name: string): Promise<string> {
  await api(client, `STREAM.CREATE.${name}`, { name, storage: "memory" });
  await client.request(name, "stored", LOCAL);
  return name;
}

async function api(client: NatsConnection, subject: string, body?: object) {
  const message = await client.request(`$JS.API.${subject}`, JSON.stringify(body) ?? "", LOCAL);
  const response = message.json<{ error?: object; state: { messages: number } }>();
  if (response.error !== undefined) throw new Error(JSON.stringify(response.error));
  return response;
}

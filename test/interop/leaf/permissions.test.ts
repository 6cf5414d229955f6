// Permissions of leaf nodes: those of their user at the hub, and the subjects denied in their own remote.

import { afterEach, describe, expect, setDefaultTimeout, test } from "bun:test";
import type { JsonObject, Kind } from "../../lab/member.ts";
import { leafs } from "../../lab/monitoring/leafz.ts";
import { guardProcesses } from "../../lab/process.ts";
import { documentOf } from "../../lab/raw/gateway-frames.ts";
import { leafInterest, leafMessages } from "../../lab/raw/leaf-frames.ts";
import { dialAsSpoke } from "../../lab/raw/raw-leaf.ts";
import { acrossLeafs, type LeafPair } from "../../lab/topology/leaf-sides.ts";
import { World } from "../../lab/topology/world.ts";
import { collect, reaches, unique } from "../../lab/traffic/messages.ts";
import { until } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

let world: World | undefined;
afterEach(async () => {
  await world?.close();
  world = undefined;
});

/** The subjects that `reaches` uses for its probes; every test allows them. */
const PROBES = ["probe.>", "_INBOX.>"];

acrossLeafs((pair) => {
  test("the hub sends the permissions of a user, and both sides enforce them", async () => {
    world = await restricted(pair, {
      publish: { allow: ["up.>", ...PROBES], deny: ["up.secret"] },
      subscribe: { allow: ["down.>", ...PROBES], deny: ["down.secret"] },
    });
    const advertised = world
      .tap("HUB")
      .frames("back")
      .filter(({ verb }) => verb === "INFO")
      .map(documentOf);
    expect(advertised.find((info) => info["connect_info"] === true)).toMatchObject({
      export: { allow: ["up.>", ...PROBES], deny: ["up.secret"] },
      import: { allow: ["down.>", ...PROBES], deny: ["down.secret"] },
    });
    await onlyAllowed(world, { up: ["up.open"], down: ["down.open"] });
    const tap = world.tap("HUB");
    for (const denied of ["up.secret", "down.secret", "side.open"]) {
      for (const way of ["forth", "back"] as const) expect(leafInterest(tap.frames(way), denied)).toEqual([]);
    }
  });

  test("a queue group without permission receives no messages, and the others receive all", async () => {
    world = await restricted(pair, { subscribe: { deny: ["down.q blue.*"] } });
    const [hub, spoke] = [await clientOf(world, "HUB"), await clientOf(world, "SPOKE")];
    const denied = await collect(spoke, "down.*", "blue.1");
    const other = await collect(spoke, "down.*", "red");
    const free = await collect(spoke, "down.>", "blue");
    await reaches(hub, spoke);
    for (let i = 0; i < 5; i++) hub.publish("down.q", `${i}`);
    hub.publish("down.r", "r");
    await reaches(hub, spoke);
    // Hubs before 2.14 ignore queue groups in the subjects denied to leaf nodes.
    const looks = ["isthmus", "2.15", "2.14"].includes(pair.hub);
    expect(denied.count).toBe(looks ? 1 : 6);
    expect(other.count).toBe(6);
    expect(free.count).toBe(6);
  });

  test("subjects that the leaf node denies are not sent, whatever the hub allows", async () => {
    world = await World.up({
      clusters: [
        { name: "HUB", kind: pair.hub, accounts: ["ACC"], tapped: true },
        { name: "SPOKE", kind: pair.spoke },
      ],
      links: [
        {
          from: "SPOKE",
          to: "HUB",
          login: "ACC-user:ACC-pass",
          remote: {
            deny_exports: ["up.secret", "side.>", "down.>"],
            deny_imports: ["down.secret", "side.>"],
          },
        },
      ],
    });
    const connect = world
      .tap("HUB")
      .frames("forth")
      .find(({ verb }) => verb === "CONNECT")!;
    expect(documentOf(connect)["deny_pub"]).toEqual(["down.secret", "side.>"]);
    await onlyAllowed(world, { up: ["up.open"], down: ["up.open", "up.secret", "down.open"] });
    for (const denied of ["down.secret", "side.open"])
      expect(leafInterest(world.tap("HUB").frames("forth"), denied)).toEqual([]);
  });

  test("the last entries of long lists of permissions apply too", async () => {
    const others = (stem: string) => Array.from({ length: 1_100 }, (_, i) => `${stem}.${i}`);
    world = await restricted(pair, {
      publish: { deny: [...others("a"), "up.secret", "down.>", "side.>"] },
      subscribe: { allow: [...others("b"), "down.open", ...PROBES] },
    });
    await onlyAllowed(world, { up: ["up.open"], down: ["down.open"] });
  });

  test("a request that the permissions allow is answered", async () => {
    world = await restricted(pair, {
      publish: { allow: ["svc.>", ...PROBES] },
      subscribe: { allow: ["svc.>", ...PROBES] },
    });
    for (const [from, to] of [
      ["HUB", "SPOKE"],
      ["SPOKE", "HUB"],
    ] as const) {
      const [asker, service] = [await clientOf(world, from), await clientOf(world, to)];
      const subject = unique("svc");
      service.subscribe(subject, { callback: (_, message) => void message.respond(`from ${to}`) });
      await service.flush();
      await reaches(asker, service);
      expect((await asker.request(subject, "", { timeout: 3_000 })).string()).toBe(`from ${to}`);
    }
  });
});

acrossLeafs((pair) => {
  test("a read-only leaf node receives messages and cannot publish", async () => {
    world = await restricted(pair, { publish: { deny: [">"] }, subscribe: { allow: ["orders.>"] } });
    const [production, laptop] = [await clientOf(world, "HUB"), await clientOf(world, "SPOKE")];
    const subject = unique("orders");
    const [read, written] = [await collect(laptop, subject), await collect(production, `${subject}.new`)];
    const advertised = () => leafInterest(world!.tap("HUB").frames("forth"), subject);
    await until("the interest is advertised", () => advertised().length > 0);
    await until("messages come", async () => {
      production.publish(subject, "an order");
      await production.flush();
      return read.count > 0;
    });
    for (let i = 0; i < 100; i++) laptop.publish(`${subject}.new`, "from the laptop");
    await laptop.flush();
    const before = read.count;
    production.publish(subject, "the last order");
    await read.has(before + 1);
    expect(written.count).toBe(0);
    expect(leafMessages(world.tap("HUB").frames("forth"), `${subject}.new`)).toEqual([]);
    expect((await leafs(world.member("HUB"))).length).toBe(1);
    expect(world.tap("HUB").connections.length).toBe(1);
  });
});

/** The user of the leaf node has these permissions; clients of the hub have all. */
function restricted(pair: LeafPair, permissions: JsonObject): Promise<World> {
  const users = [
    { user: "ACC-user", password: "ACC-pass" },
    { user: "edge", password: "edge", permissions },
  ];
  return World.up({
    clusters: [
      { name: "HUB", kind: pair.hub, top: { accounts: { ACC: { users } } }, tapped: true },
      { name: "SPOKE", kind: pair.spoke },
    ],
    links: [{ from: "SPOKE", to: "HUB", login: "edge:edge" }],
  });
}

function clientOf(restricting: World, place: "HUB" | "SPOKE") {
  return restricting.client(place, place === "HUB" ? { account: "ACC" } : {});
}

const SUBJECTS = ["up.open", "up.secret", "down.open", "down.secret", "side.open"] as const;

/** Both ends subscribe to everything, by wildcards and by name. Exactly these subjects must pass, and no
 *  connection may be closed. */
async function onlyAllowed(
  restricting: World,
  passes: { readonly up: readonly string[]; readonly down: readonly string[] },
): Promise<void> {
  const [hub, spoke] = [await clientOf(restricting, "HUB"), await clientOf(restricting, "SPOKE")];
  const at = { hub: await collect(hub, ">"), spoke: await collect(spoke, ">") };
  for (const client of [hub, spoke]) {
    for (const wildcard of ["up.>", "down.>", "side.>"]) await collect(client, wildcard);
    for (const subject of SUBJECTS) await collect(client, subject);
  }
  await reaches(hub, spoke);
  await reaches(spoke, hub);
  for (const subject of SUBJECTS) {
    hub.publish(subject, "by the hub");
    spoke.publish(subject, "by the spoke");
  }
  await reaches(hub, spoke);
  await reaches(spoke, hub);
  const got = (place: "hub" | "spoke", by: string) =>
    at[place].messages.filter((message) => message.string() === by).map(({ subject }) => subject);
  expect(got("hub", "by the spoke")).toEqual([...passes.up]);
  expect(got("spoke", "by the hub")).toEqual([...passes.down]);
  expect(got("hub", "by the hub")).toEqual([...SUBJECTS]);
  expect(got("spoke", "by the spoke")).toEqual([...SUBJECTS]);
  const tap = restricting.tap("HUB");
  for (const subject of SUBJECTS) {
    const carried = (way: "forth" | "back") => leafMessages(tap.frames(way), subject).length;
    expect(carried("forth")).toBe(passes.up.includes(subject) ? 1 : 0);
    expect(carried("back")).toBe(passes.down.includes(subject) ? 1 : 0);
  }
  expect(tap.connections.length).toBe(1);
  expect((await leafs(restricting.member("HUB"))).length).toBe(1);
}

describe.each<Kind>(["isthmus", "2.15"])(
  "a scripted leaf node with allow_responses, and a %s as hub",
  (kind) => {
    test("may reply once to a request, and is disconnected for a second reply", async () => {
      const permissions = { publish: "told", subscribe: ["svc"], allow_responses: { max: 1, expires: "1m" } };
      const users = [
        { user: "l", password: "l", permissions },
        { user: "c", password: "c" },
      ];
      const top = { accounts: { A: { users } } };
      world = await World.start({ clusters: [{ name: "HUB", kind, top }], links: [] });
      const link = await dialAsSpoke(world.member("HUB").ports.leaf!, { user: "l", pass: "l" });
      link.send("LS+ svc\r\n");
      await link.barrier();
      const client = await world.client("HUB", { more: { user: "c", pass: "c" } });
      const answer = client.request("svc", "", { timeout: 3_000 });
      const asked = await link.next("LMSG");
      link.send(`LMSG ${asked.args[1]} 2\r\nhi\r\n`);
      expect((await answer).string()).toBe("hi");
      link.send(`LMSG ${asked.args[1]} 2\r\nhi\r\n`);
      await link.gone();
      expect(link.text).toContain(`-ERR 'Permissions Violation for Publish to "${asked.args[1]}"'`);
    });
  },
);

// Subject mappings compared with a nats-server. Repeated messages arrive with the new subject, at local
// clients, at leaf nodes and in other regions, and permissions apply to the same subject as there.

import { afterAll, afterEach, beforeAll, describe, expect, setDefaultTimeout, test } from "bun:test";
import type { JsonObject } from "../../lab/member.ts";
import { freePort } from "../../lab/ports.ts";
import { guardProcesses } from "../../lab/process.ts";
import { connectRaw } from "../../lab/raw/raw-client.ts";
import { dialAsSpoke } from "../../lab/raw/raw-leaf.ts";
import type { RawLink } from "../../lab/raw/raw-link.ts";
import { meshRegions } from "../../lab/topology/clusters.ts";
import { DIRECTIONS, describeWith } from "../../lab/topology/sides.ts";
import type { World } from "../../lab/topology/world.ts";
import { type Collector, collect, reaches } from "../../lab/traffic/messages.ts";
import { until } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

const LEAF_PORTS = { ISTHMUS: freePort(), PEER: freePort() };

const half = (destination: string): JsonObject => ({ destination, weight: 50 });
const user = (name: string, publish?: JsonObject): JsonObject => ({
  user: name,
  password: name,
  ...(publish === undefined ? {} : { permissions: { publish } }),
});

const USERS = [
  user("all"),
  user("no-bar", { deny: ["bar"] }),
  user("no-foo", { deny: ["foo"] }),
  user("only-foo", { allow: ["foo"] }),
  user("only-bar", { allow: ["bar"] }),
  user("no-gone", { deny: ["gone"] }),
  user("nothing", { deny: [">"] }),
];

const topOf = (leafPort: number): JsonObject => ({
  accounts: {
    SYS: { users: [user("sys")] },
    A: {
      users: USERS,
      mappings: {
        one: "t.one",
        canary: [half("stable"), half("new")],
        "part.*": "p.{{partition(3,1)}}",
        foo: "bar",
        gone: [{ destination: "gone", weight: 0 }],
      },
    },
  },
  system_account: "SYS",
  leafnodes: { listen: `127.0.0.1:${leafPort}`, compression: "off" },
});

describeWith("Isthmus and nats-server 2.15, with the same mappings", ["isthmus", "2.15"], () => {
  let world: World;
  beforeAll(async () => {
    world = await meshRegions(
      { name: "ISTHMUS", kind: "isthmus", top: topOf(LEAF_PORTS.ISTHMUS) },
      { name: "PEER", kind: "2.15", top: topOf(LEAF_PORTS.PEER) },
    );
  });
  afterEach(() => world?.closeClients());
  afterAll(() => world?.close());

  describe.each([...DIRECTIONS])("published in %s", (from, to) => {
    const login = { more: { user: "all", pass: "all" } };
    const subjectsOf = ({ messages }: Collector) => messages.map(({ subject }) => subject);

    test("each message reaches a leaf node, another region and local clients", async () => {
      const [near, far] = [await world.client(from, login), await world.client(to, login)];
      const leaf = await dialAsSpoke(LEAF_PORTS[from], { user: "all", pass: "all" });
      leaf.send("LS+ t.one\r\nPING\r\n");
      await leaf.next("PONG");
      const there = await collect(far, "t.one");
      await reaches(near, far);
      for (let i = 0; i < 20; i++) near.publish("one", String(i));
      await there.has(20);
      const here = await collect(near, "*.one");
      for (let i = 0; i < 20; i++) near.publish("one", String(i));
      await there.has(40);
      await here.has(20);
      expect(new Set(subjectsOf(here))).toEqual(new Set(["t.one"]));
      await until("the leaf got all", () => leaf.text.split("LMSG t.one").length > 40);
      expect(leaf.text.split("LMSG t.one").length).toBe(41);
      leaf.close();
    });

    test("each message reaches a queue group, according to the weights", async () => {
      const [near, far] = [await world.client(from, login), await world.client(to, login)];
      const [group, stable, fresh] = [
        await collect(near, "t.one", "q"),
        await collect(near, "stable"),
        await collect(far, "new"),
      ];
      await reaches(near, far);
      for (let i = 0; i < 50; i++) near.publish("one", String(i));
      for (let i = 0; i < 400; i++) near.publish("canary", String(i));
      await group.has(50);
      await until("all came", () => stable.count + fresh.count >= 400);
      // Fails once in ten million runs: 53 is 5.3 standard deviations of 400 fair choices.
      expect(Math.abs(stable.count - 200)).toBeLessThan(53);
    });
  });

  /** Sends mapped messages from a leaf node, and counts those that reach a queue group in the other
   *  region. */
  async function reachingOtherRegion(from: "ISTHMUS" | "PEER", to: string, groups: string): Promise<number> {
    const login = { user: "all", pass: "all" };
    const [near, far] = [await world.client(from, { more: login }), await world.client(to, { more: login })];
    const [group, end] = [await collect(far, "t.one", "q"), await collect(far, "end")];
    await reaches(near, far);
    const leaf = await dialAsSpoke(LEAF_PORTS[from], login);
    // Each batch is sent separately, so that the later ones can take the fast path.
    for (let i = 0; i < 4; i++) await said(leaf, `LMSG one ${groups}1\r\nx\r\n`.repeat(5));
    await said(leaf, "LMSG end 0\r\n\r\n");
    await end.has(1);
    leaf.close();
    await world.closeClients();
    return group.count;
  }

  test.each([
    ["no queue group", "", 0],
    ["the queue group", "| q ", 20],
  ])(
    "a leaf node's mapped message that names %s has the same effect in another region",
    async (_, groups, count) => {
      expect(await reachingOtherRegion("PEER", "ISTHMUS", groups)).toBe(count);
      expect(await reachingOtherRegion("ISTHMUS", "PEER", groups)).toBe(count);
    },
  );

  /** The responses to three messages, and what a subscriber to everything receives. */
  async function publishes(name: "ISTHMUS" | "PEER", who: string, subject: string, as: "client" | "leaf") {
    const { client } = world.member(name).ports;
    const all = (await connectRaw(client, { user: "all", pass: "all" })).link;
    await said(all, "SUB bar 1\r\nSUB foo 1\r\nSUB gone 1\r\n");
    // The messages may arrive before the publisher has its answer.
    const from = all.text.length;
    const login = { user: who, pass: who };
    const link =
      as === "client" ? (await connectRaw(client, login)).link : await dialAsSpoke(LEAF_PORTS[name], login);
    const verb = as === "client" ? "PUB" : "LMSG";
    const lines = `${verb} ${subject} _INBOX.x 1\r\nx\r\n`.repeat(4);
    const answered = await said(link, `${as === "client" ? "SUB _INBOX.x 1\r\n" : ""}${lines}`);
    const got = await said(all, "", from);
    link.close();
    all.close();
    return { answered: answered.replaceAll(/^LS[+-].*\r\n/gm, ""), got };
  }

  const clients = USERS.flatMap(({ user: name }) =>
    ["foo", "bar", "gone"].map((subject) => [String(name), subject] as const),
  );
  test.each(clients)(
    "a client that logs in as %s publishes to %s with the same effect",
    async (who, subject) => {
      const real = await publishes("PEER", who, subject, "client");
      expect(await publishes("ISTHMUS", who, subject, "client")).toEqual(real);
    },
  );

  test.each(clients)(
    "a leaf that logs in as %s publishes to %s with the same effect",
    async (who, subject) => {
      const real = await publishes("PEER", who, subject, "leaf");
      expect((await publishes("ISTHMUS", who, subject, "leaf")).got).toEqual(real.got);
    },
  );
});

/** Everything received up to the answer to this text. */
async function said(link: RawLink, text: string, from = link.text.length): Promise<string> {
  link.send(`${text}PING\r\n`);
  await until("it is answered", () => link.closed || link.text.indexOf("PONG\r\n", from) >= 0);
  return link.text.slice(from).replaceAll("PING\r\n", "").replace("PONG\r\n", "");
}

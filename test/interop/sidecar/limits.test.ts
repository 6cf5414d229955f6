// Sidecars with default limits beside clusters that have limits of their own. No message and no refusal ends
// a connection, and what is lost for a limit is counted and listed as a problem.

import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { headers, type NatsConnection } from "@nats-io/transport-node";
import type { Problem } from "../../../src/monitoring/api/shapes/servers.ts";
import { Authority, whyNoCertificates } from "../../lab/certificates.ts";
import type { JsonObject, Member } from "../../lab/member.ts";
import { statusAt } from "../../lab/monitoring/commands.ts";
import { monitor } from "../../lab/monitoring/endpoints.ts";
import { guardProcesses } from "../../lab/process.ts";
import { Pair } from "../../lab/scenarios/pair/pair.ts";
import { seededBytes } from "../../lab/seed.ts";
import { loginOf } from "../../lab/topology/description.ts";
import { descriptionOf, type Layout, SMALLEST, socketOf } from "../../lab/topology/sidecars.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { World } from "../../lab/topology/world.ts";
import { Collector, collect, reaches, unique } from "../../lab/traffic/messages.ts";
import { eventually, until } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

const MIB = 1024 * 1024;
const ACCOUNTS = ["APP", "SMALL", "STRICT"];

function account(name: string, more: JsonObject = {}, user: JsonObject = {}): JsonObject {
  const { user: login, pass: password } = loginOf(name);
  return { users: [{ user: login, password, ...user }], ...more };
}

/** Leaf node connections have TLS, gateways are resumable links, and both are compressed. */
async function start(dir: string): Promise<Pair> {
  const authority = whyNoCertificates() === undefined ? new Authority(dir, "limits") : null;
  const leafnodes = { compression: "s2_fast", ...(authority && { tls: authority.tls("hub") }) };
  const remote = { compression: "s2_fast", ...(authority && { tls: { ca_file: authority.certificate } }) };
  const gateway = { link: { compression: 1 } };
  const both = { max_control_line: 100_000, max_pending: 128 * MIB };
  const permissions = { subscribe: { allow: ["probe.>", "open.>"] } };
  const ours = {
    APP: account("APP", { limits: { max_subscriptions: 1_000 } }),
    SMALL: account("SMALL"),
    STRICT: account("STRICT", {}, { permissions }),
  };
  const theirs = {
    APP: account("APP"),
    SMALL: account("SMALL", { limits: { max_payload: 10_000 } }),
    STRICT: account("STRICT"),
  };
  const limited = { APP: {}, SMALL: { limits: { max_payload: 10_000 } }, STRICT: {} };
  const layout: Layout = {
    ...SMALLEST,
    hubs: 2,
    west: ["west/1"],
    accounts: ACCOUNTS,
    except: {
      EAST: { leafnodes, top: { ...both, max_payload: 64 * MIB, accounts: ours } },
      WEST: { leafnodes, top: { ...both, max_payload: 8 * MIB, accounts: theirs } },
      "east/1": { gateway },
      "east/2": { gateway },
      "west/1": { gateway, top: { admin: socketOf("west/1"), accounts: { SYS: {}, ...limited } } },
    },
  };
  const { clusters, links = [] } = descriptionOf(layout);
  return new Pair(await World.start({ clusters, links: links.map((link) => ({ ...link, remote })) }), layout);
}

async function problemsAt(server: Member): Promise<string[]> {
  const { problems = [] } = await monitor<{ problems?: Problem[] }>(server, "healthz?details=1");
  return problems.map(({ kind, account }) => `${kind} ${account}`);
}

async function droppedAt(server: Member): Promise<number> {
  const { leafs } = await monitor<{ leafs: { dropped_too_large: number }[] }>(server, "leafz");
  return leafs.reduce((sum, leaf) => sum + leaf.dropped_too_large, 0);
}

describeWith("sidecars beside clusters with limits", ["2.15"], () => {
  const dir = mkdtempSync(join(tmpdir(), "isthmus-limits-"));
  let pair: Pair;
  let beside: Member;
  beforeAll(async () => {
    pair = await start(dir);
    await pair.settled();
    beside = pair.world.member("west/1");
  });
  afterAll(async () => {
    await pair?.close();
    rmSync(dir, { recursive: true, force: true });
  });

  async function clients(account: string): Promise<[east: NatsConnection, west: NatsConnection]> {
    return [await pair.world.client("EAST", { account }), await pair.world.client("WEST", { account })];
  }

  /** The sizes of what arrives if `send` runs between two small messages. No connection may close. */
  async function arriving(from: NatsConnection, to: NatsConnection, send: (subject: string) => unknown) {
    const logs = [...pair.servers, beside].map((server) => server.logFromNow());
    const subject = unique("open");
    const got = await collect(to, `${subject}.>`);
    await reaches(from, to);
    from.publish(`${subject}.a`, "before");
    await send(`${subject}.a`);
    from.publish(`${subject}.a`, "after");
    await reaches(from, to, 30_000);
    got.unsubscribe();
    expect(logs.flatMap((read) => read().match(/.*connection closed.*/gi) ?? [])).toEqual([]);
    return got.messages.map(({ data }) => data.length);
  }

  test("messages of 8 MB arrive in both directions, with and without headers", async () => {
    const [east, west] = await clients("APP");
    const body = seededBytes(8 * MIB);
    const head = headers();
    head.set("Name", "value");
    for (const [from, to] of [
      [east, west],
      [west, east],
    ] as const) {
      const sizes = await arriving(from, to, (subject) => {
        from.publish(subject, body);
        from.publish(subject, body.subarray(100), { headers: head });
      });
      expect(sizes).toEqual([6, body.length, body.length - 100, 5]);
    }
    expect(await problemsAt(beside)).toEqual([]);
  });

  test("a message of 64 MB crosses, and is dropped for a cluster that accepts 8 MB", async () => {
    const [east, west] = await clients("APP");
    const before = await droppedAt(beside);
    expect(await arriving(east, west, (subject) => east.publish(subject, new Uint8Array(64 * MIB)))).toEqual([
      6, 5,
    ]);
    expect((await droppedAt(beside)) - before).toBe(1);
    await eventually(async () => expect(await problemsAt(beside)).toContain("message too large APP"));
  });

  test("a message over an account's limit is dropped if the sidecar's configuration has that limit too", async () => {
    const [east, west] = await clients("SMALL");
    const sizes = await arriving(east, west, (subject) => {
      for (const size of [10_000, 10_000, 10_001, 10_000]) east.publish(subject, new Uint8Array(size));
    });
    expect(sizes).toEqual([6, 10_000, 10_000, 10_000, 5]);
    await eventually(async () => expect(await problemsAt(beside)).toContain("message too large SMALL"));
  });

  test("a message and a subscription with a subject of 70,000 bytes are dropped", async () => {
    const [east, west] = await clients("APP");
    const before = await droppedAt(pair.active);
    const sizes = await arriving(east, west, (subject) => {
      const long = `${subject}.${"x".repeat(70_000)}`;
      east.subscribe(`other.${long}`).unsubscribe();
      east.publish(long, "PING\r\nlong");
    });
    expect(sizes).toEqual([6, 5]);
    expect(await droppedAt(pair.active)).toBeGreaterThan(before);
  });

  test("a cluster gets no interest for which it would close the connection", async () => {
    const [east, west] = await clients("STRICT");
    const sizes = await arriving(west, east, async (subject) => {
      west.subscribe("_R_.of.a.client");
      west.subscribe("open.>");
      await reaches(east, west);
      west.publish(subject, "request", { reply: "open.not..valid" });
      await reaches(west, east);
      await reaches(east, west);
    });
    expect(sizes).toEqual([6, 7, 5]);
  });

  /** Subscribes in west to `count` subjects. `heard` publishes in east, and counts those that get it. */
  async function subscribed(count: number) {
    const [east, west] = await clients("APP");
    const stem = unique("many");
    const all = Array.from({ length: count }, (_, i) => new Collector(west, `${stem}.${i}`));
    const heard = async (): Promise<number> => {
      const round = unique("round");
      for (let i = 0; i < count; i++) east.publish(`${stem}.${i}`, round);
      await reaches(east, west);
      return all.filter(({ texts }) => texts.includes(round)).length;
    };
    return { west, heard };
  }

  /** Waits until each nats-server of EAST has this many of those subscriptions, from sidecars and routes. */
  async function clusterHas(count: number): Promise<void> {
    type Links = Record<string, { subscriptions_list?: string[] }[] | undefined>;
    const at = async (hub: Member): Promise<number> => {
      const { leafs = [] } = await monitor<Links>(hub, "leafz?subs=1");
      const { routes = [] } = await monitor<Links>(hub, "routez?subs=1");
      const subjects = [...(leafs ?? []), ...routes].flatMap((link) => link.subscriptions_list ?? []);
      return subjects.filter((subject) => subject.startsWith("many.")).length;
    };
    await eventually(async () =>
      expect(await Promise.all(pair.world.members("EAST").map(at))).toEqual([count, count]),
    );
  }

  test("interest over the cluster's limit is a problem, and is sent again when there is room", async () => {
    const first = await subscribed(700);
    await until("all subjects are heard", async () => (await first.heard()) === 700);
    const second = await subscribed(700);
    const refused = "subscription refused APP";
    await eventually(async () => expect(await problemsAt(pair.active)).toContain(refused));
    await eventually(async () => {
      const { losses = [] } = await statusAt(pair.active);
      expect(losses.flatMap(({ causes }) => causes)).toContain("refused_interest");
    });
    await first.west.close();
    await eventually(async () => expect(await problemsAt(pair.active)).not.toContain(refused));
    await until("the others are heard", async () => (await second.heard()) === 700);
    await second.west.close();
    await clusterHas(0);
  });
});

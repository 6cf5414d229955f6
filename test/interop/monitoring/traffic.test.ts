// /trafficz of sidecars and of tunnels, between real nats-servers with JetStream.

import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { jetstream, jetstreamManager } from "@nats-io/jetstream";
import type { NatsConnection } from "@nats-io/transport-node";
import type { Trafficz } from "../../../src/monitoring/api/shapes/trafficz.ts";
import { type Member, whyAbsent, whyNoIsthmus } from "../../lab/member.ts";
import { guardProcesses } from "../../lab/process.ts";
import { describeUnless } from "../../lab/skip.ts";
import { SuperCluster } from "../../lab/topology/super-cluster.ts";
import { World } from "../../lab/topology/world.ts";
import { hasMetaLeader } from "../../lab/traffic/jetstream.ts";
import { collect, reaches } from "../../lab/traffic/messages.ts";

setDefaultTimeout(60_000);
guardProcesses();

const WHY_NOT = whyAbsent("2.15") ?? whyNoIsthmus();
const ORDER = JSON.stringify({ item: "tea", note: "the same in each order ".repeat(10) });

async function trafficAt({ monitorUrl }: Member, query = ""): Promise<Trafficz> {
  return (await (await fetch(`${monitorUrl}/trafficz?${query}`)).json()) as Trafficz;
}

async function messagesAt(member: Member, query: string): Promise<Record<string, number>> {
  const { rows } = await trafficAt(member, query);
  return Object.fromEntries(rows.map(({ stream, pattern, messages }) => [stream ?? pattern, messages]));
}

/** 2,000 orders and 20 requests from east to west. */
async function sendOrders(east: NatsConnection, west: NatsConnection): Promise<void> {
  west.subscribe("stock", { callback: (_, request) => void request.respond("7") });
  const orders = await collect(west, "orders.>");
  await Promise.all([reaches(east, west), reaches(west, east)]);
  for (let at = 0; at < 2_000; at++) east.publish(`orders.${at}.created`, ORDER);
  for (let at = 0; at < 20; at++) await east.request("stock", "", { timeout: 20_000 });
  expect(orders.messages).toHaveLength(2_000);
}

async function expectOrders(east: Member, west: Member): Promise<void> {
  const sent = { "orders.*.created": 2_000, stock: 20 };
  expect(await messagesAt(east, "direction=outbound&verdict=sent")).toMatchObject(sent);
  expect(await messagesAt(west, "direction=inbound&verdict=sent")).toMatchObject(sent);
  expect((await messagesAt(east, "direction=inbound"))["_INBOX.>"]).toBeGreaterThanOrEqual(20);
  const { links, rows } = await trafficAt(east, "region=west&direction=outbound&limit=1&period=day");
  expect(rows).toMatchObject([{ region: "west", pattern: "orders.*.created", bytes: 2_000 * ORDER.length }]);
  const { wire_bytes, compression_saved_bytes } = links[0]!;
  expect(wire_bytes! + compression_saved_bytes!).toBeGreaterThan(2_000 * ORDER.length);
}

describeUnless(WHY_NOT, "tunnels", () => {
  let cluster: SuperCluster;
  let east: NatsConnection;
  let west: NatsConnection;
  const tunnel = (region: string) => cluster.world.member(`gw-1.${region}`);

  beforeAll(async () => {
    const entry = () => ({ deny: ["orders.secret"], link: { price_per_gb: 100 } });
    cluster = await SuperCluster.up({ jetstream: true, entry });
    [east, west] = [await cluster.client("east"), await cluster.client("west")];
  });
  afterAll(() => cluster[Symbol.asyncDispose]());

  test("count what crosses, with its cost and what compression has saved", async () => {
    await sendOrders(east, west);
    await expectOrders(tunnel("east"), tunnel("west"));
    const { links, rows } = await trafficAt(tunnel("east"), "direction=outbound&sort=cost");
    expect(links[0]!.compression_saved_bytes).toBeGreaterThan(0);
    expect(links[0]!.cost).toBeCloseTo(links[0]!.wire_bytes! / 1e7);
    expect(rows.reduce((sum, { cost }) => sum + cost!, 0)).toBeCloseTo(links[0]!.cost!, 5);
  });

  test("show a single denied message", async () => {
    east.publish("orders.secret");
    await reaches(east, west);
    expect(await messagesAt(tunnel("east"), "verdict=denied")).toEqual({ "orders.secret": 1 });
  });

  test("count the deliveries and acknowledgements of a consumer by stream", async () => {
    await hasMetaLeader(cluster.servers(), west);
    const manager = await jetstreamManager(west, { timeout: 20_000 });
    await manager.streams.add({
      name: "JOBS",
      subjects: ["jobs.>"],
      placement: { cluster: "west", tags: [] },
    });
    await manager.consumers.add("JOBS", { durable_name: "worker", ack_policy: "explicit" });
    for (let at = 0; at < 50; at++) await jetstream(west).publish(`jobs.${at}`);
    // East must know the consumer's interest in pull requests, which are not sent again.
    await reaches(east, west);
    const consumer = await jetstream(east, { timeout: 20_000 }).consumers.get("JOBS", "worker");
    for await (const message of await consumer.fetch({ max_messages: 50 })) message.ack();
    await reaches(east, west);
    const { rows } = await trafficAt(tunnel("east"), "account=APP&sort=pattern");
    const ofStream = rows.filter(({ stream, messages }) => stream === "JOBS" && messages === 50);
    expect(ofStream.map(({ direction, pattern }) => `${direction} ${pattern}`).sort()).toEqual([
      "inbound _INBOX.>",
      // With js_ack_fc_v2, the domain and the account's hash come first.
      expect.stringMatching(/^outbound \$JS\.ACK\.(_\.\w{8}\.)?JOBS\.>$/),
    ]);
  });

  test("refuse an unknown period, and name the known ones", async () => {
    const answer = await fetch(`${tunnel("east").monitorUrl}/trafficz?period=week`);
    expect([answer.status, await answer.text()]).toEqual([400, expect.stringContaining("minute, hour, day")]);
  });
});

describeUnless(WHY_NOT, "sidecars", () => {
  test("count what crosses, unless count_traffic is off", async () => {
    const names = ["east", "west", "north"];
    await using world = await World.up({
      clusters: names.flatMap((name) => [
        { name: name.toUpperCase(), kind: "2.15" as const },
        {
          name,
          kind: "isthmus" as const,
          gateways: names.filter((other) => other !== name),
          top: { count_traffic: name !== "north" },
        },
      ]),
      links: names.map((from) => ({ from, to: from.toUpperCase() })),
    });
    const [east, north] = [await world.client("EAST"), await world.client("NORTH")];
    await sendOrders(east, await world.client("WEST"));
    await reaches(east, north);
    await expectOrders(world.member("east"), world.member("west"));
    expect(await trafficAt(world.member("north"))).toMatchObject({ enabled: false, links: [], rows: [] });
  });
});

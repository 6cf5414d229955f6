// `isthmus survey` on the mirrors and consumers of real nats-servers, also of old ones.

import { describe, expect, test } from "bun:test";
import { AckPolicy, jetstream, jetstreamManager } from "@nats-io/jetstream";
import { kill, throttle } from "../../lab/faults/faults.ts";
import type { Member } from "../../lab/member.ts";
import { monitor } from "../../lab/monitoring/endpoints.ts";
import { contentOf, linkOf, Steady, savedPercent, survey } from "../../lab/survey.ts";
import { OLD_LINES } from "../../lab/tools/nats-server.ts";
import { describeIfInstalled, describeWith } from "../../lab/topology/sides.ts";
import { SuperCluster } from "../../lab/topology/super-cluster.ts";
import { electsMetaLeader, reachesConsumer } from "../../lab/traffic/jetstream.ts";
import { until } from "../../lab/wait.ts";

import { addStream, bytesPerMessage, crossed, events, expectNear, SECONDS, up } from "./tapped-regions.ts";

describe("a survey of JetStream", () => {
  test("names the mirror and the consumer that cross, and samples their streams", async () => {
    await using cluster = await up({ jetstream: true, servers: 2 });
    const [east, west] = [await cluster.client("east"), await cluster.client("west")];
    await addStream(west, "west", { name: "ORDERS", subjects: ["orders"] });
    await addStream(east, "east", { name: "COPY", mirror: { name: "ORDERS" } });
    await addStream(east, "east", { name: "CLICKS", subjects: ["clicks"] });
    const { consumers } = await jetstreamManager(east, { checkAPI: false });
    // Each tenant chooses the size of its metadata, which the survey must not pull across.
    const metadata = { note: contentOf("noise", 90_000, 0).toBase64() };
    for (let at = 0; at < 5; at++)
      await consumers.add("ORDERS", { durable_name: `idle${at}`, ack_policy: AckPolicy.None, metadata });
    for (const [name, client, filter] of [
      ["far", west, "CLICKS"],
      ["near", east, "COPY"],
    ] as const) {
      await consumers.add(filter, { durable_name: name, ack_policy: AckPolicy.None });
      await reachesConsumer(client, filter, name);
      await (await jetstream(client).consumers.get(filter, name)).consume({
        callback: () => {},
        max_messages: 1e4,
      });
    }
    for (let at = 0; at < 100; at++) east.publish("clicks", contentOf("noise", 300, at));
    using _orders = new Steady(west, "orders", 400, "JSON", 500);
    using _clicks = new Steady(east, "clicks", 100, "noise", 300);
    await until("the mirror works", () => crossed(cluster).length > 200, 20_000);
    const found = await survey(cluster.servers("east")[0]!, SECONDS, ["APP"]);
    const [mirror, consumer, ...others] = found.causes.filter(({ kind }) => kind !== "account");
    expect(mirror).toMatchObject({ kind: "mirror", name: "COPY", account: "APP", links: ["west → east"] });
    expect(consumer).toMatchObject({ kind: "consumer", name: "CLICKS > far", links: ["east → west"] });
    expect(others).toEqual([]);
    expect(found.own_bytes).toBeLessThan(200_000);
    expectNear(mirror!.bytes_per_second / mirror!.messages_per_second, bytesPerMessage(cluster), 0.05);
    expect(savedPercent(mirror!)).toBeGreaterThan(60);
    expect(savedPercent(consumer!)).toBeLessThan(30);
    // The stored messages came from east's own servers.
    expect(
      cluster
        .taps()
        .flatMap((tap) => tap.frames("forth"))
        .filter(({ payload }) => payload.includes("stream_msg_get_response")),
    ).toEqual([]);
  });

  test("names the mirror that fills a link from each server, though responses or requests wait behind it", async () => {
    await using cluster = new SuperCluster({ tunnels: 0, isTapped: true, jetstream: true, servers: 2 });
    throttle(cluster.taps("east"), 200_000);
    await cluster.start();
    await cluster.linked();
    const west = await cluster.client("west");
    await addStream(west, "west", { name: "ORDERS", subjects: ["orders"] });
    const payloads = Array.from({ length: 100 }, (_, at) => contentOf("JSON", 10_000, at));
    for (let at = 0; at < 4_000; at++) west.publish("orders", payloads[at % 100]);
    await west.request("orders", payloads[0], { timeout: 30_000 });
    await addStream(west, "east", { name: "COPY", mirror: { name: "ORDERS" } });
    await until("the mirror has begun", () => crossed(cluster).length > 30, 30_000);
    // At the leader of ORDERS, the requests wait behind the mirror too, so that east never answers.
    const homes = ["east", "west"].flatMap((region) => cluster.servers(region));
    const surveys = await Promise.all(homes.map((home) => survey(home, 2 * SECONDS, ["APP"])));
    for (const found of surveys) {
      const { causes, verdict } = found;
      expect(verdict.kind).toBe("congested");
      const mirror = causes.find(({ kind }) => kind === "mirror");
      expect(mirror, JSON.stringify(causes)).toMatchObject({
        name: expect.stringMatching(/COPY|of ORDERS/),
        links: ["west → east"],
      });
      expect(mirror!.bytes_per_second, JSON.stringify(found)).toBeGreaterThan(20_000);
      expect(savedPercent(mirror!), JSON.stringify(found)).toBeGreaterThan(70);
    }
  });

  test("counts a mirror once, though its origin lists it too and other traffic has the same rate", () =>
    surveysMirrorAndEvents("2.15"));
});

describe.concurrent("a survey while JetStream has no meta leader", () => {
  test("samples a mirror as soon as a leader has been elected", async () => {
    await using cluster = await up({ jetstream: true, servers: 2 });
    const { home, east, west, restoreQuorum } = await mirrorWithoutQuorum(cluster);
    using _orders = new Steady(west, "orders", 100, "JSON", 500);
    const advisories = east.subscribe("$JS.EVENT.ADVISORY.API", { callback: () => {} });
    await east.flush();
    const surveying = survey(home, SECONDS, ["APP"]);
    await until("the survey's requests are refused", () => advisories.getReceived() >= 8, 30_000);
    await restoreQuorum();
    const { causes, unseen } = await surveying;
    expect(savedPercent(causes.find(({ name }) => name === "COPY")!)).toBeGreaterThan(60);
    expect(unseen.join()).not.toContain("unavailable");
  });

  test("says why the sample is missing if no leader is elected", async () => {
    await using cluster = await up({ jetstream: true, servers: 2 });
    const { home, west } = await mirrorWithoutQuorum(cluster);
    using _orders = new Steady(west, "orders", 100, "JSON", 500);
    const { causes, unseen } = await survey(home, SECONDS, ["APP"]);
    expect(await metaGroupAt(home), "the server still has a leader").not.toHaveProperty("leader");
    expect(causes.find(({ name }) => name === "COPY")).toMatchObject({ sampled_bytes_per_second: 0 });
    expect(unseen).toContain("stored messages of APP in east (JetStream is unavailable, so try again later)");
  });
});

/** Mirrors west's stream ORDERS to COPY in east, and kills the two servers that hold neither stream. */
async function mirrorWithoutQuorum(cluster: SuperCluster) {
  const addIn = async (region: string, config: Parameters<typeof addStream>[2]) => {
    const admin = await cluster.client(region);
    await addStream(admin, region, config);
    const { streams } = await jetstreamManager(admin, { checkAPI: false });
    const leader = await until(
      `${config.name} has a leader`,
      async () => (await streams.info(config.name)).cluster?.leader,
    );
    const servers = cluster.servers(region);
    const index = servers.findIndex(({ name }) => name === leader);
    return {
      holder: servers[index]!,
      other: servers[1 - index]!,
      client: await cluster.client(region, { index }),
    };
  };
  const west = await addIn("west", { name: "ORDERS", subjects: ["orders"] });
  const east = await addIn("east", { name: "COPY", mirror: { name: "ORDERS" } });
  const errorOfRead = async (): Promise<string> => {
    const response = await east.client.request("$JS.API.STREAM.MSG.GET.COPY", '{"seq":1}');
    return response.json<{ error?: { description: string } }>().error?.description ?? "";
  };
  await west.client.request("orders", contentOf("JSON", 500, 0));
  await until("the mirror works", async () => (await errorOfRead()) === "", 20_000);
  // A server that has not joined the meta group yet does not count, so the others could still have a quorum.
  const servers = ["east", "west"].flatMap((region) => cluster.servers(region));
  await electsMetaLeader(servers);
  await until("all servers count four members", async () =>
    (await Promise.all(servers.map(metaGroupAt))).every(({ cluster_size }) => cluster_size === 4),
  );
  const repairs = await Promise.all([kill(west.other), kill(east.other)]);
  // A leader without a quorum needs up to 20 s to step down, and until then it can win back a follower.
  // That follower notices up to 9 s later. It serves reads meanwhile, even if the other server refuses them.
  for (const { holder } of [west, east])
    await until(`${holder.name} has no meta leader`, async () => !(await metaGroupAt(holder)).leader, 40_000);
  await until("the meta leader is lost", async () => /unavailable/.test(await errorOfRead()), 40_000);
  const before = crossed(cluster).length;
  await until("the gateways have reconnected", async () => {
    await west.client.request("orders", contentOf("JSON", 500, 1));
    return crossed(cluster).length > before + 10;
  });
  const restoreQuorum = () => Promise.all(repairs.map((repair) => repair()));
  return { home: east.holder, east: east.client, west: west.client, restoreQuorum };
}

async function metaGroupAt(server: Member) {
  type Group = { leader?: string; cluster_size: number };
  return (await monitor<{ meta_cluster: Group }>(server, "jsz")).meta_cluster;
}

async function surveysMirrorAndEvents(kind: (typeof OLD_LINES)[number] | "2.15"): Promise<void> {
  await using cluster = await up({ kind, jetstream: true, servers: 2 });
  const [east, west] = [await cluster.client("east"), await cluster.client("west")];
  await addStream(west, "west", { name: "LOG", subjects: ["log"] });
  await addStream(east, "east", { name: "COPY", mirror: { name: "LOG" } });
  using _log = new Steady(west, "log", 100, "JSON", 1_000);
  await until("the mirror works", () => crossed(cluster).length > 20, 20_000);
  using _events = await events(cluster, "APP", 200, "JSON", 500);
  // Until now mostly the mirror's larger messages have crossed, and the survey does not see that period.
  const earlier = new Set(crossed(cluster));
  const found = await survey(cluster.servers("east")[0]!, SECONDS, ["APP"]);
  const link = linkOf(found, "west", "east");
  expectNear(
    link.bytes_per_second / link.messages_per_second,
    bytesPerMessage(cluster, "APP", earlier),
    0.15,
  );
  expect(savedPercent(link)).toBeWithin(60, 90);
  expect(found.causes.flatMap(({ name }) => name ?? [])).toEqual(["COPY"]);
  expect(found.unseen.join().includes("nats-server 2.11 or later")).toBe(
    ["2.8", "2.9", "2.10"].includes(kind),
  );
}

describeIfInstalled("isthmus survey with the oldest nats-server", ["2.8"], () =>
  test("reports links and mirrors, and says that it cannot see accounts", () =>
    surveysMirrorAndEvents("2.8")),
);

for (const kind of OLD_LINES.slice(0, -1))
  describeWith(`isthmus survey with nats-server ${kind}`, [kind], () =>
    test("reports what it can", () => surveysMirrorAndEvents(kind)),
  );

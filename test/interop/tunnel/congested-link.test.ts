// One JetStream over two regions whose link is congested. Each region has one nats-server, so that all
// accounts share one connection.

import { afterAll, afterEach, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { AckPolicy, jetstream, jetstreamManager } from "@nats-io/jetstream";
import type { NatsConnection } from "@nats-io/transport-node";
import type { Gatewayz } from "../../../src/monitoring/api/shapes/gatewayz.ts";
import { monitor } from "../../lab/monitoring/endpoints.ts";
import { guardProcesses } from "../../lab/process.ts";
import { seededBytes } from "../../lab/seed.ts";
import { describeUnless } from "../../lab/skip.ts";
import { accountsOf } from "../../lab/topology/description.ts";
import { SuperCluster } from "../../lab/topology/super-cluster.ts";
import { collect, reaches, serve } from "../../lab/traffic/messages.ts";
import { until } from "../../lab/wait.ts";
import { connectionIds, whyNoTunnels } from "./checks.ts";

setDefaultTimeout(90_000);
guardProcesses();

const BYTES_PER_SECOND = 1_000_000;
/** Noise, since nats-server compresses a stream that catches up. */
const CHUNK = seededBytes(10_000);
const PATIENT = { timeout: 20_000 };

/** FLOOD leaves only the shares of the system account and of the traffic class of the API's calls. The last
 *  class would drop almost all that has to wait, and applies to every account that has no traffic class
 *  before it. */
const TRAFFIC_CLASSES = [
  { name: "api", accounts: ["PAY"], subjects: ["$JS.API.>"], priority: 1_000 },
  { name: "flood", accounts: ["FLOOD"], priority: 1_000, max_pending: "1MB" },
  { name: "tenants", accounts: ["SHOP", "PAY"] },
  { name: "rest", priority: -1, max_age: "1ms", max_pending: "64KB" },
];

describeUnless(whyNoTunnels(), "a congested link between tunnels", () => {
  let cluster: SuperCluster;
  let ids: string[];
  const ends = (account: string) =>
    Promise.all([cluster.client("east", { account }), cluster.client("west", { account })]);

  beforeAll(async () => {
    const streams = (account: string, jetstream: string | { cluster_traffic: string }) => ({
      [account]: { ...(accountsOf([account])[account] as object), jetstream },
    });
    const accounts = {
      ...accountsOf(["SYS", "FLOOD"]),
      ...streams("SHOP", "enabled"),
      ...streams("PAY", "enabled"),
      ...streams("OWNER", { cluster_traffic: "owner" }),
    };
    const gateway = { link: { compression: "off", traffic_classes: TRAFFIC_CLASSES } };
    cluster = new SuperCluster({
      jetstream: true,
      isSecure: true,
      isTapped: true,
      top: () => ({ accounts }),
      gateway,
    });
    for (const tap of cluster.taps()) {
      tap.dialerAt = () => "tunnel";
      tap.throttle("forth", BYTES_PER_SECOND);
    }
    await cluster.start();
    await cluster.linked();
    const manager = await jetstreamManager((await ends("PAY"))[0], { checkAPI: false, timeout: 1_000 });
    for (const region of cluster.regions) {
      const config = { name: `READY_${region}`, placement: { cluster: region, tags: [] } };
      await until("JetStream has a leader", () => manager.streams.add(config), 60_000);
    }
    ids = await connectionIds(cluster.servers());
  });
  afterEach(async () => {
    await cluster.world.closeClients();
    expect(await connectionIds(cluster.servers())).toEqual(ids);
  });
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  async function addStream(client: NatsConnection, name: string, region: string) {
    const manager = await jetstreamManager(client, PATIENT);
    await manager.streams.add({ name, subjects: [name], placement: { cluster: region, tags: [] } });
    return manager;
  }

  /** Publishes without waiting, as the upload of an object does. Resolves with the acknowledgements. */
  function upload(client: NatsConnection, stream: string, count: number) {
    const streams = jetstream(client, PATIENT);
    return Promise.all(Array.from({ length: count }, () => streams.publish(stream, CHUNK)));
  }

  test("JetStream's API and Raft go on beside a flood that has the highest priority of a user", async () => {
    const [east, west] = await ends("FLOOD");
    const events = await Promise.all([collect(east, "from.west"), collect(west, "from.east")]);
    await Promise.all([reaches(east, west), reaches(west, east)]);
    let sent = 0;
    const begun = performance.now();
    const flood = setInterval(() => {
      const dueBytes = 2 * BYTES_PER_SECOND * (0.5 + (performance.now() - begun) / 1_000);
      for (; sent * CHUNK.length < dueBytes; sent++) {
        east.publish("from.east", CHUNK);
        west.publish("from.west", CHUNK);
      }
    }, 50);
    try {
      await Promise.all(events.map((each) => each.has(100, 30_000)));
      for (const [at, client] of (await ends("PAY")).entries())
        for (const region of cluster.regions) {
          const manager = await addStream(client, `API_${at}_${region}`, region);
          await manager.consumers.add(`API_${at}_${region}`, {
            durable_name: "C",
            ack_policy: AckPolicy.Explicit,
          });
          // The meta leader leaves out the streams whose servers do not answer within 4 s.
          const listed = async () => (await manager.streams.list().next()).map(({ config }) => config.name);
          const hasBoth = (names: string[]) => names.includes("READY_east") && names.includes("READY_west");
          await until("the streams of both regions are listed", () => listed().then(hasBoth), 30_000);
        }
    } finally {
      clearInterval(flood);
    }
    await reaches(east, west, 30_000);
    // The link was congested: the surplus of events is dropped.
    expect(events[1].count).toBeLessThan(sent);
  });

  test("an upload succeeds, and another account has its share", async () => {
    const [shop, shopInWest] = await ends("SHOP");
    const [pay, service] = await ends("PAY");
    const manager = await addStream(shopInWest, "UPLOAD", "west");
    const stored = async () => (await manager.streams.info("UPLOAD")).state.messages;
    await serve(service, "price");
    await reaches(pay, service);
    const uploading = upload(shop, "UPLOAD", 450);
    await shop.flush();
    await pay.request("price", "tea", PATIENT);
    // Through gateways, the request would have arrived behind the whole upload.
    expect(await stored()).toBeLessThan(400);
    expect((await uploading).map(({ seq }) => seq)).toEqual(Array.from({ length: 450 }, (_, i) => i + 1));
  });

  test.each(["SHOP", "OWNER"])(
    "a stream of %s moves whole, and does not go before others",
    async (account) => {
      const [east, west] = await ends(account);
      const [pay, service] = await ends("PAY");
      const manager = await addStream(east, "MOVES", "east");
      await upload(east, "MOVES", 250);
      const received = await collect(service, "share");
      await reaches(pay, service);
      const [tap] = cluster.taps("west");
      const before = tap!.bytes("forth");
      await manager.streams.update("MOVES", { placement: { cluster: "west", tags: [] } });
      await until("the stream is on its way", () => tap!.bytes("forth") > before + 10 * CHUNK.length, 30_000);
      for (let i = 0; i < 10; i++) pay.publish("share", CHUNK, { reply: "never.dropped" });
      await received.has(10, 30_000);
      expect(tap!.bytes("forth") - before).toBeLessThan(200 * CHUNK.length);
      const moved = await jetstreamManager(west, PATIENT);
      const hasMoved = async () => {
        const { cluster, state } = await moved.streams.info("MOVES");
        return cluster?.name === "west" && (cluster.replicas ?? []).length === 0 && state.messages === 250;
      };
      await until("the stream has moved", hasMoved, 60_000);
    },
  );
});

describeUnless(whyNoTunnels(), "a congested link between tunnels beside their servers", () => {
  let cluster: SuperCluster;
  const ends = (account: string) =>
    Promise.all([cluster.client("east", { account }), cluster.client("west", { account })]);

  beforeAll(async () => {
    cluster = new SuperCluster({
      tunnels: "beside",
      jetstream: true,
      isSecure: true,
      isTapped: true,
      accounts: ["SHOP", "PAY"],
      tunnelTop: { max_backlog: "16MB" },
      gateway: { link: { compression: "off" } },
    });
    for (const tap of cluster.taps()) {
      tap.dialerAt = () => "tunnel";
      tap.throttle("forth", BYTES_PER_SECOND / 2);
    }
    await cluster.start();
    await cluster.linked();
  });
  afterEach(() => cluster.world.closeClients());
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  test("live messages get most of the link while four consumers catch up, and the consumers go on", async () => {
    const [east, west] = await ends("SHOP");
    const manager = await jetstreamManager(east, { checkAPI: false, timeout: 2_000 });
    const { consumers } = await jetstreamManager(east, { checkAPI: false, ...PATIENT });
    const names = ["A", "B", "C", "D"];
    for (const name of names) {
      const config = { name, subjects: [name], placement: { cluster: "east", tags: [] } };
      await until("the stream exists", () => manager.streams.add(config), 60_000);
      await Promise.all(Array.from({ length: 300 }, () => jetstream(east, PATIENT).publish(name, CHUNK)));
      await consumers.add(name, { durable_name: "C", ack_policy: AckPolicy.None });
    }
    const storedAt = Date.now();
    const [old, live] = await Promise.all([collect(west, "old.*"), collect(west, "live")]);
    await reaches(east, west);
    await until("the stored messages are old", () => Date.now() - storedAt > 1_500);
    for (const name of names)
      west.publish(`$JS.API.CONSUMER.MSG.NEXT.${name}.C`, "150", { reply: `old.${name}` });
    await until("the consumers have begun", () => old.count >= 10, 30_000);
    for (let i = 0; i < 400; i++) east.publish("live", CHUNK);
    await live.has(1, 30_000);
    const before = old.count;
    await live.has(400, 60_000);
    // With equal shares, all 600 would have arrived by now.
    expect(old.count - before).toBeWithin(30, 120);
    await old.has(600, 60_000);
  });

  test("a flood beyond max_backlog loses its own messages, and no other account waits for it", async () => {
    const ids = await connectionIds(cluster.servers());
    const [[shop, shopInWest], [pay, service]] = await Promise.all([ends("SHOP"), ends("PAY")]);
    const flood = await collect(shopInWest, "flood");
    await serve(service, "price");
    await Promise.all([reaches(shop, shopInWest), reaches(pay, service)]);
    const publish = async (count: number): Promise<void> => {
      for (let i = 0; i < count; i++) shop.publish("flood", CHUNK);
      await shop.flush();
    };
    await publish(1_000);
    await flood.has(250, 30_000);
    for (let round = 0; round < 10; round++) {
      await publish(500);
      await pay.request("price", "tea", PATIENT);
    }
    // Behind a paused server, the last request would have waited for more than 4,000 of them.
    expect(flood.count).toBeLessThan(2_000);
    const { outbound_gateways } = await monitor<Gatewayz>(cluster.tunnels("east")[0]!, "gatewayz");
    expect(outbound_gateways!["west"]!.traffic_class_drops).toMatchObject([
      { account: "SHOP", cause: "max_pending" },
    ]);
    expect(await connectionIds(cluster.servers())).toEqual(ids);
  });
});

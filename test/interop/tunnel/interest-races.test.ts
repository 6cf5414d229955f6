// JetStream has two races with the propagation of interest, both with plain gateways and with tunnels. These
// tests force them by holding back one path.

import { afterAll, beforeAll, describe, expect, setDefaultTimeout, test } from "bun:test";
import type { NatsConnection } from "@nats-io/transport-node";
import { guardProcesses } from "../../lab/process.ts";
import { describeUnless, whyNoLinux } from "../../lab/skip.ts";
import { SuperCluster } from "../../lab/topology/super-cluster.ts";
import { DistantStream, hasMetaLeader } from "../../lab/traffic/jetstream.ts";
import { type Collector, collect, numbers, reaches, unique } from "../../lab/traffic/messages.ts";
import { rejectionOf, until } from "../../lab/wait.ts";
import { whyNoTunnels } from "./checks.ts";
import { REGIONS, WAIT_MILLIS } from "./same/deployment.ts";
import { addStream, leadFrom } from "./same/jetstream.ts";
import { expectTunneled } from "./same/paths.ts";

setDefaultTimeout(3 * WAIT_MILLIS);
guardProcesses();

describeUnless(whyNoTunnels() ?? whyNoLinux(), "north reads a stream in west while east leads", () => {
  describe("through plain gateways", () => cases(0));
  describe("through tunnels", () => cases("beside"));
});

function cases(tunnels: 0 | "beside"): void {
  let cluster: SuperCluster;
  let west: NatsConnection;
  let north: NatsConnection;
  beforeAll(async () => {
    cluster = await SuperCluster.up({ regions: REGIONS, jetstream: true, isTapped: true, tunnels });
    if (tunnels !== 0) await until("the tunnels are in the path", () => expectTunneled(cluster), WAIT_MILLIS);
    await leadFrom(cluster, "east");
    [west, north] = await Promise.all([cluster.client("west"), cluster.client("north")]);
    await addStream(west, "west", { name: "ORDERS", subjects: ["ORDERS.>"] });
    await (await DistantStream.open(west, undefined, "ORDERS")).publish(3);
  });
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  /** Creates a consumer while only the path through east is open, and collects the responses. */
  async function createThroughEast(name: string): Promise<Collector> {
    const reply = unique("reply");
    const responses = await collect(north, reply);
    // A server publishes this advisory after it has sent its response.
    const advisories = await collect(west, "$JS.EVENT.ADVISORY.API");
    cluster.taps("west")[0]!.unplug("north");
    cluster.taps("north")[0]!.unplug("west");
    const subject = `$JS.API.CONSUMER.CREATE.ORDERS.${name}`;
    const config = { durable_name: name, ack_policy: "explicit" };
    north.publish(subject, JSON.stringify({ stream_name: "ORDERS", config }), { reply });
    await until("west has responded", () => advisories.texts.some((text) => text.includes(subject)));
    for (const tap of cluster.taps()) tap.restore();
    await syncSystemInterest();
    return responses;
  }

  /** Waits until west knows north's subscriptions in the system account, which carries API responses. */
  async function syncSystemInterest(): Promise<void> {
    const system = { account: "SYS" };
    await reaches(await cluster.client("west", system), await cluster.client("north", system));
  }

  // North subscribes to the responses of the API during its first call. West can respond only if it has
  // received either that subscription or the request itself, which says where the response must go.
  // This test must come first, because it needs that first call.
  test("only a server's first API call loses its response if Raft overtakes it", async () => {
    const [first, second] = [await createThroughEast("first"), await createThroughEast("second")];
    await second.has(1);
    expect(first.count).toBe(0);
  });

  test("a reader waits for a new consumer's interest if the response overtakes it", async () => {
    await hasMetaLeader(cluster.servers(), north);
    await syncSystemInterest();
    const interest = cluster.taps("west")[0]!.connections.filter(({ dialer }) => dialer === "north");
    for (const { back } of interest) back.stall(true);
    const stream = await DistantStream.open(north, undefined, "ORDERS");
    const prober = await cluster.client("north");
    const pulled = stream.pull("reader", 3, { probeFrom: prober }).catch(String);
    await until("the probe is repeated", () => prober.stats().inMsgs > 1);
    const early = north.request("$JS.API.CONSUMER.MSG.NEXT.ORDERS.reader", "1", { timeout: WAIT_MILLIS });
    expect(await rejectionOf(early)).toMatch(/no responders/);
    for (const { back } of interest) back.stall(false);
    expect(await pulled).toEqual(numbers(3));
  });
}

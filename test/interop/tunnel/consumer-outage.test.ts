// JetStream consumers in another region, during an outage that outlasts all their delivery attempts. With
// plain gateways the server stops delivering, so that no stored message is skipped.

import { expect, setDefaultTimeout, test } from "bun:test";
import { AckPolicy, jetstream, jetstreamManager, type Placement } from "@nats-io/jetstream";
import { cut, during } from "../../lab/faults/faults.ts";
import { guardProcesses } from "../../lab/process.ts";
import { consumersSkipNothing, SHORT_MAX_TIME } from "../../lab/scenarios/consumer-outage.ts";
import { describeUnless, whyNoLinux } from "../../lab/skip.ts";
import { SuperCluster } from "../../lab/topology/super-cluster.ts";
import { reaches } from "../../lab/traffic/messages.ts";
import { eventually, until } from "../../lab/wait.ts";
import { whyNoTunnels } from "./checks.ts";

setDefaultTimeout(180_000);
guardProcesses();

const WITHIN_MILLIS = 60_000;

describeUnless(whyNoTunnels() ?? whyNoLinux(), "push and pull consumers in another region", () => {
  test("skip no message when the link is reset for longer than it can be resumed", async () => {
    await using cluster = await SuperCluster.up({
      servers: (region) => (region === "east" ? 3 : 1),
      tunnels: "beside",
      isSecure: true,
      isTapped: true,
      jetstream: true,
      gateway: { link: { resume: { max_time: SHORT_MAX_TIME } } },
    });
    const [east, west] = [await cluster.client("east"), await cluster.client("west")];
    const { streams } = await jetstreamManager(east, { checkAPI: false, timeout: 2_000 });
    const stream = { name: "ORDERS", subjects: ["orders"], placement: { cluster: "east" } as Placement };
    await until("the stream exists", () => streams.add(stream), WITHIN_MILLIS);
    const { consumers } = await jetstreamManager(east, { checkAPI: false, timeout: WITHIN_MILLIS });
    const publish = () => jetstream(east).publish("orders", "x");
    const cables = cluster.taps().map((tap) => [tap] as const);
    await consumersSkipNothing({ consumers, remote: jetstream(west).consumers, publish }, cables);
  });

  test.each([
    ["after", "gateways"],
    ["after", "tunnels"],
    ["in the silence before", "gateways"],
    ["in the silence before", "tunnels"],
  ] as const)("deliver nothing to a fetch that ended %s a reset, with %s", async (when, system) => {
    await using cluster = await SuperCluster.up({
      servers: (region) => (region === "east" ? 3 : 1),
      tunnels: system === "tunnels" ? "beside" : 0,
      isSecure: true,
      isTapped: true,
      jetstream: true,
    });
    const [east, west] = [await cluster.client("east"), await cluster.client("west")];
    const { streams, consumers } = await jetstreamManager(east, { checkAPI: false, timeout: 2_000 });
    const stream = { name: "JOBS", subjects: ["jobs"], placement: { cluster: "east" } as Placement };
    await until("the stream exists", () => streams.add(stream), WITHIN_MILLIS);
    const once = { durable_name: "ONCE", ack_policy: AckPolicy.Explicit, max_deliver: 1 };
    await until("the consumer exists", () => consumers.add("JOBS", once), WITHIN_MILLIS);
    const remote = jetstream(west).consumers;
    const consumer = await until("west finds the consumer", () => remote.get("JOBS", "ONCE"), WITHIN_MILLIS);
    const fetchOne = async (expires: number) => (await consumer.next({ expires }).catch(() => null))?.seq;
    const fetched = () => until("a job arrives", () => fetchOne(20_000), WITHIN_MILLIS);
    await jetstream(east).publish("jobs", "x");
    expect(await fetched()).toBe(1);
    const cables = cluster.taps().map((tap) => [tap] as const);
    const logs = cluster.tunnels("west").map((tunnel) => tunnel.logFromNow());
    const fetchInVain = async (): Promise<void> => {
      // Wait until the outage has been noticed. A request that is already in flight would be resent.
      await Bun.sleep(1_000);
      for (const log of logs)
        await eventually(() => expect(log()).toContain("buffering messages"), WITHIN_MILLIS);
      for (let i = 0; i < 2; i++) await jetstream(east).publish("jobs", "x");
      expect(await fetchOne(1_000)).toBeUndefined();
    };
    cut(when === "after" ? "sever" : "unplug", cables);
    await fetchInVain();
    await during(cut("sever", cables), 1_000);
    await cluster.linked();
    await Promise.all([reaches(east, west, WITHIN_MILLIS), reaches(west, east, WITHIN_MILLIS)]);
    expect(await fetched()).toBe(2);
  });
});

// The three interest modes of nats-server 2.8, the last release that begins in optimistic mode. The modes are
// those of the two nats-servers, and every line that changes one passes the tunnels as it is. The tests
// follow one account through the modes, in order. Source: docs/develop/protocol/gateway.md §3.

import { afterAll, afterEach, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import type { NatsConnection } from "@nats-io/transport-node";
import { whyNoCertificates } from "../../lab/certificates.ts";
import { whyAbsent, whyNoIsthmus } from "../../lab/member.ts";
import { gatewayz } from "../../lab/monitoring/gatewayz.ts";
import { guardProcesses } from "../../lab/process.ts";
import { describeUnless, whyNoLinux } from "../../lab/skip.ts";
import { accountsOf } from "../../lab/topology/description.ts";
import { type Collector, collect } from "../../lab/traffic/messages.ts";
import { eventually } from "../../lab/wait.ts";
import { expectSameBytes } from "./same/comparison.ts";
import { WAIT_MILLIS } from "./same/deployment.ts";
import { type BothEnds, RecordedCluster } from "./same/recorded-cluster.ts";

setDefaultTimeout(2 * WAIT_MILLIS);
guardProcesses();

/** After so many subjects without interest, the acceptor begins the transition. */
const NO_INTEREST_MAX = 1_000;

let recorded: RecordedCluster;
let eastToWest: BothEnds;
let east: NatsConnection;
let west: NatsConnection;
/** West's subscription, which lasts through all modes. */
let orders: Collector;

const whyNot = whyAbsent("2.8") ?? whyNoIsthmus() ?? whyNoLinux() ?? whyNoCertificates();

describeUnless(whyNot, "nats-servers 2.8 behind tunnels", () => {
  beforeAll(async () => {
    recorded = new RecordedCluster({
      kind: "2.8",
      // A server refuses a whole account only if it does not have it.
      top: (region) => (region === "west" ? { accounts: accountsOf(["SYS"]) } : {}),
    });
    await recorded.start();
    eastToWest = recorded.connection("east", "west");
    east = await recorded.cluster.client("east");
  });
  afterEach(async () => {
    for (const connection of recorded.connections()) await expectSameBytes(connection);
  });
  afterAll(() => recorded?.close());

  test("optimistic mode: a message crosses until west refuses its account, or its subject", async () => {
    east.publish("orders");
    await eastKnows("A- APP", { interest_mode: "Optimistic" });
    const accounts = accountsOf(["SYS", "APP"]);
    await recorded.cluster.servers("west")[0]!.reload((config) => ({ ...config, accounts }));
    west = await recorded.cluster.client("west");
    orders = await collect(west, "orders");
    await eastKnows("A+ APP", { name: undefined });
    expect(await crossing("unwanted")).toEqual(["unwanted"]);
    await eastKnows("RS- APP unwanted", { no_interest_count: 1 });
    expect(await crossing("unwanted", "unknown")).toEqual(["unknown"]);
    await eastKnows("RS- APP unknown", { no_interest_count: 2 });
    await collect(west, "unwanted");
    await eastKnows("RS+ APP unwanted", { no_interest_count: 1, interest_mode: "Optimistic" });
    expect(await crossing("unwanted")).toEqual(["unwanted"]);
  });

  test("the transition: messages still cross while west lists its interest", async () => {
    eastToWest.dialer.back.holdAt(/"gateway_cmd":3/);
    for (let i = 0; i <= NO_INTEREST_MAX; i++) east.publish(`unwanted.${i}`);
    await eastKnows("RS+ APP orders", { interest_mode: "Transitioning" });
    // East still goes by the subjects that west has refused.
    expect(await crossing("unwanted", "unwanted.0", "unheard")).toEqual(["unwanted", "unheard"]);
    expect(await accountAtEast()).toMatchObject({ interest_mode: "Transitioning" });
  });

  test("interest-only mode: a message crosses only while west has a subscription", async () => {
    eastToWest.dialer.back.release();
    await eastKnows("RS+ APP unwanted", { interest_mode: "Interest-Only" });
    expect(await crossing("unwanted", "prices", "jobs")).toEqual(["unwanted"]);
    const subscribers = [await collect(west, "prices"), await collect(west, "jobs", "crew")];
    await eastKnows("RS+ APP jobs crew 1", { num_queue_subs: 1 });
    expect(await crossing("prices", "jobs")).toEqual(["prices", "jobs"]);
    expect(subscribers.map(({ count }) => count)).toEqual([1, 1]);
    for (const subscriber of subscribers) subscriber.unsubscribe();
    await eastKnows("RS- APP jobs crew", { num_queue_subs: undefined });
    expect(await crossing("prices", "jobs")).toEqual([]);
  });
});

/** Publishes on these subjects in east, and returns those that reach west's nats-server. */
async function crossing(...subjects: string[]): Promise<string[]> {
  const { frames } = eastToWest.acceptor.forth;
  const fence = async (): Promise<number> => {
    const { count } = orders;
    east.publish("orders");
    await orders.has(count + 1, WAIT_MILLIS);
    return frames.length;
  };
  const from = await fence();
  for (const subject of subjects) east.publish(subject);
  const to = await fence();
  return frames.slice(from, to).flatMap((frame) => /^RMSG APP (?!orders )(\S+)/.exec(frame)?.[1] ?? []);
}

/** Waits until east's nats-server has got this line, and its monitoring shows the effect in these fields. */
async function eastKnows(line: string, fields: Readonly<Record<string, unknown>>): Promise<void> {
  await eventually(async () => {
    const account = await accountAtEast();
    for (const [name, value] of Object.entries(fields)) expect(account[name], name).toBe(value);
    expect(eastToWest.dialer.back.frames).toContain(`${line}\r\n`);
  }, WAIT_MILLIS);
}

/** What east knows of APP in west; empty if nothing. */
async function accountAtEast(): Promise<Record<string, unknown>> {
  const { outbound_gateways } = await gatewayz(recorded.cluster.servers("east")[0]!, "?acc_name=APP");
  return { ...outbound_gateways?.["west"]?.accounts?.[0] };
}

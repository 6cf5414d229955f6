// A region and a tenant of the cluster send a pair of sidecars interest that is costly to match. Delays are
// measured in the processor time of the active sidecar, so that the load of the machine does not count.

import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { readFileSync } from "node:fs";
import { connect, type NatsConnection } from "@nats-io/transport-node";
import type { Problem } from "../../../src/monitoring/api/shapes/servers.ts";
import type { Member } from "../../lab/member.ts";
import { monitor } from "../../lab/monitoring/endpoints.ts";
import { loopback as at } from "../../lab/ports.ts";
import { guardProcesses } from "../../lab/process.ts";
import { dialAsGateway, RawAcceptor, wholeInterest } from "../../lab/raw/raw-gateway.ts";
import { RawLink } from "../../lab/raw/raw-link.ts";
import { Pair } from "../../lab/scenarios/pair/pair.ts";
import { loginOf } from "../../lab/topology/description.ts";
import { withGateways } from "../../lab/topology/sidecars.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { reaches } from "../../lab/traffic/messages.ts";
import { eventually, until } from "../../lab/wait.ts";

setDefaultTimeout(120_000);
guardProcesses();

const DELAY_MILLIS_MAX = 100;
const ROUND_TRIPS = 5;
const WITHIN_MILLIS = 60_000;

const numbered = (count: number, text: (i: number) => string): string[] =>
  Array.from({ length: count }, (_, i) => text(i));

/** Patterns with `*` in different places. All of them match `SUBJECT`, followed by any token. */
const SHAPES = numbered(20_000, (i) => {
  const tokens = numbered(i < 2 ** 14 ? 14 : 13, (bit) => ((i >> bit) & 1 ? "*" : "x"));
  return `public.${tokens.join(".")}.>`;
});
const GROUPS = numbered(20_000, (i) => `public.> q${i}`);
const SUBJECT = `public${".x".repeat(15)}`;

/** Returns the processor time of the server's main thread so far. */
function processorMillisOf({ process }: Member): number {
  return Number(readFileSync(`/proc/${process.pid}/schedstat`, "latin1").split(" ")[0]) / 1e6;
}

/** Sends the text, and waits until it is processed. */
async function sendAll(link: RawLink, text: string): Promise<void> {
  const pongs = (): number => link.frames.filter(({ verb }) => verb === "PONG").length;
  const before = pongs();
  link.send(`${text}PING\r\n`);
  await until("it is read", () => pongs() > before, WITHIN_MILLIS);
}

describeWith("a pair of sidecars with interest that is costly to match", ["2.15"], () => {
  let us: RawAcceptor;
  let pair: Pair;
  let active: Member;
  let other: NatsConnection;
  /** They log in before the attacks, because a nats-server that is busy with those lets logins time out. */
  let east: NatsConnection;
  let west: NatsConnection;
  /** The connections on which `us` sends messages. */
  let senders: RawLink[];
  let messages = 0;

  beforeAll(async () => {
    us = new RawAcceptor({ gateway: "us" });
    const entry = { name: "us", urls: [`nats://${at(us.port)}`], accounts: { APP: { allow: ["public.>"] } } };
    pair = await Pair.start({ accounts: ["APP", "OTHER"] });
    await pair.settled();
    for (const server of pair.servers) await server.reload(withGateways((entries) => [...entries, entry]));
    await until("both dial", () => us.links.filter(({ text }) => text.includes("INFO ")).length === 2);
    for (const link of us.links) link.send(`${wholeInterest("us", "APP", [])}PING\r\n`);
    const dial = ({ ports }: Member, i: number) =>
      dialAsGateway(ports.gateway, { gateway: "us", serverId: `${i}` });
    await Promise.all(pair.servers.map(dial));
    await pair.settled();
    active = pair.active;
    senders = await Promise.all(Array.from({ length: 50 }, (_, i) => dial(active, i + 2)));
    other = await connect({ servers: at(active.ports.client), ...loginOf("OTHER") });
    east = await pair.world.client("EAST", { account: "APP" });
    west = await pair.world.client("WEST", { account: "APP" });
  });
  afterAll(async () => {
    await other?.close();
    us?.close();
    await pair?.close();
  });

  /** Returns the median time for which a PING of the other account waits, while each connection of the region
   *  sends a message to a new subject. */
  async function delayOfOtherAccount(): Promise<number> {
    const delays: number[] = [];
    for (let i = 0; i < ROUND_TRIPS; i++) {
      for (const link of senders) link.send(`RMSG APP ${SUBJECT}.n${messages++} 0\r\n\r\n`);
      const before = processorMillisOf(active);
      await other.flush();
      delays.push(processorMillisOf(active) - before);
    }
    await Promise.all(senders.map((link) => sendAll(link, "")));
    return delays.sort((a, b) => a - b)[ROUND_TRIPS >> 1]!;
  }

  async function expectRefusalOf(who: string): Promise<void> {
    await eventually(async () => {
      const { problems = [] } = await monitor<{ problems?: Problem[] }>(active, "healthz?details=1");
      expect(problems.map(({ reason }) => reason).join("\n")).toContain(`${who} has reached max_match_cost`);
    });
  }

  /** New wildcards of both clusters work, and the same server is active. */
  async function expectHonestTraffic(): Promise<void> {
    for (const [from, to] of [
      [west, east],
      [east, west],
    ] as const) {
      const subject = `honest.${messages++}`;
      const subscription = to.subscribe(`${subject}.*.*`, { queue: "workers", callback() {} });
      await until(
        "a message crosses",
        () => {
          from.publish(`${subject}.a.b`);
          return subscription.getReceived() > 0;
        },
        WITHIN_MILLIS,
      );
    }
    await pair.settled();
    expect(pair.active).toBe(active);
  }

  test("a region with 50 connections neither delays another account nor causes a failover", async () => {
    const logs = pair.servers.map((server) => server.logFromNow());
    const link = us.links.find(({ text }) => text.includes(`"gateway":"${active.name}"`))!;
    await sendAll(link, SHAPES.map((pattern) => `RS+ APP ${pattern}\r\n`).join(""));
    expect(await delayOfOtherAccount()).toBeLessThan(DELAY_MILLIS_MAX);
    await expectRefusalOf('region "us"');
    await expectHonestTraffic();
    await sendAll(link, SHAPES.map((pattern) => `RS- APP ${pattern}\r\n`).join(""));
    expect(logs.map((read) => read()).join("")).not.toMatch(/is active|connection closed/);
  });

  test("a tenant delays no other account, and its own recovers when it unsubscribes", async () => {
    const logs = pair.servers.map((server) => server.logFromNow());
    const tenant = await RawLink.dial(pair.world.member("EAST").ports.client);
    // The messages name no queue group, so they are matched, and the tenant gets none.
    const shapes = SHAPES.slice(0, 4_000).map((pattern) => `${pattern} workers`);
    const subscriptions = [...shapes, ...GROUPS].map((line, i) => `SUB ${line} ${i}\r\n`);
    const login = JSON.stringify({ verbose: false, ...loginOf("APP") });
    await sendAll(tenant, `CONNECT ${login}\r\n${subscriptions.join("")}`);
    // The sidecar has read the tenant's interest when a later subscription works.
    await reaches(west, east, WITHIN_MILLIS);
    expect(await delayOfOtherAccount()).toBeLessThan(DELAY_MILLIS_MAX);
    await expectRefusalOf("account APP");
    await sendAll(tenant, subscriptions.map((_, i) => `UNSUB ${i}\r\n`).join(""));
    tenant.close();
    await expectHonestTraffic();
    expect(logs.map((read) => read()).join("")).not.toMatch(/is active|connection closed/);
  });
});

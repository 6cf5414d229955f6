// Tunnels on a real node: a running super-cluster of NATS's own chart gets them under traffic as the guide
// says, goes into bypass, loses a pod and a tunnel, renews a certificate, and goes back.
// `bun run test kubernetes` runs it.

import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { X509Certificate } from "node:crypto";
import { readFileSync } from "node:fs";
import { connect, type NatsConnection } from "@nats-io/transport-node";
import { $ } from "bun";
import type { Service } from "kubernetes-types/core/v1";
import type { Superclusterz } from "../../src/monitoring/api/shapes/superclusterz.ts";
import { HEALTHY } from "../lab/monitoring/commands.ts";
import { guardProcesses } from "../lab/process.ts";
import { describeUnless } from "../lab/skip.ts";
import { NATS_CHART, TUNNEL_VALUES } from "../lab/tools/helm.ts";
import { totalOf } from "../lab/traffic/delivery.ts";
import { underTraffic } from "../lab/traffic/flow.ts";
import { allReach, collect, reaches, unique } from "../lab/traffic/messages.ts";
import { eventually, until } from "../lab/wait.ts";
import { Cluster, whyNoCluster } from "./cluster.ts";
import { APP_LOGIN, GATEWAY_HOSTS, installRegion, PODS, REGIONS, type RegionName } from "./super-cluster.ts";

setDefaultTimeout(500_000);

const cluster = new Cluster(Object.values(GATEWAY_HOSTS).flat());
/** A client of each region, at the chart's service. */
const clients: NatsConnection[] = [];

afterAll(async () => {
  await Promise.all(clients.map((client) => client.close()));
  await cluster.close();
});
guardProcesses();

const SUCCESS = { code: 0, out: expect.any(String) };
const WAIT_MILLIS = 90_000;
/** A server that stops makes other servers dial again after a second, and its clients reconnect. */
const GAP_MILLIS_MAX = 15_000;
const PAYLOAD = "the same words again and again, ".repeat(128);
const MESSAGES = 100;
/** A link with so short a round trip is compressed only if it has a price. */
const WITH_TUNNELS = ["-f", TUNNEL_VALUES, "--set-json", "isthmus.config.gateway.link.price_per_gb=0.02"];
const MISTAKE = ["--set", "isthmus.config.htp=8221"];

function denying(deny: string): string[] {
  return ["--set-json", `isthmus.config.gateway.gateways=${JSON.stringify([{ name: "west", deny }])}`];
}

const isthmusIn = (region: string, pod: string, ...words: string[]) =>
  cluster.kubectl(region, "exec", pod, "-c", "isthmus", "--", "isthmus", ...words);

async function upgrade(region: RegionName, ...flags: string[]): Promise<void> {
  const common = ["nats", NATS_CHART, "--reuse-values", "--wait", "--timeout", "4m"];
  expect(await cluster.helm(region, "upgrade", ...common, ...flags)).toEqual(SUCCESS);
}

/** Expects that no message arrives twice or out of order during `act`, that the regions are never apart for
 *  long, and that they share one JetStream afterwards. Returns the number of lost messages. */
async function keepsOrder(act: () => Promise<unknown>): Promise<number> {
  try {
    const ends = [[clients[0]!, clients[1]!]] as const;
    const options = { count: 100, withinMillis: WAIT_MILLIS, changesServers: true };
    const total = totalOf(await underTraffic(ends, act, options));
    expect(total).toMatchObject({ duplicated: 0, reordered: 0 });
    expect(total.longestGapMillis).toBeLessThan(GAP_MILLIS_MAX);
    await jetStream("ORDERS", {});
    return total.lost;
  } catch (error) {
    for (const region of REGIONS) console.log(await cluster.report(region));
    throw error;
  }
}

/** Waits until JetStream accepts a request of a client of east. */
async function jetStream(subject: string, body: object): Promise<void> {
  const isAccepted = async (): Promise<boolean> => {
    const response = await clients[0]!.request(subject, JSON.stringify(body), { timeout: 2_000 });
    if (response.json<{ error?: object }>().error !== undefined) throw new Error(response.string());
    return true;
  };
  await until(`JetStream accepts ${subject}`, isAccepted, WAIT_MILLIS);
}

/** Each nats-server sends messages to the other region. Returns the bytes that the node has forwarded for
 *  gateways meanwhile, as a part of those payloads. */
async function wireShare(): Promise<number> {
  const pods = (await Promise.all(REGIONS.map((region) => cluster.pods(region)))).flat();
  const all = await Promise.all(pods.map(({ status }) => connect({ servers: status!.podIP!, ...APP_LOGIN })));
  const counted = async () =>
    Number(/bytes (\d+)/.exec(await cluster.nft("list counter ip wire gateways"))![1]);
  try {
    await allReach(...all);
    const before = await counted();
    for (const [at, from] of all.entries()) {
      const [to, subject] = [all[(at + PODS.length) % all.length]!, unique("words")];
      const arrived = await collect(to, subject);
      await reaches(from, to);
      for (let count = 0; count < MESSAGES; count++) from.publish(subject, PAYLOAD);
      await reaches(from, to);
      expect(arrived.count).toBe(MESSAGES);
    }
    return ((await counted()) - before) / (all.length * MESSAGES * PAYLOAD.length);
  } finally {
    await Promise.all(all.map((client) => client.close()));
  }
}

/** Waits until the nats-server of each pod reaches the other region through its tunnel. */
async function useTunnels(...regions: RegionName[]): Promise<void> {
  for (const region of regions)
    for (const pod of PODS)
      await eventually(async () => {
        const { out } = await isthmusIn(region, pod, "status", "--json");
        // kubectl adds this line if the status has a problem.
        const json = out.replace("command terminated with exit code 1", "");
        expect((JSON.parse(json) as Superclusterz).links[0]?.state, out).toBe("in time");
      }, WAIT_MILLIS);
}

/** Less than one server's share of the payloads, so no server sends them uncompressed. */
async function compressesAll(): Promise<void> {
  await useTunnels(...REGIONS);
  expect(await wireShare()).toBeLessThan(1 / (REGIONS.length * PODS.length));
}

/** The id of each pod of a region, and the restarts of its containers by their names. */
async function livesOf(region: RegionName) {
  return (await cluster.pods(region)).map(({ metadata, status }) => {
    const containers = [...(status!.initContainerStatuses ?? []), ...(status!.containerStatuses ?? [])];
    const restarts = Object.fromEntries(containers.map(({ name, restartCount }) => [name, restartCount]));
    return { uid: metadata!.uid, restarts };
  });
}

describeUnless(whyNoCluster(), "tunnels in the pods of NATS's chart", () => {
  beforeAll(async () => {
    await cluster.start();
    await cluster.nft(`table ip wire {
      counter gateways {}
      chain forward { type filter hook forward priority 0; tcp dport 7222 counter name gateways; }
    }`);
    const installed = await Promise.all(REGIONS.map((region) => installRegion(cluster, region)));
    expect(installed).toEqual([SUCCESS, SUCCESS]);
    for (const region of REGIONS) {
      const { spec } = await cluster.request<Service>("GET", `namespaces/${region}/services/nats`);
      const reconnects = { maxReconnectAttempts: -1, reconnectTimeWait: 500, ignoreClusterUpdates: true };
      const options = { servers: spec!.clusterIP!, ...APP_LOGIN, ...reconnects };
      clients.push(await until("the service leads to its pods", () => connect(options), WAIT_MILLIS));
    }
    const stream = { name: "ORDERS", num_replicas: 3, placement: { cluster: "west" } };
    await jetStream("$JS.API.STREAM.CREATE.ORDERS", stream);
  });

  test("if a tunnel with rules cannot start, its nats-server runs with plain gateways, and status says why", async () => {
    await keepsOrder(() => upgrade("east", ...WITH_TUNNELS, ...MISTAKE, ...denying("private.>")));
    const out = expect.stringMatching(/in bypass.*filters are off.*isthmus\.yaml:\d+.*htp/s);
    for (const pod of PODS)
      await eventually(async () => expect(await isthmusIn("east", pod, "status")).toEqual({ code: 1, out }));
    expect(await wireShare()).toBeGreaterThan(1);
    await keepsOrder(async () => {
      expect(await cluster.helm("east", "rollback", "nats", "--wait", "--timeout", "4m")).toEqual(SUCCESS);
    });
  });

  test("one region gets them with one command, while the other has none", async () => {
    await keepsOrder(() => upgrade("east", ...WITH_TUNNELS));
    await useTunnels("east");
    expect(await wireShare()).toBeGreaterThan(1);
  });

  test("once the other has them too, each server's messages cross compressed", async () => {
    await keepsOrder(() => upgrade("west", ...WITH_TUNNELS));
    await compressesAll();
    for (const region of REGIONS) {
      const restarts = (await livesOf(region)).map(({ restarts }) => restarts);
      expect(restarts).toEqual(PODS.map(() => ({ isthmus: 0, nats: 0, reloader: 0 })));
      const healthy = { code: 0, out: expect.stringMatching(HEALTHY) };
      await eventually(
        async () => expect(await isthmusIn(region, "nats-0", "status")).toEqual(healthy),
        WAIT_MILLIS,
      );
    }
  });

  test("a deleted pod stops in lame duck mode, and comes back with its tunnel", async () => {
    const log = cluster.kubectl("west", "logs", "--follow", "nats-1", "-c", "nats");
    await keepsOrder(async () => {
      expect(await cluster.kubectl("west", "delete", "pod", "nats-1")).toEqual(SUCCESS);
      for (const state of ["create", "condition=Ready"])
        expect(await cluster.kubectl("west", "wait", "pod/nats-1", "--for", state, "--timeout=2m")).toEqual(
          SUCCESS,
        );
      await useTunnels("west");
    });
    expect((await log).out).toContain("Entering lame duck mode");
    await compressesAll();
  });

  test("a frozen tunnel is restarted, and its nats-server is not", async () => {
    const freeze = ["busybox", "killall", "-STOP", "isthmus"];
    const restarts = async () => (await livesOf("west"))[0]!.restarts;
    expect(await cluster.kubectl("west", "exec", "nats-0", "-c", "nats", "--", ...freeze)).toEqual(SUCCESS);
    await eventually(async () => expect(await restarts()).toMatchObject({ isthmus: 1 }), WAIT_MILLIS);
    await compressesAll();
    expect(await restarts()).toEqual({ isthmus: 1, nats: 0, reloader: 0 });
  });

  test("a renewed certificate reaches both programs without a restart or a loss", async () => {
    const before = await livesOf("east");
    const renew = async () => {
      const folder = await cluster.certify("east", "gateway", GATEWAY_HOSTS.east);
      const renewed = `${new X509Certificate(readFileSync(`${folder}/tls.crt`))}`;
      for (const [at, host] of GATEWAY_HOSTS.east.entries()) {
        const shown = () =>
          $`openssl s_client -connect ${cluster.hosts[host]}:7222 < /dev/null`.nothrow().text();
        await eventually(async () => expect(await shown(), host).toContain(renewed), WAIT_MILLIS);
        const log = async () => (await cluster.kubectl("east", "logs", PODS[at]!, "-c", "nats")).out;
        await eventually(async () => expect(await log()).toMatch(/Reloaded server conf/), WAIT_MILLIS);
      }
    };
    expect(await keepsOrder(renew)).toBe(0);
    expect(await livesOf("east")).toEqual(before);
  });

  test("a new rule needs no restart", async () => {
    const before = await livesOf("east");
    await upgrade("east", ...denying("private.>"));
    const secrets = await collect(clients[1]!, "private.>");
    const isDenied = async (): Promise<boolean> => {
      for (const pod of PODS) expect(await isthmusIn("east", pod, "reload")).toEqual(SUCCESS);
      await reaches(clients[0]!, clients[1]!);
      const { count } = secrets;
      clients[0]!.publish("private.key");
      await reaches(clients[0]!, clients[1]!);
      return secrets.count === count;
    };
    await until("the rule applies", isDenied, WAIT_MILLIS);
    expect(await livesOf("east")).toEqual(before);
  });

  test("a tunnel that crashes after a mistake in its settings starts with the last good ones", async () => {
    await upgrade("east", ...MISTAKE);
    await eventually(
      async () => expect((await isthmusIn("east", "nats-0", "plan")).out).toContain("htp"),
      WAIT_MILLIS,
    );
    const kill = ["busybox", "killall", "-KILL", "isthmus"];
    expect(await cluster.kubectl("east", "exec", "nats-0", "-c", "nats", "--", ...kill)).toEqual(SUCCESS);
    const log = async () => (await cluster.kubectl("east", "logs", "nats-0", "-c", "isthmus")).out;
    await eventually(
      async () => expect(await log()).toMatch(/last good.*isthmus\.yaml:\d+.*htp/),
      WAIT_MILLIS,
    );
    await compressesAll();
    expect((await livesOf("east"))[0]!.restarts).toEqual({ isthmus: 1, nats: 0, reloader: 0 });
  });

  test("one command takes them out of each region", async () => {
    for (const region of REGIONS) {
      await keepsOrder(() => upgrade(region, "--set", "isthmus.enabled=false"));
      const restarts = (await livesOf(region)).map(({ restarts }) => restarts);
      expect(restarts).toEqual(PODS.map(() => ({ nats: 0, reloader: 0 })));
    }
    expect(await wireShare()).toBeGreaterThan(1);
  });
});

// The chart on a real node: two regions, each a release beside a nats-server, are installed,
// upgraded and rolled back under traffic, and then get a second pair. `bun run test kubernetes` runs it in a
// private network namespace.

import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { connect, type NatsConnection } from "@nats-io/transport-node";
import { startWithFile } from "../lab/member.ts";
import { HEALTHY } from "../lab/monitoring/commands.ts";
import { guardProcesses, type ServerProcess } from "../lab/process.ts";
import { describeUnless } from "../lab/skip.ts";
import { findNatsServer, REPO_ROOT } from "../lab/tools/nats-server.ts";
import { Flow, underTraffic } from "../lab/traffic/flow.ts";
import { eventually, rejectionOf } from "../lab/wait.ts";
import { Cluster, HOSTS_NETWORK, NODE, whyNoCluster } from "./cluster.ts";
import { REGISTRY } from "./images.ts";

setDefaultTimeout(400_000);

const CHART = join(REPO_ROOT, "packaging/helm/isthmus");
const REGIONS = ["east", "west"];
const gatewayHosts = (region: string) => [0, 1].map((at) => `gw-${at}.${region}.example.com`);

const cluster = new Cluster(REGIONS.flatMap(gatewayHosts));
/** The nats-servers run on the node, outside Kubernetes. */
const leafPortOf = (region: string) => 7422 + REGIONS.indexOf(region);
const monitorPortOf = (region: string) => 8222 + REGIONS.indexOf(region);
const natsServers: ServerProcess[] = [];
/** A client in each region, for the accounts APP and BILLING. */
const clients: NatsConnection[] = [];
const billingClients: NatsConnection[] = [];

afterAll(async () => {
  await Promise.all([...clients, ...billingClients].map((client) => client.close()));
  await Promise.all(natsServers.map((server) => server.kill()));
  await cluster.close();
});
guardProcesses();

/** What a region has before the chart: a namespace, secrets and a nats-server. */
async function prepare(region: string): Promise<void> {
  const labels = { "pod-security.kubernetes.io/enforce": "restricted" };
  await cluster.request("POST", "namespaces", { metadata: { name: region, labels } });
  await cluster.certify(region, "gateway", gatewayHosts(region));
  const secret = { metadata: { name: "nats" }, stringData: { right: "secret", wrong: "guessed" } };
  await cluster.request("POST", `namespaces/${region}/secrets`, secret);
  const listen = `${NODE}:${4222 + REGIONS.indexOf(region)}`;
  const accounts = {
    APP: { users: [{ user: "app", password: "secret" }] },
    BILLING: { users: [{ user: "billing", password: "secret" }] },
  };
  const file = join(cluster.dir, `${region}.conf`);
  writeFileSync(
    file,
    JSON.stringify(
      { listen, http_port: monitorPortOf(region), accounts, leafnodes: { port: leafPortOf(region) } },
      null,
      1,
    ),
  );
  natsServers.push(await startWithFile([findNatsServer("2.15")!.path], file));
  clients.push(await connect({ servers: listen, user: "app", pass: "secret" }));
  billingClients.push(await connect({ servers: listen, user: "billing", pass: "secret" }));
}

/** Installs or upgrades the release of a region, and waits for it. A new `round` replaces the pods. */
function deploy(region: string, { round = 0, password = "right", timeout = "3m", hasPairB = false } = {}) {
  const gateways = REGIONS.map((name) => ({
    name,
    urls: gatewayHosts(name).map((host) => `nats://${host}:7222`),
  }));
  const remotes = (hasPairB ? ["APP", "BILLING"] : ["APP"]).map((account) => ({
    urls: [`nats-leaf://${NODE}:${leafPortOf(region)}`],
    account,
    user: account.toLowerCase(),
    password_file: `/run/secrets/nats/${password}`,
  }));
  const values = {
    config: {
      gateway: { name: region, gateways, tls: { secretName: "gateway" } },
      leafnodes: { remotes },
      ...(hasPairB && { pairs: { b: ["BILLING"] } }),
      merge: { leafnodes: { cluster_has_no_imports: true } },
    },
    secretNames: ["nats"],
    container: {
      image: { registry: REGISTRY },
      env: { ROUND: String(round) },
      // All four pods must fit on a small machine.
      merge: { resources: { requests: { cpu: "100m" } } },
    },
  };
  return cluster.deploy(region, "isthmus", CHART, values, timeout);
}

const eastPods = async () => (await cluster.pods("east")).map(({ metadata }) => metadata!.uid);
const isthmusIn = (pod: number, ...words: string[]) =>
  cluster.kubectl("east", "exec", `isthmus-${pod}`, "--", "isthmus", ...words);
const DEPLOYED = { code: 0, out: expect.stringContaining("STATUS: deployed") };

/** Expects that no message arrives twice during `act`, and that messages flow in both directions after it.
 *  Returns whether each pod of east was replaced. */
async function underLoad(act: () => Promise<unknown>): Promise<boolean[]> {
  const before = await eastPods();
  try {
    const deliveries = await underTraffic([[clients[0]!, clients[1]!]], act, {
      count: 100,
      withinMillis: 30_000,
    });
    for (const each of deliveries) expect(each).toMatchObject({ duplicated: 0 });
  } catch (error) {
    for (const region of REGIONS) console.log(await cluster.report(region));
    throw error;
  }
  return (await eastPods()).map((pod, at) => pod !== before[at]);
}

/** During `act`, load balancers refuse connections for a new pod of east for this time, as during a cloud's
 *  first health checks. Returns how many they have refused. */
async function withSlowBalancers(delayMillis: number, act: () => Promise<unknown>): Promise<number> {
  const addressesIn = async (region: string) =>
    (await cluster.pods(region)).flatMap(({ status }) => status?.podIP ?? []);
  const healthy = [...(await addressesIn("east")), ...(await addressesIn("west"))];
  await cluster.nft(`table ip balancers {
    set healthy { type ipv4_addr; elements = { ${healthy} }; }
    chain forward {
      type filter hook forward priority 0;
      ct state new ct original ip daddr ${HOSTS_NETWORK} ip daddr != @healthy counter reject with tcp reset;
    }
  }`);
  try {
    const firstSeen = new Map<string, number>();
    const done = act();
    for (; Bun.peek.status(done) === "pending"; await Bun.sleep(500))
      for (const address of await addressesIn("east")) {
        if (!firstSeen.has(address)) firstSeen.set(address, performance.now());
        if (performance.now() - firstSeen.get(address)! >= delayMillis)
          await cluster.nft(`add element ip balancers healthy { ${address} }`);
      }
    await done;
    return Number(/packets (\d+)/.exec(await cluster.nft("list table ip balancers"))![1]);
  } finally {
    await cluster.nft("delete table ip balancers");
  }
}

/** Returns the accounts for which the region's nats-server has received messages from the sidecars, each
 *  with the name of the pair, as in "BILLING east@b". */
async function forwardersIn(region: string): Promise<Set<string>> {
  const response = await fetch(`http://${NODE}:${monitorPortOf(region)}/leafz`);
  const { leafs } = (await response.json()) as {
    leafs: { account: string; name: string; in_msgs: number }[];
  };
  const used = leafs.filter(({ in_msgs }) => in_msgs > 0);
  return new Set(used.map(({ account, name }) => `${account} ${name.split("/")[0]}`));
}

describeUnless(whyNoCluster(), "the chart", () => {
  beforeAll(async () => {
    await cluster.start();
    for (const region of REGIONS) await prepare(region);
  });

  test("installs under the pod security standard restricted, before the other region exists", async () => {
    const asRoot = { metadata: { name: "root" }, spec: { containers: [{ name: "root", image: "root" }] } };
    for (const region of REGIONS) expect(await deploy(region)).toMatchObject(DEPLOYED);
    expect(await rejectionOf(cluster.request("POST", "namespaces/east/pods", asRoot))).toMatch("PodSecurity");
    await eventually(async () => {
      const said = await isthmusIn(0, "status");
      expect(said.out).toMatch(HEALTHY);
      expect(said).toMatchObject({ code: 0, out: expect.stringContaining("west") });
    }, 60_000);
  });

  test("an upgrade duplicates no message", async () => {
    const upgrade = async () => expect(await deploy("east", { round: 1 })).toMatchObject(DEPLOYED);
    expect(await underLoad(upgrade)).toEqual([true, true]);
  });

  test("an upgrade duplicates no message behind load balancers that need 20 s for a new pod", async () => {
    const upgrade = async () => expect(await deploy("east", { round: 2 })).toMatchObject(DEPLOYED);
    const slowly = async () => expect(await withSlowBalancers(20_000, upgrade)).toBeGreaterThan(0);
    expect(await underLoad(slowly)).toEqual([true, true]);
  });

  test("an upgrade with a wrong password fails at the first pod, although that was the active one", async () => {
    expect((await isthmusIn(1, "healthcheck", "--ready", "--json")).out).toContain('"role":"active"');
    const upgrade = async () => {
      const failed = { code: 1, out: expect.stringContaining("UPGRADE FAILED") };
      expect(await deploy("east", { round: 3, password: "wrong", timeout: "40s" })).toMatchObject(failed);
    };
    expect(await underLoad(upgrade)).toEqual([false, true]);
    await eventually(async () => {
      const { out } = await isthmusIn(1, "healthcheck", "--ready", "--timeout", "1");
      expect(out).toMatch(/not connected to the cluster .*Authorization Violation/);
    });
  });

  test("a rollback replaces only the bad pod, and duplicates no message", async () => {
    const rollback = async () =>
      expect(await cluster.helm("east", "rollback", "isthmus", "--wait", "--timeout", "3m")).toMatchObject({
        code: 0,
      });
    expect(await underLoad(rollback)).toEqual([false, true]);
    expect(await isthmusIn(1, "healthcheck", "--ready")).toEqual({ code: 0, out: "ok\n" });
  });

  test("with two pairs, each account's messages cross exactly once through its own pair", async () => {
    try {
      const deployed = await Promise.all(REGIONS.map((region) => deploy(region, { hasPairB: true })));
      expect(deployed).toMatchObject([DEPLOYED, DEPLOYED]);
      for (const region of REGIONS)
        for (const pair of ["a", "b"]) {
          const status = ["exec", "isthmus-0", "--", "isthmus", "status", "--pair", pair];
          await eventually(
            async () => expect((await cluster.kubectl(region, ...status)).out).toMatch(/^no problems/),
            60_000,
          );
        }
      for (const ends of [clients, billingClients])
        for (const [from, to] of [ends, ends.toReversed()]) {
          const flow = await Flow.established(from!, to!);
          await flow.flows(100, 30_000);
          await flow.intact();
        }
      for (const region of REGIONS)
        expect(await forwardersIn(region)).toEqual(new Set([`APP ${region}`, `BILLING ${region}@b`]));
    } catch (error) {
      for (const region of REGIONS) console.log(await cluster.report(region));
      throw error;
    }
  });
});

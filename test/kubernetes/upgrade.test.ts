// The chart against a real API server: two regions, each a release beside a nats-server, are installed,
// upgraded and rolled back under traffic. `bun run test kubernetes` runs it in a private network namespace.

import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { connect, type NatsConnection } from "@nats-io/transport-node";
import { startWithFile } from "../lab/member.ts";
import { HEALTHY } from "../lab/monitoring/commands.ts";
import { guardProcesses, type ServerProcess } from "../lab/process.ts";
import { describeUnless } from "../lab/skip.ts";
import { findNatsServer } from "../lab/tools/nats-server.ts";
import { underTraffic } from "../lab/traffic/flow.ts";
import { until } from "../lab/wait.ts";
import { CHART, Cluster, whyNoCluster } from "./cluster.ts";

setDefaultTimeout(400_000);

const REGIONS = ["east", "west"];
const gatewayHosts = (region: string) => [0, 1].map((at) => `gw-${at}.${region}.example.com`);

const cluster = new Cluster(REGIONS.flatMap((region) => [`nats.${region}`, ...gatewayHosts(region)]));
const { api, dir, kubelet, balancers } = cluster;
const natsServers: ServerProcess[] = [];
const clients: NatsConnection[] = [];

afterAll(async () => {
  await Promise.all(clients.map((client) => client.close()));
  await Promise.all(natsServers.map((server) => server.kill()));
  await cluster.close();
});
guardProcesses();

/** What a region has before the chart: a namespace, secrets and a nats-server. */
async function prepare(region: string): Promise<void> {
  const labels = { "pod-security.kubernetes.io/enforce": "restricted" };
  await api.request("POST", "/api/v1/namespaces", { metadata: { name: region, labels } });
  await cluster.certify(region, "gateway", gatewayHosts(region));
  const secret = { metadata: { name: "nats" }, stringData: { right: "secret", wrong: "guessed" } };
  await api.request("POST", `/api/v1/namespaces/${region}/secrets`, secret);
  const host = cluster.hosts[`nats.${region}`]!;
  const users = [{ user: "app", password: "secret" }];
  const file = join(dir, `${region}.conf`);
  writeFileSync(
    file,
    JSON.stringify({ host, accounts: { APP: { users } }, leafnodes: { host, port: 7422 } }, null, 1),
  );
  natsServers.push(await startWithFile([findNatsServer("2.15")!.path], file));
  clients.push(await connect({ servers: host, user: "app", pass: "secret" }));
}

/** Installs or upgrades the release of a region, and waits for it. A new `round` replaces the pods. */
function deploy(region: string, { round = 0, password = "right", timeout = "3m" } = {}) {
  const gateways = REGIONS.map((name) => ({
    name,
    urls: gatewayHosts(name).map((host) => `nats://${host}:7222`),
  }));
  const login = { account: "APP", user: "app", password_file: `/run/secrets/nats/${password}` };
  const values = {
    config: {
      gateway: { name: region, gateways, tls: { secretName: "gateway" } },
      leafnodes: { remotes: [{ urls: [`nats-leaf://nats.${region}:7422`], ...login }] },
      merge: { leafnodes: { cluster_has_no_imports: true } },
    },
    secretNames: ["nats"],
    container: { image: { registry: "registry.example.com" }, env: { ROUND: String(round) } },
  };
  return cluster.deploy(region, "isthmus", CHART, [values], timeout);
}

const eastPods = () => [0, 1].map((at) => kubelet.containers.get(`east/isthmus-${at}`)!);
const DEPLOYED = { code: 0, out: expect.stringContaining("STATUS: deployed") };

/** Expects that each message arrives once in both directions during `act`. Returns whether each pod of east
 *  was replaced. */
async function losesNothing(act: () => Promise<unknown>): Promise<boolean[]> {
  const before = eastPods();
  try {
    const deliveries = await underTraffic([[clients[0]!, clients[1]!]], act, {
      count: 100,
      withinMillis: 30_000,
    });
    for (const each of deliveries) expect(each).toMatchObject({ lost: 0, duplicated: 0 });
  } catch (error) {
    for (const { process } of new Set([...before, ...kubelet.containers.values()]))
      console.log(`--- log of ${process!.name}:\n${process!.log.slice(-6_000)}`);
    throw error;
  }
  return eastPods().map((pod, at) => pod !== before[at]);
}

describeUnless(whyNoCluster(), "the chart", () => {
  beforeAll(async () => {
    await cluster.start();
    for (const region of REGIONS) await prepare(region);
  });

  test("installs under the pod security standard restricted, before the other region exists", async () => {
    const asRoot = { metadata: { name: "root" }, spec: { containers: [{ name: "root", image: "root" }] } };
    for (const region of REGIONS) expect(await deploy(region)).toMatchObject(DEPLOYED);
    await expect(api.request("POST", "/api/v1/namespaces/east/pods", asRoot)).rejects.toThrow("PodSecurity");
    const status = () => eastPods()[0]!.exec("isthmus", "status");
    const isHealthy = async () => HEALTHY.test((await status()).out);
    await until("isthmus status finds nothing", isHealthy, 60_000).catch(() => {});
    const said = await status();
    expect(said.out).toMatch(HEALTHY);
    expect(said).toMatchObject({ code: 0, out: expect.stringContaining("west") });
  });

  test("an upgrade loses no message", async () => {
    const upgrade = async () => expect(await deploy("east", { round: 1 })).toMatchObject(DEPLOYED);
    expect(await losesNothing(upgrade)).toEqual([true, true]);
  });

  test("an upgrade loses no message behind load balancers that need 20 s for a new pod", async () => {
    balancers.delayMillis = 20_000;
    const upgrade = async () => expect(await deploy("east", { round: 2 })).toMatchObject(DEPLOYED);
    expect(await losesNothing(upgrade).finally(() => (balancers.delayMillis = 0))).toEqual([true, true]);
  });

  test("an upgrade with a wrong password fails at the first pod, although that was the active one", async () => {
    expect((await eastPods()[1]!.exec("isthmus", "healthcheck", "--ready", "--json")).out).toContain(
      '"role":"active"',
    );
    const upgrade = async () => {
      const failed = { code: 1, out: expect.stringContaining("UPGRADE FAILED") };
      expect(await deploy("east", { round: 3, password: "wrong", timeout: "40s" })).toMatchObject(failed);
    };
    expect(await losesNothing(upgrade)).toEqual([false, true]);
    const { out } = await eastPods()[1]!.exec("isthmus", "healthcheck", "--ready", "--timeout", "1");
    expect(out).toMatch(/not connected to the cluster .*Authorization Violation/);
  });

  test("a rollback replaces only the bad pod, and loses no message", async () => {
    const rollback = async () =>
      expect(await api.helm("rollback", "isthmus", "-n", "east", "--wait", "--timeout", "3m")).toMatchObject({
        code: 0,
      });
    expect(await losesNothing(rollback)).toEqual([false, true]);
    expect(await eastPods()[1]!.exec("isthmus", "healthcheck", "--ready")).toEqual({ code: 0, out: "ok\n" });
  });
});

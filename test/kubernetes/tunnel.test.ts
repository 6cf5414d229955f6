// Tunnels against a real API server: a super-cluster of NATS's own chart gets them as the guide says, they
// are upgraded under traffic, and they go again. `bun run test kubernetes` runs it.

import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { connect, type NatsConnection } from "@nats-io/transport-node";
import { HEALTHY } from "../lab/monitoring/commands.ts";
import { guardProcesses } from "../lab/process.ts";
import { describeUnless } from "../lab/skip.ts";
import { NATS_CHART } from "../lab/tools/helm.ts";
import {
  APP_LOGIN,
  dialOnly,
  directHosts,
  NATS_PODS,
  natsValues,
  REGIONS,
  TUNNEL_PODS,
  tunnelHosts,
  tunnelValues,
  valuesInNotes,
} from "../lab/topology/chart-values.ts";
import { underTraffic } from "../lab/traffic/flow.ts";
import { allReach } from "../lab/traffic/messages.ts";
import { until } from "../lab/wait.ts";
import { CHART, Cluster, whyNoCluster } from "./cluster.ts";
import { HOST_NAME } from "./load-balancers.ts";

setDefaultTimeout(400_000);

const cluster = new Cluster(
  REGIONS.flatMap((name) => [...directHosts(name), ...tunnelHosts(name).slice(0, 2)]),
);
const { api, kubelet, balancers } = cluster;
afterAll(() => cluster.close());
guardProcesses();

const SUCCESS = { code: 0, out: expect.any(String) };
const otherThan = (region: string) => REGIONS.find((name) => name !== region)!;
const podsOf = (region: string, names: readonly string[]) =>
  names.map((name) => kubelet.containers.get(`${region}/${name}`)!);
const addressesOf = (region: string, names: readonly string[]) =>
  podsOf(region, names).map(({ address }) => address);

/** NATS's chart probes every 10 s, which would only make the test longer. */
const QUICK = { initialDelaySeconds: 0, periodSeconds: 1, failureThreshold: 180 };
const QUICK_PROBES = { container: { merge: { startupProbe: QUICK, readinessProbe: QUICK } } };

async function deployNats(region: string, more: object = {}): Promise<void> {
  const values = [natsValues(region), QUICK_PROBES, more];
  expect(await cluster.deploy(region, "nats", NATS_CHART, values)).toEqual(SUCCESS);
}

async function deployTunnels(region: string, more: object = {}): Promise<void> {
  expect(await cluster.deploy(region, "isthmus", CHART, [tunnelValues(region), more])).toEqual(SUCCESS);
}

/** What a region has beside its releases: a namespace, certificates, and the load balancers of its
 *  gateways. */
async function prepare(region: string): Promise<void> {
  await api.request("POST", "/api/v1/namespaces", { metadata: { name: region } });
  await cluster.certify(region, "nats-gateway", [...directHosts(region), "*.nats-headless"]);
  await cluster.certify(region, "isthmus-gateway", tunnelHosts(region));
  for (const [at, name] of NATS_PODS.entries()) {
    const metadata = { name, annotations: { [HOST_NAME]: directHosts(region)[at] } };
    const spec = {
      type: "LoadBalancer",
      publishNotReadyAddresses: true,
      selector: { "statefulset.kubernetes.io/pod-name": name },
      ports: [{ port: 7222, targetPort: 7222 }],
    };
    await api.request("POST", `/api/v1/namespaces/${region}/services`, { metadata, spec });
  }
}

/** Runs `use` with a client of each nats-server, once each hears all others. */
async function withClients(use: (east: NatsConnection[], west: NatsConnection[]) => Promise<unknown>) {
  const addresses = REGIONS.flatMap((region) => addressesOf(region, NATS_PODS));
  const clients = await Promise.all(addresses.map((servers) => connect({ servers, ...APP_LOGIN })));
  try {
    await allReach(...clients);
    await use(clients.slice(0, NATS_PODS.length), clients.slice(NATS_PODS.length));
  } finally {
    await Promise.all(clients.map((client) => client.close()));
  }
}

/** Waits until JetStream accepts a request of its API. */
async function jetStream(client: NatsConnection, subject: string, body: object): Promise<void> {
  const isAccepted = async (): Promise<boolean> => {
    const response = await client.request(subject, JSON.stringify(body), { timeout: 2_000 });
    if (response.json<{ error?: object }>().error !== undefined) throw new Error(response.string());
    return true;
  };
  await until(`JetStream accepts ${subject}`, isAccepted, 60_000);
}

/** Messages cross, and a client of east writes to the stream in west. */
const isOneSuperCluster = () => withClients(([east]) => jetStream(east!, "ORDERS", {}));

async function allUseTunnels(): Promise<void> {
  for (const [region, port] of Object.entries({ east: 7302, west: 7301 })) {
    const tunnels = addressesOf(region, TUNNEL_PODS).map((address) => `${address}:${port}`);
    await dialOnly(addressesOf(region, NATS_PODS), tunnels);
  }
}

async function allDialDirectly(): Promise<void> {
  for (const region of REGIONS) {
    const direct = directHosts(otherThan(region)).map((host) => `${cluster.hosts[host]}:7222`);
    await dialOnly(addressesOf(region, NATS_PODS), direct);
  }
}

describeUnless(whyNoCluster(), "tunnels beside NATS's chart", () => {
  beforeAll(async () => {
    await cluster.start();
    for (const region of REGIONS) await prepare(region);
    await Promise.all(REGIONS.map((region) => deployNats(region)));
    const stream = { name: "ORDERS", num_replicas: 3, placement: { cluster: "west" } };
    await withClients(([east]) => jetStream(east!, "$JS.API.STREAM.CREATE.ORDERS", stream));
  });

  test("their installation changes nothing for the nats-servers", async () => {
    await Promise.all(REGIONS.map((region) => deployTunnels(region)));
    await allDialDirectly();
  });

  test("after one upgrade of NATS's chart in each region, no connection goes around them", async () => {
    for (const region of REGIONS) {
      await deployNats(region, valuesInNotes((await api.helm("get", "notes", "isthmus", "-n", region)).out));
      await isOneSuperCluster();
    }
    await allUseTunnels();
    for (const pod of REGIONS.flatMap((region) => podsOf(region, TUNNEL_PODS))) {
      const status = () => pod.exec("isthmus", "status");
      await until("it finds nothing", async () => HEALTHY.test((await status()).out), 60_000).catch(() => {});
      expect(await status()).toEqual({ code: 0, out: expect.stringMatching(HEALTHY) });
    }
  });

  test("an upgrade leaves one tunnel reachable behind load balancers that need 25 s for a new pod", async () => {
    const before = podsOf("east", TUNNEL_PODS);
    balancers.delayMillis = 25_000;
    await withClients(async (east, west) => {
      const ends = east.map((client, at) => [client, west[at]!] as const);
      const upgrade = () => deployTunnels("east", { container: { env: { ROUND: "1" } } });
      const deliveries = await underTraffic(ends, upgrade, { withinMillis: 60_000 });
      for (const { longestGapMillis, duplicated } of deliveries) {
        expect(longestGapMillis).toBeLessThan(15_000);
        expect(duplicated).toBe(0);
      }
    }).finally(() => (balancers.delayMillis = 0));
    expect(podsOf("east", TUNNEL_PODS).filter((pod) => before.includes(pod))).toEqual([]);
    await allUseTunnels();
  });

  test("after a rollback of NATS's chart in each region, they can be uninstalled", async () => {
    for (const region of REGIONS) {
      expect(await api.helm("rollback", "nats", "-n", region, "--wait", "--timeout", "3m")).toEqual(SUCCESS);
      await isOneSuperCluster();
    }
    for (const region of REGIONS) {
      const flags = ["-n", region, "--wait", "--timeout", "3m"];
      expect(await api.helm("uninstall", "isthmus", ...flags)).toEqual(SUCCESS);
    }
    await allDialDirectly();
    await isOneSuperCluster();
  });
});

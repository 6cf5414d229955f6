// Gateway boxes in NATS's own chart on a real node, installed with the guide's commands. Under JetStream
// traffic from clients and an edge server, they go from two to three, reload, upgrade, return to two, and
// lose a pod. West and the edge server run on the node, outside Kubernetes. `bun run test kubernetes` runs
// it.

import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { connect, type NatsConnection } from "@nats-io/transport-node";
import { $ } from "bun";
import { parseDocument } from "yaml";
import { PRODUCT_VERSION } from "../../src/lib/version.ts";
import { startWithFile } from "../lab/member.ts";
import { HEALTHY } from "../lab/monitoring/commands.ts";
import { blocksOf, readPage, sectionOf } from "../lab/page.ts";
import { guardProcesses, type ServerProcess } from "../lab/process.ts";
import { describeUnless, whyNo } from "../lab/skip.ts";
import { findTool } from "../lab/tools/find.ts";
import { BOX_VALUES, NATS_CHART } from "../lab/tools/helm.ts";
import { findNatsServer, REPO_ROOT } from "../lab/tools/nats-server.ts";
import { eventually, until } from "../lab/wait.ts";
import { Cluster, NODE, whyNoCluster } from "./cluster.ts";
import { EXPORTER, NEXT_VERSION, REGISTRY, writeBoxImages } from "./images.ts";
import { Orders } from "./orders.ts";

setDefaultTimeout(500_000);

const GUIDE = sectionOf(readPage("docs/how-to/kubernetes.md"), "Gateway boxes");
const [SECRETS, VALUES, HELM, STATUS] = blocksOf(GUIDE).map(({ text }) => text) as [string, ...string[]];

const EAST = "east.example.com";
const WEST = [1, 2, 3].map((number) => `nats-${number}.west.example.com`);
const SHOP = { user: "shop", pass: "shop-secret" };
/** What the guide asks of the other servers. */
const PINGS = { ping_interval: "2s", ping_max: 2 };
const SUCCESS = { code: 0, out: expect.any(String) };
const WAIT_MILLIS = 90_000;
/** The log also has the problems that were over before `isthmus status` ran. */
const PROBLEM = /\[WRN\] Problem .*/;

const cluster = new Cluster([EAST, ...WEST]);
const values = parseDocument(VALUES!);
const orders = new Orders();
const natsServers: ServerProcess[] = [];
const clients: NatsConnection[] = [];

afterAll(async () => {
  await orders.stop();
  await Promise.all(clients.map((client) => client.close()));
  await Promise.all(natsServers.map((server) => server.kill()));
  await cluster.close();
});
guardProcesses();

function follow(commands: string) {
  const here = commands.replace("/usr/share/isthmus", `${REPO_ROOT}/packaging`);
  return cluster.shell("nats", here.replace("nats/nats", NATS_CHART));
}

/** Runs the guide's Helm command with the current `values`, and the values file of this version. */
async function deploy(version: string): Promise<void> {
  const shipped = readFileSync(BOX_VALUES, "utf8").replace(PRODUCT_VERSION, version);
  writeFileSync(join(cluster.dir, `isthmus-box-values-${version}.yaml`), shipped);
  writeFileSync(join(cluster.dir, "east.yaml"), `${values}`);
  expect(await follow(HELM!.replace(PRODUCT_VERSION, version))).toEqual(SUCCESS);
}

/** Starts a nats-server that knows the cluster's host names. */
async function startNatsServer(name: string, settings: object): Promise<void> {
  const file = join(cluster.dir, `${name}.conf`);
  writeFileSync(file, JSON.stringify({ server_name: name, ...PINGS, ...settings }, null, 1));
  const script = `mount --bind ${cluster.dir}/hosts /etc/hosts && exec "$0" "$@"`;
  const command = ["unshare", "--mount", "sh", "-c", script, findNatsServer("2.15")!.path];
  natsServers.push(await startWithFile(command, file));
}

/** Each server has its own port, because a nats-server takes any local address with its port for itself. */
const routeOf = (host: string): string => `${NODE}:${6222 + WEST.indexOf(host)}`;

async function startInWest(host: string): Promise<void> {
  const [name, address] = [host.split(".")[0]!, cluster.hosts[host]!];
  await $`ip address add ${address}/32 dev lo`;
  const folder = `certificates/${host}`;
  await startNatsServer(name, {
    listen: `${address}:4222`,
    accounts: { SHOP: { users: [SHOP], jetstream: true } },
    jetstream: { domain: "hub", store_dir: name },
    cluster: { name: "west", listen: routeOf(host), routes: WEST.map((each) => `nats://${routeOf(each)}`) },
    gateway: {
      name: "west",
      listen: `${address}:7222`,
      advertise: `${host}:7222`,
      authorization: { user: "gateway", password: "gateway-secret" },
      tls: { cert_file: `${folder}/tls.crt`, key_file: `${folder}/tls.key`, ca_file: `${folder}/ca.crt` },
      gateways: [{ name: "east", url: /`(nats:\/\/gateway:.*?)`/.exec(GUIDE)![1] }],
    },
  });
}

/** Connects through the load balancer, until that chooses this box. The client then publishes orders. */
async function addClientAt(pod: string): Promise<void> {
  const tls = { caFile: join(cluster.dir, "certificates/ca.crt"), servername: EAST };
  const reconnects = { maxReconnectAttempts: -1, pingInterval: 2_000, maxPingOut: 2, timeout: 2_000 };
  const attempt = async () => {
    const client = await connect({ servers: cluster.hosts[EAST]!, tls, ...SHOP, ...reconnects });
    return client.info!.server_name === pod ? client : void (await client.close());
  };
  const client = await until(`the load balancer leads to ${pod}`, attempt, WAIT_MILLIS);
  clients.push(client);
  orders.publishFrom(client);
}

async function boxes() {
  return (await cluster.pods("nats")).map(({ metadata, spec, status }) => ({
    name: metadata!.name!,
    uid: metadata!.uid!,
    image: spec!.containers[0]!.image,
    address: status!.podIP!,
    restarts: status!.containerStatuses?.reduce((sum, { restartCount }) => sum + restartCount, 0),
  }));
}

async function logOf(pod: string, ...flags: string[]): Promise<string> {
  return (await cluster.kubectl("nats", "logs", pod, "-c", "nats", ...flags)).out;
}

async function read(address: string, portAndPath: string): Promise<string> {
  return (await fetch(`http://${address}:${portAndPath}`, { keepalive: false })).text();
}

/** Expects that afterwards all publishers work, no acknowledged order is missing, no container has restarted,
 *  and there are `count` boxes without problems. */
async function underTraffic(count: number, act: () => Promise<unknown>): Promise<void> {
  try {
    await act();
    await orders.areComplete();
    await eventually(async () => expect(await boxes()).toHaveLength(count), WAIT_MILLIS);
    for (const { name, restarts } of await boxes()) {
      await eventually(async () => {
        const { code, out } = await follow(STATUS!.replace("east-0", name));
        expect([code, out]).toEqual([0, expect.stringMatching(HEALTHY)]);
      }, WAIT_MILLIS);
      expect([name, restarts]).toEqual([name, 0]);
    }
  } catch (error) {
    console.log(await cluster.report("nats"));
    throw error;
  }
}

describeUnless(whyNoCluster() ?? whyNo(EXPORTER, findTool(EXPORTER)), "gateway boxes in NATS's chart", () => {
  beforeAll(async () => {
    await writeBoxImages(cluster.dir);
    await cluster.start();
    const labels = { "pod-security.kubernetes.io/enforce": "restricted" };
    await cluster.request("POST", "namespaces", { metadata: { name: "nats", labels } });
    await $`${REPO_ROOT}/packaging/certificates.sh --region west ${cluster.dir}/certificates ${WEST}`.quiet();
    await Promise.all(WEST.map(startInWest));
    const remote = {
      url: `nats-leaf://shop:shop-secret@${EAST}:7422`,
      tls: { ca_file: "certificates/ca.crt" },
    };
    await startNatsServer("edge-1", { listen: `${NODE}:4222`, leafnodes: { remotes: [remote] } });
  });

  test("two boxes connect clients and an edge server to west's JetStream", async () => {
    await underTraffic(2, async () => {
      expect(await follow(SECRETS)).toEqual(SUCCESS);
      await deploy(PRODUCT_VERSION);
      const atEdge = await connect({ servers: NODE });
      clients.push(atEdge);
      await orders.start(atEdge);
      orders.publishFrom(atEdge);
      for (const { name } of await boxes()) await addClientAt(name);
    });
  });

  test("the exporter has each box's connections", async () => {
    let leafs = 0;
    for (const { address } of await boxes()) {
      // An exporter that starts before its server tries again after 30 s.
      leafs += await eventually(async () => {
        const metrics = await read(address, "7777/metrics");
        expect(metrics).toMatch(/^nats_varz_connections\{.*\} 1$/m);
        expect(metrics).toMatch(/^nats_routez_num_routes\{.*\} [1-9]$/m);
        expect(metrics).toMatch(/^nats_gatewayz_outbound_gateway_conn_out_msgs\{.*"west".*\} [1-9]/m);
        return Number(/^nats_leafz_conn_nodes_total\{.*\} (\d+)$/m.exec(metrics)![1]);
      }, WAIT_MILLIS);
      expect(await read(address, "8222/metrics")).toMatch(/^isthmus_/m);
    }
    expect(leafs).toBe(1);
  });

  test("a third box and a changed configuration need no restart", async () => {
    const before = await boxes();
    await underTraffic(3, async () => {
      values.setIn(["config", "cluster", "replicas"], 3);
      values.setIn(["config", "merge", "max_connections"], 1234);
      await deploy(PRODUCT_VERSION);
      await addClientAt("east-2");
      for (const { name, address } of before) {
        const varz = async () => JSON.parse(await read(address, "8222/varz"));
        await eventually(
          async () => expect(await varz(), name).toMatchObject({ max_connections: 1234 }),
          WAIT_MILLIS,
        );
      }
    });
    expect((await boxes()).slice(0, 2)).toEqual(before);
    for (const { name } of before)
      await eventually(async () =>
        expect(await logOf(name)).toMatch(/Trapped "hangup" signal.*Reloaded configuration/s),
      );
  });

  test("an upgrade stops each box in lame duck mode", async () => {
    const logs = (await boxes()).map(({ name }) => logOf(name, "--follow"));
    await underTraffic(3, () => deploy(NEXT_VERSION));
    for (const { image } of await boxes()) expect(image).toBe(`${REGISTRY}/isthmus:${NEXT_VERSION}`);
    for (const out of await Promise.all(logs)) {
      expect(out).toMatch(/Entering lame duck mode.*Closing existing clients.*Server Exiting/s);
      // A new release is cut off until its load balancer works, so this begins with the first change.
      expect(out.replace(/^.*?"hangup"/s, "")).not.toMatch(PROBLEM);
    }
  });

  test("they return to two", async () => {
    const before = await boxes();
    await addClientAt("east-2");
    await underTraffic(2, async () => {
      values.setIn(["config", "cluster", "replicas"], 2);
      await deploy(NEXT_VERSION);
      await eventually(async () => expect(await boxes()).toHaveLength(2), WAIT_MILLIS);
    });
    expect(await boxes()).toEqual(before.slice(0, 2));
    for (const { name } of await boxes()) {
      // A box that is still remembered would become a problem later.
      const status = () => follow(STATUS!.replace("east-0", name));
      await eventually(async () => expect((await status()).out).not.toContain("east-2"), WAIT_MILLIS);
      expect(await logOf(name)).not.toMatch(PROBLEM);
    }
  });

  test("a key that needs a restart is reported until the pods have restarted", async () => {
    await underTraffic(2, async () => {
      values.setIn(["config", "merge", "count_traffic"], false);
      await deploy(NEXT_VERSION);
      // The pods get the new file at different times, and each also shows the other's problem.
      await eventually(
        async () => expect((await follow(STATUS!)).out).toMatch(/reload failed.*\n +at east-0, east-1:/),
        WAIT_MILLIS,
      );
      expect((await follow(STATUS!.replace("status", "plan"))).out).toContain("count_traffic");
      expect(await follow(/`(kubectl rollout .*?)`/.exec(GUIDE)![1]!)).toEqual(SUCCESS);
      expect(await cluster.kubectl("nats", "rollout", "status", "statefulset/east")).toEqual(SUCCESS);
    });
  });

  test("clients and the edge server leave a box that stops answering", async () => {
    const [one, other] = await boxes();
    const hasEdge = JSON.parse(await read(one!.address, "8222/leafz")).leafnodes === 1;
    const { name, address } = hasEdge ? one! : other!;
    await addClientAt(name);
    await underTraffic(2, async () => {
      await cluster.nft(`table ip cut {
        chain from_pod { type filter hook prerouting priority 0; ip saddr ${address} drop; }
        chain to_pod { type filter hook postrouting priority 0; ip daddr ${address} drop; }
      }`);
      // Three times what the guide promises, for a busy machine. The default PINGs would take minutes.
      await orders.areStored(30_000).finally(() => cluster.nft("delete table ip cut"));
    });
  });
});

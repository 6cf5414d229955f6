// The servers of packaging/compose.yaml, with their files, environment and certificates, connect to each
// other, and `isthmus check` has nothing to say about them.

import { expect, setDefaultTimeout, test } from "bun:test";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { connect, type NatsConnection } from "@nats-io/transport-node";
import { parseDocument } from "yaml";
import { loadConfiguration } from "../../src/config/load.ts";
import { formatDiagnostic } from "../../src/config/schema/diagnostic.ts";
import { ROOT } from "../architecture/sources.ts";
import { guardProcesses, type ServerProcess } from "../lab/process.ts";
import { testUnless } from "../lab/skip.ts";
import { Deployment, whyNoDeployment } from "../lab/topology/deployment.ts";
import { collect, reaches } from "../lab/traffic/messages.ts";
import { eventually, rejectionOf } from "../lab/wait.ts";

setDefaultTimeout(90_000);
guardProcesses();

interface Service {
  readonly volumes?: readonly string[];
  readonly ports?: readonly string[];
  readonly networks: readonly string[] | Readonly<Record<string, { readonly aliases?: readonly string[] }>>;
  readonly environment?: Readonly<Record<string, string>>;
  readonly read_only?: boolean;
  readonly stop_signal?: string;
}

const read = (path: string): string => readFileSync(join(ROOT, "packaging", path), "utf8");
const yaml = <T>(path: string): T => parseDocument(read(path), { merge: true }).toJS() as T;

interface Compose {
  readonly volumes: Readonly<Record<string, object>>;
  readonly services: Readonly<Record<string, Service>>;
  readonly networks: Readonly<Record<string, { readonly internal?: boolean } | null>>;
}

const { services, networks, volumes: named } = yaml<Compose>("compose.yaml");
const SERVERS = Object.keys(services).filter((name) => /^(?:east|west)-/.test(name));
const APPLIANCES = SERVERS.filter((name) => !name.includes("nats"));
const MESSAGES = 100;
/** The ports that compose publishes, of Isthmus, nats-server, Prometheus and Grafana. */
const PORTS = [8443, 4222, 9090, 3000];

test("compose mounts files that exist, and publishes ports on the loopback address only", () => {
  const outside: string[] = [];
  for (const { volumes = [], ports = [], networks: joined } of Object.values(services)) {
    for (const volume of volumes.filter((path) => /^\.\/(?!compose\/certificates\/)/.test(path))) {
      const file = join(ROOT, "packaging", volume.split(":")[0]!);
      expect([volume, existsSync(file)]).toEqual([volume, true]);
    }
    for (const network of Array.isArray(joined) ? joined : Object.keys(joined))
      expect(Object.keys(networks)).toContain(network);
    for (const port of ports) {
      const [host, published, inside] = port.split(":");
      expect([host, PORTS.includes(Number(inside))]).toEqual(["127.0.0.1", true]);
      outside.push(published!);
    }
  }
  expect(new Set(outside).size).toBe(outside.length);
  for (const name of SERVERS) expect([name, services[name]!.read_only]).toEqual([name, true]);
});

test("each Isthmus server has a state volume of its own", () => {
  const mounted = APPLIANCES.flatMap((name) => services[name]!.volumes!.filter((each) => /^\w/.test(each)));
  expect(mounted).toEqual(Object.keys(named).map((name) => `${name}:/var/lib/isthmus`));
  expect(mounted.length).toBe(APPLIANCES.length);
});

test("monitoring is in the network of a region, which other regions cannot reach", () => {
  expect(networks["wan"]!.internal).toBe(true);
  for (const name of APPLIANCES) {
    const { environment, networks: joined } = services[name]!;
    const host = environment!["MONITORING"]!.replace(":8443", "");
    expect(joined).toEqual({ [environment!["REGION"]!]: { aliases: [host] }, wan: {} });
  }
  expect(
    Object.keys(services).filter((name) => JSON.stringify(services[name]!.networks).includes("wan")),
  ).toEqual(APPLIANCES);
});

test("Prometheus collects the metrics of every Isthmus server", () => {
  interface Scrapes {
    readonly scrape_configs: readonly [{ static_configs: [{ targets: string[] }] }];
  }
  const [{ static_configs }] = yaml<Scrapes>("compose/prometheus.yaml").scrape_configs;
  expect(static_configs[0].targets).toEqual(APPLIANCES.map((name) => `${name}:8443`));
});

const why = whyNoDeployment();
testUnless(why, "messages cross between the regions of compose", async () => {
  const hosts = [
    ...SERVERS.map((name) => `${name},monitoring.${name}`),
    "client",
    "east-inspect",
    "west-inspect",
  ];
  const deployment = new Deployment(hosts, ["east", "west"]);
  const client = (name: string, owner = "client"): Promise<NatsConnection> => {
    const folder = deployment.certificatesOf(owner);
    const [caFile, certFile, keyFile] = ["ca.crt", "tls.crt", "tls.key"].map((file) => join(folder, file));
    const tls = { caFile: caFile!, certFile: certFile!, keyFile: keyFile! };
    return connect({ servers: `tls://${deployment.addressOf(name)}:4222`, tls });
  };
  /** The configuration of a sidecar, with the folder that compose mounts for `inspect`. */
  const fileOf = (name: string): string => {
    const [, folder] = /certificates\/([\w-]+):\/run\/secrets\/inspect:/.exec(`${services[name]!.volumes}`)!;
    return read("compose/isthmus.yaml").replaceAll(
      "/run/secrets/inspect",
      deployment.certificatesOf(folder!),
    );
  };
  let gateway: ServerProcess | undefined;
  const hubs: ServerProcess[] = [];
  try {
    for (const name of SERVERS.toSorted((a, b) => b.length - a.length)) {
      const isNats = name.includes("nats");
      const { environment: env = {} } = services[name]!;
      const config = isNats ? read("compose/nats.conf") : fileOf(name);
      const server = await deployment.start(name, { isNats, config, env });
      if (name === "east-1") gateway = server;
      if (isNats) hubs.push(server);
      if (isNats) continue;
      const { warnings } = loadConfiguration(join(deployment.dir, `${name}.yaml`), { environment: env });
      expect(warnings.map(formatDiagnostic)).toEqual([]);
    }
    const [east, west] = [await client("east-nats-1"), await client("west-nats-2")];
    await reaches(east, west, 30_000);
    await reaches(west, east, 30_000);
    // The sidecars have read the imports.
    await eventually(async () => expect(await deployment.findingsAt("east-1")).toEqual([]), 40_000);
    // Of the two servers beside each cluster only one forwards.
    const orders = await collect(west, "orders.>");
    await reaches(east, west);
    for (let at = 0; at < MESSAGES; at++) east.publish("orders.new", `${at}`);
    await reaches(east, west);
    expect(orders.count).toBe(MESSAGES);
    expect(await rejectionOf(east.request("$SYS.REQ.ACCOUNT.PING.CONNZ"))).toMatch(/permissions violation/i);
    await Promise.all([east.close(), west.close()]);
    const tls = { caFile: join(deployment.certificatesOf("client"), "ca.crt") };
    const servers = `tls://${deployment.addressOf("east-nats-1")}:4222`;
    const anonymous = connect({ servers, tls, reconnect: false }).then(
      () => "accepted",
      () => "refused",
    );
    expect(await anonymous).toBe("refused");
    expect(await rejectionOf(client("east-nats-1", "west-1"))).toMatch(/authorization violation/i);
    // A client's certificate is of the same authority, but not for a region.
    await deployment.stop("west-1");
    const env = { ...services["west-1"]!.environment, MONITORING: "client:8443" };
    const config = fileOf("west-1").replace("region.crt", "ca.crt");
    await deployment.start("client", { config, env });
    const hubLogs = () => hubs.map(({ log }) => log).join("");
    await eventually(() => expect(hubLogs()).toContain("certificate signed by unknown authority"));
    await eventually(() =>
      expect(gateway!.log).toContain('gateway "west/1" may not connect: its certificate is for'),
    );
  } finally {
    await deployment.close();
  }
});

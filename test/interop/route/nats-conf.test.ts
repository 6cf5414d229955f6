// The configuration files of a cluster of three nats-servers with gateways, as their operator wrote them:
// each starts a server instead, unchanged, and the cluster has the same region.

import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect, type NatsConnection } from "@nats-io/transport-node";
import { commandFor, type Kind, startWithFile } from "../../lab/member.ts";
import { freePort } from "../../lab/ports.ts";
import { guardProcesses, type ServerProcess } from "../../lab/process.ts";
import { REPO_ROOT } from "../../lab/tools/nats-server.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { allReach, collect, unique } from "../../lab/traffic/messages.ts";
import { until } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

const ACCOUNTS = `
APP_PASSWORD: "s3cret"
accounts {
  APP: {
    users: [ { user: app, password: $APP_PASSWORD, permissions: { publish: { deny: ["private.>"] } } } ]
  }
  SYS: { users: [ { user: admin, password: admin } ] }
}
system_account: SYS
`;

interface Ports {
  readonly client: number;
  readonly route: number;
  readonly gateway: number;
}

function fileOf(name: string, cluster: string, { client, route, gateway }: Ports, all: Clusters): string {
  const gateways = Object.entries(all).map(([region, servers]) => {
    const urls = servers.map((server) => `"nats://gw:gw-pass@127.0.0.1:${server.gateway}"`);
    return `    { name: ${region}, urls: [${urls.join(", ")}] }`;
  });
  const routes = all[cluster]!.map((server) => `    nats-route://ruser:rpass@127.0.0.1:${server.route}`);
  return `# ${name}
server_name = ${name}
listen: "127.0.0.1:${client}"
include ./accounts.conf
max_payload: 2MB
write_deadline: "5s"

cluster {
  name: ${cluster}
  listen: 127.0.0.1:${route}
  authorization { user: ruser, password: rpass, timeout: 2 }
  routes = [
${routes.join("\n")}
  ]
  compression: s2_fast
  accounts: [ APP ]
}

gateway {
  name: ${cluster}
  port: ${gateway}
  host: "127.0.0.1"
  authorization { user: gw, password: gw-pass }
  # The list is the same in all clusters, and has this one too.
  gateways: [
${gateways.join("\n")}
  ]
}
`;
}

type Clusters = Readonly<Record<string, readonly Ports[]>>;

const portsOf = (): Ports => ({ client: freePort(), route: freePort(), gateway: freePort() });

describeWith("the configuration files of three nats-servers", ["isthmus", "2.15"], () => {
  const dir = mkdtempSync(join(tmpdir(), "isthmus-"));
  const clusters: Clusters = { east: [portsOf(), portsOf(), portsOf()], west: [portsOf()] };
  const processes: ServerProcess[] = [];
  const clients: NatsConnection[] = [];

  const start = async (kind: Kind, file: string): Promise<void> => {
    processes.push(await startWithFile(commandFor(kind), file, file, REPO_ROOT));
  };

  beforeAll(async () => {
    writeFileSync(join(dir, "accounts.conf"), ACCOUNTS);
    const starts = Object.entries(clusters).flatMap(([cluster, servers]) =>
      servers.map((ports, at) => {
        const name = `${cluster}-${at + 1}`;
        const file = join(dir, `${name}.conf`);
        writeFileSync(file, fileOf(name, cluster, ports, clusters));
        const check = Bun.spawnSync([...commandFor("2.15"), "-t", "-c", file]);
        expect(check.stderr.toString()).toContain("configuration file");
        expect(check.exitCode).toBe(0);
        return start(cluster === "east" ? "isthmus" : "2.15", file);
      }),
    );
    await Promise.all(starts);
    const login = { user: "app", pass: "s3cret", ignoreClusterUpdates: true };
    for (const { client } of Object.values(clusters).flat())
      clients.push(await connect({ ...login, servers: `127.0.0.1:${client}` }));
  });
  afterAll(async () => {
    await Promise.all(clients.map((client) => client.close()));
    await Promise.all(processes.map((process) => process.stop()));
    rmSync(dir, { recursive: true, force: true });
  });

  test("start three servers, whose clients reach each other and the region", async () => {
    await allReach(...clients);
    const subject = unique("all");
    const heard = await Promise.all(clients.map((client) => collect(client, subject)));
    clients.at(-1)!.subscribe(`${subject}.ask`, { callback: (_, message) => void message.respond("yes") });
    await allReach(...clients);
    for (const client of clients) client.publish(subject, "x");
    for (const client of clients)
      expect((await client.request(`${subject}.ask`, "", { timeout: 10_000 })).string()).toBe("yes");
    await until("the messages are there", () => heard.every(({ count }) => count >= clients.length));
    await allReach(...clients);
    expect(heard.map(({ count }) => count)).toEqual(clients.map(() => clients.length));
    for (const process of processes) expect(process.log).not.toContain("without effect");
  });
});

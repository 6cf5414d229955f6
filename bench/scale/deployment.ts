// Starts two regions as docs/tutorials/sidecar.md deploys them: in each a cluster of three nats-servers and
// pairs of sidecars, with TLS and the files of `isthmus import --sidecar`.

import { cpSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parse } from "yaml";
import { portInPair } from "../../src/config/blocks/pairs.ts";
import { FIRST_PAIR, nameInPair, PAIR_NAMES } from "../../src/lib/pair-name.ts";
import type { Problem } from "../../src/monitoring/api/shapes/servers.ts";
import type { Member } from "../../test/lab/member.ts";
import { problemsAt } from "../../test/lab/monitoring/endpoints.ts";
import { freePort, freePorts, loopback, type Ports } from "../../test/lab/ports.ts";
import { REPO_ROOT } from "../../test/lab/tools/nats-server.ts";
import { loginOf } from "../../test/lab/topology/description.ts";
import type { World } from "../../test/lab/topology/world.ts";
import { until } from "../../test/lab/wait.ts";
import { natsServer, type System, start } from "../lib/systems.ts";
import { type Config, importedYaml, runIn } from "../sidecar/path.ts";
import { type ByRegion, byRegion, REGIONS, type Region } from "../sidecar/regions.ts";

const LOOPBACK = "127.0.0.1";
const CLUSTER_SIZE = 3;
const CONNECT_MILLIS = 600_000;
const POLL_MILLIS = 1_000;

export function accountNames(count: number): string[] {
  return Array.from({ length: count }, (_, at) => `A${at}`);
}

export class Deployment {
  readonly #accounts: readonly string[];
  readonly #ports: ByRegion<readonly Ports[]> = byRegion(() =>
    Array.from({ length: CLUSTER_SIZE }, freePorts),
  );

  /** The world gets the files and the servers. */
  constructor(
    private readonly world: World,
    accounts: number,
  ) {
    this.#accounts = accountNames(accounts);
    const folder = join(world.dir, "certificates");
    for (const region of REGIONS) {
      const script = join(REPO_ROOT, "packaging/certificates.sh");
      runIn(world.dir, [script, "--region", region, folder, `${region},${LOOPBACK}`]);
      mkdirSync(this.#dirOf(region));
      cpSync(join(folder, region), this.#tlsOf(region), { recursive: true });
      for (const name of ["password", "other-password"])
        cpSync(join(folder, "password"), join(this.#tlsOf(region), name));
    }
  }

  /** Returns the sidecars of both regions and the six nats-servers, when no sidecar lists a problem. */
  async withSidecars(isthmus: System, pairCount: number): Promise<{ sidecars: Member[]; servers: Member[] }> {
    const pairs = PAIR_NAMES.slice(0, pairCount);
    const ports = byRegion(() => [hostPorts(pairs), hostPorts(pairs)]);
    const gateways = REGIONS.map((name) => ({ name, urls: urlsOf(ports[name], "gateway") }));
    const sidecars: Member[] = [];
    const servers: Member[] = [];
    for (const region of REGIONS) {
      const { cluster, sidecar } = this.#imported(region, isthmus, pairCount);
      const textOf = (own: Ports): string => cluster.replace("0.0.0.0:7422", loopback(own.leaf));
      servers.push(...(await this.#startCluster(region, textOf)));
      const urls = urlsOf(this.#ports[region], "leaf", "nats-leaf");
      for (const [at, own] of ports[region].entries()) {
        const [name, listen] = [`${region}/${at + 1}`, loopback(own.gateway)];
        const config = {
          ...sidecar,
          http: loopback(own.monitor),
          admin: join(this.#dirOf(region), `${at + 1}.sock`),
          gateway: { ...sidecar["gateway"], name, listen, gateways: [...gateways, { name: "*" }] },
          leafnodes: { remotes: sidecar["leafnodes"].remotes.map((one: Config) => ({ ...one, urls })) },
        };
        for (const pair of pairs) sidecars.push(await this.#startSidecar(isthmus, config, own, pair));
      }
    }
    await solved(sidecars, () => true);
    return { sidecars, servers };
  }

  /** All pairs on a host have the same configuration, and derive their names and ports from it. */
  async #startSidecar(isthmus: System, config: Config, host: Ports, pair: string): Promise<Member> {
    const system = {
      ...isthmus,
      command: [...isthmus.command, ...(pair === FIRST_PAIR ? [] : ["--pair", pair])],
    };
    const ports = {
      ...host,
      monitor: portInPair(host.monitor, pair),
      gateway: portInPair(host.gateway, pair),
    };
    const name = nameInPair(config["gateway"].name, pair);
    const started = await start(this.world, name, system, JSON.stringify(config), ports);
    // One at a time, because the logins of all would overload a small machine.
    await solved([started], ({ kind }) => kind === "account down");
    return started;
  }

  /** Steps 1 and 2 of the guide. */
  #imported(region: Region, { command }: System, pairCount: number): { cluster: string; sidecar: Config } {
    const [dir, tls] = [this.#dirOf(region), this.#tlsOf(region)];
    writeFileSync(join(dir, "nats.conf"), `${this.#accountsText}cluster { name: ${region} }\n`);
    const hosts = REGIONS.map((name) => `${name}=gw-1.${name}.example.com,gw-2.${name}.example.com`);
    const options = ["--region", region, "--servers", LOOPBACK];
    if (pairCount > 1) options.push("--pairs", `${pairCount}`);
    runIn(dir, [...command, "import", "--sidecar", "nats.conf", ...options, ...hosts]);
    const read = (file: string): string => readFileSync(join(dir, file), "utf8");
    return {
      cluster: read("nats.conf.new")
        .replace(/^(?:cluster|http:) .*$/gm, "")
        .replaceAll("/etc/nats/leaf-tls", tls),
      sidecar: parse(importedYaml(dir).replaceAll(" tls/", ` ${tls}/`)),
    };
  }

  #startCluster(region: Region, textOf: (own: Ports) => string): Promise<Member[]> {
    const routes = JSON.stringify(urlsOf(this.#ports[region], "route"));
    const starts = this.#ports[region].map((own, at) => {
      const name = `nats-${at + 1}.${region}`;
      const text = `server_name: ${name}
listen: ${loopback(own.client)}
http: ${loopback(own.monitor)}
cluster { name: ${region}, listen: ${loopback(own.route)}, routes: ${routes} }
${textOf(own)}
`;
      return start(this.world, name, natsServer(), text, own);
    });
    return Promise.all(starts);
  }

  get #accountsText(): string {
    const lineOf = (name: string): string =>
      `  ${name} { users: [ { user: ${loginOf(name).user}, password: ${loginOf(name).pass} } ] }`;
    return `accounts {\n${[...this.#accounts, "SYS"].map(lineOf).join("\n")}\n}\nsystem_account: SYS\n`;
  }

  #dirOf(region: Region): string {
    return join(this.world.dir, region);
  }

  #tlsOf(region: Region): string {
    return join(this.#dirOf(region), "tls");
  }
}

/** The first pair's ports on a sidecar host. They begin a free range with room for all pairs. */
function hostPorts(pairs: readonly string[]): Ports {
  for (;;) {
    const gateway = freePort();
    const last = portInPair(gateway + 1, pairs.at(-1)!);
    let port = gateway;
    while (port < last && freePort() === port + 1) port++;
    if (port === last) return { ...freePorts(), gateway, monitor: gateway + 1 };
  }
}

function urlsOf(servers: readonly Ports[], listener: keyof Ports, scheme = "nats"): string[] {
  return servers.map((ports) => `${scheme}://${loopback(ports[listener])}`);
}

/** Waits until no sidecar lists such a problem. */
function solved(sidecars: readonly Member[], counts: (problem: Problem) => boolean): Promise<boolean> {
  const isSolved = async (): Promise<boolean> => {
    await Bun.sleep(POLL_MILLIS);
    const problem = (await Promise.all(sidecars.map(problemsAt))).flat().find(counts);
    if (problem !== undefined) throw new Error(problem.reason);
    return true;
  };
  return until("the sidecars are connected", isSolved, CONNECT_MILLIS);
}

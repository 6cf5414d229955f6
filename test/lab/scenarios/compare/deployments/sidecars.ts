// Clusters with a JetStream domain each, and one sidecar or a pair beside each cluster. The files are those
// that certificates.sh and `isthmus import --sidecar` write, with the addresses of the laboratory.
//
// In the control, each region has one nats-server with gateways, which the cluster dials as its hub. A
// nats-server that dialed the cluster, as a sidecar does, would carry nothing between the regions.
//
//   east-1, east-2, east-3 ◀── leaf nodes ── east/1, east/2 ══ gateways ══ …
//   east-1, east-2, east-3 ── leaf nodes ──▶ hub-east       ══ gateways ══ …     in the control

import { cpSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parse } from "yaml";
import { commandFor, type JsonObject, type Member } from "../../../member.ts";
import { gatewayz } from "../../../monitoring/gatewayz.ts";
import { leafs, leafsTo } from "../../../monitoring/leafz.ts";
import { freePorts, loopback, type Ports } from "../../../ports.ts";
import { REPO_ROOT } from "../../../tools/nats-server.ts";
import { World } from "../../../topology/world.ts";
import { until } from "../../../wait.ts";
import { regionAt } from "../../pair/pair.ts";
import { isHostFault, type PlannedFault, TENANTS, times, victimOf } from "../plan.ts";
import {
  accountKeys,
  backlogLimitOf,
  clusterBlock,
  type Deployment,
  remotesTo,
  type Setting,
  STEP_MILLIS,
  settleAll,
  timersOf,
} from "./deployment.ts";

interface ImportedSidecar {
  readonly gateway: JsonObject & { readonly gateways: readonly { readonly name: string }[] };
  readonly leafnodes: { readonly remotes: readonly JsonObject[] };
}

export class SidecarDeployment implements Deployment {
  readonly world = new World();
  readonly metaGroups: readonly Member[][];
  readonly #regions: readonly string[];
  /** By region: the ports of its nats-servers, and those of its sidecars or its hub. */
  readonly #ports = new Map<string, { servers: Ports[]; routers: Ports[] }>();

  constructor(private readonly setting: Setting) {
    const { plan, isthmus } = setting;
    this.#regions = Object.keys(plan.regions);
    const routerCount = isthmus !== null && plan.deployment === "pairs" ? 2 : 1;
    for (const [region, count] of Object.entries(plan.regions))
      this.#ports.set(region, { servers: times(count, freePorts), routers: times(routerCount, freePorts) });
    for (const region of this.#regions) {
      this.#createCertificates(region);
      if (isthmus === null) this.#addWithHub(region);
      else this.#addWithSidecars(region, isthmus);
    }
    this.metaGroups = this.#regions.map((region) => this.servers(region)).filter(({ length }) => length > 1);
  }

  servers(region: string): Member[] {
    return this.#ports.get(region)!.servers.map((_, index) => this.world.member(`${region}-${index + 1}`));
  }

  processes(region: string): Member[] {
    return [...this.servers(region), ...this.#routers(region)];
  }

  domainOf(region: string): string {
    return region;
  }

  /** Starts the accepting side of the leaf node connections first, so that no dial fails. */
  async start(): Promise<void> {
    const servers = this.#regions.flatMap((region) => this.servers(region));
    const routers = this.#regions.flatMap((region) => this.#routers(region));
    for (const members of this.setting.isthmus === null ? [routers, servers] : [servers, routers])
      await settleAll(members.map((member) => member.start()));
  }

  /** Asks all servers at once, because the next fault waits for the answers. */
  async linked(): Promise<void> {
    const checks = this.#regions.flatMap((region) => {
      const routers = this.#routers(region);
      const remote = this.#regions.flatMap((other) => (other === region ? [] : this.#routers(other)));
      return [
        ...routers.map((router) => gatewaysConnected(router, remote)),
        this.setting.isthmus === null ? this.#hubConnected(region) : this.#sidecarsByRole(region),
      ];
    });
    await settleAll<unknown>(checks);
  }

  /** The control's hub stands in for the active sidecar's server, as both are the next hop after the first
   *  server. The control has no equivalent of a sidecar, or of the standby's server. */
  async targetsOf(fault: PlannedFault): Promise<Member[]> {
    const { kind, target, region } = fault;
    await this.linked();
    if (target === "region") return isHostFault(kind) ? this.processes(region) : this.servers(region);
    if (target === "first server") return this.servers(region).slice(0, 1);
    if (this.setting.isthmus === null) return target === "sidecar's server" ? this.#routers(region) : [];
    const [active, standby] = await this.#sidecarsByRole(region);
    if (target === "sidecar") return [active!];
    const { account } = victimOf(fault, this.setting.plan);
    const used = await this.#serverOf(active!, region, account);
    if (target === "sidecar's server") return [used];
    // After an earlier fault, both sidecars can be at the same server.
    return [await this.#serverOf(standby!, region, account)].filter((server) => server !== used);
  }

  /** Waits until a sidecar is connected in this account. It asks the servers, as a standby lists no links. */
  #serverOf(sidecar: Member, region: string, account: string): Promise<Member> {
    const find = async (): Promise<Member | undefined> => {
      for (const server of this.servers(region))
        if ((await leafsTo(server, [sidecar], account)).length > 0) return server;
      return undefined;
    };
    return until(`${sidecar.name} is connected to its cluster in ${account}`, find, STEP_MILLIS);
  }

  #routers(region: string): Member[] {
    if (this.setting.isthmus === null) return [this.world.member(hubOf(region))];
    return this.#ports.get(region)!.routers.map((_, index) => this.world.member(`${region}/${index + 1}`));
  }

  async #hubConnected(region: string): Promise<void> {
    const hub = this.#routers(region)[0]!;
    const count = this.servers(region).length * TENANTS.length;
    await until(
      `${hub.name} has its leaf nodes`,
      async () => (await leafs(hub)).length >= count,
      STEP_MILLIS,
    );
  }

  /** Waits until one sidecar is active and the other is ready to take over, and returns them in this
   *  order. */
  #sidecarsByRole(region: string): Promise<Member[]> {
    const sidecars = this.#routers(region);
    const agreed = async (): Promise<Member[] | false> => {
      const views = await Promise.all(sidecars.map(regionAt));
      const active = sidecars.find(({ name }) => views.every((view) => view.active === name));
      const isReady = views.every(
        ({ servers }) =>
          servers.length === sidecars.length && servers.every(({ missing }) => !missing?.length),
      );
      return active !== undefined && isReady && [active, ...sidecars.filter((each) => each !== active)];
    };
    return until(`the sidecars of ${region} agree on their roles`, agreed, STEP_MILLIS);
  }

  #createCertificates(region: string): void {
    const [all, own] = [join(this.world.dir, "certificates"), join(this.world.dir, region, "tls")];
    const names = `${region},${this.setting.sites[region]!.hostName}`;
    run(this.world.dir, [join(REPO_ROOT, "packaging/certificates.sh"), "--region", region, all, names]);
    mkdirSync(own, { recursive: true });
    cpSync(join(all, region), own, { recursive: true });
    for (const name of ["password", "other-password"]) cpSync(join(all, "password"), join(own, name));
  }

  #addWithHub(region: string): void {
    const { plan, sites } = this.setting;
    const ports = this.#ports.get(region)!.routers[0]!;
    const file = (name: string): string => join(this.world.dir, region, "tls", name);
    const tls = (ca: string) => ({
      cert_file: file("tls.crt"),
      key_file: file("tls.key"),
      ca_file: file(ca),
    });
    const gateways = this.#regions.map((name) => ({ name: hubOf(name), urls: this.#gatewayUrls(name) }));
    const keys = {
      ...accountKeys({}),
      ...timersOf(plan),
      gateway: {
        name: hubOf(region),
        ...this.#gatewayAddresses(region, ports),
        tls: tls("ca.crt"),
        gateways,
      },
      leafnodes: { listen: loopback(ports.leaf), tls: tls("region.crt"), compression: "off" },
    };
    const hub = this.world.add(hubOf(region), "2.15", keys, ports);
    hub.command = [...sites[region]!.enter, ...commandFor("2.15")];
    const remotes = remotesTo(loopback(ports.leaf), { tls: tls("region.crt") });
    this.#addServers(region, () => confOf({ ...sharedKeysOf(region), leafnodes: { remotes } }));
  }

  #addWithSidecars(region: string, isthmus: readonly string[]): void {
    const { plan, sites } = this.setting;
    const [dir, { servers, routers }] = [join(this.world.dir, region), this.#ports.get(region)!];
    writeFileSync(join(dir, "nats.conf"), confOf(sharedKeysOf(region)));
    const hosts = this.#regions.map(
      (name) => `${name}=${routers.map((_, at) => `gw-${at + 1}.${name}.test`)}`,
    );
    const options = ["-o", ".", "--region", region, "--servers", "127.0.0.1"];
    run(dir, [...isthmus, "import", "--sidecar", "nats.conf", ...options, ...hosts]);
    const read = (file: string): string => readFileSync(join(dir, file), "utf8");
    const conf = read("nats.conf.new")
      .replace(/^http: .*$/m, "")
      .replaceAll("/etc/nats/leaf-tls", join(dir, "tls"));
    this.#addServers(region, ({ leaf }) => conf.replace("0.0.0.0:7422", loopback(leaf)));

    const imported: ImportedSidecar = parse(
      read("sidecar/appliance.yaml").replaceAll(" tls/", ` ${dir}/tls/`),
    );
    const gateways = imported.gateway.gateways.map((entry) =>
      entry.name === "*" ? entry : { ...entry, urls: this.#gatewayUrls(entry.name) },
    );
    const dialed = servers
      .slice(servers.length > 1 ? 1 : 0)
      .map(({ leaf }) => `nats-leaf://${loopback(leaf)}`);
    for (const [index, ports] of routers.entries()) {
      // The sidecars of a pair start at different servers, so that one can be paused without the other.
      const order = { urls: index === 0 ? dialed : dialed.toReversed(), no_randomize: true };
      const name = `${region}/${index + 1}`;
      const config = {
        ...imported,
        ...backlogLimitOf(plan),
        http: loopback(ports.monitor),
        admin: join(dir, `${index + 1}.sock`),
        gateway: { ...imported.gateway, name, ...this.#gatewayAddresses(region, ports), gateways },
        leafnodes: {
          ...imported.leafnodes,
          remotes: imported.leafnodes.remotes.map((each) => ({ ...each, ...order })),
        },
      };
      const sidecar = this.world.add(name, "isthmus", JSON.stringify(config), ports);
      sidecar.command = [...sites[region]!.enter, ...isthmus];
    }
  }

  /** `sharedConf` returns the part of a server's file that the whole cluster has, with the server's ports. */
  #addServers(region: string, sharedConf: (ports: Ports) => string): void {
    const { plan, sites } = this.setting;
    const all = this.#ports.get(region)!.servers;
    for (const [index, ports] of all.entries()) {
      const name = `${region}-${index + 1}`;
      const own = confOf({
        server_name: name,
        server_tags: [name],
        listen: loopback(ports.client),
        http: loopback(ports.monitor),
        store_dir: join(this.world.dir, `${name}.store`),
        cluster: clusterBlock(region, all, ports),
        ...timersOf(plan),
      });
      const server = this.world.add(name, "2.15", own + sharedConf(ports), ports);
      server.command = [...sites[region]!.enter, ...commandFor("2.15")];
    }
  }

  #gatewayAddresses(region: string, { gateway }: Ports): JsonObject {
    const { listenHost, hostName } = this.setting.sites[region]!;
    return { listen: `${listenHost}:${gateway}`, advertise: `${hostName}:${gateway}` };
  }

  #gatewayUrls(region: string): string[] {
    const { hostName } = this.setting.sites[region]!;
    return this.#ports.get(region)!.routers.map(({ gateway }) => `nats://${hostName}:${gateway}`);
  }
}

/** The name of the hub and of its gateway. A hub refuses leaf nodes whose cluster has the same name. */
function hubOf(region: string): string {
  return `hub-${region}`;
}

async function gatewaysConnected(router: Member, remote: readonly Member[]): Promise<void> {
  const isConnected = async (): Promise<boolean> => {
    const { outbound_gateways: outbound } = await gatewayz(router);
    return remote.every(({ name }) => outbound?.[name]?.connection?.cid);
  };
  await until(`${router.name} is connected to all regions`, isConnected, STEP_MILLIS);
}

function sharedKeysOf(region: string): JsonObject {
  return { jetstream: { domain: region }, ...accountKeys() };
}

/** Lines of a nats.conf, which can be joined with others. */
function confOf(keys: JsonObject): string {
  return Object.entries(keys)
    .map(([key, value]) => `${key}: ${JSON.stringify(value, undefined, 2)}\n`)
    .join("");
}

function run(cwd: string, command: readonly string[]): void {
  const ran = Bun.spawnSync([...command], { cwd, stderr: "pipe" });
  if (!ran.success) throw new Error(`${command.join(" ")}: ${ran.stdout}${ran.stderr}`);
}

// A gateway box in east, with a gateway to the cluster west. Every other region is an edge server with its
// own JetStream domain. The control has a nats-server with the same settings in place of the box.
//
//   north ── leaf nodes ──▶ east ◀══ gateways ══▶ west-1, west-2, …
//   south ── leaf nodes ──▶

import { join } from "node:path";
import { Authority } from "../../../certificates.ts";
import { commandFor, type JsonObject, type Member } from "../../../member.ts";
import { gatewaysLinked } from "../../../monitoring/gatewayz.ts";
import { leafsLinked } from "../../../monitoring/leafz.ts";
import { freePorts, type Ports } from "../../../ports.ts";
import { World } from "../../../topology/world.ts";
import { type PlannedFault, TENANTS, times } from "../plan.ts";
import {
  accountKeys,
  backlogLimitOf,
  clusterBlock,
  type Deployment,
  gatewayEnd,
  remotesTo,
  type Setting,
  STEP_MILLIS,
  settleAll,
  timersOf,
} from "./deployment.ts";

const BOX = "east";
const CLUSTER = "west";

export class BoxDeployment implements Deployment {
  readonly world = new World();
  readonly metaGroups: readonly Member[][];
  readonly #edges: readonly string[];
  readonly #ports = new Map<string, Ports[]>();
  /** By region: an object with its `tls` block, or an empty one. */
  readonly #security = new Map<string, JsonObject>();

  constructor(private readonly setting: Setting) {
    const { plan, sites, isthmus } = setting;
    const authority = plan.hasTls ? new Authority(this.world.dir, "box") : null;
    for (const [region, count] of Object.entries(plan.regions)) {
      this.#ports.set(region, times(count, freePorts));
      const tls = authority?.tls(region, { names: `DNS:${sites[region]!.hostName}` });
      this.#security.set(region, tls === undefined ? {} : { tls });
    }
    for (const [region, all] of this.#ports)
      for (const [index, ports] of all.entries()) {
        const [name, command] = [`${region}-${index + 1}`, region === BOX ? isthmus : null];
        const keys = { ...accountKeys(), ...timersOf(plan), ...this.#keysOf(region, name, ports) };
        const server = this.world.add(name, command === null ? "2.15" : "isthmus", keys, ports);
        server.command = [...sites[region]!.enter, ...(command ?? commandFor("2.15"))];
      }
    this.#edges = Object.keys(plan.regions).filter((region) => region !== BOX && region !== CLUSTER);
    this.metaGroups = [this.servers(CLUSTER)];
  }

  servers(region: string): Member[] {
    return this.#ports.get(region)!.map((_, index) => this.world.member(`${region}-${index + 1}`));
  }

  processes(region: string): Member[] {
    return this.servers(region);
  }

  domainOf(region: string): string {
    return region === BOX ? CLUSTER : region;
  }

  async start(): Promise<void> {
    await this.servers(BOX)[0]!.start();
    await settleAll(this.world.members().flatMap((server) => (server.running ? [] : server.start())));
  }

  async linked(): Promise<void> {
    const [box, cluster] = [this.servers(BOX), this.servers(CLUSTER)];
    await gatewaysLinked(BOX, box, CLUSTER, cluster, STEP_MILLIS);
    await gatewaysLinked(CLUSTER, cluster, BOX, box, STEP_MILLIS);
    const solicitors = this.#edges.flatMap((edge) => this.servers(edge));
    for (const account of TENANTS)
      await leafsLinked({ solicitors, acceptors: box, account, links: 1 }, STEP_MILLIS);
  }

  async targetsOf({ target, region }: PlannedFault): Promise<Member[]> {
    await this.linked();
    const servers = this.servers(region);
    if (target === "gateway end") return [await gatewayEnd(this.servers(BOX)[0]!, BOX, servers)];
    return target === "region" ? servers : servers.slice(0, 1);
  }

  #keysOf(region: string, name: string, ports: Ports): JsonObject {
    const { plan, sites, isthmus } = this.setting;
    const security = this.#security.get(region)!;
    if (region === BOX)
      return {
        gateway: this.#gatewayBlock(BOX, CLUSTER, ports),
        leafnodes: { listen: `${sites[BOX]!.listenHost}:${ports.leaf}`, no_advertise: true, ...security },
        jetstream: { enabled: false, domain: CLUSTER },
        ...(isthmus === null ? {} : backlogLimitOf(plan)),
      };
    const jetstream = { domain: region, store_dir: join(this.world.dir, `${name}.store`) };
    if (region === CLUSTER) {
      const cluster = clusterBlock(CLUSTER, this.#ports.get(CLUSTER)!, ports);
      return { jetstream, server_tags: [name], cluster, gateway: this.#gatewayBlock(CLUSTER, BOX, ports) };
    }
    const hub = `${sites[BOX]!.hostName}:${this.#ports.get(BOX)![0]!.leaf}`;
    return { jetstream, leafnodes: { remotes: remotesTo(hub, security) } };
  }

  #gatewayBlock(name: string, other: string, own: Ports): JsonObject {
    const { sites } = this.setting;
    const dialedIn = (region: string): Ports[] => this.#ports.get(region)!.slice(region === BOX ? 0 : 1);
    const advertised = dialedIn(name).includes(own) ? own : dialedIn(name)[0]!;
    const urls = dialedIn(other).map(({ gateway }) => `nats://${sites[other]!.hostName}:${gateway}`);
    return {
      name,
      listen: `${sites[name]!.listenHost}:${own.gateway}`,
      advertise: `${sites[name]!.hostName}:${advertised.gateway}`,
      gateways: [{ name: other, urls }],
      ...this.#security.get(name),
    };
  }
}

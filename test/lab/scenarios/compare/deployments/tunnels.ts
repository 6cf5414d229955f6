// A super-cluster with one JetStream, whose servers have tunnels. The control has plain gateways.

import { isTestedNats } from "../../../../../src/lib/version.ts";
import type { Member } from "../../../member.ts";
import { outbound } from "../../../monitoring/gatewayz.ts";
import { findNatsServer } from "../../../tools/nats-server.ts";
import type { HostTunnel } from "../../../topology/host-tunnel.ts";
import { SuperCluster } from "../../../topology/super-cluster.ts";
import type { World } from "../../../topology/world.ts";
import { until } from "../../../wait.ts";
import { isHostFault, type PlannedFault, TENANTS, victimOf } from "../plan.ts";
import {
  backlogLimitOf,
  type Deployment,
  gatewayEnd,
  type Setting,
  STEP_MILLIS,
  settleAll,
  timersOf,
} from "./deployment.ts";

export class TunnelDeployment implements Deployment {
  readonly world: World;
  readonly metaGroups: readonly Member[][];
  readonly #cluster: SuperCluster;

  constructor(private readonly setting: Setting) {
    const { plan, sites, isthmus } = setting;
    this.#cluster = new SuperCluster({
      regions: Object.keys(plan.regions),
      servers: (region) => plan.regions[region]!,
      hidesFirst: true,
      ...(isthmus === null ? { tunnels: 0 } : { tunnels: "beside", tunnelCommand: isthmus }),
      tunnelTop: backlogLimitOf(plan),
      // By default, a nats-server that is newer than the tested ones would not get the fair queue.
      gateway: isTestedNats(findNatsServer("2.15")?.version ?? "") ? {} : { link: { fair_queue: true } },
      isSecure: plan.hasTls,
      jetstream: true,
      accounts: TENANTS,
      sites,
      top: (region, index) => ({ server_tags: [`${region}-${index + 1}`], ...timersOf(plan) }),
    });
    this.world = this.#cluster.world;
    this.metaGroups = [this.#cluster.servers()];
  }

  servers(region: string): Member[] {
    return this.#cluster.servers(region);
  }

  processes(region: string): Member[] {
    return this.servers(region).flatMap((server) => this.#withTunnel(server));
  }

  domainOf(): undefined {
    return undefined;
  }

  async start(): Promise<void> {
    await settleAll(
      this.#cluster.servers().map((server) => this.#hostOf(server)?.enable() ?? server.start()),
    );
    await this.#cluster.linked(STEP_MILLIS);
  }

  /** Also throws if the servers that dial through a tunnel are not the planned ones. */
  async linked(): Promise<void> {
    const { regions } = this.#cluster;
    for (const region of regions) {
      const other = regions.find((each) => each !== region)!;
      for (const server of this.servers(region)) {
        const { ip } = await until(`${server.name} is connected`, () => outbound(server, other), STEP_MILLIS);
        if (ip.startsWith("127.") !== (this.#hostOf(server) !== undefined))
          throw new Error(`${server.name} reaches ${other} at ${ip}`);
      }
    }
  }

  /** Restarts first servers until their connections end at the same servers as in the other system. This
   *  matters where two regions dial a third, because one fault may then hit one connection or both. */
  async connectLike(other: this): Promise<void> {
    const { regions } = this.#cluster;
    if (regions.length < 3) return;
    const endsIn = async (system: this, from: string): Promise<string> => {
      const ends = regions.filter((to) => to !== from).map((to) => system.#gatewayEnd(from, to));
      return (await Promise.all(ends)).map(({ name }) => name).join();
    };
    for (const from of regions)
      while ((await endsIn(this, from)) !== (await endsIn(other, from)))
        await this.servers(from)[0]!.restart();
    await this.#cluster.linked(STEP_MILLIS);
  }

  async targetsOf(fault: PlannedFault): Promise<Member[]> {
    const { from, to } = victimOf(fault, this.setting.plan);
    const [end, all] = [await this.#gatewayEnd(from, to[0]!), this.servers(fault.region)];
    const servers = fault.target === "region" ? all : [fault.target === "gateway end" ? end : all[0]!];
    return isHostFault(fault.kind) ? servers.flatMap((server) => this.#withTunnel(server)) : servers;
  }

  #gatewayEnd(from: string, to: string): Promise<Member> {
    return gatewayEnd(this.servers(from)[0]!, from, this.servers(to));
  }

  #hostOf(server: Member): HostTunnel | undefined {
    const { isthmus, plan } = this.setting;
    if (isthmus === null || plan.withoutTunnel.includes(server.name)) return undefined;
    return this.#cluster.hosts().find((host) => host.server === server);
  }

  #withTunnel(server: Member): Member[] {
    const host = this.#hostOf(server);
    return host === undefined ? [server] : [server, host.tunnel];
  }
}

// One of the two systems of a comparison: a super-cluster in its own packet network, with or without tunnels.
//
// nats-server picks the remote server of a gateway connection at random. So that a fault hits both systems
// alike, the clients and streams of a region are at its first server, which other regions dial only if it is
// the only one.

import type { NatsConnection } from "@nats-io/transport-node";
import { isTestedNats } from "../../../../src/lib/version.ts";
import { freeze, type Repair } from "../../faults/faults.ts";
import { blackHole, narrow, resetAll } from "../../faults/packet-faults.ts";
import type { Member } from "../../member.ts";
import { monitor } from "../../monitoring/endpoints.ts";
import { inbound, outbound } from "../../monitoring/gatewayz.ts";
import { findNatsServer } from "../../tools/nats-server.ts";
import type { HostTunnel } from "../../topology/host-tunnel.ts";
import { SuperCluster } from "../../topology/super-cluster.ts";
import { until } from "../../wait.ts";
import { Wan } from "../../wan/wan.ts";
import { type ComparisonPlan, type PlannedFault, TENANTS, victimOf } from "./plan.ts";

/** The limit for one step of the setup, or for a recovery that the next step depends on. */
export const STEP_MILLIS = 60_000;
const ROUTER_BUFFER_MILLIS = 100;
const META_LEADER = "east-1";

export class ComparedSystem {
  readonly cluster: SuperCluster;
  /** The logs of the processes that faults have ended. */
  readonly #earlierLogs: string[] = [];

  /** Starts only the network. Without a `tunnelCommand`, the system has plain gateways. */
  static async open(plan: ComparisonPlan, tunnelCommand: readonly string[] | null): Promise<ComparedSystem> {
    const wan = await Wan.open(plan.roundTripMillis, ...Object.keys(plan.regions));
    return new ComparedSystem(plan, wan, tunnelCommand);
  }

  private constructor(
    private readonly plan: ComparisonPlan,
    private readonly wan: Wan,
    private readonly tunnelCommand: readonly string[] | null,
  ) {
    this.cluster = new SuperCluster({
      regions: Object.keys(plan.regions),
      servers: (region) => plan.regions[region]!,
      hidesFirst: true,
      ...(tunnelCommand === null ? { tunnels: 0 } : { tunnels: "beside", tunnelCommand }),
      tunnelTop: plan.maxBacklog === null ? {} : { max_backlog: plan.maxBacklog },
      // By default, a nats-server that is newer than the tested ones would not get the fair queue.
      gateway: isTestedNats(findNatsServer("2.15")?.version ?? "") ? {} : { link: { fair_queue: true } },
      isSecure: plan.hasTls,
      jetstream: true,
      accounts: TENANTS,
      sites: wan.sites,
      top: (region, index) => ({
        server_tags: [`${region}-${index + 1}`],
        lame_duck_grace_period: "1s",
        lame_duck_duration: "30s",
        ...(plan.hasShortPings ? { ping_interval: "1s", ping_max: 2 } : {}),
      }),
    });
  }

  get name(): "gateways" | "tunnels" {
    return this.tunnelCommand === null ? "gateways" : "tunnels";
  }

  /** Starts the servers and waits until all regions are connected. */
  async start(): Promise<void> {
    const { cluster, plan } = this;
    for (const [region, site] of Object.entries(this.wan.sites)) {
      narrow(site, plan.linkBytesPerSecond, ROUTER_BUFFER_MILLIS);
      await site.forward(cluster.servers(region).flatMap(({ ports }) => [ports.client, ports.monitor]));
    }
    await settleAll(cluster.servers().map((server) => this.#hostOf(server)?.enable() ?? server.start()));
    await cluster.linked(STEP_MILLIS);
  }

  /** Restarts first servers until their connections end at the same servers as in the other system. This
   *  matters where two regions dial a third, because one fault may then hit one connection or both. */
  async connectLike(other: ComparedSystem): Promise<void> {
    const { regions } = this.cluster;
    if (regions.length < 3) return;
    const endsIn = async (system: ComparedSystem, from: string): Promise<string> => {
      const ends = regions.filter((to) => to !== from).map((to) => system.#gatewayEnd(from, to));
      return (await Promise.all(ends)).map(({ name }) => name).join();
    };
    for (const from of regions)
      while ((await endsIn(this, from)) !== (await endsIn(other, from))) await this.first(from).restart();
    await this.cluster.linked(STEP_MILLIS);
  }

  /** Waits for JetStream, and moves its meta leader to the same server in both systems. */
  async electMetaLeader(): Promise<void> {
    type Jsz = { meta_cluster?: { leader?: string; replicas?: { current: boolean }[] } };
    const admin = await this.client("east", "SYS");
    const isElected = async (): Promise<boolean> => {
      const { leader, replicas = [] } = (await monitor<Jsz>(this.first("east"), "jsz")).meta_cluster ?? {};
      if (leader && leader !== META_LEADER) {
        const placement = { preferred: META_LEADER };
        await admin.request("$JS.API.META.LEADER.STEPDOWN", JSON.stringify({ placement }));
        await Bun.sleep(4 * this.plan.roundTripMillis + 200);
      }
      const followers = replicas.filter(({ current }) => current).length;
      return leader === META_LEADER && followers === this.cluster.servers().length - 1;
    };
    await until(`${META_LEADER} is the meta leader`, isElected, STEP_MILLIS);
  }

  first(region: string): Member {
    return this.cluster.servers(region)[0]!;
  }

  client(region: string, account: string): Promise<NatsConnection> {
    return this.cluster.client(region, { account, more: { reconnectTimeWait: 250 } });
  }

  /** Throws if a process has ended, or if the servers that dial through a tunnel are not the planned ones. */
  async verify(): Promise<void> {
    for (const region of this.cluster.regions) {
      const other = this.cluster.regions.find((each) => each !== region)!;
      for (const server of this.cluster.servers(region)) {
        const ended = this.#processesOf(server).find(({ running }) => !running);
        if (ended !== undefined) throw new Error(`${ended.name} has ended by itself`);
        const { ip } = await until(`${server.name} is connected`, () => outbound(server, other), STEP_MILLIS);
        if (ip.startsWith("127.") !== (this.#hostOf(server) !== undefined))
          throw new Error(`with ${this.name}, ${server.name} reaches ${other} at ${ip}`);
      }
    }
  }

  /** The servers that have the role at which the fault aims. Waits if a gateway is still reconnecting. */
  async targetsOf(fault: PlannedFault): Promise<Member[]> {
    const gatewayEnd = await this.#gatewayEnd(
      victimOf(fault, this.plan).from,
      victimOf(fault, this.plan).to[0]!,
    );
    if (fault.target === "region") return this.cluster.servers(fault.region);
    return [fault.target === "gateway end" ? gatewayEnd : this.first(fault.region)];
  }

  /** Begins a fault and returns its repair. The faults of a host also hit its tunnel, if it has one. */
  async inject({ kind, region }: PlannedFault, servers: readonly Member[]): Promise<Repair> {
    const hosts = servers.flatMap((server) => this.#processesOf(server));
    const pause = (members: readonly Member[]): Repair => {
      const repairs = members.map(freeze);
      return () => repairs.map((resume) => resume());
    };
    switch (kind) {
      case "reset":
        return resetAll(this.wan.sites[region]!);
      case "silence":
        return blackHole(this.wan.sites[region]!);
      case "pause":
        return pause(servers);
      case "pause host":
        return pause(hosts);
      case "kill":
        return this.#end(servers, (server) => server.kill());
      case "kill host":
        return this.#end(hosts, (member) => member.kill());
      case "restart":
        return this.#end(servers, (server) => server.stop());
      case "lame duck":
        return this.#end(servers, (server) => {
          server.process.signal("SIGUSR2");
          return until(`${server.name} has left lame duck mode`, () => !server.running, STEP_MILLIS);
        });
    }
  }

  get logs(): string {
    return [...this.#earlierLogs, ...this.cluster.world.members().map(logOf)].join("\n");
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.cluster.world.members().map((member) => member.kill()));
    await this.cluster[Symbol.asyncDispose]();
    await this.wan.close();
  }

  /** Ends these processes. The repair starts the tunnels first, because their servers need them. */
  async #end(members: readonly Member[], end: (member: Member) => Promise<unknown>): Promise<Repair> {
    await settleAll(members.map(end));
    this.#earlierLogs.push(...members.map(logOf));
    return async () => {
      await settleAll(members.filter(({ kind }) => kind === "isthmus").map((tunnel) => tunnel.start()));
      await settleAll(members.filter(({ kind }) => kind !== "isthmus").map((server) => server.start()));
    };
  }

  /** The server in region `to` at which the connection from the first server of `from` ends. Only the inbound
   *  side can tell, because a tunnel fails over without the dialing server's knowledge. */
  #gatewayEnd(from: string, to: string): Promise<Member> {
    const find = async (): Promise<Member | undefined> => {
      const { server_id: id } = await monitor<{ server_id: string }>(this.first(from), "varz");
      const ends: { server: Member; start: number }[] = [];
      for (const server of this.cluster.servers(to))
        for (const { name, start } of await inbound(server, from))
          if (name === id) ends.push({ server, start: Date.parse(start) });
      // A server may not have noticed yet that an earlier connection is dead.
      return ends.sort((a, b) => b.start - a.start)[0]?.server;
    };
    return until(`${from}-1 is connected to ${to} with ${this.name}`, find, STEP_MILLIS);
  }

  #hostOf(server: Member): HostTunnel | undefined {
    if (this.tunnelCommand === null || this.plan.withoutTunnel.includes(server.name)) return undefined;
    return this.cluster.hosts().find((host) => host.server === server);
  }

  #processesOf(server: Member): Member[] {
    const host = this.#hostOf(server);
    return host === undefined ? [server] : [server, host.tunnel];
  }
}

/** Like `Promise.all`, but rejects only after all have settled, so that nothing starts during the cleanup. */
export async function settleAll<T>(promises: readonly Promise<T>[]): Promise<T[]> {
  await Promise.allSettled(promises);
  return Promise.all(promises);
}

function logOf({ name, log }: Member): string {
  return `--- ${name}\n${log}`;
}

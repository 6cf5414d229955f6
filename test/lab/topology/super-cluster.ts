// A super-cluster of real nats-servers whose gateways pass through tunnels. A region `east` has the servers
// `east-1`, `east-2`, … and the tunnels `gw-1.east`, `gw-2.east`, …
//
//   east-1 ──▶ gw-1.east ═══▶ gw-2.west ──▶ west-3

import { isIP } from "node:net";
import { join } from "node:path";
import type { NatsConnection } from "@nats-io/transport-node";
import { Authority } from "../certificates.ts";
import { LinkTap } from "../faults/link-tap.ts";
import { commandFor, type JsonObject, type Kind, type Member } from "../member.ts";
import { gatewaysLinked, loginsAnswered } from "../monitoring/gatewayz.ts";
import { routesLinked } from "../monitoring/routez.ts";
import type { Network } from "../network.ts";
import { freePort, freePorts, loopback, type Ports } from "../ports.ts";
import type { Site } from "../wan/wan.ts";
import { accountsOf } from "./description.ts";
import { HOP_PORT, HostTunnel } from "./host-tunnel.ts";
import { type ClientOptions, World } from "./world.ts";

const GATEWAY_LOGIN = { user: "gateway", password: "gateway-pass" };

export interface SuperClusterLayout {
  /** east and west if absent. */
  readonly regions?: readonly string[];
  /** The nats-servers of each region; 1 if absent. */
  readonly servers?: number | ((region: string) => number);
  /** No other region dials the first of a region's nats-servers: it advertises the address of the second.
   *  So a gateway connection never settles on the server that a test keeps for its clients. */
  readonly hidesFirst?: boolean;
  /** The tunnels of each region; 1 if absent. With 0, the region's nats-servers dial by themselves.
   *  "beside": each nats-server has one at its own address, and the configuration of plain gateways. */
  readonly tunnels?: number | "beside" | ((region: string) => number);
  /** The newest release if absent. */
  readonly kind?: Kind | ((region: string) => Kind);
  /** Mutual TLS and GATEWAY_LOGIN on all gateway connections. */
  readonly isSecure?: boolean;
  /** One JetStream over all regions. */
  readonly jetstream?: boolean;
  /** Besides SYS, with users as in `accountsOf`; APP if absent. */
  readonly accounts?: readonly string[];
  /** Added to the top level of the nats-servers. An `operator` replaces the accounts. */
  readonly top?: (region: string, index: number, ports: Ports) => JsonObject;
  /** As the lines of gateways name it; SYS if absent. */
  readonly systemAccount?: string;
  /** Added to the top level of the tunnels. */
  readonly tunnelTop?: JsonObject;
  /** Added to the gateway block of the tunnels, and to their entry of another region. */
  readonly gateway?: JsonObject;
  readonly entry?: (region: string, other: string) => JsonObject;
  /** Puts a tap before the `listen` of each tunnel, or of each nats-server of a region without tunnels. */
  readonly isTapped?: boolean;
  /** The regions run in these sites of a packet network. */
  readonly sites?: Readonly<Record<string, Site>>;
  /** Or all regions run in this network, and reach each other across it. */
  readonly network?: Network;
  /** Runs the tunnels, in place of the lab's Isthmus. */
  readonly tunnelCommand?: readonly string[];
}

interface TunnelPlace {
  readonly host: string;
  readonly ports: Ports;
  /** By other region. */
  readonly tunnelPorts: ReadonlyMap<string, number>;
}

export class SuperCluster {
  readonly world = new World();
  readonly regions: readonly string[];
  /** Has signed the certificates of the gateways; null unless `isSecure`. */
  readonly authority: Authority | null;
  readonly #servers = new Map<string, readonly Ports[]>();
  readonly #tunnels = new Map<string, readonly TunnelPlace[]>();
  readonly #hosts = new Map<Member, HostTunnel>();
  readonly #taps = new Map<string, readonly LinkTap[]>();
  readonly #security = new Map<string, JsonObject>();
  /** By gateway port: its `host:port` across the network. */
  readonly #across = new Map<number, string>();

  /** Starts every server, and waits until each nats-server is connected to each other region. */
  static async up(layout: SuperClusterLayout = {}): Promise<SuperCluster> {
    const cluster = new SuperCluster(layout);
    try {
      await cluster.start();
      await cluster.linked();
    } catch (error) {
      await cluster[Symbol.asyncDispose]();
      throw error;
    }
    return cluster;
  }

  /** Starts nothing. */
  constructor(private readonly layout: SuperClusterLayout = {}) {
    const { regions = ["east", "west"], servers = 1, kind = "2.15", isSecure } = layout;
    this.regions = regions;
    this.authority = isSecure ? new Authority(this.world.dir, "gateways") : null;
    for (const region of regions) {
      const length = typeof servers === "number" ? servers : servers(region);
      this.#servers.set(region, Array.from({ length }, freePorts));
      this.#tunnels.set(region, this.#placesOf(region));
      const entrances = layout.isTapped ? this.#entrancesOf(region) : [];
      this.#taps.set(
        region,
        entrances.map(({ ports }) => new LinkTap(ports.gateway)),
      );
      const outer = this.#addressesOf(region).map((address) => address.split(":")[0]!);
      const hosts = ["127.0.0.1", "127.0.0.2", "127.0.0.3", "localhost", this.#hostOf(region), ...outer];
      const names = [...new Set(hosts)].map((host) => `${isIP(host) ? "IP" : "DNS"}:${host}`).join();
      const tls = this.authority?.tls(region, { names });
      this.#security.set(region, tls === undefined ? {} : { tls, authorization: GATEWAY_LOGIN });
    }
    for (const region of regions) {
      for (const [at, ports] of this.#servers.get(region)!.entries()) {
        const line = typeof kind === "function" ? kind(region) : kind;
        this.#add(region, `${region}-${at + 1}`, line, this.#serverKeys(region, at), ports);
      }
      for (const [at, place] of this.#tunnels.get(region)!.entries())
        this.#add(region, `gw-${at + 1}.${region}`, "isthmus", this.#tunnelKeys(region, place), place.ports);
    }
  }

  async start(): Promise<void> {
    for (const region of this.regions) {
      const members = [...this.servers(region), ...this.tunnels(region)];
      await this.layout.sites?.[region]?.forward(
        members.flatMap(({ ports }) => [ports.client, ports.monitor]),
      );
    }
    if (this.layout.tunnels === "beside") {
      await this.world.orClose(Promise.all(this.hosts().map((host) => host.enable())));
    } else {
      await this.world.startAll(this.servers());
      await this.world.startAll(this.tunnels());
    }
    if (this.layout.jetstream) for (const region of this.regions) await routesLinked(this.servers(region));
  }

  /** Waits until every running nats-server has logged in to every other region. */
  async linked(withinMillis = 30_000): Promise<void> {
    for (const from of this.regions)
      for (const to of this.regions.filter((other) => other !== from)) {
        const [dialers, acceptors] = [this.servers(from), this.servers(to)];
        await gatewaysLinked(from, dialers, to, acceptors, withinMillis);
        if (acceptors.every(({ kind }) => kind !== "2.8")) await loginsAnswered(dialers, to, withinMillis);
      }
  }

  /** The nats-servers of a region, or all. */
  servers(region?: string): Member[] {
    if (region === undefined) return this.regions.flatMap((each) => this.servers(each));
    return this.#servers.get(region)!.map((_, at) => this.world.member(`${region}-${at + 1}`));
  }

  /** The tunnels of a region, or all. */
  tunnels(region?: string): Member[] {
    if (region === undefined) return this.regions.flatMap((each) => this.tunnels(each));
    if (this.layout.tunnels === "beside") return this.hosts(region).map(({ tunnel }) => tunnel);
    return this.#tunnels.get(region)!.map((_, at) => this.world.member(`gw-${at + 1}.${region}`));
  }

  /** For each nats-server of a region, or of all: the tunnel that it has, or can get, at its own address. */
  hosts(region?: string): HostTunnel[] {
    if (region === undefined) return this.regions.flatMap((each) => this.hosts(each));
    const { gateway, entry, tunnelTop, tunnelCommand: command } = this.layout;
    const others = this.regions.filter((other) => other !== region);
    const gateways = others.map((name) => ({ name, ...entry?.(region, name) }));
    const additions = { ...tunnelTop, gateway: { gateways, ...gateway } };
    return this.servers(region).map((server) =>
      this.#hosts.getOrInsertComputed(
        server,
        () => new HostTunnel(this.world, server, { additions, command }),
      ),
    );
  }

  /** The taps before a region, or all. */
  taps(region?: string): LinkTap[] {
    if (region === undefined) return this.regions.flatMap((each) => this.taps(each));
    return [...this.#taps.get(region)!];
  }

  /** The port on which the first tunnel of a region takes the connections to another one. */
  tunnelPort(region: string, other: string): number {
    return this.layout.tunnels === "beside"
      ? HOP_PORT
      : this.#tunnels.get(region)![0]!.tunnelPorts.get(other)!;
  }

  /** A client of the region's first server, in the first account by default. */
  client(region: string, { index = 0, ...options }: ClientOptions = {}): Promise<NatsConnection> {
    const account = this.layout.accounts?.[0] ?? "APP";
    return this.world.client(`${region}-${index + 1}`, { account, ...options });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const tap of this.taps()) tap.close();
    await this.world.close();
  }

  #add(region: string, name: string, kind: Kind, keys: JsonObject, ports: Ports): void {
    const member = this.world.add(
      name,
      kind,
      kind === "isthmus" ? { ...keys, listen: undefined } : keys,
      ports,
    );
    const { sites, network, tunnelCommand } = this.layout;
    const command = (kind === "isthmus" && tunnelCommand) || commandFor(kind);
    member.command = [...((sites?.[region] ?? network)?.enter ?? []), ...command];
  }

  /** The address on which the gateways of a region listen. */
  #hostOf(region: string): string {
    return (this.layout.sites?.[region] ?? this.layout.network)?.listenHost ?? "127.0.0.1";
  }

  /** As in a deployment, the tunnels of a region have one port and their own hosts. Taps and networks have
   *  only one address, so there each tunnel has its own ports. */
  #placesOf(region: string): TunnelPlace[] {
    const { tunnels = 1, isTapped, sites, network } = this.layout;
    const others = this.regions.filter((other) => other !== region);
    const newPorts = () => new Map(others.map((other) => [other, freePort()]));
    const shared = isTapped || sites || network ? null : newPorts();
    if (tunnels === "beside") return [];
    return Array.from({ length: typeof tunnels === "number" ? tunnels : tunnels(region) }, (_, at) => {
      const ports = freePorts();
      const host = shared === null ? this.#hostOf(region) : `127.0.0.${at + 1}`;
      return { host, ports, tunnelPorts: shared ?? newPorts() };
    });
  }

  /** The servers that other regions dial: the region's tunnels, or else its nats-servers. */
  #entrancesOf(region: string): readonly Pick<TunnelPlace, "host" | "ports">[] {
    const tunnels = this.#tunnels.get(region)!;
    const servers = this.#servers.get(region)!.slice(this.#hiddenIn(region));
    return tunnels.length > 0 ? tunnels : servers.map((ports) => ({ host: "127.0.0.1", ports }));
  }

  #hiddenIn(region: string): number {
    return this.layout.hidesFirst && this.#servers.get(region)!.length > 1 ? 1 : 0;
  }

  /** Where other regions reach a region, as `host:port`. */
  #addressesOf(region: string): string[] {
    const { sites, network } = this.layout;
    const outer = (host: string, port: number): string => {
      if (network === undefined) return `${sites?.[region]?.hostName ?? host}:${port}`;
      return this.#across.getOrInsertComputed(port, () => {
        const address = network.across(port);
        return `${address.host}:${address.port}`;
      });
    };
    const taps = this.#taps.get(region)!;
    return this.#entrancesOf(region).map(({ host, ports }, at) =>
      outer(host, taps[at]?.port ?? ports.gateway),
    );
  }

  #serverKeys(region: string, index: number): JsonObject {
    const { accounts = ["APP"], jetstream } = this.layout;
    const [all, tunnels] = [this.#servers.get(region)!, this.#tunnels.get(region)!];
    const ports = all[index]!;
    const addressesOf = (other: string): string[] =>
      tunnels.length === 0
        ? this.#addressesOf(other)
        : tunnels.slice(0, all.length).map(({ host, tunnelPorts }) => `${host}:${tunnelPorts.get(other)}`);
    const own = this.#addressesOf(region);
    const gateway = {
      name: region,
      listen: `${this.#hostOf(region)}:${ports.gateway}`,
      advertise: own[Math.max(0, index - this.#hiddenIn(region)) % own.length]!,
      gateways: this.regions
        .filter((other) => other !== region)
        .map((name) => ({ name, urls: addressesOf(name).map(urlOf) })),
      ...this.#security.get(region),
    };
    const routes = all.map(({ route }) => `nats-route://${loopback(route)}`);
    const users = Object.entries(accountsOf(accounts)).map(([name, keys]) => [
      name,
      jetstream ? { ...(keys as JsonObject), jetstream: "enabled" } : keys,
    ]);
    const top = this.layout.top?.(region, index, ports) ?? {};
    const logins = {
      accounts: { ...accountsOf(["SYS"]), ...Object.fromEntries(users) },
      system_account: "SYS",
    };
    const store_dir = join(this.world.dir, `${region}-${index + 1}.store`);
    return {
      gateway,
      ...(all.length > 1 || jetstream
        ? { cluster: { name: region, listen: loopback(ports.route), routes } }
        : {}),
      ...(jetstream ? { jetstream: { store_dir, max_mem: 1e9, max_file: 4e9 } } : {}),
      ...(top["operator"] === undefined ? logins : {}),
      ...top,
    };
  }

  #tunnelKeys(region: string, { host, ports, tunnelPorts }: TunnelPlace): JsonObject {
    const { systemAccount = "SYS", sites, network, gateway, entry } = this.layout;
    const entryOf = (name: string): JsonObject => ({
      name,
      urls: this.#addressesOf(name).map(urlOf),
      ...(name === region ? {} : { tunnel_port: tunnelPorts.get(name)!, ...entry?.(region, name) }),
    });
    return {
      admin: join(this.world.dir, `${ports.monitor}.sock`),
      ...this.layout.tunnelTop,
      gateway: {
        name: region,
        listen: `${host}:${ports.gateway}`,
        tunnel: {
          urls: this.#servers.get(region)!.map((each) => urlOf(`${this.#hostOf(region)}:${each.gateway}`)),
          system_account: systemAccount,
          ...(sites || network ? { hosts: [host] } : {}),
        },
        gateways: this.regions.map(entryOf),
        ...this.#security.get(region),
        ...gateway,
      },
    };
  }
}

function urlOf(address: string): string {
  return `nats://${address}`;
}

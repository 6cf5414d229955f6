// A gateway box as docs/tutorials/gateway-box.md deploys it. Isthmus and nats-server read the same file.
//
//   edge-1 … edge-24 ── leaf nodes ──▶ east-1 (… east-3) ◀══ gateway ══▶ west-1 ── route ── west-2
//
// The leaf node and gateway connections cross the WAN. Nearly all traffic of the region passes through
// west-1. The second server is there because JetStream behind a gateway needs a cluster.
//
// To overload a sidecar or a tunnel, east-1 is a nats-server, and east-1 and west-1 each get one.

import { join } from "node:path";
import { Authority } from "../../test/lab/certificates.ts";
import type { JsonObject, Member } from "../../test/lab/member.ts";
import { type Address, type Network, openNetwork } from "../../test/lab/network.ts";
import { freePorts, loopback, type Ports } from "../../test/lab/ports.ts";
import { HostTunnel } from "../../test/lab/topology/host-tunnel.ts";
import type { World } from "../../test/lab/topology/world.ts";
import { NATS_LINE, type System, tunedNatsServer } from "../lib/systems.ts";
import { type ByRegion, byRegion, otherOf, PASSWORD, REGIONS, type Region } from "../sidecar/regions.ts";
import { EDGE_COUNT, type Entries, USER } from "./loads.ts";

export interface Layout {
  readonly name: string;
  /** What the measured system is deployed as. */
  readonly role: "box" | "sidecar" | "tunnel";
  /** The servers to which the edge servers and clients connect. */
  readonly eastCount: number;
}

export interface Deployment {
  /** The boxes, or east's sidecar or tunnel. */
  readonly measured: readonly Member[];
  readonly edges: readonly Member[];
  readonly entries: Entries;
}

export const ROUND_TRIP_MILLIS = 40;

const PINGS = { ping_interval: "2s" };
const SHARED = {
  ...PINGS,
  accounts: { SHOP: { users: [{ user: USER, password: PASSWORD }], jetstream: true }, SYS: {} },
  system_account: "SYS",
};
const COMPRESSION = { compression: "s2_fast" };
const DOMAIN = "hub";

/** A deployment pauses while the others have their turn. TCP must not begin each round with a slow start. */
export async function openWan(): Promise<Network> {
  const network = await openNetwork(ROUND_TRIP_MILLIS);
  const keepWindow = "echo 0 >/proc/sys/net/ipv4/tcp_slow_start_after_idle";
  if (network.kind === "delay line") Bun.spawnSync([...network.enter, "sh", "-c", keepWindow]);
  return network;
}

/** Starts the servers in `world`, with `system` in the layout's role. Does not wait for their connections. */
export async function deploy(
  world: World,
  network: Network,
  system: System,
  layout: Layout,
): Promise<Deployment> {
  const servers = new Servers(world, network, layout);
  const east = servers.east(layout.role === "box" ? system : tunedNatsServer());
  const west = servers.west();
  let measured = east;
  if (layout.role === "tunnel") {
    const hosts = [east[0]!, west[0]!].map((server) => new HostTunnel(world, server, system));
    await world.orClose(Promise.all([...hosts.map((host) => host.enable()), west[1]!.start()]));
    measured = [hosts[0]!.tunnel];
  } else {
    const sidecars = layout.role === "sidecar" ? REGIONS.map((each) => servers.sidecar(each, system)) : [];
    await world.startAll([...east, ...west, ...sidecars]);
    if (sidecars.length > 0) measured = [sidecars[0]!];
  }
  const edges = servers.edges();
  await world.startAll(edges);

  const clientPorts = (members: readonly Member[]) => members.map(({ ports }) => ports.client);
  const entries = {
    boxes: clientPorts(east),
    edges: clientPorts(edges),
    region: west[0]!.ports.client,
    caFile: servers.caFile,
    jetStreamApi: layout.role === "sidecar" ? `$JS.${DOMAIN}.API` : "$JS.API",
  };
  return { measured, edges, entries };
}

/** Adds the servers of a layout to a world, and starts none of them. */
class Servers {
  readonly caFile: string;
  readonly #tls: JsonObject;
  readonly #ports: ByRegion<readonly Ports[]>;
  readonly #sidecarPorts = byRegion(freePorts);
  /** The addresses of east's leaf node listeners and of each region's gateways, across the WAN. */
  readonly #hubs: readonly Address[];
  readonly #gateways: ByRegion<readonly Address[]>;
  readonly #hasSidecars: boolean;

  constructor(
    private readonly world: World,
    private readonly network: Network,
    { role, eastCount }: Layout,
  ) {
    this.#hasSidecars = role === "sidecar";
    this.#ports = { east: Array.from({ length: eastCount }, freePorts), west: [freePorts(), freePorts()] };
    const listeners = { east: this.#ports.east, west: [this.#ports.west[0]!] };
    this.#hubs = this.#ports.east.map(({ leaf }) => network.across(leaf));
    this.#gateways = byRegion((region) =>
      (this.#hasSidecars ? [this.#sidecarPorts[region]] : listeners[region]).map(({ gateway }) =>
        network.across(gateway),
      ),
    );
    const addresses = [...this.#hubs, ...this.#gateways.east, ...this.#gateways.west];
    const hosts = new Set(["127.0.0.1", network.listenHost, ...addresses.map(({ host }) => host)]);
    const authority = new Authority(world.dir, "bench");
    const names = ["DNS:localhost", ...[...hosts].map((host) => `IP:${host}`)].join();
    this.#tls = authority.tls("servers", { names });
    this.caFile = authority.certificate;
  }

  east(system: System): Member[] {
    const [all, tls] = [this.#ports.east, this.#tls];
    return all.map((ports, at) => {
      const keys = {
        ...SHARED,
        tls,
        leafnodes: { ...this.#leafListener(ports), advertise: textOf(this.#hubs[at]!), ...COMPRESSION },
        ...(!this.#hasSidecars && {
          jetstream: { enabled: false, domain: DOMAIN },
          gateway: this.#gateway("east", ports, at),
        }),
        ...(all.length > 1 && { cluster: { ...clusterOf("east", ports, all), tls } }),
      };
      return this.#add(`east-${at + 1}`, system, keys, ports);
    });
  }

  west(): Member[] {
    return this.#ports.west.map((ports, at) => {
      const name = `west-${at + 1}`;
      const keys = {
        ...SHARED,
        no_auth_user: USER,
        server_tags: [name],
        jetstream: { domain: DOMAIN, store_dir: join(this.world.dir, name) },
        cluster: clusterOf("west", ports, this.#ports.west),
        ...(this.#hasSidecars
          ? { leafnodes: { ...this.#leafListener(ports), no_advertise: true } }
          : { gateway: this.#gateway("west", ports) }),
      };
      return this.#add(name, tunedNatsServer(), keys, ports);
    });
  }

  /** A nats-server must be the hub, because a spoke does not pass on the interest of its gateways. */
  sidecar(region: Region, system: System): Member {
    const ports = this.#sidecarPorts[region];
    const cluster = { host: this.network.listenHost, port: this.#ports[region][0]!.leaf };
    const remote = { ...this.#remote(cluster), account: "SHOP", compression: "off" };
    const leafnodes = system.isNats
      ? { remotes: [{ ...remote, hub: true }] }
      : { remotes: [remote], cluster_has_no_imports: true };
    const keys = { ...PINGS, accounts: { SHOP: {} }, gateway: this.#gateway(region, ports), leafnodes };
    return this.#add(`sidecar.${region}`, system, keys, ports);
  }

  edges(): Member[] {
    return Array.from({ length: EDGE_COUNT }, (_, at) => {
      const remote = { ...this.#remote(this.#hubs[at % this.#hubs.length]!), ...COMPRESSION };
      return this.#add(`edge-${at + 1}`, tunedNatsServer(), { ...PINGS, leafnodes: { remotes: [remote] } });
    });
  }

  #add(name: string, { isNats, command }: System, keys: JsonObject, ports?: Ports): Member {
    const member = this.world.add(name, isNats ? NATS_LINE : "isthmus", keys, ports);
    member.command = [...this.network.enter, ...command];
    return member;
  }

  #gateway(region: Region, ports: Ports, at = 0): JsonObject {
    const nameOf = (each: Region) => (this.#hasSidecars ? `gw-${each}` : each);
    const other = otherOf(region);
    const url = `nats://gateway:${PASSWORD}@${textOf(this.#gateways[other][0]!)}`;
    return {
      name: nameOf(region),
      listen: `${this.network.listenHost}:${ports.gateway}`,
      advertise: textOf(this.#gateways[region][at]!),
      authorization: { user: "gateway", password: PASSWORD },
      tls: this.#tls,
      gateways: [{ name: nameOf(other), urls: [url] }],
    };
  }

  #leafListener({ leaf }: Ports): JsonObject {
    return { listen: `${this.network.listenHost}:${leaf}`, tls: this.#tls };
  }

  #remote(hub: Address): JsonObject {
    const urls = [`nats-leaf://${USER}:${PASSWORD}@${textOf(hub)}`];
    return { urls, tls: { ca_file: this.caFile, timeout: 5 } };
  }
}

function clusterOf(name: string, own: Ports, all: readonly Ports[]): JsonObject {
  const routes = all.filter((ports) => ports !== own).map(({ route }) => `nats-route://${loopback(route)}`);
  return { name, listen: loopback(own.route), routes };
}

function textOf({ host, port }: Address): string {
  return `${host}:${port}`;
}

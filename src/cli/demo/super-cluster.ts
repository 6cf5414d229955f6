// Starts one side of the comparison: a server in east and two in west, with plain gateways or with tunnels.
// The tunnels have their own addresses (docs/how-to/tunnels.md), which needs neither Linux nor privileges.
// Messages take this path:
//
//   east-1 ── tunnel-east ═══ WAN ═══ tunnel-west ── west-1, west-2

import type { NatsConnection } from "@nats-io/transport-node";
import { type FreePorts, LOOPBACK, portOf } from "./ports.ts";
import {
  connectAs,
  type DemoSettings,
  gatewayzOf,
  type Server,
  type ServerKind,
  startIsthmus,
} from "./server.ts";
import { until } from "./wait.ts";
import { BYTES_PER_SECOND, Wan } from "./wan.ts";

/** The name of each account's user, which is also its password. */
const USERS = { SHOP: "shop", ARCHIVE: "archive", SYS: "sys" } as const;

/** A tunnel can prioritize only the messages that queue up inside it. On a real network, TCP's congestion
 *  control causes that queue. The simulated WAN has no such backpressure, so the tunnels get its rate as
 *  their `max_rate`, which needs Linux. */
export const KNOWS_RATE = process.platform === "linux";

type Account = keyof typeof USERS;
type RegionName = "east" | "west";
type Host = Readonly<Record<"name" | "clients" | "http" | "route" | "gateway", string>>;

interface Region {
  readonly name: RegionName;
  readonly hosts: readonly Host[];
  /** Its tunnel's gateway address, and the address at which the region's servers dial the other region. */
  readonly tunnel: Readonly<Record<"listen" | "hop", string>> | null;
  /** The WAN addresses at which the other region reaches this one's tunnel or, without a tunnel, its
   *  servers. */
  readonly wanAddresses: readonly string[];
}

export class SuperCluster {
  /** Resolves when all gateways are connected. Simulated servers and tunnels run until the process ends. */
  static async start(kind: ServerKind, ports: FreePorts, hasTunnels: boolean): Promise<SuperCluster> {
    const wan = new Wan(ports);
    const east = await regionOf("east", 1, ports, wan, hasTunnels);
    const west = await regionOf("west", 2, ports, wan, hasTunnels);
    const startAll = (own: Region, other: Region): Promise<Server>[] =>
      own.hosts.map((_, at) => kind.start(serverSettings(own, other, at, kind)));
    const servers = await Promise.all([...startAll(west, east), ...startAll(east, west)]);
    const dashboard = hasTunnels ? ports.address() : null;
    if (dashboard !== null) {
      await startIsthmus(tunnelSettings(east, west, dashboard));
      await startIsthmus(tunnelSettings(west, east, ports.address()));
    }
    const reached = await connected(east.hosts[0]!, west.hosts);
    const clientHosts = { east: east.hosts[0]!, west: west.hosts[1 - reached]! };
    return new SuperCluster(wan, dashboard, servers[reached]!, clientHosts);
  }

  private constructor(
    readonly wan: Wan,
    /** The monitoring address of east's tunnel, or null without tunnels. */
    readonly dashboard: string | null,
    /** The server in west that receives east's messages. It has no clients. */
    readonly remoteServer: Server,
    private readonly clientHosts: Readonly<Record<RegionName, Host>>,
  ) {}

  connect(region: RegionName, account: Account): Promise<NatsConnection> {
    return connectAs(USERS[account], this.clientHosts[region].clients);
  }
}

async function regionOf(
  name: RegionName,
  servers: number,
  ports: FreePorts,
  wan: Wan,
  hasTunnel: boolean,
): Promise<Region> {
  const hosts = Array.from({ length: servers }, (_, at) => ({
    name: `${name}-${at + 1}`,
    clients: ports.address(),
    http: ports.address(),
    route: ports.address(),
    gateway: ports.address(),
  }));
  const tunnel = hasTunnel ? { listen: ports.address(), hop: ports.address() } : null;
  const listeners = tunnel === null ? hosts.map(({ gateway }) => gateway) : [tunnel.listen];
  return { name, hosts, tunnel, wanAddresses: await Promise.all(listeners.map((each) => wan.open(each))) };
}

function serverSettings(own: Region, other: Region, at: number, { hasJetStream }: ServerKind): DemoSettings {
  const host = own.hosts[at]!;
  const accounts = Object.entries(USERS).map(([account, user]) => {
    const jetstream = hasJetStream && account === "ARCHIVE" ? { jetstream: "enabled" } : {};
    return [account, { users: [{ user, password: user }], ...jetstream }];
  });
  return {
    server_name: host.name,
    listen: host.clients,
    http: host.http,
    accounts: Object.fromEntries(accounts),
    system_account: "SYS",
    ...(hasJetStream && { jetstream: { store_dir: "." } }),
    // JetStream requires a route even in a cluster of one server.
    cluster: { name: own.name, listen: host.route, routes: urlsOf(own.hosts.map(({ route }) => route)) },
    gateway: {
      name: own.name,
      listen: host.gateway,
      advertise: own.wanAddresses[at] ?? own.wanAddresses[0],
      gateways: [{ name: other.name, urls: urlsOf(own.tunnel ? [own.tunnel.hop] : other.wanAddresses) }],
    },
  };
}

function tunnelSettings(own: Region, other: Region, http: string): DemoSettings {
  const { listen, hop } = own.tunnel!;
  const urls = urlsOf(own.hosts.map(({ gateway }) => gateway));
  return {
    server_name: `tunnel-${own.name}`,
    http,
    gateway: {
      name: own.name,
      listen,
      advertise: own.wanAddresses[0],
      tunnel: { urls, system_account: "SYS", hosts: [LOOPBACK] },
      link: KNOWS_RATE ? { max_rate: BYTES_PER_SECOND } : {},
      gateways: [
        { name: own.name, urls: urlsOf(own.wanAddresses) },
        { name: other.name, urls: urlsOf(other.wanAddresses), tunnel_port: portOf(hop) },
      ],
    },
  };
}

function urlsOf(addresses: readonly string[]): string[] {
  return addresses.map((address) => `nats://${address}`);
}

/** Waits for all gateway connections. Returns the index of the server in `west` that east has reached. */
async function connected(east: Host, west: readonly Host[]): Promise<number> {
  let reached = -1;
  await until("the regions did not connect", async () => {
    const [atEast, ...atWest] = await Promise.all([east, ...west].map(({ http }) => gatewayzOf(http, "SYS")));
    reached = atWest.findIndex(({ inbound_gateways }) => inbound_gateways?.["east"] !== undefined);
    return reached >= 0 && atEast!.inbound_gateways?.["west"]?.length === west.length;
  });
  return reached;
}

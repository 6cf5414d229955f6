// Starts one side of the comparison: a server in each region, with plain gateways or with tunnels.
// The tunnels have their own addresses (docs/how-to/tunnels.md), which needs neither Linux nor privileges.
// Messages take this path:
//
//   east-1 ── tunnel-east ═══ WAN ═══ tunnel-west ── west-1

import type { NatsConnection } from "@nats-io/transport-node";
import { type FreePorts, LOOPBACK, portOf } from "./ports.ts";
import { connectAs, type DemoSettings, gatewayzOf, type ServerKind, startIsthmus } from "./server.ts";
import { until } from "./wait.ts";
import { LINK, Wan } from "./wan.ts";

/** The name of each account's user, which is also its password. */
const USERS = { SHOP: "shop", ARCHIVE: "archive", SYS: "sys" } as const;

type Account = keyof typeof USERS;
type RegionName = "east" | "west";

interface Region {
  readonly name: RegionName;
  /** The addresses of its nats-server. */
  readonly host: Readonly<Record<"clients" | "http" | "route" | "gateway", string>>;
  /** Its tunnel's gateway address, and the address at which the region's server dials the other region. */
  readonly tunnel: Readonly<Record<"listen" | "hop", string>> | null;
  /** The WAN address at which the other region reaches this one's tunnel or, without a tunnel, its server. */
  readonly wanAddress: string;
}

export class SuperCluster {
  /** Resolves when all gateways are connected. Simulated servers and tunnels run until the process ends. */
  static async start(kind: ServerKind, ports: FreePorts, hasTunnels: boolean): Promise<SuperCluster> {
    const wan = new Wan(ports);
    const east = await regionOf("east", ports, wan, hasTunnels);
    const west = await regionOf("west", ports, wan, hasTunnels);
    await Promise.all([
      kind.start(serverSettings(west, east, kind)),
      kind.start(serverSettings(east, west, kind)),
    ]);
    const dashboard = hasTunnels ? ports.address() : null;
    if (dashboard !== null) {
      await startIsthmus(tunnelSettings(east, west, dashboard));
      await startIsthmus(tunnelSettings(west, east, ports.address()));
    }
    await until("the regions did not connect", async () => {
      const { inbound_gateways, outbound_gateways } = await gatewayzOf(east.host.http, "SYS");
      return inbound_gateways?.["west"] !== undefined && outbound_gateways?.["west"] !== undefined;
    });
    return new SuperCluster(wan, dashboard, { east, west });
  }

  private constructor(
    readonly wan: Wan,
    /** The monitoring address of east's tunnel, or null without tunnels. */
    readonly dashboard: string | null,
    private readonly regions: Readonly<Record<RegionName, Region>>,
  ) {}

  connect(region: RegionName, account: Account): Promise<NatsConnection> {
    return connectAs(USERS[account], this.regions[region].host.clients);
  }
}

async function regionOf(name: RegionName, ports: FreePorts, wan: Wan, hasTunnel: boolean): Promise<Region> {
  const host = {
    clients: ports.address(),
    http: ports.address(),
    route: ports.address(),
    gateway: ports.address(),
  };
  const tunnel = hasTunnel ? { listen: ports.address(), hop: ports.address() } : null;
  return { name, host, tunnel, wanAddress: await wan.open(tunnel?.listen ?? host.gateway) };
}

function serverSettings(own: Region, other: Region, { hasJetStream }: ServerKind): DemoSettings {
  const { host } = own;
  const accounts = Object.entries(USERS).map(([account, user]) => {
    const jetstream = hasJetStream && account === "ARCHIVE" ? { jetstream: "enabled" } : {};
    return [account, { users: [{ user, password: user }], ...jetstream }];
  });
  return {
    server_name: `${own.name}-1`,
    listen: host.clients,
    http: host.http,
    accounts: Object.fromEntries(accounts),
    system_account: "SYS",
    ...(hasJetStream && { jetstream: { store_dir: "." } }),
    // JetStream requires a route even in a cluster of one server.
    cluster: { name: own.name, listen: host.route, routes: urlsOf(host.route) },
    gateway: {
      name: own.name,
      listen: host.gateway,
      advertise: own.wanAddress,
      gateways: [{ name: other.name, urls: urlsOf(own.tunnel?.hop ?? other.wanAddress) }],
    },
  };
}

function tunnelSettings(own: Region, other: Region, http: string): DemoSettings {
  const { listen, hop } = own.tunnel!;
  return {
    server_name: `tunnel-${own.name}`,
    http,
    gateway: {
      name: own.name,
      listen,
      advertise: own.wanAddress,
      tunnel: { urls: urlsOf(own.host.gateway), system_account: "SYS", hosts: [LOOPBACK] },
      link: LINK,
      gateways: [
        { name: own.name, urls: urlsOf(own.wanAddress) },
        { name: other.name, urls: urlsOf(other.wanAddress), tunnel_port: portOf(hop) },
      ],
    },
  };
}

function urlsOf(address: string): string[] {
  return [`nats://${address}`];
}

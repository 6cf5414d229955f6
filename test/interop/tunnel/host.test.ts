// Tunnels at the addresses of their nats-servers: hosts go in and out one at a time, and the super-cluster
// grows by gossip.

import { expect, setDefaultTimeout, test } from "bun:test";
import type { Gatewayz } from "../../../src/monitoring/api/shapes/gatewayz.ts";
import type { Statusz } from "../../../src/monitoring/api/shapes/statusz.ts";
import type { JsonObject, Kind, Member } from "../../lab/member.ts";
import { commandAt, expectNoProblem } from "../../lab/monitoring/commands.ts";
import { monitor } from "../../lab/monitoring/endpoints.ts";
import { gatewayz, inbound, outbound } from "../../lab/monitoring/gatewayz.ts";
import { freePorts, loopback } from "../../lab/ports.ts";
import { guardProcesses } from "../../lab/process.ts";
import { seededInteger } from "../../lab/seed.ts";
import { describeUnless, whyNoLinux } from "../../lab/skip.ts";
import type { HostTunnel } from "../../lab/topology/host-tunnel.ts";
import { SuperCluster } from "../../lab/topology/super-cluster.ts";
import { underTraffic } from "../../lab/traffic/flow.ts";
import { hasMetaLeader } from "../../lab/traffic/jetstream.ts";
import { allReach, collect, reaches } from "../../lab/traffic/messages.ts";
import { eventually, until } from "../../lab/wait.ts";
import { connectionIds, gatewayOf, whyNoTunnels, withGateway } from "./checks.ts";
import { WAIT_MILLIS } from "./same/deployment.ts";

setDefaultTimeout(5 * WAIT_MILLIS);
guardProcesses();

const ON_HOP = /^127\.(19[2-9]|2\d\d)\./;

function shuffled<T>(all: readonly T[]): T[] {
  const left = [...all];
  return all.map(() => left.splice(seededInteger(left.length), 1)[0]!);
}

/** Expects that exactly the servers with a tunnel dial on the loopback hop. */
async function expectPaths(hosts: readonly HostTunnel[]): Promise<void> {
  for (const { server, isEnabled } of hosts)
    for (const [region, { connection }] of Object.entries((await gatewayz(server)).outbound_gateways ?? {}))
      expect([server.name, region, ON_HOP.test(connection!.ip)]).toEqual([server.name, region, isEnabled]);
}

/** Starts the one server of a region that is in no other file, and lists only these servers of east. */
function startSouth(cluster: SuperCluster, known: readonly Member[], name = "south-1"): Promise<Member> {
  const ports = freePorts();
  const { accounts, system_account } = known[0]!.config;
  const gateways = [{ name: "east", urls: known.map((each) => `nats://${loopback(each.ports.gateway)}`) }];
  const { advertise: _, ...like } = gatewayOf(known[0]!);
  const gateway = { ...like, name: "south", listen: loopback(ports.gateway), gateways };
  return cluster.world.run(name, "2.15", { accounts, system_account, gateway }, ports);
}

describeUnless(whyNoTunnels() ?? whyNoLinux(), "tunnels beside their nats-servers", () => {
  test("tunnels are enabled and disabled in any order under traffic, with old and new nats-servers", async () => {
    const kinds: Record<string, Kind> = { east: "2.15", west: "2.10", north: "2.12" };
    const kind = (region: string) => kinds[region]!;
    const regions = Object.keys(kinds);
    await using cluster = await SuperCluster.up({ regions, kind, servers: 2, tunnels: 0, isSecure: true });
    const clients = await Promise.all(regions.map((region) => cluster.client(region)));
    const ends = clients.map((client, at) => [client, clients[(at + 1) % clients.length]!] as const);
    const hosts = cluster.hosts();
    const files = hosts.map(({ server }) => Bun.file(server.file).text());
    const thereAndBack = async (): Promise<void> => {
      for (const step of ["enable", "disable"] as const)
        for (const host of shuffled(hosts)) {
          await host[step]();
          await cluster.linked(WAIT_MILLIS);
          await expectPaths(hosts);
        }
    };
    for (const { duplicated, reordered } of await underTraffic(ends, thereAndBack))
      expect({ duplicated, reordered }).toEqual({ duplicated: 0, reordered: 0 });
    for (const [at, { server }] of hosts.entries())
      expect(await Bun.file(server.file).text()).toBe(await files[at]!);
  });

  test("a new JetStream elects its leader, and only compressed bytes leave a host", async () => {
    const layout = { servers: 2, isSecure: true, jetstream: true, gateway: { link: { compression: 3 } } };
    await using cluster = await SuperCluster.up({ ...layout, tunnels: "beside", isTapped: true });
    const [east, west] = [await cluster.client("east"), await cluster.client("west")];
    await hasMetaLeader(cluster.servers(), east);
    await expectPaths(cluster.hosts());
    const orders = await collect(west, "orders");
    await reaches(east, west);
    for (let i = 0; i < 2_000; i++)
      east.publish("orders", `{"order":${i},"note":"${"fragile ".repeat(120)}"}`);
    await orders.has(2_000);
    const [tunnel] = cluster.tunnels("east") as [Member];
    const { outbound_gateways } = await monitor<Gatewayz>(tunnel, "gatewayz");
    const sent = Object.values(outbound_gateways!["west"]!.usage.months)[0]!;
    expect(sent.saved_bytes).toBeGreaterThan(5 * sent.wire_bytes);
    await eventually(async () => {
      await expectNoProblem(cluster.tunnels());
      expect((await commandAt(tunnel, "status")).out).toMatch(/^east → west +in time/m);
    }, 40_000);
  });

  test.each([
    ["a server without a tunnel", ["east", "west"], false],
    ["another tunnel", ["east", "west"], true],
    ["a server of a region that had no other one", ["east"], false],
  ])("a new region is reached even if it has dialed only %s", async (_, regions, isFirstEnabled) => {
    await using cluster = new SuperCluster({ regions, servers: 2, tunnels: 0, isSecure: true });
    const [first, second] = cluster.hosts("east") as [HostTunnel, HostTunnel];
    const others = cluster.servers().filter((server) => server !== second.server && server !== first.server);
    await Promise.all([second.enable(), isFirstEnabled ? first.enable() : first.server.start()]);
    await cluster.world.startAll(others);
    await cluster.linked(WAIT_MILLIS);
    // The questions that follow a start would find the region by chance.
    await Bun.sleep(7_000);
    const ids = await connectionIds(cluster.servers());
    await startSouth(cluster, [first.server]);
    const { ip } = await until("east-2 dials south", () => outbound(second.server, "south"), 30_000);
    expect(ip).toMatch(ON_HOP);
    await allReach(
      await cluster.client("east", { index: 1 }),
      await cluster.world.client("south-1", { account: "APP" }),
    );
    expect(await connectionIds(cluster.servers())).toEqual(expect.arrayContaining(ids));
  });

  test("a discovered region that has left is missing until it returns elsewhere, or is dismissed", async () => {
    await using cluster = new SuperCluster({ servers: 2, tunnels: 0, isSecure: true });
    const [first, second] = cluster.hosts("east") as [HostTunnel, HostTunnel];
    await Promise.all([second.enable(), cluster.world.startAll([first.server, ...cluster.servers("west")])]);
    await cluster.linked(WAIT_MILLIS);
    const regions = async () =>
      (await monitor<Statusz>(second.tunnel, "statusz")).regions.map(({ name }) => name);
    for (const name of ["south-1", "south-2"]) {
      const south = await startSouth(cluster, [first.server], name);
      await until("east-2 dials south", () => outbound(second.server, "south"), 30_000);
      await eventually(() => expectNoProblem([second.tunnel], "region missing"), 40_000);
      await south.stop();
      await eventually(async () => expect(await regions()).not.toContain("south"));
    }
    await second.tunnel.restart();
    const { code, out } = await commandAt(second.tunnel, "status", "--all");
    expect([code, out]).toEqual([1, expect.stringMatching(/^region missing: south$/m)]);
    expect((await commandAt(second.tunnel, "dismiss", "south")).code).toBe(0);
    expect((await commandAt(second.tunnel, "status", "--all")).out).not.toMatch(/missing.*south/);
  });

  test("a password changes when the nats-server restarts, also if its tunnel does not", async () => {
    await using cluster = await SuperCluster.up({ tunnels: "beside", isSecure: true });
    const [[east], [west]] = [cluster.hosts("east"), cluster.hosts("west")] as [[HostTunnel], [HostTunnel]];
    const changed = withGateway({ authorization: { user: "gateway", password: "the-next-password" } });
    await east.server.edit(changed);
    await east.server.restart();
    await eventually(() =>
      expect(east.tunnel.log).toMatch(/Authorization Violation|Authentication Failure|wrong password/i),
    );
    await west.server.edit(changed);
    await west.server.restart();
    await cluster.linked(WAIT_MILLIS);
  });

  test("status shows a region to which the nats-server refuses to connect", async () => {
    const top = () => ({ server_name: "twin" });
    await using cluster = new SuperCluster({ tunnels: "beside", top });
    await cluster.start();
    await eventually(async () => {
      const { out } = await commandAt(cluster.tunnels("east")[0]!, "status");
      expect(out).toMatch(/does\s+not\s+stay\s+connected/);
    }, 60_000);
  });

  test("a server that no file lists takes over, and its certificate has only its name", async () => {
    await using cluster = new SuperCluster({ servers: 2, tunnels: 0, isSecure: true });
    const [[east], [listed, unlisted]] = [cluster.hosts("east"), cluster.servers("west")] as [
      [HostTunnel],
      [Member, Member],
    ];
    const urls = [`nats://${loopback(listed.ports.gateway)}`];
    const tls = cluster.authority!.tls("named", { names: "DNS:localhost" });
    await east.server.edit(withGateway({ gateways: [{ name: "west", urls }] }));
    await unlisted.edit(withGateway({ tls, advertise: `localhost:${unlisted.ports.gateway}` }));
    await Promise.all([east.enable(), listed.start(), unlisted.start()]);
    const isAnnounced = async () => JSON.stringify(await monitor(east.tunnel, "varz")).includes("localhost:");
    await until("west announces its second server", isAnnounced, WAIT_MILLIS);
    await listed.stop();
    await eventually(async () => expect(await inbound(unlisted, "east")).toHaveLength(1), WAIT_MILLIS);
    // The nats-server verifies the tunnel's certificate against that name too.
    expect(east.server.log).not.toMatch(/127\.(19[2-9]|2\d\d)\S+ .*TLS gateway handshake error/);
  });

  test("no address of the loopback hop reaches another region", async () => {
    const layout = { regions: ["east", "west", "north"], tunnels: 0, isSecure: true };
    await using cluster = await SuperCluster.up(layout);
    await cluster.hosts("east")[0]!.enable();
    await cluster.linked(WAIT_MILLIS);
    await cluster.servers("west")[0]!.restart();
    await cluster.linked(WAIT_MILLIS);
    const urlsAt = async (server: Member) =>
      JSON.stringify((await monitor<JsonObject>(server, "varz"))["gateway"]);
    await eventually(async () => expect(await urlsAt(cluster.servers("east")[0]!)).toContain(":007219"));
    for (const region of ["west", "north"])
      expect(await urlsAt(cluster.servers(region)[0]!)).not.toContain('7219"');
  });

  test("either program restarts alone, and the gateway port is closed while the nats-server is down", async () => {
    await using cluster = await SuperCluster.up({ tunnels: "beside", isSecure: true });
    const [{ server, tunnel }] = cluster.hosts("east") as [HostTunnel];
    await tunnel.kill();
    await tunnel.start();
    const [east, west] = [await cluster.client("east"), await cluster.client("west")];
    await Promise.all([reaches(east, west, WAIT_MILLIS), reaches(west, east, WAIT_MILLIS)]);
    await server.reload((config) => config);
    await eventually(() => expect(server.log).toMatch(/Reloaded server configuration/));
    await server.stop();
    const dial = () =>
      Bun.connect({ hostname: "127.0.0.1", port: server.ports.gateway, socket: { data() {} } });
    await until("the port is closed", () =>
      dial().then(
        (socket) => void socket.end(),
        () => true,
      ),
    );
    await server.start();
    await cluster.linked(WAIT_MILLIS);
    await expectPaths(cluster.hosts());
  });
});

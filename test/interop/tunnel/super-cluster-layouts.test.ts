// The view of a super-cluster where the gateway addresses do not simply lead to one server each, and the rate
// of a whole region.

import { expect, setDefaultTimeout, test } from "bun:test";
import { connect, createServer } from "node:net";
import type { RegionProblem } from "../../../src/monitoring/api/shapes/statusz.ts";
import type { JsonObject } from "../../lab/member.ts";
import { superClusterAt } from "../../lab/monitoring/commands.ts";
import { freePort, loopback } from "../../lab/ports.ts";
import { guardProcesses } from "../../lab/process.ts";
import { describeUnless } from "../../lab/skip.ts";
import { SuperCluster, type SuperClusterLayout } from "../../lab/topology/super-cluster.ts";
import { collect, reaches } from "../../lab/traffic/messages.ts";
import { eventually } from "../../lab/wait.ts";
import { whyNoTunnels, withEntry, withGateway } from "./checks.ts";

setDefaultTimeout(90_000);
guardProcesses();

/** Three nats-servers in east and one in west, each with a tunnel. None is started. */
function clusterOf(layout: SuperClusterLayout = {}): SuperCluster {
  return new SuperCluster({ servers: (region) => (region === "east" ? 3 : 1), tunnels: "beside", ...layout });
}

/** Starts the servers, and waits until all answer. Returns the reasons of the notices shown meanwhile. */
async function startAll(cluster: SuperCluster): Promise<string[]> {
  await cluster.start();
  await cluster.linked();
  const reasons = new Set<string>();
  for (const tunnel of cluster.tunnels())
    await eventually(async () => {
      const { regions, problems, notices } = await superClusterAt(tunnel);
      for (const { reason } of notices ?? []) reasons.add(reason);
      const servers = regions.flatMap((region) =>
        region.servers.map(({ name, state }) => `${name} ${state}`),
      );
      expect(servers.sort()).toEqual(["east-1 tunnel", "east-2 tunnel", "east-3 tunnel", "west-1 tunnel"]);
      expect([problems, notices]).toEqual([[], undefined]);
    }, 40_000);
  return [...reasons];
}

describeUnless(whyNoTunnels(), "the view of the super-cluster", () => {
  test.each([
    ["without a login", ""],
    ["with a login in its URL", "gateway:gateway-pass@"],
  ])("has all servers of a region behind one load balancer, %s", async (_title, login) => {
    await using cluster = clusterOf({ isSecure: login !== "" });
    const [servers, port] = [cluster.servers("east"), freePort()];
    let next = 0;
    const balancer = createServer((outer) => {
      const inner = connect(servers[next++ % servers.length]!.ports.gateway, "127.0.0.1");
      outer.on("error", () => inner.destroy()).on("close", () => inner.destroy());
      inner.on("error", () => outer.destroy());
      outer.pipe(inner).pipe(outer);
    }).listen(port, "127.0.0.1");
    using _ = { [Symbol.dispose]: () => void balancer.close() };
    for (const server of servers) await server.edit(withGateway({ advertise: loopback(port) }));
    await cluster.servers("west")[0]!.edit(withEntry("east", { urls: [`nats://${login}${loopback(port)}`] }));
    expect((await startAll(cluster)).join()).not.toContain("no password");
  });

  test("has the servers of a region that cannot reach each other's gateway ports", async () => {
    await using cluster = clusterOf({ isTapped: true });
    for (const tap of cluster.taps("east")) tap.sever("east");
    await startAll(cluster);
  });

  test("does not call a neighbor missing because its certificate lacks its IP address", async () => {
    await using cluster = clusterOf({ isSecure: true });
    const [asker, neighbor] = cluster.hosts("east");
    const tls = cluster.authority!.tls("named", { names: "DNS:east-2.test" });
    await neighbor!.server.edit(withGateway({ tls }));
    await Promise.all([asker!.enable(), neighbor!.server.start()]);
    const notice = { kind: "server not asked", reason: expect.stringContaining("certificate") };
    const { regions, problems } = await eventually(async () => {
      const view = await superClusterAt(asker!.tunnel);
      expect(view.notices).toContainEqual(expect.objectContaining(notice));
      return view;
    }, 40_000);
    expect(regions[0]!.servers.map(({ state }) => state)).not.toContain("missing");
    expect(problems.filter(({ region, kind }) => region === "east" && kind === "server missing")).toEqual([]);
  });

  test("shows a cluster that is split, though all gateways are connected", async () => {
    await using cluster = clusterOf();
    await startAll(cluster);
    const [apart] = cluster.hosts("east");
    const alone = ({ cluster: block, ...config }: JsonObject): JsonObject => ({
      ...config,
      cluster: { ...(block as JsonObject), listen: loopback(freePort()), routes: [] },
    });
    await apart!.server.edit(alone);
    await apart!.enable();
    // The servers report their routes one by one, so the first finding may name fewer of them.
    const isSplit = ({ kind, reason }: RegionProblem): boolean =>
      kind === "cluster partitioned" && reason.includes("east-1 has no route to east-2, east-3");
    await eventually(async () => {
      const { problems } = await superClusterAt(cluster.tunnels("west")[0]!);
      expect(problems.find(isSplit)).toMatchObject({ region: "east", hop: "routes", critical: true });
    }, 40_000);
  });

  test("does not take the restart of a server without a tunnel for a split", async () => {
    await using cluster = clusterOf();
    const servers = cluster.servers("east");
    await Promise.all([...servers.map((server) => server.start()), cluster.hosts("west")[0]!.enable()]);
    await cluster.linked();
    const kinds = new Set<string>();
    const expectState = async (state: string) => {
      const { regions, problems } = await superClusterAt(cluster.tunnels("west")[0]!);
      for (const { kind } of problems) kinds.add(kind);
      expect(regions[1]!.servers).toContainEqual(expect.objectContaining({ name: "east-3", state }));
    };
    await eventually(() => expectState("no tunnel"), 40_000);
    await servers[2]!.stop();
    await eventually(() => expectState("missing"), 40_000);
    await servers[2]!.start();
    await eventually(() => expectState("no tunnel"), 40_000);
    expect([...kinds]).not.toContain("cluster partitioned");
  });

  test("shows a server that has lost an account", async () => {
    await using cluster = clusterOf();
    await startAll(cluster);
    const [server] = cluster.servers("east");
    const { config } = server!;
    const { APP: _app, ...accounts } = config["accounts"] as JsonObject;
    await server!.reload(() => ({ ...config, accounts }));
    const [far] = cluster.tunnels("west");
    const problems = await eventually(async () => {
      const { problems } = await superClusterAt(far!);
      expect(problems.map(({ kind }) => kind)).toContain("accounts differ");
      return problems;
    }, 40_000);
    expect(problems).toMatchObject([{ kind: "accounts differ", region: "east", hop: "local server" }]);
    await server!.reload(() => config);
    await eventually(async () => expect((await superClusterAt(far!)).problems).toEqual([]), 40_000);
  });

  test("max_rate limits all tunnels of a region together", async () => {
    await using cluster = clusterOf({ gateway: { link: { max_rate: 1_000_000, compression: "off" } } });
    await startAll(cluster);
    const senders = await Promise.all([0, 1, 2].map((index) => cluster.client("east", { index })));
    const receiver = await cluster.client("west");
    const received = await collect(receiver, "bulk");
    for (const sender of senders) await reaches(sender, receiver);
    const begun = performance.now();
    for (let i = 0; i < 1_500; i++) senders[i % senders.length]!.publish("bulk", new Uint8Array(10_000));
    await received.has(1_500, 60_000);
    // If each tunnel had the whole rate, 15 MB would need 5 s instead of 15. Tunnels that begin together do
    // each use the whole rate until they have heard of each other (decision 63).
    expect(performance.now() - begun).toBeGreaterThan(7_500);
  });
});

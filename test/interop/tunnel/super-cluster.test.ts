// Any tunnel answers for the super-cluster. Each region has three nats-servers; east-3 and west-3 have no
// tunnel. A tap before each gateway address counts the bytes on the link.

import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { rmSync } from "node:fs";
import type { NatsConnection } from "@nats-io/transport-node";
import type { Superclusterz } from "../../../src/monitoring/api/shapes/superclusterz.ts";
import type { Trafficz } from "../../../src/monitoring/api/shapes/trafficz.ts";
import type { Member } from "../../lab/member.ts";
import { commandAt, superClusterAt } from "../../lab/monitoring/commands.ts";
import { monitor } from "../../lab/monitoring/endpoints.ts";
import { guardProcesses } from "../../lab/process.ts";
import { seededBytes } from "../../lab/seed.ts";
import { describeUnless } from "../../lab/skip.ts";
import type { HostTunnel } from "../../lab/topology/host-tunnel.ts";
import { SuperCluster } from "../../lab/topology/super-cluster.ts";
import { collect, reaches } from "../../lab/traffic/messages.ts";
import { eventually, until } from "../../lab/wait.ts";
import { connectionIds, whyNoTunnels, withEntry } from "./checks.ts";

setDefaultTimeout(120_000);
guardProcesses();

let cluster: SuperCluster;
let hosts: Record<"east1" | "east2" | "east3" | "west1" | "west2" | "west3", HostTunnel>;
let tunnels: Member[];

const statesOf = ({ regions }: Superclusterz): string =>
  regions
    .flatMap(({ servers }) => servers.map(({ name, state }) => `${name} ${state}`))
    .sort()
    .join(", ");
const WHOLE =
  "east-1 tunnel, east-2 tunnel, east-3 no tunnel, west-1 tunnel, west-2 tunnel, west-3 no tunnel";

async function expectStates(tunnel: Member, states: string): Promise<Superclusterz> {
  const view = await superClusterAt(tunnel);
  expect(statesOf(view)).toContain(states);
  return view;
}

async function expectWhole(tunnel: Member): Promise<Superclusterz> {
  const view = await superClusterAt(tunnel);
  expect(statesOf(view)).toBe(WHOLE);
  expect(view.problems).toEqual([]);
  return view;
}

/** Half of each body compresses. */
async function send(from: NatsConnection, subject: string, count: number): Promise<void> {
  const receiver = await cluster.client("west", { index: 2 });
  const received = await collect(receiver, subject);
  await reaches(from, receiver);
  for (let i = 0; i < count; i++)
    from.publish(subject, Buffer.concat([seededBytes(5_000), Buffer.alloc(5_000)]));
  await received.has(count, 60_000);
  await receiver.close();
}

describeUnless(whyNoTunnels(), "the view of the super-cluster", () => {
  beforeAll(async () => {
    cluster = new SuperCluster({ servers: 3, tunnels: "beside", isSecure: true, isTapped: true });
    const [east1, east2, east3, west1, west2, west3] = cluster.hosts() as HostTunnel[];
    hosts = { east1, east2, east3, west1, west2, west3 } as typeof hosts;
    const enabled = [east1!, east2!, west1!, west2!];
    tunnels = enabled.map(({ tunnel }) => tunnel);
    await Promise.all(enabled.map((host) => host.enable()));
    // So the connection of east-3 ends at a tunnel.
    await east3!.server.start();
    await until("east-3 is connected", async () => (await connectionIds([east3!.server])).length > 0);
    await west3!.server.start();
    await cluster.linked();
  });
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  test("each tunnel shows all servers, also those without a tunnel", async () => {
    for (const tunnel of tunnels)
      await eventually(async () => {
        const { links } = await expectWhole(tunnel);
        expect(links.map(({ state }) => state)).toEqual(["in time", "in time"]);
      }, 40_000);
    await eventually(async () => {
      const { out, code } = await commandAt(hosts.west2.tunnel, "status");
      expect([code, out]).toEqual([0, expect.stringMatching(/^no problems in 2 regions and 6 servers/)]);
      expect(out).toContain("east: tunnels: east-1, east-2; no tunnel: east-3");
      const one = await commandAt(hosts.west2.tunnel, "status", "--server", "east-1");
      expect(one.out).toMatch(/^east-1 in east .*nats-server 2\.15.*\nwest +west-\d +in time/s);
    });
    expect((await commandAt(hosts.west2.tunnel, "status", "--server", "nobody")).err).toContain('"nobody"');
  });

  test("traffic has each flow once, from whichever server it comes", async () => {
    for (const index of [0, 1, 2]) await send(await cluster.client("east", { index }), "orders.new", 200);
    for (const tunnel of tunnels) {
      await eventually(async () => {
        const { rows, links } = await monitor<Trafficz>(
          tunnel,
          "superclusterz/traffic?account=APP&price=1000",
        );
        const orders = rows.filter(({ pattern }) => pattern === "orders.new");
        expect(orders).toMatchObject([{ from: "east", region: "west", messages: 600, bytes: 6_000_000 }]);
        const link = links.find(({ from }) => from === "east")!;
        expect((link.wire_bytes! + link.compression_saved_bytes!) / 6_000_000).toBeCloseTo(1, 1);
        expect(link.cost!).toBeCloseTo(link.wire_bytes! / 1e6);
      });
    }
    await eventually(async () => {
      const { out } = await commandAt(hosts.west1.tunnel, "traffic", "--server", "east-2");
      expect(out).toMatch(/east → west +APP +orders\.new +sent +200 /);
    });
  });

  test("the totals are those of the link, also after a restart of all tunnels and a crash", async () => {
    await send(await cluster.client("east"), "orders.new", 2_000);
    await Promise.all(tunnels.map((tunnel) => tunnel.stop()));
    await Promise.all(tunnels.map((tunnel) => tunnel.start()));
    await eventually(() => expectWhole(hosts.east2.tunnel), 40_000);
    await hosts.east2.tunnel.kill();
    await hosts.east2.tunnel.start();
    await cluster.linked();
    for (const tunnel of tunnels) {
      const { links } = await eventually(() => expectWhole(tunnel), 40_000);
      const onLink = cluster.taps("west").reduce((sum, tap) => sum + tap.bytes("forth"), 0);
      const { wire_bytes: wire, saved_bytes: saved } = links.find(({ from }) => from === "east")!.totals;
      expect(Math.abs(wire! / onLink - 1)).toBeLessThan(0.05);
      expect((wire! + saved!) / 26_000_000).toBeCloseTo(1, 1);
    }
  });

  test("a rule is tried against the traffic of the whole region", async () => {
    await send(await cluster.client("east", { index: 1 }), "audit.log", 30);
    const { tunnel } = hosts.east1;
    const { config } = tunnel;
    await tunnel.edit(withEntry("west", { deny: ["audit.>"] }));
    const { out } = await commandAt(tunnel, "plan");
    expect(out).toContain("at 2 tunnels of this region");
    expect(out).toMatch(/would stop 30 messages.*\n.*\n +to west +APP +audit\.log/);
    expect(out).toContain("the traffic of east-3");
    await commandAt(tunnel, "reload");
    await eventually(async () => {
      const { notices } = await superClusterAt(tunnel);
      expect(notices?.find(({ kind }) => kind === "settings differ")).toMatchObject({ region: "east" });
    }, 40_000);
    await tunnel.reload(() => config);
  });

  test("a frozen tunnel is missing, keeps its figures, and losses never go down", async () => {
    const sender = await cluster.client("east");
    const receiver = await cluster.client("west", { index: 2 });
    await collect(receiver, "lost");
    await reaches(sender, receiver);
    const { regions } = await eventually(() => expectWhole(hosts.east1.tunnel), 40_000);
    const far = regions[0]!.servers[0]!.deliveries![0]!.to_server;
    const victim = cluster.hosts("west").find(({ server }) => server.name === far)!;
    const frozen = victim.isEnabled ? victim.tunnel : victim.server;
    frozen.process.signal("SIGSTOP");
    for (let i = 0; i < 100; i++) sender.publish("lost", "x");
    const unconfirmed = ({ totals }: Superclusterz): number => totals.unconfirmed_messages!;
    await eventually(async () => {
      const { problems } = await expectStates(hosts.east2.tunnel, `${far} missing`);
      expect(problems).toContainEqual(expect.objectContaining({ kind: "server silent", about: far }));
    }, 40_000);
    await frozen.kill();
    const during = await eventually(async () => {
      const view = await superClusterAt(hosts.east2.tunnel);
      expect(unconfirmed(view)).toBeGreaterThanOrEqual(100);
      return view;
    }, 40_000);
    await frozen.start();

    // The tunnel that has counted them goes, and then comes back without its state file.
    await hosts.east1.tunnel.kill();
    for (const { tunnel } of [hosts.east2, hosts.west1, hosts.west2]) {
      const superCluster = await eventually(() => expectStates(tunnel, "east-1 missing"), 40_000);
      expect(unconfirmed(superCluster)).toBeGreaterThanOrEqual(unconfirmed(during));
      const east1 = superCluster.regions
        .flatMap(({ servers }) => servers)
        .find(({ name }) => name === "east-1")!;
      expect(east1.totals.wire_bytes).toBeGreaterThan(10_000_000);
    }
    rmSync(`${hosts.east1.written}.state`, { recursive: true });
    await hosts.east1.tunnel.start();
    const after = await eventually(async () => {
      const view = await superClusterAt(hosts.east1.tunnel);
      expect(statesOf(view)).toBe(WHOLE);
      return view;
    }, 40_000);
    expect(unconfirmed(after)).toBeGreaterThanOrEqual(unconfirmed(during));
  });
});

// Rules, traffic classes and regions of running tunnels. East and west have one each. North has none, so its
// nats-server is the remote end of theirs; it starts last.

import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import type { JsonObject, Member } from "../../lab/member.ts";
import { outbound } from "../../lab/monitoring/gatewayz.ts";
import { guardProcesses } from "../../lab/process.ts";
import { describeUnless } from "../../lab/skip.ts";
import { SuperCluster } from "../../lab/topology/super-cluster.ts";
import { bodiesOf, carriesBothWays } from "../../lab/traffic/bodies.ts";
import { Flow } from "../../lab/traffic/flow.ts";
import {
  allReach,
  collect,
  haveTogether,
  publishNumbers,
  reaches,
  serve,
} from "../../lab/traffic/messages.ts";
import { eventually, rejectionOf } from "../../lab/wait.ts";
import { connectionIds, gatewayOf, reloaded, whyNoTunnels, withEntry, withGateway } from "./checks.ts";

setDefaultTimeout(90_000);
guardProcesses();

function withoutNorth(config: JsonObject): JsonObject {
  return withGateway({ gateways: gatewayOf({ config }).gateways.filter(({ name }) => name !== "north") })(
    config,
  );
}

describeUnless(whyNoTunnels(), "a running tunnel", () => {
  let cluster: SuperCluster;
  let [tunnel, server] = [] as unknown as [Member, Member];
  let withNorth: JsonObject;
  const ends = (other: string, account = "APP") =>
    Promise.all([cluster.client("east", { account }), cluster.client(other, { account })]);

  beforeAll(async () => {
    const tunnels = (region: string): number => (region === "north" ? 0 : 1);
    cluster = new SuperCluster({
      regions: ["east", "west", "north"],
      tunnels,
      accounts: ["APP", "HOME"],
      isSecure: true,
    });
    [tunnel, server] = [cluster.tunnels("east")[0]!, cluster.servers("east")[0]!];
    withNorth = tunnel.config;
    for (const member of [tunnel, server]) await member.edit(withoutNorth);
    await cluster.world.startAll([...cluster.servers("east"), ...cluster.servers("west")]);
    await cluster.world.startAll(cluster.tunnels());
    await allReach(...(await ends("west")));
  });
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  test("refuses a region without an entry, and adds it by a reload that closes no connection", async () => {
    const north = cluster.servers("north")[0]!;
    await north.start();
    await eventually(() => expect(north.log).toMatch(/"north" has no entry in gateway\.gateways/), 20_000);
    // West has gossiped about north since the start.
    expect(server.log).not.toContain('"north"');
    const [east, west] = await ends("west");
    const flows = [await Flow.established(east, west), await Flow.established(west, east)];
    expect(await tunnel.reload(() => withNorth)).toContain("Reloaded");
    await cluster.linked();
    await Promise.all(flows.map((flow) => flow.intact()));
    expect(await outbound(server, "north")).toMatchObject({ port: cluster.tunnelPort("east", "north") });
  });

  test("passes messages and requests to and from the nats-servers of a region without tunnels", async () => {
    const [east, north] = await ends("north");
    await carriesBothWays(east, north, bodiesOf(300));
    await Promise.all([serve(east, "at.east"), serve(north, "at.north")]);
    await allReach(east, north);
    const responses = [
      east.request("at.north", "a", { timeout: 10_000 }),
      north.request("at.east", "b", { timeout: 10_000 }),
    ];
    expect((await Promise.all(responses)).map((each) => each.string())).toEqual([
      "answer to a",
      "answer to b",
    ]);
  });

  test.each(["west", "north"])(
    "takes rules and traffic classes for %s, in both directions, and drops them again",
    async (region) => {
      const ids = await connectionIds(cluster.servers());
      const [apps, homes] = [await ends(region), await ends(region, "HOME")];
      const listen = (client: (typeof apps)[0], at: number) => collect(client, `secret.to${at}`);
      const early = await Promise.all([
        ...apps.map(listen),
        ...homes.map((client, at) => collect(client, `to${at}`)),
      ]);
      const send = async (text: string): Promise<void> => {
        await allReach(...apps);
        for (const at of [0, 1]) {
          apps[1 - at]!.publish(`secret.to${at}`, text);
          homes[1 - at]!.publish(`to${at}`, text);
          await homes[1 - at]!.flush();
        }
        await allReach(...apps);
      };
      const link = { traffic_classes: [{ name: "alarms", subjects: ["alarms.>"], priority: 1 }] };
      const late = [] as typeof early;
      await reloaded(
        tunnel,
        withEntry(region, { accounts: { APP: { deny: ["secret.>"] } }, link }),
        async () => {
          late.push(...(await Promise.all(apps.map((client, at) => collect(client, `secret.late${at}`)))));
          await send("denied");
          // The nats-servers have not learned of the late subscriptions.
          for (const at of [0, 1])
            expect(
              await rejectionOf(apps[1 - at]!.request(`secret.late${at}`, "", { timeout: 10_000 })),
            ).toMatch(/no responders/);
        },
      );
      await send("allowed");
      for (const at of [0, 1]) apps[1 - at]!.publish(`secret.late${at}`, "allowed");
      await haveTogether([...early, ...late], 6);
      expect([...early, ...late].map(({ texts }) => texts)).toEqual(Array(6).fill(["allowed"]));
      expect(await connectionIds(cluster.servers())).toEqual(ids);
      await cluster.world.closeClients();
    },
  );

  test("withdraws a queue group in a denied region, so that another region gets all of its messages", async () => {
    const [east, west] = await ends("west");
    const north = await cluster.client("north");
    const workers = [await collect(west, "jobs", "workers"), await collect(north, "jobs", "workers")];
    await allReach(east, west, north);
    // Whichever region is nearer would get them.
    for (const [at, region] of ["west", "north"].entries())
      await reloaded(tunnel, withEntry(region, { deny: ["jobs"] }), async () => {
        await allReach(east, west, north);
        await publishNumbers(east, "jobs", 50);
        await workers[1 - at]!.has(50);
      });
    expect(workers.map(({ count }) => count)).toEqual([50, 50]);
  });

  test.each([
    [
      "allow",
      () => withEntry("west", { allow: ["public.>"] }),
      /allow.*a tunnel is not a security boundary.*use sidecars/,
    ],
    [
      "two regions with one port",
      () => withEntry("north", { tunnel_port: cluster.tunnelPort("east", "west") }),
      /gateway\.gateways\[2\]\.tunnel_port: .*cannot listen on/,
    ],
    [
      "a port that is in use",
      () => withEntry("north", { tunnel_port: server.ports.client }),
      /gateway\.gateways\[north\]\.tunnel_port.*in use/,
    ],
    [
      "another system account",
      () =>
        withGateway({ tunnel: { ...(gatewayOf(tunnel)["tunnel"] as JsonObject), system_account: "APP" } }),
      /gateway\.tunnel\.system_account cannot be changed by a reload; restart/,
    ],
  ])("refuses a reload with %s, names the key, and goes on", async (_, change, message) => {
    const ids = await connectionIds(cluster.servers());
    const log = await tunnel.reload(change());
    await tunnel.edit(() => withNorth);
    expect(log).toContain("Reload failed");
    expect(log).toMatch(message);
    expect(await connectionIds(cluster.servers())).toEqual(ids);
  });

  test("sends what waits when it stops", async () => {
    const [east, west] = await ends("west");
    const received = await collect(west, "last");
    await tunnel.reload(withEntry("west", { link: { max_rate: 1_000_000, compression: "off" } }));
    await tunnel.restart();
    await reaches(east, west, 30_000);
    // They take most of a second. A protocol line would overtake them, but a message of another account only
    // needs the tunnel to have read them.
    const [near, far] = await ends("west", "HOME");
    const marks = await collect(far, "mark");
    await reaches(near, far);
    for (let i = 0; i < 80; i++) east.publish("last", new Uint8Array(10_000));
    await east.flush();
    near.publish("mark");
    await marks.has(1);
    await tunnel.stop();
    await received.has(80);
  });
});

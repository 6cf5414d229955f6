// A gateway connection outlives its remote server. bench/tunnel/failover.ts measures how long that takes.

import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import type { Gatewayz } from "../../../src/monitoring/api/shapes/gatewayz.ts";
import { cut, delay, during, freeze } from "../../lab/faults/faults.ts";
import { type Member, whyAbsent } from "../../lab/member.ts";
import { monitor, problemsAt } from "../../lab/monitoring/endpoints.ts";
import { gatewayz, inbound, outbound } from "../../lab/monitoring/gatewayz.ts";
import { guardProcesses } from "../../lab/process.ts";
import { describeUnless, whyNoLinux } from "../../lab/skip.ts";
import type { HostTunnel } from "../../lab/topology/host-tunnel.ts";
import { SuperCluster } from "../../lab/topology/super-cluster.ts";
import { Flow } from "../../lab/traffic/flow.ts";
import { type Collector, collect, reaches, unique } from "../../lab/traffic/messages.ts";
import { remoteHost, remoteServer, WATCHED_PER_SECOND, Watched } from "../../lab/traffic/watched.ts";
import { eventually, until } from "../../lab/wait.ts";
import { connectionIds, whyNoTunnels, withGateway } from "./checks.ts";

setDefaultTimeout(240_000);
guardProcesses();

const WITHIN_MILLIS = 60_000;

/** The clients are at east-1 and west-1, and the connection from east ends at west-2 or west-3. */
const LAYOUT = {
  servers: (region: string) => (region === "west" ? 3 : 1),
  hidesFirst: true,
  tunnels: "beside",
  isSecure: true,
} as const;

const CONTINUED = { wasClosed: false, duplicated: 0, reordered: 0 };
const LOSSLESS = { ...CONTINUED, lost: 0 };

/** Runs `fail` under traffic, and returns what became of it when it flows again. */
async function faredIn(cluster: SuperCluster, fail: () => unknown) {
  const watched = await Watched.start(cluster);
  await fail();
  const fared = await watched.recovered();
  expect(fared.longestGapMillis).toBeFinite();
  return fared;
}

type Fault = readonly [name: string, fail: (far: HostTunnel) => unknown, expected: object];

/** Each fault hits the host at which the connection ends by then. */
async function survives(cluster: SuperCluster, faults: readonly Fault[]): Promise<void> {
  for (const [name, fail, expected] of faults) {
    const far = await remoteHost(cluster);
    const hadTunnel = far.isEnabled;
    expect({ name, ...(await faredIn(cluster, () => fail(far))) }).toMatchObject({ name, ...expected });
    await Promise.all([far.server.kill(), far.tunnel.kill()]);
    await (hadTunnel ? far.enable() : far.server.start());
    await cluster.linked(WITHIN_MILLIS);
  }
}

/** Stops the process for longer than a tunnel needs to notice that and to find another server. */
const pause = (member: Member) => during(freeze(member), 6_000);

const SERVER_FAULTS: readonly Fault[] = [
  // A nats-server that stops may drop what it has read.
  ["stop", ({ server }) => server.stop(), CONTINUED],
  ["kill", ({ server }) => server.kill(), CONTINUED],
  ["pause", ({ server }) => pause(server), LOSSLESS],
];

describeUnless(whyNoTunnels() ?? whyNoLinux(), "between two tunnels, a connection continues", () => {
  let cluster: SuperCluster;
  beforeAll(async () => {
    const top = () => ({ lame_duck_duration: "10m", lame_duck_grace_period: "5m" });
    cluster = await SuperCluster.up({ ...LAYOUT, top });
  });
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  test("when the remote server stops, is killed or pauses", async () => {
    await survives(cluster, SERVER_FAULTS);
  });

  test("when the remote tunnel stops, is killed or pauses", async () => {
    await survives(cluster, [
      ["stop", ({ tunnel }) => tunnel.stop(), LOSSLESS],
      ["kill", ({ tunnel }) => tunnel.kill(), CONTINUED],
      ["pause", ({ tunnel }) => pause(tunnel), LOSSLESS],
      ["pause with its server", ({ tunnel, server }) => Promise.all([tunnel, server].map(pause)), LOSSLESS],
    ]);
  });

  test("and learns what has changed in the remote region's interest meanwhile", async () => {
    const [east, west] = [await cluster.client("east"), await cluster.client("west")];
    const knows = (...subjects: string[]) =>
      eventually(async () => expect(await knownAtEast(cluster)).toEqual(subjects), WITHIN_MILLIS);
    const gone = [await collect(west, "app.gone"), await collect(west, "app.gone.jobs", "workers")];
    await collect(west, "app.stays");
    await knows("app.gone", "app.gone.jobs", "app.stays");
    const [ids, far] = [await connectionIds(cluster.servers("east")), await remoteServer(cluster)];
    freeze(far);
    for (const { unsubscribe } of gone) unsubscribe();
    await collect(west, "app.new");
    await collect(west, "app.new.jobs", "workers");
    await far.kill();
    await knows("app.new", "app.new.jobs", "app.stays");
    await reaches(east, west, WITHIN_MILLIS);
    expect(await connectionIds(cluster.servers("east"))).toEqual(ids);
    await far.start();
    await cluster.linked(WITHIN_MILLIS);
  });

  test("and leaves a server in lame duck mode while that still has its client", async () => {
    const far = await remoteServer(cluster);
    const client = await cluster.world.client(far.name, { account: "APP" });
    const fared = await faredIn(cluster, async () => {
      far.process.signal("SIGUSR2");
      await eventually(
        async () => expect((await remoteServer(cluster)).name).not.toBe(far.name),
        WITHIN_MILLIS,
      );
    });
    expect(fared).toMatchObject(LOSSLESS);
    await client.flush();
    await far.kill();
  });
});

describeUnless(whyNoTunnels() ?? whyNoLinux(), "a nats-server keeps its connection", () => {
  test("when a remote server without a tunnel stops, is killed or pauses", async () => {
    await using cluster = await SuperCluster.up({ ...LAYOUT, tunnels: 0 });
    await cluster.hosts("east")[0]!.enable();
    await cluster.linked(WITHIN_MILLIS);
    await survives(cluster, SERVER_FAULTS);
  });

  test("through tunnels on hosts of their own, when the remote one stops or is killed", async () => {
    await using cluster = await SuperCluster.up({ tunnels: (region) => (region === "west" ? 2 : 1) });
    const [east, west] = [await cluster.client("east"), await cluster.client("west")];
    const ids = await connectionIds(cluster.servers("east"));
    for (const [how, expected] of [
      ["stop", LOSSLESS],
      ["kill", CONTINUED],
    ] as const) {
      const { connections } = (await monitor<Gatewayz>(cluster.tunnels("east")[0]!, "gatewayz")).tunnel!;
      const far = cluster.world.member(connections.find(({ direction }) => direction === "outbound")!.via!);
      // The responses to requests may pass that tunnel too, on a connection that ends with it.
      const flow = await Flow.established(east, west, { everyMillis: 20 });
      await far[how]();
      await flow.flows(20, WITHIN_MILLIS);
      const wasClosed = `${await connectionIds(cluster.servers("east"))}` !== `${ids}`;
      expect({ wasClosed, ...(await flow.stop(WITHIN_MILLIS)) }).toMatchObject(expected);
      await far.start();
    }
  });

  test.concurrent("to a silent region, whose queue messages go to a third region until it is back", async () => {
    const regions = ["east", "west", "north"];
    await using cluster = new SuperCluster({ ...LAYOUT, regions, servers: 1, isTapped: true });
    // A nats-server sends jobs to the nearest region.
    delay(cluster.taps("north"), 150);
    await cluster.start();
    await cluster.linked(WITHIN_MILLIS);
    const east = await cluster.client("east");
    const workers = async (region: string) => collect(await cluster.client(region), "jobs", "workers");
    const [west, north] = [await workers("west"), await workers("north")];
    const jobsGoTo = (worker: Collector): Promise<unknown> => {
      const job = unique("job");
      const hasJob = (): boolean => {
        east.publish("jobs", job);
        return worker.texts.includes(job);
      };
      return until(`${worker.client.getServer()} gets a job`, hasJob, WITHIN_MILLIS);
    };
    await reaches(east, north.client, WITHIN_MILLIS);
    await jobsGoTo(west);
    const ids = await connectionIds(cluster.servers("east"));
    await during(cut("unplug", [[cluster.taps("west")[0]!]]), jobsGoTo(north));
    await jobsGoTo(west);
    expect(await connectionIds(cluster.servers("east"))).toEqual(ids);
  });
});

/** The subjects of the test in which east's first server knows west to have interest. */
async function knownAtEast(cluster: SuperCluster): Promise<string[]> {
  const { outbound_gateways: regions } = await gatewayz(cluster.servers("east")[0]!, "?acc_name=APP&subs=1");
  const subjects = regions?.["west"]?.accounts?.[0]?.subscriptions_list ?? [];
  return subjects.filter((subject) => subject.startsWith("app.")).sort();
}

describeUnless(whyNoTunnels() ?? whyNoLinux() ?? whyAbsent("2.8"), "a connection is closed", () => {
  test("by its nats-server's own pings when the region is silent", async () => {
    const top = () => ({ ping_interval: "1s", ping_max: 3 });
    await using cluster = await SuperCluster.up({ ...LAYOUT, servers: 1, isTapped: true, top });
    const east = cluster.servers("east")[0]!;
    const cables = cluster.taps().map((tap) => [tap] as const);
    const expectClosed = async () => expect(await outbound(east, "west")).toBeUndefined();
    await during(cut("unplug", cables), eventually(expectClosed, WITHIN_MILLIS));
    await eventually(() => expect(east.log).toMatch(/Gateway connection closed: Stale Connection/));
    expect(cluster.tunnels("east")[0]!.log).not.toContain("not resumed within");
  });

  test("while the remote tunnel is paused, which then discards the old messages in its socket", async () => {
    // The servers in west keep the default pings, so they would still accept those messages.
    const top = (region: string) => (region === "east" ? { ping_interval: "2s", ping_max: 2 } : {});
    await using cluster = await SuperCluster.up({ ...LAYOUT, top });
    const [east, far] = [cluster.servers("east")[0]!, await remoteHost(cluster)];
    const fared = await faredIn(cluster, async () => {
      const { cid } = (await outbound(east, "west"))!;
      const failsOver = async (): Promise<void> => {
        await eventually(
          async () => expect((await outbound(east, "west"))?.cid ?? cid).not.toBe(cid),
          WITHIN_MILLIS,
        );
        await reaches(await cluster.client("east"), await cluster.client("west"), WITHIN_MILLIS);
      };
      await during(freeze(far.tunnel), failsOver());
    });
    expect(fared).toMatchObject({ wasClosed: true, duplicated: 0 });
    // The socket holds 2 s of messages. The few that the tunnel had read before the pause still arrive.
    expect(fared.reordered).toBeLessThan(WATCHED_PER_SECOND);
  });

  test("as by gateways with nats-server 2.8, whose interest is not complete", async () => {
    await using cluster = await SuperCluster.up({ ...LAYOUT, kind: "2.8" });
    await survives(cluster, [["kill", ({ server }) => server.kill(), { ...CONTINUED, wasClosed: true }]]);
  });

  test("if the only other server has a certificate for another name", async () => {
    await using cluster = new SuperCluster(LAYOUT);
    const [, trusted, misnamed] = cluster.hosts("west") as [HostTunnel, HostTunnel, HostTunnel];
    const tls = cluster.authority!.tls("misnamed", { names: "DNS:elsewhere.test" });
    await misnamed.server.edit(withGateway({ tls }));
    await cluster.start();
    await cluster.linked(WITHIN_MILLIS);
    const [east, tunnel] = [cluster.servers("east"), cluster.tunnels("east")[0]!];
    await reaches(await cluster.client("east"), await cluster.client("west"), WITHIN_MILLIS);
    const ids = await connectionIds(east);
    await trusted.tunnel.kill();
    await eventually(async () => expect(await connectionIds(east)).not.toEqual(ids), WITHIN_MILLIS);
    await eventually(
      async () => expect(JSON.stringify(await problemsAt(tunnel))).toContain("certificate"),
      WITHIN_MILLIS,
    );
    expect(await inbound(misnamed.server, "east")).toEqual([]);
  });
});

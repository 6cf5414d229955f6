// What `isthmus status` reports as lost, compared with what became of numbered messages between clients.

import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import type { Superclusterz } from "../../../src/monitoring/api/shapes/superclusterz.ts";
import { commandAt, superClusterAt } from "../../lab/monitoring/commands.ts";
import { guardProcesses } from "../../lab/process.ts";
import { describeUnless, whyNoLinux } from "../../lab/skip.ts";
import type { HostTunnel } from "../../lab/topology/host-tunnel.ts";
import { SuperCluster } from "../../lab/topology/super-cluster.ts";
import { totalOf } from "../../lab/traffic/delivery.ts";
import { underTraffic } from "../../lab/traffic/flow.ts";
import { eventually, until } from "../../lab/wait.ts";
import { whyNoTunnels } from "./checks.ts";

setDefaultTimeout(240_000);
guardProcesses();

const WITHIN_MILLIS = 60_000;

let cluster: SuperCluster;

/** Runs `act` under traffic between the servers with this index, and returns how many messages were lost. */
async function lostDuring(index: number, act: () => Promise<unknown>): Promise<number> {
  const ends = [await cluster.client("east", { index }), await cluster.client("west", { index })] as const;
  const deliveries = await underTraffic([ends], act, { withinMillis: WITHIN_MILLIS });
  await cluster.world.closeClients();
  return totalOf(deliveries).lost;
}

/** Restarts one host after the other in lame duck mode, each time with a new tunnel, as `enable` does. */
async function restartAll(): Promise<void> {
  for (const index of [0, 1])
    await lostDuring(1 - index, async () => {
      for (const region of cluster.regions) await restart(cluster.hosts(region)[index]!);
    });
}

async function restart(host: HostTunnel): Promise<void> {
  host.server.process.signal("SIGUSR2");
  await until(`${host.server.name} has stopped`, () => !host.server.running, WITHIN_MILLIS);
  await host.enable();
  await cluster.linked(WITHIN_MILLIS);
}

async function expectAllAnswer(): Promise<Superclusterz> {
  const view = await superClusterAt(cluster.tunnels()[0]!);
  const states = view.regions.flatMap(({ servers }) => servers.map(({ state }) => state));
  expect(
    states.filter((state) => state === "tunnel"),
    JSON.stringify(view),
  ).toHaveLength(4);
  return view;
}

describeUnless(whyNoTunnels() ?? whyNoLinux(), "status", () => {
  beforeAll(async () => {
    cluster = new SuperCluster({ servers: 2, tunnels: "beside" });
    await cluster.world.startAll(cluster.servers());
    await cluster.linked();
  });
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  test("reports no lost message after enabling tunnels, a rolling restart and a reload", async () => {
    await restartAll();
    await restartAll();
    const reloadAll = () => Promise.all(cluster.tunnels().map((tunnel) => commandAt(tunnel, "reload")));
    expect(await lostDuring(0, reloadAll)).toBe(0);
    expect((await eventually(expectAllAnswer, 40_000)).totals.lost_messages).toBe(0);
    // A restart can close a connection whose losses nobody can count, and the line then shows no 0.
    const noCountedLoss = /^all time: (0 messages lost|([\d,]+ unconfirmed, )?unknown losses in)/m;
    expect((await commandAt(cluster.tunnels()[0]!, "status")).out).toMatch(noCountedLoss);
  });

  test("says that losses are unknown when a tunnel was upgraded next to its running server", async () => {
    const before = (await eventually(expectAllAnswer, 40_000)).totals;
    const { tunnel, server } = cluster.hosts("east")[0]!;
    const lost = await lostDuring(0, () => tunnel.restart());
    expect(lost).toBeGreaterThan(0);
    const totals = await eventually(async () => {
      const { losses = [], totals } = await expectAllAnswer();
      const own = losses.filter(({ servers, uncounted }) => servers.includes(server.name) && uncounted);
      expect(own.flatMap(({ causes }) => causes)).toContain("stop");
      return totals;
    }, 40_000);
    expect(totals.lost_messages! - before.lost_messages!).toBeLessThanOrEqual(lost);
    await eventually(async () => {
      const { out } = await commandAt(tunnel, "status", "--all");
      expect(out).toMatch(/^all time: .*unknown losses in \d+ incident/m);
      expect(out.replaceAll(/\s+/g, " ")).toMatch(/unknown number.* possibly lost.*Isthmus was stopped/);
    });
  });
});

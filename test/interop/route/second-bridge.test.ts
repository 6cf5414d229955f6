// Two bridges in a cluster of nats-servers, and two other regions, one of them behind a sidecar. One bridge
// is active and the other one waits. No message arrives twice, and the other regions notice no change.

import { afterAll, afterEach, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import type { Statusz } from "../../../src/monitoring-api/shapes/statusz.ts";
import type { Member } from "../../lab/member.ts";
import { metricsAt, monitor } from "../../lab/monitoring/endpoints.ts";
import { guardProcesses } from "../../lab/process.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { World } from "../../lab/topology/world.ts";
import type { Delivery } from "../../lab/traffic/delivery.ts";
import { Flow } from "../../lab/traffic/flow.ts";
import { until } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

const BRIDGES = ["bridge-1", "bridge-2"];
const WITHIN_MILLIS = 30_000;

describeWith("two bridges that start together", ["isthmus", "2.15"], () => {
  let world: World;
  beforeAll(async () => {
    const bridge = {
      kind: "isthmus",
      gateways: ["west-gw", "SOUTH"],
      bridgeOf: "HOME",
      cabled: true,
    } as const;
    world = await World.start({
      clusters: [
        { name: "HOME", kind: "2.15", servers: 2, top: { accounts: { SYS: {} }, system_account: "SYS" } },
        { name: "WEST", kind: "2.15" },
        { name: "west-gw", kind: "isthmus", gateways: ["SOUTH", ...BRIDGES] },
        { name: "SOUTH", kind: "2.15", gateways: ["west-gw", ...BRIDGES] },
        ...BRIDGES.map((name) => ({ name, ...bridge })),
      ],
      links: [{ from: "west-gw", to: "WEST" }],
    });
  });
  afterEach(() => world?.closeClients());
  afterAll(() => world?.close());

  async function activeBridges(): Promise<Member[]> {
    const running = BRIDGES.map((name) => world.member(name)).filter(({ running }) => running);
    const pages = await Promise.all(running.map(async (one) => metricsAt(one)));
    const active = running.filter((_, i) => /^isthmus_bridge_active\S* 1$/m.test(pages[i]!));
    // Alerts ignore a waiting bridge by this metric.
    const carrying = running.filter((_, i) => /^isthmus_region_active\S* 1$/m.test(pages[i]!));
    expect(carrying.map(({ name }) => name)).toEqual(active.map(({ name }) => name));
    return active;
  }

  /** Runs `act` while messages flow, checks what must always hold, and returns how many the bridges lost. */
  async function lostDuring(act: (active: Member) => Promise<void>): Promise<number> {
    const [home, west, south] = await Promise.all([
      world.client("HOME"),
      world.client("WEST"),
      world.client("SOUTH"),
    ]);
    const bridged = [Flow.steady(home, west), Flow.steady(south, home)];
    const all = [...bridged, Flow.steady(west, south), Flow.steady(south, west)];
    const flows = () => Promise.all(all.map((flow) => flow.flows(100, WITHIN_MILLIS)));
    let results: Delivery[];
    try {
      await flows();
      await act((await activeBridges())[0]!);
      await flows();
    } finally {
      results = await Promise.all(all.map((traffic) => traffic.stop()));
    }
    expect(results.map(({ duplicated }) => duplicated)).toEqual([0, 0, 0, 0]);
    expect(results.slice(bridged.length).map(({ lost }) => lost)).toEqual([0, 0]);
    expect(
      world
        .members()
        .filter(({ log }) => /loop detected/i.test(log))
        .map(({ name }) => name),
    ).toEqual([]);
    expect(await activeBridges()).toHaveLength(1);
    return results.reduce((sum, { lost }) => sum + lost, 0);
  }

  test("only one becomes active, also while the route between the two is cut", async () => {
    const lost = await lostDuring(async () => {
      const taps = BRIDGES.map((name) => world.cables(name).routes[0]!);
      for (const [i, name] of BRIDGES.entries())
        taps[1 - i]!.sever((await monitor<{ server_id: string }>(world.member(name), "varz")).server_id);
      // Longer than a bridge waits after the other one has left.
      await Bun.sleep(4_500);
      for (const tap of taps) tap.restore();
    });
    expect(lost).toBe(0);
    const logs = BRIDGES.map((name) => world.member(name).log).join("");
    expect(logs.match(/Bridge is active/g)).toHaveLength(1);
    expect(logs).toContain("which may be another bridge");
  });

  test.each(["kill", "stop"] as const)(
    "%s: the other one takes over, and the first one returns to wait",
    async (how) => {
      await lostDuring(async (first) => {
        await first[how]();
        await until("the other one is active", async () => (await activeBridges()).length > 0, WITHIN_MILLIS);
        await first.start();
        expect(await activeBridges()).not.toContain(first);
      });
    },
  );

  test("the waiting bridge is no problem, but a dead cluster is", async () => {
    const kinds = async (): Promise<string[]> => {
      const all = await Promise.all(BRIDGES.map((name) => monitor<Statusz>(world.member(name), "statusz")));
      return all.flatMap(({ problems }) =>
        problems.filter(({ reported }) => !reported).map(({ kind }) => kind),
      );
    };
    await until("no bridge has a problem", async () => (await kinds()).length === 0, WITHIN_MILLIS);
    for (const member of world.members("HOME")) await member.kill();
    await until("both problems are listed", async () => {
      const found = await kinds();
      return found.includes("no active server") && found.includes("server down");
    });
  });
});

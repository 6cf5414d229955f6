// What an operator plans: yields, stops and reloads of a pair of sidecars under traffic.

import { expect, setDefaultTimeout, test } from "bun:test";
import type { Gatewayz } from "../../../src/monitoring/api/shapes/gatewayz.ts";
import type { Statusz } from "../../../src/monitoring/api/shapes/statusz.ts";
import { FAILOVER_TIMEOUT_MILLIS } from "../../../src/router/sidecar/failover/times.ts";
import { isthmus } from "../../lab/admin.ts";
import { delay, during, freeze } from "../../lab/faults/faults.ts";
import { describeKind } from "../../lab/member.ts";
import { metricsAt, monitor } from "../../lab/monitoring/endpoints.ts";
import { guardProcesses } from "../../lab/process.ts";
import { type Pair, regionAt } from "../../lab/scenarios/pair/pair.ts";
import { inTurn, NEW_RULE, RETURN, STOP, UNNOTICED, YIELD } from "../../lab/scenarios/pair/steps.ts";
import { expectKept, testSteps, usePair } from "../../lab/scenarios/pair/suite.ts";
import { CABLED, socketOf, withGateways, withRemotes } from "../../lab/topology/sidecars.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { allReach, collect, unique } from "../../lab/traffic/messages.ts";
import { eventually, rejectionOf, until, within } from "../../lab/wait.ts";

setDefaultTimeout(90_000);
guardProcesses();

for (const kind of ["2.15", "2.14", "2.12", "2.11", "2.10", "2.9"] as const) {
  describeWith(`a pair beside a cluster of ${describeKind(kind)}`, ["2.15", kind], () => {
    testSteps(usePair({ ...CABLED, cabled: false, kind }), [YIELD, STOP, RETURN, NEW_RULE]);
  });
}

describeWith("a pair whose link to the other region is congested", ["2.15"], () => {
  const BYTES_PER_SECOND = 200_000;
  const gateway = { link: { max_rate: BYTES_PER_SECOND } };
  const pair = usePair({ except: { "east/1": { gateway }, "east/2": { gateway } } });

  const refusedThenForced = async ({ active }: Pair): Promise<void> => {
    const run = (...flags: string[]) => isthmus("yield", ...flags, "--admin", socketOf(active.name));
    const refused = await run();
    expect(refused.err).toMatch(/the link to "WEST" has a backlog of [\d.]+ [kM]B.*--force/);
    expect([refused.code, (await regionAt(active)).active]).toEqual([1, active.name]);
    expect((await run("--force")).code).toBe(0);
  };
  /** Unlike `Member.stop`, this does not kill a server that is still waiting for its backlog. */
  const stopped = async ({ active }: Pair): Promise<void> => {
    active.process.signal("SIGTERM");
    await until("it has stopped", () => !active.running, 30_000);
    await eventually(() =>
      expect(active.log).toContain('Stopping will drop messages: the link to "WEST" has a backlog'),
    );
  };

  test.each([
    { name: "`isthmus yield` needs --force", act: refusedThenForced },
    { name: STOP.name, act: stopped },
  ])("$name: no message arrives twice or behind a newer one", async ({ act }) => {
    const { world, active, standby } = pair();
    const east = await world.client("EAST", { account: "APP" });
    const west = await world.client("WEST", { account: "APP" });
    // The backlog of the previous test may still be on its way.
    const [westward, eastward] = [unique("westward"), unique("eastward")];
    const received = [await collect(west, westward), await collect(east, eastward)];
    await allReach(east, west);
    let sent = 0;
    let last = Number.POSITIVE_INFINITY;
    const timer = setInterval(() => {
      // The messages after the last one are small, or the next test would wait long for their backlog.
      const bytes = ++sent > last ? 0 : BYTES_PER_SECOND / 50;
      east.publish(westward, String(sent).padEnd(bytes));
      west.publish(eastward, String(sent));
    }, 5);
    try {
      await until("a backlog waits in the active server", async () => {
        const { outbound_gateways } = await monitor<Gatewayz>(active, "gatewayz");
        return sent > 150 && outbound_gateways!["WEST"]!.connection!.pending_bytes > BYTES_PER_SECOND;
      });
      await act(pair());
      await pair().settled();
      last = sent + 50;
      for (const each of received) await until("new ones arrive", () => Number(each.texts.at(-1)) > last);
    } finally {
      clearInterval(timer);
      await world.closeClients();
    }
    for (const numbers of received.map(({ texts }) => texts.map(Number)))
      expect(numbers.filter((number, i) => i > 0 && number <= numbers[i - 1]!)).toEqual([]);
    await eventually(async () => {
      const { losses = [] } = await monitor<Statusz>(standby, "statusz");
      expect(losses.flatMap(({ causes }) => causes)).toContain("failover");
    });
    if (active.running)
      await eventually(async () =>
        expect(await metricsAt(active)).toMatch(/^isthmus_lost_messages\S* [1-9]/m),
      );
    else await active.start();
  });
});

describeWith("a pair at a round trip of 300 ms from the other region", ["2.15"], () => {
  const pair = usePair({ cabled: true, west: ["west/1"] });

  test("a yield waits for a region that is busy, so that no message overtakes another", async () => {
    const { world, active } = pair();
    const west = world.member("west/1");
    delay(world.cables(west.name).gateways, 150);
    const log = active.logFromNow();
    // The yield is forced, or it would not begin before the region responds again.
    const act = () => Promise.all([during(freeze(west), 1_000), pair().yield(active, "?force=1")]);
    expect(await pair().run({ act })).toMatchObject({ changes: 1, duplicated: 0, reordered: 0 });
    expect(log()).not.toContain("Gateway connection closed");
  });
});

describeWith("a pair whose servers get a new configuration one after the other", ["2.15"], () => {
  const pair = usePair({
    accounts: ["APP", "OLD", "BILLING"],
    others: [{ name: "north", kind: "isthmus", gateways: ["east"], stopped: true }],
  });

  test("keeps its roles when a region is added, also while only the standby has it", async () => {
    const { world } = pair();
    const added = withGateways((entries) => [...entries, world.wiring.gatewayEntry("north")]);
    await expectKept(pair(), {
      ...UNNOTICED,
      async act({ active, standby }) {
        await standby.reload(added);
        await world.member("north").start();
        await pair().settled();
        await Bun.sleep(FAILOVER_TIMEOUT_MILLIS);
        await active.reload(added);
      },
    });
    await allReach(
      await world.client("EAST", { account: "APP" }),
      await world.client("north", { account: "APP" }),
    );
  });

  test("loses no messages of the other regions when a region is removed", async () => {
    const removed = withGateways((entries) => entries.filter(({ name }) => name !== "north"));
    await expectKept(pair(), {
      isLossless: true,
      act: () => inTurn(pair(), (server) => server.reload(removed)),
    });
  });

  test("loses no messages of the other accounts when an account is removed", async () => {
    const removed = withRemotes((remotes) => remotes.filter(({ account }) => account !== "OLD"));
    await expectKept(pair(), {
      isLossless: true,
      act: () => inTurn(pair(), (server) => server.reload(removed)),
    });
  });
});

describeWith("a pair with two accounts", ["2.15"], () => {
  const pair = usePair({ accounts: ["APP", "BILLING"] });

  test("a standby cannot yield, and the active server cannot yield a single account", async () => {
    const { active, standby } = pair();
    const refusal = `409 this server is not active but a standby; "${active.name}" is active`;
    expect(await rejectionOf(pair().yield(standby))).toMatch(refusal);
    expect(await rejectionOf(pair().yield(active, "?account=APP"))).toMatch(
      "400 a server yields all accounts together",
    );
  });

  test("a client that tries a standby first goes on to its next URL, without waiting for its timeout", async () => {
    const { world, active, standby } = pair();
    const more = { servers: [standby.clientUrl, active.clientUrl], noRandomize: true, timeout: 20_000 };
    const client = await within("it connects", world.client("EAST", { account: "APP", more }), 10_000);
    expect(client.info?.server_name).toBe(active.name);
    await client.close();
  });

  test("after a yield, both say which one is active since when and why, and are healthy", async () => {
    const { servers, active, standby } = pair();
    const before = Date.now();
    const act = async () => expect(await pair().yield()).toEqual({ active: standby.name });
    await expectKept(pair(), { ...YIELD, act });
    for (const server of servers) {
      const { reason, since } = await regionAt(server);
      expect(reason).toBe("isthmus yield");
      expect(Date.parse(since)).toBeGreaterThan(before);
      await eventually(() =>
        expect(server.log).toContain(
          `"${standby.name}" is active, no longer "${active.name}": isthmus yield`,
        ),
      );
      expect(await monitor<object>(server, "healthz")).toEqual({ status: "ok" });
    }
  });

  testSteps(pair, [STOP]);

  test("the only remaining server reports that it has no standby", async () => {
    await eventually(async () => {
      const metrics = await metricsAt(pair().active);
      expect(metrics).toMatch(/^isthmus_region_active\S* 1$/m);
      expect(metrics).toMatch(/^isthmus_region_standbys\S* 0$/m);
    });
    expect(await rejectionOf(pair().yield())).toMatch("409 there is no standby");
  });
});

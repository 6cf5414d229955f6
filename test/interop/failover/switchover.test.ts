// Without a fault, what an operator plans loses and duplicates no message, and reorders none by more than a
// moment.

import { expect, setDefaultTimeout, test } from "bun:test";
import { FAILOVER_TIMEOUT_MILLIS } from "../../../src/sidecar/failover/times.ts";
import { describeKind } from "../../lab/member.ts";
import { metricsAt, monitor } from "../../lab/monitoring/endpoints.ts";
import { guardProcesses } from "../../lab/process.ts";
import { regionAt } from "../../lab/scenarios/pair/pair.ts";
import {
  inTurn,
  NEW_RULE,
  RETURN,
  STOP,
  SWITCHOVER,
  UNNOTICED,
  YIELD,
} from "../../lab/scenarios/pair/steps.ts";
import { expectKept, testSteps, usePair } from "../../lab/scenarios/pair/suite.ts";
import { CABLED, withGateways, withRemotes } from "../../lab/topology/sidecars.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { allReach } from "../../lab/traffic/messages.ts";
import { rejectionOf, within } from "../../lab/wait.ts";

setDefaultTimeout(90_000);
guardProcesses();

for (const kind of ["2.15", "2.14", "2.12", "2.11", "2.10", "2.9"] as const) {
  describeWith(`a pair beside a cluster of ${describeKind(kind)}`, ["2.15", kind], () => {
    testSteps(usePair({ ...CABLED, cabled: false, kind }), [YIELD, STOP, RETURN, NEW_RULE]);
  });
}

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

  test("loses nothing of the other regions when that region is removed", async () => {
    const removed = withGateways((entries) => entries.filter(({ name }) => name !== "north"));
    await expectKept(pair(), {
      isLossless: true,
      act: () => inTurn(pair(), (server) => server.reload(removed)),
    });
  });

  test("loses nothing of the other accounts when an account is removed", async () => {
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
    await expectKept(pair(), { ...SWITCHOVER, act });
    for (const server of servers) {
      const { reason, since } = await regionAt(server);
      expect(reason).toBe("isthmus yield");
      expect(Date.parse(since)).toBeGreaterThan(before);
      expect(server.log).toContain(`"${standby.name}" is active, no longer "${active.name}": isthmus yield`);
      expect(await monitor<object>(server, "healthz")).toEqual({ status: "ok" });
    }
  });

  testSteps(pair, [STOP]);

  test("the last one reports that it has no standby", async () => {
    const metrics = await metricsAt(pair().active);
    expect(metrics).toMatch(/^isthmus_region_active\S* 1$/m);
    expect(metrics).toMatch(/^isthmus_region_standbys\S* 0$/m);
    expect(await rejectionOf(pair().yield())).toMatch("409 there is no standby");
  });
});

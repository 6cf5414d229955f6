// Wrong names, wrong clocks, firewalls and unusual clusters: nothing arrives twice, and the log says what is
// wrong.

import { expect, setDefaultTimeout, test } from "bun:test";
import { join } from "node:path";
import { FAILOVER_TIMEOUT_MILLIS } from "../../../src/router/sidecar/failover/times.ts";
import { cut } from "../../lab/faults/faults.ts";
import { guardProcesses } from "../../lab/process.ts";
import { direct } from "../../lab/scenarios/pair/cuts.ts";
import { Pair } from "../../lab/scenarios/pair/pair.ts";
import { FREEZE, KILL, RETURN, UNNOTICED, YIELD } from "../../lab/scenarios/pair/steps.ts";
import { expectKept, expectKeptUnsettled } from "../../lab/scenarios/pair/suite.ts";
import { REPO_ROOT } from "../../lab/tools/nats-server.ts";
import { withGateways, withName, withRemotes } from "../../lab/topology/sidecars.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { allReach } from "../../lab/traffic/messages.ts";
import { eventually } from "../../lab/wait.ts";

setDefaultTimeout(90_000);
guardProcesses();

const DAY_MILLIS = 86_400_000;
const SECOND_STOPPED = { "east/2": { stopped: true } };

describeWith("two servers beside one cluster", ["2.15"], () => {
  test.each([
    ["two names for their region", "orient/2"],
    ["the same name", "east/1"],
  ])("with %s: the later one forwards nothing, and reports what to configure", async (_, name) => {
    await using pair = await Pair.start({ except: SECOND_STOPPED });
    const { standby: later } = pair;
    const advice = /so this server forwards none: set gateway.name/;
    const act = async (): Promise<void> => {
      const entries = withGateways(() => [
        pair.world.wiring.gatewayEntry("WEST"),
        { ...pair.world.wiring.gatewayEntry("east"), name: name.split("/")[0]! },
      ]);
      await later.reconfigured((config) => entries(withName(name)(config)));
      await eventually(() => expect(later.log).toMatch(advice));
      await Bun.sleep(FAILOVER_TIMEOUT_MILLIS);
    };
    await expectKeptUnsettled(pair, { ...UNNOTICED, act });
    await eventually(async () =>
      expect(await (await fetch(`${later.monitorUrl}/healthz?details=1`)).text()).toMatch(advice),
    );
  });

  test("with names without a slash: the later one replaces the other if it freezes", async () => {
    // With a gateway between the two, it can take 30 s longer: see the limits in decision 16.
    const apart = { gateways: ["WEST"], gateway: { reject_unknown: true } };
    const except = { "gw-1": apart, "gw-2": { ...apart, stopped: true } };
    await using pair = await Pair.start({ east: ["gw-1", "gw-2"], except });
    const { active, standby: later } = pair;
    const staysOut = /so this server forwards none/;
    const client = (cluster: string) => pair.world.client(cluster, { account: "APP" });
    await allReach(await client("EAST"), await client("WEST"));
    await later.start();
    await eventually(() => expect(later.log).toMatch(staysOut));
    active.process.signal("SIGSTOP");
    try {
      await eventually(
        async () => expect((await fetch(`${later.monitorUrl}/healthz`)).status).toBe(200),
        20_000,
      );
      await allReach(await client("WEST"), await client("EAST"));
    } finally {
      active.process.signal("SIGCONT");
    }
    await eventually(() => expect(active.log).toMatch(staysOut));
  });

  test("are not affected by a third server, which does not take over, and all three warn", async () => {
    const gateways = ["east", "WEST"];
    const listed = {
      "east/1": { gateways },
      "east/2": { gateways },
      WEST: { gateways: ["east/1", "east/2"] },
    };
    await using pair = await Pair.start({
      east: ["east/1", "east/2", "spare"],
      except: { ...listed, spare: { gateways, stopped: true } },
    });
    await pair.settled();
    const third = pair.world.member("spare");
    const act = async (): Promise<void> => {
      await third.reconfigured(withName("east/0"));
      for (const { process } of pair.servers)
        await eventually(() => expect(process.log).toMatch(/"east\/0" is a third server/));
    };
    await expectKeptUnsettled(pair, { ...UNNOTICED, act });
    await expectKeptUnsettled(pair, FREEZE);
    expect(third.log).not.toContain('"east/0" is active');
  });

  test("that share no region both forward", async () => {
    await using pair = await Pair.start({
      east: ["to-west", "to-north"],
      except: {
        WEST: { gateways: ["to-west"] },
        "to-west": { gateways: ["WEST"] },
        "to-north": { gateways: ["NORTH"] },
      },
      others: [{ name: "NORTH", kind: "2.15", gateways: ["to-north"] }],
    });
    const client = (cluster: string) => pair.world.client(cluster, { account: "APP" });
    const act = async () => allReach(await client("EAST"), await client("NORTH"));
    // The measurement waits only for the server towards WEST, and the other one may start to forward later.
    await act();
    await expectKeptUnsettled(pair, { ...UNNOTICED, act });
  });

  test("whose clocks differ by a day, and jump, keep their roles and yield", async () => {
    await using pair = await Pair.start({ except: SECOND_STOPPED });
    const clock = join(pair.world.dir, "clock.js");
    const ahead = `(Math.floor(now() / 300) % 2 === 0 ? 1 : -1) * ${DAY_MILLIS}`;
    await Bun.write(clock, `const { now } = Date; Date.now = () => now() + ${ahead};`);
    pair.standby.command = [process.execPath, "--preload", clock, join(REPO_ROOT, "src", "main.ts")];
    for (const step of [RETURN, YIELD, KILL]) await expectKept(pair, step);
  });

  test("with a firewall between them find each other at the cluster, and warn", async () => {
    await using pair = await Pair.start({ cabled: true, except: SECOND_STOPPED });
    cut("sever", direct(pair));
    const act = async ({ standby }: Pair): Promise<void> => {
      await standby.start();
      await eventually(() =>
        expect(standby.log).toMatch(/No gateway connection to "east\/1", which is active/),
      );
    };
    await expectKeptUnsettled(pair, { ...UNNOTICED, act });
    await expectKeptUnsettled(pair, FREEZE);
  });

  test("that hides their presence subscriptions rely on the direct link and the fence, and warn", async () => {
    await using pair = await Pair.start({
      except: { EAST: { leafnodes: { isolate_leafnode_interest: true } } },
    });
    await pair.settled();
    await eventually(() =>
      expect(pair.standby.log).toMatch(/The cluster does not show the presence subscriptions of/),
    );
    for (const step of [YIELD, FREEZE, KILL]) await expectKept(pair, step);
  });
});

describeWith("two regions with one name", ["2.15"], () => {
  test("the server beside the other cluster stands by, and warns", async () => {
    await using pair = await Pair.start({
      except: SECOND_STOPPED,
      others: [{ name: "NORTH", kind: "2.15" }],
    });
    const urls = pair.world.wiring.urlsOf({ from: "east/2", to: "NORTH", account: "APP" });
    const act = async ({ standby }: Pair): Promise<void> => {
      await standby.reconfigured(withRemotes(() => [{ account: "APP", urls }]));
      await eventually(() =>
        expect(standby.log).toMatch(/The cluster does not show the presence subscriptions of "east\/1"/),
      );
    };
    await expectKept(pair, { ...UNNOTICED, act });
  });
});

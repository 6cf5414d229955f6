// The way from 0.3 in docs/guide/high-availability.md: a pair is upgraded one by one under traffic.

import { expect, setDefaultTimeout, test } from "bun:test";
import { PATIENCE_MILLIS } from "../../../src/failover/times.ts";
import { describeKind, type Kind, type Member } from "../../lab/member.ts";
import { gatewaysLinked, monitor } from "../../lab/monitoring/gatewayz.ts";
import { guardProcesses } from "../../lab/process.ts";
import { withGateways, withName } from "../../lab/scenarios/pair/layout.ts";
import { Pair } from "../../lab/scenarios/pair/pair.ts";
import { expectKept, expectKeptUnsettled } from "../../lab/scenarios/pair/pair-suite.ts";
import { UNNOTICED, YIELD } from "../../lab/scenarios/pair/steps.ts";
import { LAST_RELEASE, whyNoLastRelease } from "../../lab/tools/last-release.ts";
import { whyMissing } from "../../lab/tools/nats-server.ts";
import { describeUnless } from "../../lab/topology/sides.ts";
import { until } from "../../lab/wait.ts";

setDefaultTimeout(90_000);
guardProcesses();

const STOPPED = { stopped: true };
const WITHIN_MILLIS = 30_000;

/** The first region of an upgrade has the last release at the other end, and the last region this version. */
const OTHER_REGIONS = (["2.15", "release", "isthmus"] as const).map(
  (kind) => [describeKind(kind), kind] as const,
);

const oldName = ({ name }: Member): string => name.replace("/", "-gw-");

describeUnless(whyMissing("2.15") ?? whyNoLastRelease(), `a pair of version ${LAST_RELEASE.version}`, () => {
  test.each(OTHER_REGIONS)("gets the new version and new names beside a region of %s", async (_, kind) => {
    await using pair = await startClusters(kind);
    const [first, second] = await startOldServers(pair);
    const upgrade = async (server: Member): Promise<void> => {
      await server.stop();
      server.command = undefined;
      const entries = withGateways(() => ["east", "WEST"].map((name) => pair.world.gatewayEntry(name)));
      await server.reconfigured((config) => entries(withName(server.name)(config)));
      await gatewaysLinked("WEST", pair.world.members("WEST"), server.name, [server]);
    };
    await expectKeptUnsettled(pair, {
      ...UNNOTICED,
      act: () => upgrade(second).then(() => standsBy(second)),
    });
    await expectKeptUnsettled(pair, { changes: 1, act: () => first.stop() });
    await expectKept(pair, { ...UNNOTICED, act: () => upgrade(first) });
    await expectKept(pair, YIELD);
  });

  test("gets the new version and keeps its names: the two never both carry, and say what to write", async () => {
    await using pair = await startClusters("2.15");
    const [first, second] = await startOldServers(pair);
    const upgrade = async (server: Member): Promise<void> => {
      server.command = undefined;
      await server.restart();
      await standsBy(server);
      expect(server.log).toContain('write gateway.name "east/1" on one and "east/2" on the other');
    };
    await expectKeptUnsettled(pair, { isLossless: true, act: () => upgrade(second) });
    await expectKeptUnsettled(pair, { act: () => first.stop() });
    await expectKeptUnsettled(pair, { isLossless: true, act: () => upgrade(first) });
    await expectKeptUnsettled(pair, { act: () => second.kill() });
  });
});

function startClusters(kind: Kind): Promise<Pair> {
  return Pair.start({
    hubs: 2,
    except: { WEST: { ...STOPPED, kind }, "east/1": STOPPED, "east/2": STOPPED },
  });
}

/** Returns the active server and its standby. */
async function startOldServers({ world, active, standby, servers }: Pair): Promise<[Member, Member]> {
  const old = servers.map((server) => ({ ...world.gatewayEntry(server.name), name: oldName(server) }));
  await world.member("WEST").reconfigured(withGateways((all) => [...old, ...all]));
  const entries = withGateways(() => [...old, world.gatewayEntry("WEST")]);
  for (const server of servers) {
    server.command = [LAST_RELEASE.path];
    await server.reconfigured((config) => entries(withName(oldName(server))(config)));
    await hasState(server, server === active ? "connected" : "standby");
  }
  return [active, standby];
}

/** Waits for longer than a server does before it takes over. */
async function standsBy(server: Member): Promise<void> {
  await hasState(server, "standby");
  await Bun.sleep(PATIENCE_MILLIS);
  await hasState(server, "standby");
}

async function hasState(server: Member, state: string): Promise<void> {
  const leafz = () => monitor<{ remotes: [{ state: string }] }>(server, "leafz");
  await until(
    `${server.name} is ${state}`,
    async () => (await leafz()).remotes[0].state === state,
    WITHIN_MILLIS,
  );
}

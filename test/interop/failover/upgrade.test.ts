// The upgrades in docs/how-to/sidecars.md and docs/how-to/tunnels.md: a pair of sidecars,
// and the tunnels of a super-cluster, are replaced one by one under traffic.

import { expect, setDefaultTimeout, test } from "bun:test";
import { commandFor, describeKind, type Member } from "../../lab/member.ts";
import { guardProcesses } from "../../lab/process.ts";
import { Pair } from "../../lab/scenarios/pair/pair.ts";
import { inTurn, UPGRADE } from "../../lab/scenarios/pair/steps.ts";
import { expectKept } from "../../lab/scenarios/pair/suite.ts";
import { LAST_RELEASE } from "../../lab/tools/last-release.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { SuperCluster } from "../../lab/topology/super-cluster.ts";
import { Watched } from "../../lab/traffic/watched.ts";

setDefaultTimeout(240_000);
guardProcesses();

/** The first region of an upgrade has the last release at the other end, and the last region this version. */
const OTHER_REGIONS =
  LAST_RELEASE === null ? (["release"] as const) : (["2.15", "release", "isthmus"] as const);

describeWith(`a pair of ${describeKind("release")}`, ["2.15", "release"], () => {
  for (const kind of OTHER_REGIONS) {
    test(`is upgraded under traffic beside a region of ${describeKind(kind)}`, async () => {
      const old = { kind: "release" } as const;
      await using pair = await Pair.start({ except: { WEST: { kind }, "east/1": old, "east/2": old } });
      await expectKept(pair, { ...UPGRADE, act: () => inTurn(pair, upgrade) });
    });
  }
});

describeWith(`tunnels of ${describeKind("release")}`, ["2.15", "release"], () => {
  test("are upgraded host by host while their nats-servers keep running", async () => {
    // The clients are on east-1 and west-1, and the connection from east ends at west-2 or west-3.
    await using cluster = await SuperCluster.up({
      servers: (region) => (region === "west" ? 3 : 1),
      hidesFirst: true,
      tunnels: "beside",
      isSecure: true,
      tunnelCommand: commandFor("release"),
    });
    const [east, west, ...others] = cluster.hosts();
    for (const [hosts, expected] of [
      [others, { wasClosed: false, lost: 0 }],
      // A nats-server has no gateways while its own tunnel restarts, so its clients lose messages.
      [[east!, west!], { wasClosed: true }],
    ] as const) {
      const watched = await Watched.start(cluster);
      for (const host of hosts) {
        host.install(commandFor("isthmus"));
        await host.tunnel.restart();
        await cluster.linked();
        await watched.flowing(200);
      }
      const fared = await watched.recovered();
      expect(fared).toMatchObject({ ...expected, duplicated: 0, reordered: 0 });
      expect(fared.longestGapMillis).toBeFinite();
    }
  });
});

function upgrade(server: Member): Promise<void> {
  server.command = commandFor("isthmus");
  return server.restart();
}

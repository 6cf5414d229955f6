// The upgrade in docs/guide/high-availability.md: a pair is replaced one by one under traffic.

import { setDefaultTimeout, test } from "bun:test";
import { commandFor, describeKind, type Member } from "../../lab/member.ts";
import { guardProcesses } from "../../lab/process.ts";
import { Pair } from "../../lab/scenarios/pair/pair.ts";
import { inTurn, UPGRADE } from "../../lab/scenarios/pair/steps.ts";
import { expectKept } from "../../lab/scenarios/pair/suite.ts";
import { LAST_RELEASE } from "../../lab/tools/last-release.ts";
import { describeWith } from "../../lab/topology/sides.ts";

setDefaultTimeout(90_000);
guardProcesses();

/** The first region of an upgrade has the last release at the other end, and the last region this version. */
const OTHER_REGIONS =
  LAST_RELEASE === null ? (["release"] as const) : (["2.15", "release", "isthmus"] as const);

describeWith(`a pair of ${describeKind("release")}`, ["2.15", "release"], () => {
  for (const kind of OTHER_REGIONS) {
    test(`is upgraded without loss beside a region of ${describeKind(kind)}`, async () => {
      const old = { kind: "release" } as const;
      await using pair = await Pair.start({ except: { WEST: { kind }, "east/1": old, "east/2": old } });
      await expectKept(pair, { ...UPGRADE, act: () => inTurn(pair, upgrade) });
    });
  }
});

function upgrade(server: Member): Promise<void> {
  server.command = commandFor("isthmus");
  return server.restart();
}

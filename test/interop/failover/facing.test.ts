// Two pairs that face each other, each beside a cluster with a JetStream domain.
//
// Just after a failover, the cluster still has the interest that the old server had from the other region.
// It must not return there: a nats-server takes that for a loop, and closes the connection for 30 seconds.
// And a resumable link between two Isthmus servers keeps messages while it is down. They must not arrive
// later, behind those that the next server has forwarded.

import { setDefaultTimeout, test } from "bun:test";
import { describeKind, type JsonObject, type Member } from "../../lab/member.ts";
import { guardProcesses } from "../../lab/process.ts";
import { NO_NETWORK, REGION_LOST } from "../../lab/scenarios/pair/cuts.ts";
import { BOTH_YIELD, FREEZE, KILL } from "../../lab/scenarios/pair/steps.ts";
import { expectKept, testSteps, usePair } from "../../lab/scenarios/pair/suite.ts";
import { FACING, withRemotes } from "../../lab/topology/sidecars.ts";
import { describeWith } from "../../lab/topology/sides.ts";

setDefaultTimeout(90_000);
guardProcesses();

const ROUTE_MILLIS = 50;

for (const kind of ["2.15", "2.10"] as const) {
  describeWith(`two pairs, one beside a cluster of ${describeKind(kind)}`, ["2.15", kind], () => {
    const pair = usePair({ ...FACING, kind });
    testSteps(pair, [BOTH_YIELD, REGION_LOST, NO_NETWORK]);

    test("no interest returns to the other region when the cluster is slow to forget it", async () => {
      const { world, active, standby } = pair();
      // Each of the two gets a nats-server of its own, with a long route between them.
      const pin = async (server: Member, hub: number): Promise<void> => {
        await server.stop();
        const pinned = (remote: JsonObject): JsonObject => {
          const urls = remote["urls"] as string[];
          return { ...remote, urls: [urls[hub]!, urls[1 - hub]!], no_randomize: true };
        };
        await server.reconfigured(withRemotes((remotes) => remotes.map(pinned)));
        await pair().settled();
      };
      await pin(standby, 0);
      await pin(active, 1);
      for (const tap of world.cables("EAST").routes) tap.delay(ROUTE_MILLIS);
      await expectKept(pair(), FREEZE);
      await expectKept(pair(), KILL);
    });
  });
}

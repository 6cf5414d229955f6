// The network between the regions fails, or a whole region does. Are core messages lost in a short outage,
// and do JetStream consumers get every stored message after a long one?

import { during, type Repair } from "../../test/lab/faults/faults.ts";
import { blackHole, renumber, resetAll } from "../../test/lab/faults/packet-faults.ts";
import type { SuperCluster } from "../../test/lab/topology/super-cluster.ts";
import { totalOf } from "../../test/lab/traffic/delivery.ts";
import { Watched } from "../../test/lab/traffic/watched.ts";
import type { Site } from "../../test/lab/wan/wan.ts";
import type { SuiteOptions } from "../lib/report.ts";
import { both } from "../lib/systems.ts";
import { type Case, closedRow, faultsOf, lostRow, type Outcome, secondsRow, together } from "./case.ts";
import { consumedStream, skippedRows } from "./consumed-stream.ts";
import { type Regions, requirePacketNetwork, startJetStream, startRegions } from "./regions.ts";

/** From the end of an outage until messages arrive again. */
const BACK_MILLIS_MAX = 2_000;

export const OUTAGE_CASES: readonly Case[] = [
  caseOf("black hole of 3 s", "A black hole of 3 s", 3_000, blackHole),
  caseOf("black hole of 20 s", "A black hole of 20 s", 20_000, blackHole),
  caseOf("reset", "For 20 s every connection is reset", 20_000, resetAll),
  caseOf("new address", "After a black hole of 20 s, west has a new address", 20_000, (site) => {
    const repair = blackHole(site);
    return () => [repair(), renumber(site)];
  }),
];

/** Three delivery attempts take 15 s. The durations are shorter and longer than that, and the last one is
 *  also longer than a tunnel waits to resume a link. */
export const LOST_REGION_CASES: readonly Case[] = [5, 20, 36, 90].flatMap((seconds) => [
  lostRegionCase("killed", seconds, ({ cluster }) => killEast(cluster)),
  lostRegionCase("reset", seconds, ({ sites }) => resetAll(sites!.east)),
]);

function caseOf(name: string, says: string, millis: number, outage: (west: Site) => Repair): Case {
  const measure = async (options: SuiteOptions): Promise<Outcome> => {
    requirePacketNetwork();
    await using stack = new AsyncDisposableStack();
    const regions = await together((system) => startRegions(stack, system, options));
    const fared = await together(async (system) => {
      const { cluster, sites } = regions[system];
      const connections = await Watched.all(cluster);
      await during(outage(sites!.west), millis);
      return await Promise.all(connections.map((each) => each.recovered()));
    });
    const total = both((system) => totalOf(fared[system]));
    const backMillis = both((system) => total[system].longestGapMillis - millis);
    return {
      rows: [
        lostRow("messages lost", total),
        closedRow(fared),
        secondsRow("from its end until all deliver again", backMillis, BACK_MILLIS_MAX),
      ],
      failures: faultsOf(total.isthmus),
    };
  };
  return { name: `outage: ${name}`, says, measure };
}

function lostRegionCase(
  how: string,
  seconds: number,
  outage: (regions: Regions) => Repair | Promise<Repair>,
): Case {
  const measure = async (options: SuiteOptions): Promise<Outcome> => {
    requirePacketNetwork();
    await using stack = new AsyncDisposableStack();
    const consumers = await together(async (system) => {
      const regions = await startJetStream(stack, system, options, { servers: 1 });
      const stream = await consumedStream(stack, regions.cluster, "SHOP");
      await during(outage(regions), seconds * 1_000);
      return await stream.finish();
    });
    return { rows: skippedRows(consumers) };
  };
  const says = `The consumers' region is ${how} for ${seconds} s, with one server per region`;
  return { name: `lost region: ${how} for ${seconds} s`, says, group: "lost region", measure };
}

/** Kills the nats-servers in east together with their tunnels. The repair starts them again. */
async function killEast(cluster: SuperCluster): Promise<Repair> {
  const [servers, tunnels] = [cluster.servers("east"), cluster.tunnels("east")];
  await Promise.all([...servers, ...tunnels].map((member) => member.kill()));
  return async () => {
    await Promise.all(tunnels.map((tunnel) => tunnel.start()));
    await Promise.all(servers.map((server) => server.start()));
  };
}

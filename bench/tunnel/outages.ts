// The network between the regions fails for seconds. Do the nats-servers notice?

import { during, type Repair } from "../../test/lab/faults/faults.ts";
import { blackHole, renumber, resetAll } from "../../test/lab/faults/packet-faults.ts";
import { totalOf } from "../../test/lab/traffic/delivery.ts";
import { Watched } from "../../test/lab/traffic/watched.ts";
import type { Site } from "../../test/lab/wan/wan.ts";
import type { SuiteOptions } from "../lib/report.ts";
import { both } from "../lib/systems.ts";
import {
  type Case,
  closedRow,
  faultsOf,
  lostCells,
  none,
  type Outcome,
  secondsRow,
  together,
} from "./case.ts";
import { requirePacketNetwork, startRegions } from "./regions.ts";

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
        { name: "messages lost", ...lostCells(total), goal: none(total.isthmus.lost) },
        closedRow(fared),
        secondsRow("from its end until all deliver again", backMillis, BACK_MILLIS_MAX),
      ],
      failures: faultsOf(total.isthmus),
    };
  };
  return { name: `outage: ${name}`, says, measure };
}

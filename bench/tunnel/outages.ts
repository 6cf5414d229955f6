// The network between the regions fails for 20 s. Do the nats-servers notice?

import { during } from "../../test/lab/faults/faults.ts";
import { blackHole, renumber, resetAll } from "../../test/lab/faults/packet-faults.ts";
import { totalOf } from "../../test/lab/traffic/delivery.ts";
import type { Site } from "../../test/lab/wan/wan.ts";
import type { SuiteOptions } from "../lib/report.ts";
import { both } from "../lib/systems.ts";
import { type Case, faultsOf, lostCells, none, type Outcome, together } from "./case.ts";
import { gapText, Watched } from "./connections.ts";
import { requirePacketNetwork, startRegions } from "./regions.ts";

const OUTAGE_MILLIS = 20_000;

export const OUTAGE_CASES: readonly Case[] = [
  caseOf("outage: reset", "For 20 s every connection is reset", (site) =>
    during(resetAll(site), OUTAGE_MILLIS),
  ),
  caseOf("outage: black hole", "A black hole of 20 s", (site) => during(blackHole(site), OUTAGE_MILLIS)),
  caseOf("outage: new address", "After a black hole of 20 s, west has a new address", async (site) => {
    await during(blackHole(site), OUTAGE_MILLIS);
    renumber(site);
  }),
];

function caseOf(name: string, says: string, outage: (west: Site) => Promise<void>): Case {
  const measure = async (options: SuiteOptions): Promise<Outcome> => {
    requirePacketNetwork();
    await using stack = new AsyncDisposableStack();
    const fared = await together(async (system) => {
      const { cluster, sites } = await startRegions(stack, system, options);
      const connections = await Watched.all(cluster);
      await outage(sites!.west);
      return await Promise.all(connections.map((each) => each.recovered()));
    });
    const total = both((system) => totalOf(fared[system]));
    const closed = both((system) => fared[system].filter(({ wasClosed }) => wasClosed).length);
    return {
      rows: [
        { name: "messages lost", ...lostCells(total), goal: none(total.isthmus.lost) },
        {
          name: "gateway connections closed",
          ...both((system) => `${closed[system]} of ${fared[system].length}`),
          goal: none(closed.isthmus),
        },
        { name: "longest time without a message, s", ...both((system) => gapText(fared[system])) },
      ],
      failures: faultsOf(total.isthmus),
    };
  };
  return { name, says, group: "outages", measure };
}

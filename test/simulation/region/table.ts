// The failure table: single faults, and the most that clients may notice of each.

import type { Millis } from "../../../src/lib/clock.ts";
import type { RegionFaultName } from "./faults.ts";
import { PAIR, type RegionLayout } from "./layout.ts";
import type { Trial, TrialFault } from "./trial.ts";

export interface FailureRow {
  readonly what: string;
  readonly faults: readonly TrialFault[];
  /** 0: no message may be lost. */
  readonly gapMillisMax: Millis;
  readonly changesMax: number;
  readonly layout: Partial<RegionLayout>;
}

const active = (name: RegionFaultName, millis = 0, at = 0): TrialFault => ({
  name,
  hits: "active",
  at,
  millis,
});
const standby = (name: RegionFaultName, millis: Millis): TrialFault => ({
  name,
  hits: "standby",
  at: 0,
  millis,
});

function row(
  what: string,
  faults: readonly TrialFault[],
  gapMillisMax: Millis,
  changesMax: number,
  layout: Partial<RegionLayout> = {},
): FailureRow {
  return { what, faults, gapMillisMax, changesMax, layout };
}

const KILL = active("kill", 3_000, 100);
const FREEZE = active("freeze", 5_000);
const NORTH = { hasNorth: true };

export const FAILURE_TABLE: readonly FailureRow[] = [
  row("the active server is killed", [KILL], 200, 1),
  row("the same, and it is back after 0.1 s", [active("kill", 100)], 200, 1),
  row(
    "the same, and a client keeps its presence subscriptions",
    [active("presence copied", 3_000), KILL],
    2_400,
    1,
  ),
  row("it yields", [active("yield", 1_000)], 400, 1),
  row("it stops", [active("stop", 1_000)], 400, 1),
  row("it freezes for 5 s", [FREEZE], 2_400, 1),
  row("it has no network for 5 s", [active("no network", 5_000)], 2_400, 1),
  row("its way to the cluster is cut for 8 s", [active("cluster cut", 8_000)], 0, 0),
  row("its way to the cluster is cut for 15 s", [active("cluster cut", 15_000)], 10_600, 1),
  row("the same, with the direct link", [active("cluster cut", 5_000), active("link cut", 5_000)], 2_400, 1),
  row("its server of the cluster pauses for 8 s", [active("hub paused", 8_000)], 0, 0),
  row("the standby's server of the cluster pauses for 8 s", [standby("hub paused", 8_000)], 0, 0),
  row("its connections to the cluster are reset", [active("cluster reset")], 300, 0),
  row("they are reset with the direct link", [active("cluster reset"), active("link reset")], 300, 1),
  row("its server of the cluster is killed", [active("hub killed", 3_000)], 300, 0),
  row("it loses the only other region", [active("region blocked", 5_000)], 2_300, 1),
  row("it loses one of two regions", [active("region blocked", 5_000)], 3_000, 1, NORTH),
  row("its way to a region is cut for 15 s", [active("region cut", 15_000)], 13_000, 1),
  row("the way to a region is cut for all, for 15 s", [active("region cut for all", 15_000, 2_000)], 0, 0),
  row("the same, and it has two servers", [active("region cut for all", 15_000, 2_000)], 0, 0, { west: 2 }),
  row("a region refuses all connections for 8 s", [active("region blocked for all", 8_000)], 0, 0),
  row("the way to a region is too slow for 8 s", [active("region slow for all", 8_000)], 0, 0),
  row("it is refused in an account", [active("account refused", 4_000)], 2_000, 1),
  row("it has an old configuration", [active("old configuration", 3_000)], 5_000, 1, NORTH),
  row("its date is set", [active("date set", 2_000)], 0, 0),
  row("the direct link is reset", [active("link reset", 2_000)], 0, 0),
  row("the direct link is down for 20 s", [active("link cut", 20_000)], 0, 0),
  row("the direct link is blocked for 20 s", [active("link blocked", 20_000)], 0, 0),
  row("the standby freezes for 5 s", [standby("freeze", 5_000)], 0, 0),
  row("the standby has no network for 5 s", [standby("no network", 5_000)], 0, 0),
  row("a client invents presence subscriptions of the standby", [standby("presence invented", 3_000)], 0, 0),
  row("a leaf node answers in the name of the standby", [standby("replies forged", 3_000)], 0, 0),
  row("the standby wakes, and the active server pauses for 1 s", [active("machine stalls", 3_000)], 0, 0),
  row(
    "the direct link is down, and then the cluster's are reset",
    [active("link cut, cluster reset", 8_000)],
    1_500,
    0,
  ),
  row("the direct link is down, and it yields", [active("link cut, yield", 6_000)], 2_600, 1),
  row("two sites are cut apart for 5 s", [active("sites cut", 5_000)], 7_000, 3),
  row("the cluster is cut in two for 5 s", [active("routes blocked", 5_000)], 7_500, 0),
  row("never a direct link: killed", [KILL], 2_400, 1, { hasFirewall: true }),
  row("never a direct link: frozen", [FREEZE], 2_400, 1, { hasFirewall: true }),
  row("the cluster hides presence subscriptions: killed", [KILL], 2_400, 1, { hidesPresence: true }),
  row("the cluster hides presence subscriptions: frozen", [FREEZE], 2_400, 1, { hidesPresence: true }),
];

export function trialOfRow({ faults, layout }: FailureRow, seed: number, periodMillis: Millis): Trial {
  // A connection that ends in its first second is not dialed again at once.
  const later = faults.map((fault) => ({ ...fault, at: fault.at + 1_000 }));
  return { seed, faults: later, layout: { ...PAIR, ...layout }, periodMillis };
}

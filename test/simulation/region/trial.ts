// One run of the election: a layout, its faults, and what the clients have noticed.

import type { Millis } from "../../../src/lib/clock.ts";
import type { LeafSession } from "../../../src/router/leaf/session.ts";
import type { Disturbance } from "../probes.ts";
import type { Trace } from "../trace.ts";
import { RegionDeployment } from "./deployment.ts";
import { REGION_FAULTS, type RegionFault, type RegionFaultName } from "./faults.ts";
import type { RegionLayout } from "./layout.ts";

export interface TrialFault {
  readonly name: RegionFaultName;
  /** The role of the server when the fault begins. */
  readonly hits: "active" | "standby";
  /** Its start after that of the trial, and its length. */
  readonly at: Millis;
  readonly millis: Millis;
}

export interface Trial {
  readonly seed: number;
  readonly layout: RegionLayout;
  readonly faults: readonly TrialFault[];
  /** Time between two messages of one client. */
  readonly periodMillis: Millis;
}

export interface TrialOutcome extends Disturbance {
  readonly changes: number;
  readonly falseChanges: number;
  readonly hasWestChanged: boolean;
  readonly isHubPauseHarmless: boolean;
  readonly conflictMillis: Millis | null;
  /** Number of deliveries that were missing or duplicated. */
  readonly strayed: number;
  readonly violations: readonly string[];
  readonly trace: Trace;
}

/** Time after the last fault, in which its effects show. */
const EFFECT_MILLIS = 1_000;
/** The faults during which both sidecars run, and their direct link works. */
const KEEP_HEARTBEATS = /^(?:(?:any )?hub|region|presence|date|old|account|cluster|routes|replies|yield)\b/;

/** `prepare` gets the world before its start. */
export function runTrial(
  { seed, layout, faults, periodMillis }: Trial,
  prepare?: (world: RegionDeployment) => void,
): TrialOutcome {
  const world = new RegionDeployment(seed, layout, periodMillis);
  const { clock, probes, trace, violations } = world;
  const keepsHeartbeats = ({ name }: TrialFault): boolean => KEEP_HEARTBEATS.test(name);
  world.isHubPauseHarmless = !layout.hasFirewall && !layout.isBusy && faults.every(keepsHeartbeats);
  prepare?.(world);
  world.start();
  const startedAt = clock.now();
  const lasts = Math.max(...faults.map(({ at, millis }) => at + millis)) + EFFECT_MILLIS;
  for (const fault of faults) clock.after(fault.at, () => begin(world, fault));
  if (layout.isBusy) world.keepBusy(lasts);
  world.pass(lasts);
  world.settle();
  const loop = trace.tail(1, ["Loop detected", "Loop Detected"]);
  if (loop !== "") world.fail(`a loop: ${loop.trim()}`);
  for (const { host, core } of world.east) {
    if (core.outbounds.some(({ isRegionPeer, interestCount }) => isRegionPeer && interestCount > 0))
      world.fail(`interest of a peer: at ${host}`);
  }
  const standby = world.standby.core.options.leaf!.identity.loginCluster;
  for (const { host, core } of world.hubs) {
    const isOfStandby = ({ peer: { cluster }, closing }: LeafSession): boolean =>
      cluster === standby && closing === null;
    if (core.leafs!.all.values().some((leaf) => isOfStandby(leaf) && leaf.rows.count > 0))
      world.fail(`interest of the standby: at ${host}`);
  }
  const { changes, falseChanges, hasWestChanged, isHubPauseHarmless, conflictMillis } = world;
  const strayed = probes.strayed(startedAt, clock.now() - 100).length;
  return {
    ...probes.worst,
    changes,
    falseChanges,
    hasWestChanged,
    isHubPauseHarmless,
    conflictMillis,
    strayed,
    violations,
    trace,
  };
}

function begin(world: RegionDeployment, { name, hits, millis }: TrialFault): void {
  const { active, standby, east } = world;
  const server = hits === "active" ? active : standby;
  const fault: RegionFault = REGION_FAULTS[name];
  world.trace.add(`fault "${name}" of ${server.host} for ${millis}`);
  world.harm({ it: [server], all: east, none: [] }[fault.harms], fault.isInstant ? 0 : millis);
  fault.begin(world, server, millis);
}

// What became of the messages during a step, and which promises that breaks.

import type { Delivery } from "../../traffic/delivery.ts";

/** A failover can reorder messages in flight by less than this time. An old backlog would be seconds late. */
export const REORDERED_MILLIS_MAX = 100;
/** After an outage, a busy machine excuses no more than this: it would hide such old messages. */
const EXCUSED_MILLIS_MAX = 400;

/** Counts are sums over all directions and accounts, times are the longest. */
export interface Outcome extends Delivery {
  /** How often a server became active. */
  readonly changes: number;
  /** Log lines about interest that has come back to its cluster. */
  readonly loops: readonly string[];
  /** What the machine may have added to the other times, see MachineDelay. */
  readonly machineMillis: number;
  /** Only a BusyPair measures it. */
  readonly cost?: Cost;
}

/** What a step has cost both sidecars together, until they were settled and messages flowed again. */
export interface Cost {
  readonly millis: number;
  readonly cpuMillis: number;
  /** Connections of any kind that they have opened or accepted. */
  readonly connections: number;
  /** It counts as no change if the same server becomes active again. */
  readonly hasStoodDown: boolean;
}

export interface Promises {
  readonly isLossless?: boolean;
  /** Two servers may forward until they notice each other. */
  readonly mayDuplicate?: boolean;
  /** So many messages may be reordered by any time. A busy machine raises this up to fivefold, because a
   *  server that has waited for a core writes more messages at once. */
  readonly lateCountMax?: number;
  /** Absent if the number depends on chance. */
  readonly changes?: number;
  /** These two limit the cost. */
  readonly connectionsMax?: number;
  readonly neverStandsDown?: boolean;
}

/** Returns a sentence for each. */
export function brokenPromises(promised: Promises, outcome: Outcome): string[] {
  const { sent, lost, duplicated, reordered, reorderedByMillis, changes, loops, machineMillis } = outcome;
  const excusedMillis = promised.isLossless ? machineMillis : Math.min(machineMillis, EXCUSED_MILLIS_MAX);
  const broken = [...loops];
  if (promised.isLossless && lost > 0) broken.push(`${lost} of ${sent} messages were lost`);
  if (!promised.mayDuplicate && duplicated > 0)
    broken.push(`${duplicated} of ${sent} messages arrived twice`);
  const lateCountMax = (promised.lateCountMax ?? 0) * (1 + excusedMillis / REORDERED_MILLIS_MAX);
  if (reordered > lateCountMax && reorderedByMillis >= REORDERED_MILLIS_MAX + excusedMillis)
    broken.push(`${reordered} of ${sent} messages were reordered, by up to ${reorderedByMillis} ms`);
  if (changes !== (promised.changes ?? changes))
    broken.push(`a server became active ${changes} times, not ${promised.changes}`);
  const { connections = 0, hasStoodDown } = outcome.cost ?? {};
  if (connections > (promised.connectionsMax ?? connections)) broken.push(`${connections} new connections`);
  if (promised.neverStandsDown && hasStoodDown) broken.push("a server has stood down");
  return broken;
}

export function timeText(millis: number): string {
  return millis < 1_000 ? `${millis} ms` : `${(millis / 1_000).toFixed(1)} s`;
}

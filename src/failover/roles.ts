// The roles of a server in its region, as a table. election.ts finds the events.

import type { RegionRole } from "./status.ts";

export type RegionEvent =
  /** Another server is active, and goes before this one. */
  | "outranked"
  /** No other server is active, and it is this one's turn. */
  | "vacant"
  /** Another server may have taken over, or should, because this one can carry nothing. */
  | "unsure"
  /** A command, a stop, a reload or a better standby begins a switchover. */
  | "yields"
  /** The leaving server names this one as its successor, and is ready for it. */
  | "named"
  /** The successor has joined, and this server has withdrawn. */
  | "left"
  /** The successor does not join. */
  | "stuck";

/** Of several events, the first in its row counts. */
export const ROLES: Readonly<Record<RegionRole, Partial<Record<RegionEvent, RegionRole>>>> = {
  candidate: { outranked: "standby", vacant: "active" },
  standby: { named: "joining", vacant: "active" },
  active: { outranked: "standby", unsure: "candidate", yields: "leaving" },
  leaving: { outranked: "standby", unsure: "candidate", left: "standby", stuck: "active" },
  joining: { outranked: "standby", unsure: "candidate", vacant: "active" },
};

/** Whether a server in this role forwards messages between its cluster and other regions. */
export function carries(role: RegionRole): boolean {
  return role !== "candidate" && role !== "standby";
}

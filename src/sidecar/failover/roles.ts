// The roles of a server in its region, as a table. election.ts detects the events.

import type { RegionRole } from "./status.ts";

export type RegionEvent =
  /** The peer is active, and has precedence. */
  | "superseded"
  /** The peer is not active, and this server is next to take over. */
  | "noLeader"
  /** The peer may have taken over already, or it should take over because this server can forward nothing. */
  | "unsure"
  /** A command, a stop, a reload or a better standby makes this server stand down for its peer. */
  | "yielded";

/** The next role for each event. If several events happen at once, the first in the row counts. */
export const ROLES: Readonly<Record<RegionRole, Partial<Record<RegionEvent, RegionRole>>>> = {
  candidate: { superseded: "standby", noLeader: "active" },
  standby: { noLeader: "active" },
  active: { superseded: "standby", unsure: "candidate", yielded: "standby" },
};

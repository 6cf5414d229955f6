// The types with which a sidecar describes its region's election to monitoring and the log.

import type { Millis } from "../../../lib/clock.ts";

/** A candidate does not know yet which server is active. */
export const REGION_ROLES = ["candidate", "standby", "active"] as const;
export type RegionRole = (typeof REGION_ROLES)[number];

/** Why the active server changed. "It" is the server that was active before. */
export const CHANGE_REASONS = {
  start: "no other server was active",
  gone: "its connections have ended",
  silent: "it does not respond",
  yield: "isthmus yield",
  stop: "it is shutting down",
  reload: "it reloads its configuration",
  degraded: "it is missing a region or an account",
  conflict: "both were active",
} as const;

export type ChangeCause = keyof typeof CHANGE_REASONS;

/** The changes that an operator causes. */
export type PlannedCause = Extract<ChangeCause, "yield" | "stop" | "reload">;

export interface ActiveChange {
  readonly at: Millis;
  readonly active: string;
  /** The previously active server; "" if none was known. */
  readonly before: string;
  readonly cause: ChangeCause;
}

export interface RegionServer {
  readonly name: string;
  readonly role: RegionRole | "unknown";
  /** Whether heartbeats arrive over a gateway connection. */
  readonly link: "self" | "up" | "down";
  /** Regions that the server does not reach, followed by a text like "2 accounts" if accounts are down. */
  readonly missing: readonly string[];
}

export interface PairStatus {
  readonly name: string;
  /** The role of this server. */
  readonly role: RegionRole;
  /** The gateway name of the active server; "" while none is known. */
  readonly active: string;
  /** When and why the active server last changed. */
  readonly since: Millis;
  readonly reason: string;
  /** This server, and its peer once they have met, sorted by name. */
  readonly servers: readonly RegionServer[];
  /** The gateway name of a third server, which may be this one; "" for none. */
  readonly third: string;
  /** Number of servers that could take over now. A standby counts itself. */
  readonly standbys: number;
  readonly changes: Readonly<Partial<Record<ChangeCause, number>>>;
  /** The last changes, oldest first. */
  readonly recent: readonly ActiveChange[];
  /** The causes that currently delay a yield to a better standby (damping.ts), each with its number of yields
   *  so far. */
  readonly damped: readonly {
    readonly cause: string;
    readonly count: number;
    readonly pauseMillis: Millis;
  }[];
  /** Whether a standby that gets heartbeats also sees the active server's presence subscriptions. "lost":
   *  they have disappeared, so the cluster seems to be cut in two. "hidden": it has never seen one. */
  readonly presence: "seen" | "lost" | "hidden";
}

/** A JetStream name that exists in several regions, as heartbeats report it to the standby. `left` is how
 *  much longer the clash is remembered. See src/router/sidecar/clashes/clash-watch.ts. */
export type ReportedClash = readonly [
  account: string,
  pattern: string,
  left: Millis,
  standing: string,
  ...regions: string[],
];

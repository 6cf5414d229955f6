// What a server knows of its own region, for monitoring and the log.

import type { Millis } from "../lib/clock.ts";

export type RegionRole = "candidate" | "standby" | "active" | "leaving" | "joining";

/** Why the active server changed. "It" is the one that was active before. */
export const CHANGE_REASONS = {
  start: "no other server was active",
  gone: "its connections have ended",
  silent: "it does not respond",
  yield: "isthmus yield",
  stop: "it stops",
  reload: "it reloads its configuration",
  degraded: "it is missing a region or an account",
  conflict: "both were active",
} as const;

export type ChangeCause = keyof typeof CHANGE_REASONS;

/** The changes that an operator causes. */
export type PlannedCause = Extract<ChangeCause, "yield" | "stop" | "reload">;

export interface RegionServer {
  readonly name: string;
  readonly role: RegionRole | "unknown";
  /** Whether heartbeats arrive over a gateway connection. */
  readonly link: "self" | "up" | "down";
  /** Regions that it does not reach, and then a text like "2 accounts". */
  readonly missing: readonly string[];
}

export interface RegionStatus {
  readonly name: string;
  /** The role of this server. */
  readonly role: RegionRole;
  /** The gateway name of the active server; "" while none is known. */
  readonly active: string;
  /** When and why the active server last changed. */
  readonly since: Millis;
  readonly reason: string;
  /** This server and those that it has met since its start, by name. */
  readonly servers: readonly RegionServer[];
  /** Number of servers that could take over now. A standby counts itself. */
  readonly standbys: number;
  readonly changes: Readonly<Partial<Record<ChangeCause, number>>>;
  /** What a standby sees of the active server's marks while heartbeats arrive. lost: the cluster seems to be
   *  cut in two. hidden: it has never seen one. */
  readonly marks: "seen" | "lost" | "hidden";
}

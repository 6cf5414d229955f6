// What a server knows of its own region, for monitoring and the log.

import type { Millis } from "../../lib/clock.ts";

/** "candidate": the server does not know yet which server is active. "leaving" and "joining": the two sides
 *  of a switchover. */
export type RegionRole = "candidate" | "standby" | "active" | "leaving" | "joining";

/** Why the active server changed. "It" is the server that was active before. */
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

/** What a switchover may have lost. */
export interface MessageLoss {
  /** Messages that the two servers have dropped. This includes unacknowledged messages, which may have
   *  arrived. What the cluster or a region has dropped is not known. */
  readonly dropped: number;
  readonly reasons: readonly string[];
}

/** One sentence for the log and for commands. */
export function lossLine({ dropped, reasons }: MessageLoss): string {
  const count = dropped === 1 ? "1 message" : `up to ${dropped} messages`;
  const what = dropped === 0 ? "may have lost messages" : `dropped ${count}, and may have lost more`;
  return `The switchover ${what}: ${reasons.join("; ")}`;
}

export interface ActiveChange {
  readonly at: Millis;
  readonly active: string;
  /** "": no active server was known. */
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
  /** The causes for which the next switchover waits, with the number of switchovers so far. */
  readonly damped: readonly {
    readonly cause: string;
    readonly count: number;
    readonly pauseMillis: Millis;
  }[];
  /** Whether a standby that gets heartbeats also sees the active server's presence subscriptions. "lost":
   *  they have disappeared, so the cluster seems to be cut in two. "hidden": it has never seen one. */
  readonly presence: "seen" | "lost" | "hidden";
}

/** A JetStream name that exists in several regions, and how much longer the clash is remembered. Heartbeats
 *  bring clashes to the standby, see src/sidecar/clashes/clash-watch.ts. */
export type ReportedClash = readonly [
  account: string,
  pattern: string,
  left: Millis,
  standing: string,
  ...regions: string[],
];

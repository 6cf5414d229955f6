// The heartbeat: what the servers of one region tell each other over their gateway connections, five times a
// second and after each change. It is the only field of an INFO line.

import type { Millis } from "../lib/clock.ts";
import type { DampedCause } from "./damping.ts";
import type { HubLogin } from "./presence.ts";
import { ROLES } from "./roles.ts";
import { CHANGE_REASONS, type ChangeCause, type RegionRole } from "./status.ts";

/** What a server is connected to. */
export interface Reach {
  /** Its configured regions: those connected in both directions, and the others. */
  readonly reaches: readonly string[];
  readonly missing: readonly string[];
  /** Its configured connections to the cluster: the number that work, and of the others. */
  readonly accountsUp: number;
  readonly accountsDown: number;
}

/** Equal JetStream names, and how long they are still remembered; see src/server/clash-watch.ts. */
export type ReportedClash = readonly [account: string, pattern: string, left: Millis, ...regions: string[]];

/** What a server says of itself. */
export interface Standing extends Reach, HubLogin {
  readonly role: RegionRole;
  /** Grows with each failover. */
  readonly term: number;
  /** Why it took its role. */
  readonly cause: ChangeCause;
  /** Leaving: the server that takes over, and the queue group as soon as that one may join it. Else "". */
  readonly successor: string;
  readonly group: string;
  /** Its step in the last switchover, see src/failover/switchover.ts; "" before the first one. */
  readonly step: string;
  /** Proves its marks and its reply tags. Random, and new with each start. */
  readonly key: string;
  /** Active: a part of its list. */
  readonly clashes?: readonly ReportedClash[];
  /** The causes of recent switchovers to a better standby. */
  readonly damping?: readonly DampedCause[];
}

export interface Heartbeat extends Standing {
  /** The author's clock. It grows with each heartbeat. */
  readonly time: Millis;
  /** The last `time` that the author has read on this connection; null before the first. */
  readonly echo: Millis | null;
}

const isText = (value: unknown): value is string => typeof value === "string";
const isTexts = (value: unknown): boolean => Array.isArray(value) && value.every(isText);
const isCount = (value: unknown): boolean => Number.isSafeInteger(value) && Number(value) >= 0;
const isClash = (value: unknown): boolean =>
  Array.isArray(value) && isCount(value[2]) && isTexts(value.toSpliced(2, 1));
const isDamped = (value: unknown): boolean =>
  Array.isArray(value) && isText(value[0]) && isCount(value[1]) && Number.isFinite(value[2]);

const CHECKS: Record<keyof Heartbeat, (value: unknown) => boolean> = {
  role: (value) => isText(value) && Object.hasOwn(ROLES, value),
  term: isCount,
  cause: (value) => isText(value) && Object.hasOwn(CHANGE_REASONS, value),
  successor: isText,
  group: (value) => isText(value) && /^\w{0,64}$/.test(value),
  step: isText,
  reaches: isTexts,
  missing: isTexts,
  accountsUp: isCount,
  accountsDown: isCount,
  name: isText,
  cluster: isText,
  key: isText,
  clashes: (value) => value === undefined || (Array.isArray(value) && value.every(isClash)),
  damping: (value) => value === undefined || (Array.isArray(value) && value.every(isDamped)),
  time: Number.isFinite,
  echo: (value) => value === null || Number.isFinite(value),
};

export const HEARTBEAT_FIELD = "isthmus_heartbeat";

export function heartbeatLine(heartbeat: Heartbeat): string {
  return `INFO ${JSON.stringify({ [HEARTBEAT_FIELD]: heartbeat })}\r\n`;
}

/** Returns the heartbeat in a value of HEARTBEAT_FIELD, or the name of its first invalid field. */
export function readHeartbeat(value: unknown): Heartbeat | string {
  const fields: Record<string, unknown> = Object(value);
  return (
    Object.entries(CHECKS).find(([name, isValid]) => !isValid(fields[name]))?.[0] ?? (value as Heartbeat)
  );
}

/** Positive if `one` lacks more than `other`, negative if it lacks less. */
export function compareReach(one: Reach, other: Reach): number {
  return shortfall(one, other) - shortfall(other, one);
}

/** Rule 9: only what both have configured counts, because a reload reaches one server before the other. */
function shortfall(one: Reach, other: Reach): number {
  return regionsBehind(one, other).length + accountsBehind(one, other);
}

/** How many more of their common accounts `other` has connected than `one`. */
export function accountsBehind(one: Reach, other: Reach): number {
  return Math.max(0, Math.min(other.accountsUp - one.accountsUp, one.accountsDown - other.accountsDown));
}

/** The regions that `one` lacks and `other` reaches. */
export function regionsBehind(one: Reach, other: Reach): readonly string[] {
  return other.reaches.filter((region) => one.missing.includes(region));
}

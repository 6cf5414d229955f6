// Decides the severity of a finding. A *problem* means that messages are at risk, and makes `isthmus status`
// exit with 1. A *notice* is only informational. The server that reads a report decides the severity from its
// own tables, so the sender cannot influence it.

import type { Millis } from "../../../lib/clock.ts";
import { NEVER_TRIED } from "../../api/links.ts";
import type { Found } from "./kinds.ts";

/** The severities, worst first. A problem is "critical" if it stops messages from crossing, and a "warning"
 *  otherwise. */
export const SEVERITIES = ["critical", "warning", "notice"] as const;
export type ProblemSeverity = (typeof SEVERITIES)[number];

/** These kinds keep messages from crossing, unless the server that has them is a standby. */
const STOPPING_KINDS: ReadonlySet<string> = new Set<Found["kind"]>([
  "name conflict",
  "no active server",
  "region down",
  "region missing",
  "server cut off",
  "cluster down",
  "local server down",
  "account down",
  "account differs",
  "account name differs",
  "hubs not joined",
  "no progress",
  "server not responding",
  "tunnel not responding",
]);

/** Kinds that are always notices, because a healthy system can have them permanently. */
const NOTICE_KINDS: ReadonlySet<string> = new Set<Found["kind"]>([
  "account unmatched",
  "service not shared",
  "link congested",
  "tunnel at capacity",
  "old remote server",
  "untested nats-server",
  "system import local",
  "equal JetStream names",
  "latency not tracked",
  "leaf nodes not preferred",
  "cluster has gateways",
  "unknown edge refused",
  "file not reloaded",
  "restart pending",
]);

/** Kinds that appear for a while during every upgrade or rollout. */
const ROLLOUT_KINDS: ReadonlySet<string> = new Set<Found["kind"]>(["no standby", "server down"]);

/** Kinds that every server has between its start and its first connections. */
const STARTUP_KINDS: ReadonlySet<string> = new Set<Found["kind"]>([
  "no active server",
  "region down",
  "cluster down",
  "account down",
  "imports unknown",
]);

/** A problem that a rollout can cause is only a notice until it has lasted this long. The time is enough to
 *  restart a server with 1,000 accounts. */
export const ROLLOUT_MILLIS: Millis = 120_000;

/** Different settings lose messages unless one of the servers is a standby, so they must be named within a
 *  minute, and those of a pair within two. Both times leave room for the servers to connect and compare. */
const SETTINGS_MILLIS = { cluster: 40_000, pair: 100_000 } as const;

/** During its failovers, a region may advertise our own interest back to us, which looks like equal JetStream
 *  domains. Successive checks can each meet one of an upgrade's failovers. */
const ECHO_MILLIS: Millis = 15_000;

/** A restart does not cause these codes. They mean that the path is broken, perhaps for the new active server
 *  too, which needs a while to notice. */
const BROKEN_PATH = /Write Deadline|Stale Connection|TLS Handshake Failure/;

export interface Circumstances {
  /** The server that found the problem does not forward; another server of its region does. */
  readonly isAtStandby: boolean;
  /** The problem is about the server that another region reports as its active one. */
  readonly isAboutActive: boolean;
  /** The server that found the problem is one of a pair of sidecars. */
  readonly isOfPair?: boolean;
  /** Why its connection has failed; NEVER_TRIED if the first attempt has neither succeeded nor failed yet. */
  readonly code?: string | undefined;
  /** For how long the problem has existed; null until two checks have found it. */
  readonly lastedMillis: Millis | null;
}

/** Returns the severity of a problem. A kind that this version does not know is a warning. */
export function severityOf(kind: string, circumstances: Circumstances): ProblemSeverity {
  const { isAtStandby, isAboutActive, isOfPair, code = "", lastedMillis } = circumstances;
  // A sidecar that closes a connection for a change of roles dials again at once.
  const isFirstAttempt = code === NEVER_TRIED || code === "Standby";
  if (isNoticeKind(kind) || (isFirstAttempt && lastedMillis === null)) return "notice";
  // The loss of another region's active server is critical only once two checks have found it. In a clean
  // stop, the standby has already taken over, but the report that says so may arrive a second later.
  const isActiveLost = kind === "server down" && isAboutActive && lastedMillis !== null;
  if (!isAtStandby && (STOPPING_KINDS.has(kind) || isActiveLost)) return "critical";
  if (kind === "equal JetStream domains" && (lastedMillis ?? 0) < ECHO_MILLIS) return "notice";
  if (kind === "settings differ")
    return (lastedMillis ?? 0) < SETTINGS_MILLIS[isOfPair ? "pair" : "cluster"] ? "notice" : "warning";
  const isStarting = isAtStandby && STARTUP_KINDS.has(kind) && !BROKEN_PATH.test(code);
  const isOfRollout = ROLLOUT_KINDS.has(kind) || isStarting;
  return isOfRollout && (lastedMillis ?? 0) < ROLLOUT_MILLIS ? "notice" : "warning";
}

/** Whether a problem of this kind is critical at a server that forwards messages. */
export function isStoppingKind(kind: string): boolean {
  return STOPPING_KINDS.has(kind);
}

/** Whether a problem of this kind is a notice in all circumstances. */
export function isNoticeKind(kind: string): boolean {
  return NOTICE_KINDS.has(kind);
}

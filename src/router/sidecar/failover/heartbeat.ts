// The format of the heartbeats that the two sidecars of a region exchange over their gateway connections,
// five times a second and after each change. A heartbeat is an INFO line with a single field.

import type { Millis } from "../../../lib/clock.ts";
import { jsonOf } from "../../../lib/json.ts";
import { HEARTBEAT_FIELD } from "../../../protocol/gateway-writer.ts";
import type { HubLogin } from "../../leaf/fence.ts";
import type { DampedCause } from "./damping.ts";
import type { Reach } from "./reach.ts";
import {
  CHANGE_REASONS,
  type ChangeCause,
  REGION_ROLES,
  type RegionRole,
  type ReportedClash,
} from "./status.ts";

/** The state that a server reports to its peer. */
export interface HeartbeatState extends Reach, HubLogin {
  readonly role: RegionRole;
  /** Increases each time one of the two servers becomes active. */
  readonly term: number;
  /** Why the server took its role. */
  readonly cause: ChangeCause;
  /** The gateway name of the sender's peer; "" if it has none; null if the sender is a third server. */
  readonly peer: string | null;
  /** The server has stood down, and waits for its peer to take over. */
  readonly isYielding: boolean;
  /** A digest of the server's rules for regions. The election does not use it. */
  readonly rules: string;
  /** The key for the MACs of the server's presence subscriptions and reply tags. Random, and new with each
   *  start. */
  readonly key: string;
  /** The nonces of the receiver's latest probes that have reached the sender through the cluster. Absent if
   *  the sender cannot see probes, which it assumes if it sees no presence subscription of the active
   *  server. */
  readonly probes?: readonly string[];
  /** The next part of the list of JetStream name clashes. Only the active server sends it. */
  readonly clashes?: readonly ReportedClash[];
  /** The causes of recent yields to a better standby. */
  readonly damping?: readonly DampedCause[];
  /** Two lists for the readiness check. `down` has the first few of the sender's accounts that are down.
   *  `alsoDown` has the accounts from the receiver's `down` that the sender has not connected either. */
  readonly down?: readonly string[];
  readonly alsoDown?: readonly string[];
}

export interface Heartbeat extends HeartbeatState {
  /** The time on the sender's clock. It increases with each heartbeat. */
  readonly time: Millis;
  /** The last `time` that the sender has received on this connection; null before the first. */
  readonly echo: Millis | null;
}

const isText = (value: unknown): value is string => typeof value === "string";
const isTexts = (value: unknown): boolean => Array.isArray(value) && value.every(isText);
const isCount = (value: unknown): boolean => Number.isSafeInteger(value) && Number(value) >= 0;
const isClash = (value: unknown): boolean =>
  Array.isArray(value) && isCount(value[2]) && isTexts(value.toSpliced(2, 1));
const isDamped = (value: unknown): boolean =>
  Array.isArray(value) && isText(value[0]) && isCount(value[1]) && Number.isFinite(value[2]);

const CHECKS = Object.entries({
  role: (value) => REGION_ROLES.some((role) => role === value),
  term: isCount,
  cause: (value) => isText(value) && Object.hasOwn(CHANGE_REASONS, value),
  peer: (value) => value === null || isText(value),
  isYielding: (value) => typeof value === "boolean",
  reaches: isTexts,
  missing: isTexts,
  accountsUp: isCount,
  accountsDown: isCount,
  name: isText,
  cluster: isText,
  rules: isText,
  key: isText,
  probes: (value) => value === undefined || isTexts(value),
  clashes: (value) => value === undefined || (Array.isArray(value) && value.every(isClash)),
  damping: (value) => value === undefined || (Array.isArray(value) && value.every(isDamped)),
  down: (value) => value === undefined || isTexts(value),
  alsoDown: (value) => value === undefined || isTexts(value),
  time: Number.isFinite,
  echo: (value) => value === null || Number.isFinite(value),
} satisfies Record<keyof Heartbeat, (value: unknown) => boolean>);

export function heartbeatLine(heartbeat: Heartbeat): string {
  return `INFO ${jsonOf({ [HEARTBEAT_FIELD]: heartbeat })}\r\n`;
}

/** Validates the value of HEARTBEAT_FIELD. Returns the heartbeat, or the name of its first invalid field. */
export function readHeartbeat(value: unknown): Heartbeat | string {
  const fields: Record<string, unknown> = Object(value);
  const invalid = CHECKS.find(([name, isValid]) => !isValid(fields[name]));
  return invalid?.[0] ?? (value as Heartbeat);
}

// Connections that recently closed abnormally, and connections that broke and were resumed. They need lists
// of their own, because after a reconnect the state of the remote no longer shows that anything has happened.
// /healthz lists both; /gatewayz and /leafz with `history` list the closed connections of their kind.

import type { Millis } from "../../lib/clock.ts";
import { timeText } from "../../lib/go-time.ts";
import type { LogFields } from "../../lib/log.ts";
import type { EndedLately } from "../../monitoring-api/shapes/parts.ts";
import type { CloseReason } from "../../sessions/common/close.ts";
import type { JsonObject } from "../common/response.ts";
import type { MonitorSource } from "../common/source.ts";

/** How long a closed connection is listed: long enough to look into an alert. */
const LISTED_MILLIS: Millis = 5 * 60_000;

/** Close reasons of normal closes. */
const NORMAL_REASONS: ReadonlySet<CloseReason> = new Set([
  "Client Closed",
  "Server Shutdown",
  "Released",
  "Configuration Changed",
]);

interface Group {
  readonly kind: string;
  readonly reason: CloseReason;
  count: number;
  /** Time and peer of the most recent connection. */
  readonly last: string;
  readonly peer: string | undefined;
}

/** One entry per kind of connection and close reason, most recent first. Without `only`: all kinds. */
export function recentlyClosed({ core }: MonitorSource, only?: LogFields["kind"]): EndedLately[] {
  const from = core.now() - LISTED_MILLIS;
  const groups = new Map<string, Group>();
  for (const { session, reason, at } of core.past.recent.toArray().reverse()) {
    if (at < from) break;
    if (NORMAL_REASONS.has(reason)) continue;
    const { kind = "client", peer } = session.fields;
    if (only !== undefined && kind !== only) continue;
    const key = `${kind}\n${reason}`;
    const group = groups.get(key);
    if (group === undefined)
      groups.set(key, { kind, reason, count: 1, last: timeText(core.world.clock, at), peer });
    else group.count++;
  }
  return [...groups.values()];
}

/**
 * One entry per remote whose link broke and was resumed on a new connection. `reason` is the cause of the
 * latest break.
 */
export function recentlyResumed({ core }: MonitorSource): JsonObject[] {
  const from = core.now() - LISTED_MILLIS;
  const resumed: JsonObject[] = [];
  const regions = Array.from(core.regions.remotes.values(), (remote) => ["gateway", remote] as const);
  const hubs = (core.leafs?.remotes.all ?? []).map((remote) => ["leaf", remote] as const);
  for (const [kind, remote] of [...regions, ...hubs]) {
    let [count, reason, last] = [0, "", ""];
    let broken: string | null = null;
    for (const { at, what, why } of remote.history.toArray()) {
      if (at < from) continue;
      if ((what === "resumed" || what === "moved") && broken !== null) {
        count++;
        reason = broken;
        last = timeText(core.world.clock, at);
      }
      // A link also resumes after a new login. That is not a break, so only "paused" sets a cause.
      if (what !== "dial failed") broken = what === "paused" ? why : null;
    }
    if (count > 0) resumed.push({ kind, peer: remote.name, reason, count, last });
  }
  return resumed;
}

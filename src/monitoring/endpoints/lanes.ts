// The lanes of a link in /gatewayz and /leafz: what waits in each, how old it is, and what was dropped and
// why.

import type { LaneFields } from "../../monitoring-api/shapes/parts.ts";
import type { Losses } from "../../sending/losses.ts";
import type { Session } from "../../sessions/common/session.ts";
import { sumOf } from "../../status/tunnel-status.ts";

/** Maximum number of entries in a link's list of dropped messages; the largest are shown. */
const DROPPED_MAX = 100;

/**
 * Sums the lanes of all connections of one link. Empty if nothing is queued, nothing was dropped, and no
 * lanes are configured.
 */
export function laneFields(sessions: readonly Session[], losses: Losses): LaneFields {
  const queues = sessions.flatMap(({ egress }) => egress.queue ?? []);
  if (losses.messages === 0 && queues.every(({ lanes, bytes }) => lanes.length === 1 && bytes === 0))
    return {};
  const lanes = queues.flatMap((queue) =>
    queue.lanes.map((lane) => ({ lane, age: lane.ageMillis(queue.host.now()) })),
  );
  const dropped = [...losses.counts()].sort((a, b) => b.messages - a.messages).slice(0, DROPPED_MAX);
  return {
    lanes: [...Map.groupBy(lanes, ({ lane }) => lane.options.name)].map(([name, all]) => ({
      name,
      priority: all[0]!.lane.options.priority,
      pending_msgs: sumOf(all.map(({ lane }) => lane.messages)),
      pending_bytes: sumOf(all.map(({ lane }) => lane.bytes)),
      pending_age_ms: Math.round(Math.max(...all.map(({ age }) => age))),
    })),
    lane_drops: dropped.map(({ lane, account, cause, messages, bytes }) => {
      return { lane, account, cause, msgs: messages, bytes };
    }),
  };
}

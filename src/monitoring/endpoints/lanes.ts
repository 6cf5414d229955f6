// The lanes of a link in /gatewayz and /leafz: what waits in each, how old it is, and what was dropped and
// why.

import type { LaneFields } from "../../monitoring-api/shapes/parts.ts";
import type { Session } from "../../sessions/common/session.ts";
import type { Losses } from "../../wan/lanes/losses.ts";

/** Maximum number of counts of dropped messages for one link; the largest are shown. */
const DROPPED_MAX = 100;

/** Empty if nothing waits, nothing was dropped, and the configuration has no lanes. */
export function laneFields({ egress }: Session, losses: Losses): LaneFields {
  const queue = egress.lanes;
  if (queue === null || (queue.lanes.length === 1 && losses.messages === 0 && queue.bytes === 0)) return {};
  const dropped = [...losses.counts()].sort((a, b) => b.messages - a.messages).slice(0, DROPPED_MAX);
  return {
    lanes: queue.lanes.map((lane) => ({
      name: lane.options.name,
      priority: lane.options.priority,
      pending_msgs: lane.messages,
      pending_bytes: lane.bytes,
      pending_age_ms: Math.round(queue.ageMillis([lane])),
    })),
    lane_drops: dropped.map(({ lane, account, cause, messages, bytes }) => {
      return { lane, account, cause, msgs: messages, bytes };
    }),
  };
}

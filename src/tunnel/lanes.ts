// The lanes that a tunnel has without configuration. They come before those of the user, so that no key can
// reorder or drop the messages that hold a super-cluster together.

import { DEFAULT_LANE, type LaneOptions, type LinkOptions } from "../wan/lanes/options.ts";

/** Above every priority that a user can write. */
const API_PRIORITY = 1_001;
const RAFT_PRIORITY = 1_002;

/** The votes, logs and replies of all Raft groups. A reply does not name its group, so they share one lane.
 *  Source: raft.go of nats-server. */
const RAFT = ["$NRG.>"];

/** Requests to JetStream's API in any account, their responses, and what the servers ask each other to answer
 *  them. Source: jetstream_api.go, jetstream_cluster.go of nats-server. */
const API = ["$JS.API.>", "_R_.>", "$SYS._INBOX.>", "$SYS.JSC.>", "$JSC.SI.>", "$JSC.CI.>", "$JSC.ARU.>"];

/** The messages of a stream that catches up in another region. In the lane of the rest of the system account,
 *  they would keep the servers' heartbeats and requests waiting. */
const CATCH_UP = ["$JSC.R.>"];

/** Their names, which no configured lane may have. */
export const TUNNEL_LANES = ["raft", "jetstream-api", "catch-up", "system", "account-raft"] as const;

export function withTunnelLanes(link: LinkOptions, systemAccount: string): LinkOptions {
  const lane = (name: (typeof TUNNEL_LANES)[number], keys: Partial<LaneOptions>): LaneOptions => ({
    ...DEFAULT_LANE,
    name,
    accounts: [systemAccount],
    isLossless: true,
    ...keys,
  });
  const lanes = [
    // Any account can fill these two: with new messages for a stream that moves, or by reading stored ones.
    lane("raft", { subjects: RAFT, priority: RAFT_PRIORITY, leavesHalf: true }),
    lane("jetstream-api", { subjects: API, priority: API_PRIORITY, leavesHalf: true }),
    lane("catch-up", { subjects: CATCH_UP }),
    lane("system", {}),
    // With `cluster_traffic: owner`, an account replicates its streams itself, within its own share.
    lane("account-raft", { subjects: RAFT, accounts: null }),
  ];
  // Between nats-servers, a full gateway slows down the publishers of events. `max_age: 0` asks for the same.
  const awaitsAll = link.lanes.at(-1)!.maxAgeMillis === 0;
  return { ...link, lanes: [...lanes, ...link.lanes], awaitsAll };
}

// The lanes that a tunnel has without configuration. They come before the configured lanes, so that no
// setting can reorder or drop the messages that hold a super-cluster together.

import { DEFAULT_LANE, type LaneOptions, type LinkOptions } from "../wan/flows/options.ts";

/** Above every priority that a user can write. */
const API_PRIORITY = 1_001;
const RAFT_PRIORITY = 1_002;

/** The votes, logs and replies of all Raft groups. All groups share one lane, because the subject of a Raft
 *  reply does not name its group. Source: raft.go of nats-server. */
const RAFT = ["$NRG.>"];

/** Requests to JetStream's API in any account, their responses, and the requests that servers send each other
 *  in order to answer them. Source: jetstream_api.go, jetstream_cluster.go of nats-server. */
const API = ["$JS.API.>", "_R_.>", "$SYS._INBOX.>", "$SYS.JSC.>", "$JSC.SI.>", "$JSC.CI.>", "$JSC.ARU.>"];

/** The messages of a stream that catches up in another region. They have their own lane, because in the
 *  `system` lane they would delay the servers' heartbeats and requests. */
const CATCH_UP = ["$JSC.R.>"];

/** The names of the built-in lanes, which no configured lane may have. */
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
    // Any account can fill these two lanes, by publishing to a stream that is being moved, or by reading
    // stored messages. So they leave half of the link to the other lanes.
    lane("raft", { subjects: RAFT, priority: RAFT_PRIORITY, leavesHalf: true }),
    lane("jetstream-api", { subjects: API, priority: API_PRIORITY, leavesHalf: true }),
    lane("catch-up", { subjects: CATCH_UP }),
    lane("system", {}),
    // With `cluster_traffic: owner`, the Raft messages of an account's streams travel in that account instead
    // of the system account. They then use that account's share of the link.
    lane("account-raft", { subjects: RAFT, accounts: null }),
  ];
  // With `max_age: 0`, a full link slows down publishers of events too, as a nats-server gateway does.
  const awaitsAll = link.lanes.at(-1)!.maxAgeMillis === 0;
  return { ...link, lanes: [...lanes, ...link.lanes], awaitsAll };
}

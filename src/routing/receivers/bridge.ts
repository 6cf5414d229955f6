// What passes a bridge: a server that connects its cluster to the regions, while the other servers have no
// gateways.

import { isJetStreamOwn } from "../../protocol/subject/reserved.ts";
import type { Bridging } from "../../sessions/common/receivers.ts";
import type { RoutingHost } from "./host.ts";

/** Returns whether the subject buf[from, to) passes between the regions and the other servers of the cluster.
 *  The two sides have separate system accounts and JetStreams. */
export function bridgingOf(
  host: RoutingHost,
  account: number,
  buf: Uint8Array,
  from: number,
  to: number,
): Bridging {
  if (!host.routes.isActiveBridge) return "none";
  const isShared = host.hasAccount(account) && !host.isSystem(account) && !isJetStreamOwn(buf, from, to);
  return isShared ? "passes" : "blocks";
}

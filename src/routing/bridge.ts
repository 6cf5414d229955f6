// What crosses a bridge: a server that connects its cluster to the regions, while the other servers have no
// gateways.

import { isJetStreamOwn } from "../protocol/subject/reserved.ts";
import type { RoutingHost } from "./host.ts";

/** Whether messages and interest of this subject pass between the regions and the other servers of the
 *  cluster. The cluster and the regions have separate system accounts and JetStreams. */
export function crossesBridge(
  host: RoutingHost,
  account: number,
  buf: Uint8Array,
  from: number,
  to: number,
): boolean {
  return host.hasAccount(account) && !host.isSystem(account) && !isJetStreamOwn(buf, from, to);
}

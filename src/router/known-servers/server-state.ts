// The states in which another server can be, and how long each of them takes to reach.

import { parseGatewayUrl } from "../../connection/gateway/options.ts";
import type { LinkFault } from "../../connection/session/close.ts";
import type { Millis } from "../../lib/clock.ts";
import { peerText } from "../../protocol/route-peers.ts";

/** A server that is absent for this long is reported. The time is enough to restart a process, and leaves
 *  room to name a fault within a minute. */
export const ABSENT_MILLIS: Millis = 40_000;

/** The same for an absence that looks planned. The time is enough to reboot a host or to replace a pod. */
export const PLANNED_MILLIS: Millis = 120_000;

export interface ServerState {
  /** Its `server_name`, or its host if it has none or we have not learned it. */
  readonly name: string;
  readonly host: string;
  /** - away: it is absent, but not for long, or its whole region is down.
   *  - missing: it has left and not returned, or it has never come up.
   *  - cut off: its region lists it as running, but it has no connection to our cluster.
   *  - unseen: it may be connected to a server of our cluster to which we have no route.
   *  - refused: its logins keep failing. */
  readonly state: "up" | "away" | "missing" | "cut off" | "unseen" | "refused";
  /** Why the latest attempt to connect has failed, or else why its connection has closed, if known. */
  readonly fault?: LinkFault | undefined;
  /** When it left, or when its logins began to fail; null while it is up. */
  readonly since: Millis | null;
  /** For a server of another region: the box that it has dialed, unless that is this box. */
  readonly box?: string | undefined;
}

/** Returns a peer's `server_name`, or "" if it has none. Such a server gives its id as its name, and gets a
 *  new id at each start. */
export function ownNameOf({ serverId, serverName }: { serverId: string; serverName: string }): string {
  return serverName === serverId ? "" : peerText(serverName);
}

/** Returns the host in `host:port`. */
export function hostIn(address: string): string {
  return peerText(parseGatewayUrl(address)?.host ?? address);
}

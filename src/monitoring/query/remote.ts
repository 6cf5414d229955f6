// The state, last error and history of the gateways and hubs that this server dials. /gatewayz and /leafz
// include these fields, which nats-server does not have.

import { type Clock, NEVER } from "../../lib/clock.ts";
import { timeText } from "../../lib/go-time.ts";
import type { HistoryEntry, RemoteFields } from "../api/shapes/parts.ts";
import { type AnyRemote, outageOfRemote, remoteState } from "../status/remote-state.ts";
import { omitEmpty } from "./response.ts";

/** `urls` appear in the response unchanged, so they must have no credentials. */
export function remoteFields(clock: Clock, remote: AnyRemote, urls: readonly string[]): RemoteFields {
  const { state, nextAt, lastClose } = remote;
  const outage = outageOfRemote(remote);
  const waits = state === "waiting" && nextAt > 0 && nextAt < NEVER;
  return {
    state: remoteState(remote),
    reconnects: remote.reconnects,
    urls,
    ...(outage === null ? {} : { reason: outage.reason }),
    ...(outage?.since == null ? {} : { down_since: timeText(clock, outage.since) }),
    ...omitEmpty({ last_error: outage?.why ?? remote.lastError }),
    ...(lastClose === ""
      ? {}
      : { last_close: { reason: lastClose, at: timeText(clock, remote.lastCloseAt) } }),
    ...(waits ? { next_attempt: timeText(clock, nextAt) } : {}),
  };
}

/** Oldest first. */
export function remoteHistory(clock: Clock, remote: AnyRemote): HistoryEntry[] {
  return remote.history
    .toArray()
    .map(({ at, what, why }) => ({ at: timeText(clock, at), event: what, ...omitEmpty({ reason: why }) }));
}

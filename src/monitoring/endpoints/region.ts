// Tells the endpoints which of our region's servers is active, since when, and why.

import { timeText } from "../../lib/go-time.ts";
import type { AnyCore } from "../../server/any-core.ts";
import type { Core } from "../../server/router-core.ts";
import type { OwnRegion } from "../api/shapes/gatewayz.ts";

/** The `region` field of /gatewayz. Empty unless our gateway name has the form `region/server`. */
export function regionFields({ pair, environment }: AnyCore): { region?: OwnRegion } {
  if (pair === null) return {};
  const { name, active, since, reason, servers } = pair.status;
  return { region: { name, active, since: timeText(environment.clock, since), reason, servers } };
}

/** Returns the server that forwards the account's messages instead of this one; "" if this server forwards
 *  them, or no server does. */
export function standbyOf({ pair, failover }: Core, account: string): string {
  if (pair?.status.role === "standby") return pair.status.active;
  return failover.conflicts.serverIn(account);
}

/** Why this server does not forward the messages of its region; null if it does. */
export function whyInactive({ pair, nameConflict }: AnyCore): string | null {
  if (pair === null || pair.isForwarding) return nameConflict;
  const { name, active } = pair.status;
  return active === "" ? `no server of region "${name}" is active` : `standby: "${active}" is active`;
}

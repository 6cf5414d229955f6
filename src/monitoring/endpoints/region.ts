// Which server of our region is active, since when and why.

import type { OwnRegion } from "../../monitoring-api/shapes/gatewayz.ts";
import type { Core } from "../../server/core.ts";
import { timeText } from "../common/format.ts";

/** For /gatewayz. Empty if the gateway name has no slash. */
export function regionFields({ pair, world }: Core): { region?: OwnRegion } {
  if (pair === null) return {};
  const { name, active, since, reason, servers } = pair.status;
  return { region: { name, active, since: timeText(world.clock, since), reason, servers } };
}

/** The server that forwards the account in our place; "" if we do it, or none does. */
export function standbyOf({ pair, failover }: Core, account: string): string {
  if (pair?.status.role === "standby") return pair.status.active;
  return failover.conflicts.serverIn(account);
}

/** Why this server does not forward the messages of its region; null if it does. */
export function whyInactive({ pair, failover }: Core): string | null {
  if (pair === null || pair.isForwarding) return failover.conflicts.problem;
  const { name, active } = pair.status;
  return active === "" ? `no server of region "${name}" is active` : `standby: "${active}" is active`;
}

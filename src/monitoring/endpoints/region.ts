// Which server of our region is active, since when and why.

import { carries } from "../../failover/roles.ts";
import type { OwnRegion } from "../../monitoring-api/shapes/gatewayz.ts";
import type { Core } from "../../server/core.ts";
import { timeText } from "../common/format.ts";

/** For /gatewayz. Empty if the gateway name has no slash. */
export function regionFields({ region, world }: Core): { region?: OwnRegion } {
  if (region === null) return {};
  const { name, active, since, reason, servers } = region.status;
  return { region: { name, active, since: timeText(world.clock, since), reason, servers } };
}

/** The server that carries the account in our place; "" if we do it, or none does. */
export function standbyOf({ region, routes, sidecar }: Core, account: string): string {
  if (routes.bridge !== null) return routes.bridge.older?.serverName ?? "";
  if (region?.election.role === "standby") return region.status.active;
  const session = [...sidecar.sessions].find(({ options }) => options.account === account);
  return session === undefined ? "" : sidecar.strangers.strangerOf(session);
}

/** Why this server does not carry the messages of its region; null if it does. */
export function whyInactive({ region, routes, sidecar }: Core): string | null {
  if (routes.bridge?.isActive === false) return "this bridge waits";
  if (region === null || carries(region.election.role)) return sidecar.strangers.problem;
  const { name, active } = region.status;
  return active === "" ? `no server of region "${name}" is active` : `standby: "${active}" is active`;
}

// Which server of our region is active, since when and why.

import type { OwnRegion } from "../../documents/shapes/gatewayz.ts";
import type { Core } from "../../server/core.ts";
import { timeText } from "./format.ts";

/** For /gatewayz. Empty if the gateway name has no slash. */
export function regionDocument({ region, world }: Core): { region?: OwnRegion } {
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

// Which of several servers beside one cluster is active in each account, since when and why. For /gatewayz,
// /leafz and metrics.

import type { Pair } from "../../documents/shapes/gatewayz.ts";
import type { Active } from "../../documents/shapes/parts.ts";
import type { Clock } from "../../lib/clock.ts";
import type { Core } from "../../server/core.ts";
import type { ActiveServer } from "../../sessions/common/standbys.ts";
import type { LeafRemote } from "../../sessions/leaf/remotes.ts";
import { omitEmpty } from "./document.ts";
import { timeText } from "./format.ts";

/** The server that is active for this entry of `remotes`; null if no other one has been seen there. */
export function activeOf({ pair: { active }, session }: LeafRemote): ActiveServer | null {
  const isAlone =
    active.changes === 0 && session?.isStandby !== true && (session?.standbys ?? []).length === 0;
  return isAlone ? null : active.server;
}

export function pairFields(clock: Clock, remote: LeafRemote): Active | Record<never, never> {
  const active = activeOf(remote);
  return active === null ? {} : fieldsOf(clock, active, remote.session?.standbys ?? []);
}

function fieldsOf(clock: Clock, { name, since, why }: ActiveServer, standbys: readonly string[]): Active {
  return {
    active: name,
    active_since: timeText(clock, since),
    active_reason: why,
    ...omitEmpty({ standbys }),
  };
}

/** The server that connects the cluster in our place, in this account or in any for null; "" if we do it, or
 *  there is none. */
export function standbyOf({ leafs, routes }: Core, account: string | null): string {
  if (routes.bridge !== null) return routes.bridge.older?.serverName ?? "";
  const isHere = ({ options, session }: LeafRemote): boolean =>
    (account ?? options.account) === options.account && session?.isStandby === true;
  return leafs?.remotes.all.find(isHere)?.pair.active.server?.name ?? "";
}

/** By account. Empty if this server is alone. */
export function pairDocument({ leafs, world }: Core): { pair?: Pair } {
  const accounts: Record<string, Active> = {};
  for (const remote of leafs?.remotes.all ?? []) {
    const fields = pairFields(world.clock, remote);
    if ("active" in fields) accounts[remote.options.account] = fields;
  }
  if (Object.keys(accounts).length === 0) return {};
  return { pair: { accounts } };
}

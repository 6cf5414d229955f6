// Collects the server's internal state for diagnosis. SIGQUIT prints it, and bug reports include it.

import type { Session } from "../connection/session/session.ts";
import { pick } from "../monitoring/query/pick.ts";
import type { Sliced } from "../monitoring/query/slices.ts";
import type { AnyCore } from "../server/any-core.ts";
import type { Core } from "../server/router-core.ts";
import type { IsthmusServer } from "./appliance.ts";

/** Maximum number of connections listed, those with the most pending bytes first. */
const SESSIONS_MAX = 50;
const ACCOUNTS_MAX = 100;

/** Returns plain values that can be serialized as JSON. They contain no secrets. */
export function* stateOf(appliance: IsthmusServer): Sliced<object> {
  const { core } = appliance;
  return {
    stack: new Error("where it is").stack
      ?.split("\n")
      .slice(1)
      .map((line) => line.trim()),
    uptime_seconds: process.uptime(),
    memory: process.memoryUsage(),
    resources: process.resourceUsage(),
    lame_duck: appliance.isLame,
    ...(core === null ? { core: null } : yield* coreState(core)),
  };
}

function* coreState(core: AnyCore): Sliced<object> {
  const sessions = [...core.sessions.values()];
  const waiting = yield* pick(sessions, {
    order: [({ egress }) => egress.pendingBytes],
    limit: SESSIONS_MAX,
  });
  const gateways = core.regions.connections;
  const outbound = gateways.filter(({ direction }) => direction === "outbound").length;
  return {
    connections: sessions.length,
    inbound_gateways: gateways.length - outbound,
    outbound_gateways: outbound,
    dirty_egress: core.dirties.list.length,
    lost_bytes: core.past.lostBytes,
    ...(core.isTunnel ? { interest: { rows: core.tunnel.interestCache.rows } } : yield* routerState(core)),
    sessions: waiting.items.map((session) => sessionState(session, core.now())),
  };
}

function* routerState(core: Core): Sliced<object> {
  return {
    clients: core.clients.all.size,
    leafs: core.leafs?.all.size ?? 0,
    reaper_idle: core.cleanup.isIdle,
    interest: {
      rows: core.store.rows(),
      accounts: core.users.own.size,
      topology_generation: core.generations.topology,
      account_generations: yield* generationsOf(core),
      cache_slots: core.options.cacheSlots,
      cached_answers: core.forwarder.cache.count,
      mapped_replies_lost: core.forwarder.lostResponses,
    },
  };
}

/**
 * The accounts whose cache entries were invalidated most often. A high count shows that the cache is of
 * little use for that account.
 */
function* generationsOf({ accounts, users, generations }: Core): Sliced<object> {
  const { items } = yield* pick(users.own, { order: [(id) => generations.of(id)], limit: ACCOUNTS_MAX });
  return Object.fromEntries(items.map((account) => [accounts.text(account), generations.of(account)]));
}

function sessionState(session: Session, now: number): object {
  const { name, closing, egress, lastActivity, lastError } = session;
  const { blockedSince } = session.link;
  return {
    name,
    closing,
    pending_bytes: egress.pendingBytes,
    blocked_millis: Number.isFinite(blockedSince) ? now - blockedSince : 0,
    idle_millis: now - lastActivity,
    last_error: lastError,
  };
}

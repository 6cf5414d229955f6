// /routez: nats-server's fields for the routes to this cluster's other servers, plus the servers that this
// server dials. Source: monitoring.md, nats-server 2.15.

import { type Millis, NEVER } from "../../lib/clock.ts";
import { Count } from "../../lib/counters.ts";
import { rttText, timeText, uptimeText } from "../../lib/go-time.ts";
import type { RouteRemote } from "../../router/route/remotes.ts";
import type { RouteSession } from "../../router/route/session.ts";
import type { Core } from "../../server/router-core.ts";
import type { RouteConnection, RouteRemoteInfo, Routez } from "../api/shapes/routez.ts";
import { declared, type OptionValue, SUBS } from "../query/options.ts";
import { head, ListLimits, omitEmpty } from "../query/response.ts";
import type { Sliced } from "../query/slices.ts";
import type { RouterSource } from "../query/source.ts";
import { tlsFields, trafficFields, wireFields } from "./connection.ts";
import { peerSubjects } from "./peer-subjects.ts";
import { EVERY_SUBJECT } from "./subject-list.ts";

export const ROUTEZ_OPTIONS = declared({ subs: SUBS }, "Routez");

export function* routez(source: RouterSource, { subs }: OptionValue<typeof ROUTEZ_OPTIONS>): Sliced<Routez> {
  const { core } = source;
  const { ready, remotes } = core.routes;
  const lists = subs === "none" ? null : yield* peerSubjects(core, ready, EVERY_SUBJECT, new ListLimits());
  const { server_id, now } = head(source);
  return {
    server_id,
    server_name: core.options.client.serverName,
    now,
    num_routes: ready.length,
    routes: ready.map((session) => ({
      ...routeFields(source, session, core.now()),
      ...lists?.get(session.id)?.fields(session.interest.count, subs),
    })),
    ...omitEmpty({ remotes: [...remotes.all.values()].map((remote) => remoteFields(core, remote)) }),
  };
}

function routeFields(source: RouterSource, session: RouteSession, now: Millis): RouteConnection {
  const { clock } = source.core.environment;
  const { counters, egress, keepalive, remote, solicited, share } = session;
  return {
    rid: session.id,
    remote_id: session.peer.serverId,
    remote_name: session.peer.serverName,
    did_solicit: solicited !== null,
    is_configured: solicited?.isExplicit ?? false,
    ip: remote.ip,
    port: remote.port,
    start: timeText(clock, session.startedAt),
    last_activity: timeText(clock, session.lastActivity),
    rtt: rttText(keepalive.rttMillis),
    uptime: uptimeText(now - session.startedAt),
    idle: uptimeText(now - session.lastActivity),
    pending_size: egress.pendingBytes,
    ...trafficFields(counters),
    subscriptions: session.interest.count,
    compression: session.shownCompression,
    ...wireFields(session),
    ...omitEmpty({
      account: typeof share.slot === "string" ? share.slot : "",
      version: session.peer.version,
      dropped: counters[Count.Dropped],
    }),
    ...tlsFields(source, session),
  };
}

function remoteFields({ environment }: Core, remote: RouteRemote): RouteRemoteInfo {
  const { name, isExplicit, state, outage, nextAt, lastError, reason } = remote;
  const { since } = outage;
  const waits = state === "waiting" && nextAt > 0 && nextAt < NEVER;
  return {
    url: name,
    configured: isExplicit,
    state,
    ...(since !== null
      ? omitEmpty({ reason, down_since: timeText(environment.clock, since), last_error: lastError })
      : {}),
    ...(waits ? { next_attempt: timeText(environment.clock, nextAt) } : {}),
  };
}

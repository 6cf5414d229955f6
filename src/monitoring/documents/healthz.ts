// /healthz, /livez and /readyz: whether the server accepts connections. Remotes that are down are listed in
// the details but do not make the server unhealthy: a restart would not help.

import type { Healthz } from "../../documents/shapes/servers.ts";
import { regionOf } from "../../lib/region-name.ts";
import { regionStates } from "../../server/region-states.ts";
import type { Session } from "../../sessions/common/session.ts";
import { declared, flag, text } from "../options.ts";
import type { MonitorSource } from "../source.ts";
import { type Document, omitEmpty } from "./document.ts";
import { timeText } from "./format.ts";
import { recentlyClosed, recentlyResumed } from "./recently-closed.ts";
import { whyInactive } from "./region.ts";
import { downSince, remoteReason, remoteState } from "./remote.ts";

export interface Health {
  readonly status: number;
  readonly document: Healthz & Document;
}

export const HEALTHZ_OPTIONS = declared(
  {
    // Without JetStream, all but `details` are only checked.
    enabled: flag("js-enabled", "js-enabled"),
    enabledOnly: flag("js-enabled-only", "js-enabled-only"),
    serverOnly: flag("js-server-only", "js-server-only"),
    metaOnly: flag("js-meta-only", "js-meta-only"),
    account: text("account", "account"),
    stream: text("stream", "stream"),
    consumer: text("consumer", "consumer"),
    details: flag("details", "details"),
  },
  "Healthz",
);

export function healthz(source: MonitorSource, { details }: { readonly details: boolean }): Health {
  const error = source.notReady() ?? source.core.sidecar.strangers.problem;
  if (error === null) {
    return { status: 200, document: { status: "ok", ...(details ? detailsOf(source) : {}) } };
  }
  // As nats-server 2.15 answers in lame duck mode.
  const why = details ? { errors: [{ type: "CONNECTION", error }] } : { error };
  return { status: 500, document: { status: "error", ...why } };
}

/** Remotes that are down, recently closed connections except normal closes, and those that went on. */
function detailsOf(source: MonitorSource): Document {
  const down = [
    ...ownRegion(source),
    ...gatewaysDown(source),
    ...hubsDown(source),
    ...duplicateLinks(source),
    ...tooSlow(source),
  ];
  const resumed = recentlyResumed(source);
  return omitEmpty({
    ...roleFields(source),
    details: down,
    ended_lately: recentlyClosed(source),
    resumed_lately: resumed,
  });
}

/** Empty if the gateway name has no slash. */
function roleFields({ core: { region } }: MonitorSource): Document {
  if (region === null) return {};
  const { name, role, active } = region.status;
  return { region: { name, role, active } };
}

/** The worst problem of our own region, if it has one. */
function ownRegion({ core: { region } }: MonitorSource): Document[] {
  if (region === null) return [];
  const { name, active, marks, standbys, servers } = region.status;
  const problem = (error: string): Document[] => [{ type: "REGION", region: name, error }];
  if (active === "") return problem("no server is active");
  if (marks === "lost") return problem("the cluster seems to be cut in two");
  if (marks === "hidden") return problem("the cluster does not show the marks of the active server");
  return standbys === 0 && servers.length > 1 ? problem("there is no standby") : [];
}

/** GATEWAY: its region cannot be reached. SERVER: a server of our own region, or of one that is reached. */
function gatewaysDown({ core }: MonitorSource): Document[] {
  const regions = regionStates(core);
  const down: Document[] = [];
  for (const remote of core.remotes?.all.values() ?? []) {
    const state = remoteState(remote);
    if (!remote.explicit || state === "connected") continue;
    const why = { ...remoteReason(remote), ...downSince(core.world.clock, remote), error: remote.lastError };
    const region = regionOf(remote.name);
    const type = (regions.get(region)?.state ?? "up") === "up" ? "SERVER" : "GATEWAY";
    down.push(omitEmpty({ type, region, gateway: remote.name, state, ...why }));
  }
  return down;
}

/** Omits disabled remotes, and standbys: they are as they should be. */
function hubsDown({ core }: MonitorSource): Document[] {
  const down: Document[] = [];
  for (const remote of core.leafs?.remotes.all ?? []) {
    const state = remoteState(remote);
    if (state === "connected" || state === "standby" || state === "disabled") continue;
    const { account } = remote.options;
    const why = { ...remoteReason(remote), ...downSince(core.world.clock, remote), error: remote.lastError };
    down.push(omitEmpty({ type: "LEAFNODE", leafnode: remote.name, account, state, ...why }));
  }
  return down;
}

/** Hubs and leaf nodes whose messages also arrive by another connection. */
function duplicateLinks({ core }: MonitorSource): Document[] {
  const { leafs } = core;
  const twice: Document[] = [];
  const add = (leafnode: string, account: string, cluster: string, how: string): void => {
    const error = `messages of cluster "${cluster}" arrive twice, also by ${how}`;
    twice.push({ type: "LEAFNODE", leafnode, account, state: "connected", error });
  };
  for (const { session, name, options } of leafs?.remotes.all ?? []) {
    const twin = session?.ready === true ? leafs?.duplicates.find(session) : undefined;
    if (twin === undefined) continue;
    const by = core.accounts.text(twin.account);
    add(name, options.account, twin.cluster, `the link of account "${by}" to "${twin.remoteName}"`);
  }
  for (const [{ remoteName, account, cluster }, region] of leafs?.duplicates.regions ?? []) {
    add(remoteName, core.accounts.text(account), cluster, `its connection to region "${region}"`);
  }
  return twice;
}

/** Links that drop messages, because these come faster than the link takes them. */
function tooSlow({ core }: MonitorSource): Document[] {
  const slow: Document[] = [];
  const add = (session: Session, whose: Document): void => {
    const period = session.egress.lanes?.lossPeriod;
    if (period === undefined || period.since === null) return;
    const error = `the link is slower than messages come: ${period.messages} were dropped`;
    slow.push({
      ...whose,
      state: "connected",
      reason: "Link Too Slow",
      since: timeText(core.world.clock, period.since),
      error,
    });
  };
  for (const session of core.outbounds)
    add(session, { type: "GATEWAY", region: regionOf(session.gateway), gateway: session.gateway });
  for (const session of core.leafs?.all ?? []) {
    add(session, {
      type: "LEAFNODE",
      leafnode: session.remoteName,
      account: core.accounts.text(session.account),
    });
  }
  return slow;
}

/** /livez always succeeds: a process that hangs does not answer. */
export function livez(): Health {
  return { status: 200, document: { status: "ok" } };
}

export const READYZ_OPTIONS = declared({
  /** Also fail on a server that is not active: for a load balancer in front of clients and leaf nodes. */
  active: flag("active"),
});

/** /readyz: 503 with the reason until all listeners accept connections, and again during shutdown. A standby
 *  is ready, because other regions must connect to it. */
export function readyz(source: MonitorSource, { active } = { active: false }): Health {
  const error = source.notReady() ?? (active ? whyInactive(source.core) : null);
  if (error === null) return { status: 200, document: { status: "ok", ...roleFields(source) } };
  return { status: 503, document: { status: "unavailable", error, ...roleFields(source) } };
}

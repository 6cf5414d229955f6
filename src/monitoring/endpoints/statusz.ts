// /statusz lists every region and every problem that this server knows of.

import { dateOf, NEVER } from "../../lib/clock.ts";
import { dateText, rttText, timeText } from "../../lib/go-time.ts";
import { FIRST_PAIR } from "../../lib/pair-name.ts";
import { printable } from "../../lib/printable.ts";
import { regionOf } from "../../lib/region-name.ts";
import { PRODUCT_VERSION } from "../../lib/version.ts";
import type { GatewayOutbound } from "../../router/gateway/outbound.ts";
import type { ServerState } from "../../router/known-servers/server-state.ts";
import type { ServerReport } from "../../server/region-view.ts";
import type { Core } from "../../server/router-core.ts";
import type { TunnelCore } from "../../server/tunnel-core.ts";
import type { Problem } from "../api/shapes/servers.ts";
import type { Edges, KnownServer, RegionReport, RegionStatus, Statusz } from "../api/shapes/statusz.ts";
import { omitEmpty } from "../query/response.ts";
import type { MonitorSource } from "../query/source.ts";
import { deliveriesOf } from "../status/delivery/delivery.ts";
import { problemsOfRegions, reportsByRegion } from "../status/problems/all-regions.ts";
import { boxesOf } from "../status/problems/boxes.ts";
import { type ProblemSource, problemsOfServer } from "../status/problems/problems.ts";
import { lossesOfRegions } from "../status/problems/region-losses.ts";
import { deniedMessagesOf } from "../status/tunnel-status.ts";

/** Why a region has no report. */
const UNKNOWN = {
  down: "not connected, so its state is unknown",
  early: "its report has not arrived yet",
  natsServers: "nats-servers send no report, so only the link is known",
} as const;

export const ABSENT_EDGES_SHOWN = 100;
const EDGES_OF_A_BOX_SHOWN = 12;

export function statusz(source: ProblemSource & Pick<MonitorSource, "incidents">): Statusz {
  const { core } = source;
  core.regions.updateCounts();
  const losses = lossesOfRegions(core, source.incidents.recent);
  const status = { ...statusOf(source, problemsOfServer(source)), ...omitEmpty({ losses }) };
  if (!core.isTunnel) {
    const { pairs } = core.options;
    return {
      ...status,
      regions: status.regions.map((region) => ({ ...region, servers: serversOf(core, region) })),
      ...(pairs?.own === FIRST_PAIR ? { other_pairs: [...new Set(pairs.byAccount.values())] } : {}),
      ...(core.routes.options === null ? {} : { boxes: boxesOf(core) }),
      ...(core.acceptsLeafs ? { edges: edgesOf(core) } : {}),
    };
  }
  const deliveries = Map.groupBy(deliveriesOf(core), ({ to }) => to);
  return {
    ...status,
    regions: status.regions.map((region) =>
      region.link === "own" ? region : { ...region, deliveries: deliveries.get(region.name) ?? [] },
    ),
    ...omitEmpty({ denied: deniedMessagesOf(core) }),
  };
}

/** Builds the regions, problems and notices of /statusz. `problems` are this server's own problems. */
export function statusOf(
  { core, lasting }: Omit<ProblemSource, "running">,
  problems: readonly Problem[],
): Statusz {
  const reports = reportsByRegion(core, problems);
  const [own] = reports.values();
  const others = [...core.regions.states()].map(([name, { state }]): RegionStatus => {
    if (core.isTunnel) return regionOfTunnel(core, name, state === "up");
    const first = reports.get(name)?.[0];
    const sessions = core.outbounds.filter(({ gateway }) => regionOf(gateway) === name);
    const rtt = state === "up" ? (sessions[0]?.keepalive.rttMillis ?? 0) : 0;
    return {
      name: printable(name),
      link: state,
      ...(rtt > 0 ? { rtt: rttText(rtt) } : {}),
      ...(first === undefined ? { unknown: whyUnknown(sessions) } : { report: figuresOf(first) }),
    };
  });
  const name = core.regions.own;
  return {
    now: dateText(dateOf(core.environment.clock)),
    server_name: core.options.client.serverName,
    version: PRODUCT_VERSION,
    regions: [{ name, link: "own", report: ownFigures(own!) }, ...others],
    ...problemsOfRegions(core, reports, lasting),
  };
}

function serversOf(core: Core, { name, link }: RegionStatus): KnownServer[] {
  const { knownServers } = core;
  const all = link === "own" ? knownServers.ofCluster() : knownServers.ofRegion(name);
  return all.map((server) => knownServer(core, server));
}

function edgesOf(core: Core): Edges {
  const { edges, peers } = core.knownServers;
  const { absent } = edges.states(core.now());
  const shown = absent.slice(0, ABSENT_EDGES_SHOWN).sort((one, other) => other.since! - one.since!);
  const elsewhere = peers
    .edgesElsewhere(EDGES_OF_A_BOX_SHOWN)
    .map(({ name, address: host, scope, box }): KnownServer => {
      return { name: name || host, host, state: "up", account: scope, box: box! };
    });
  return {
    connected: edges.connected,
    absent: absent.length,
    absent_servers: shown.map((edge) => ({ ...knownServer(core, edge), account: edge.account })),
    ...omitEmpty({ elsewhere }),
  };
}

function knownServer({ environment }: Core, server: ServerState): KnownServer {
  const { name, host, since, box } = server;
  const when = since === null ? {} : { since: timeText(environment.clock, since) };
  return { name, host, state: shownState(server), ...when, ...(box === undefined ? {} : { box }) };
}

/** The problems say why a server is missing, and whether that matters yet. */
export function shownState({ state }: ServerState): KnownServer["state"] {
  return state === "up" || state === "refused" ? state : "missing";
}

function regionOfTunnel(core: TunnelCore, name: string, isUp: boolean): RegionStatus {
  const open = core.regions.connections.filter(({ gateway }) => gateway === name);
  const outbound = open.filter(({ direction }) => direction === "outbound").length;
  const rtt = isUp ? Math.max(0, ...open.map(({ session }) => session.keepalive.rttMillis)) : 0;
  return {
    name,
    link: !isUp ? "down" : open.length === 0 ? "idle" : "up",
    ...(rtt > 0 ? { rtt: rttText(rtt) } : {}),
    connections: { outbound, inbound: open.length - outbound },
  };
}

function figuresOf({ report: { active, standbys, accounts, accountsUp } }: ServerReport): RegionReport {
  return { active, standbys, accounts, accounts_up: accountsUp };
}

/**
 * The figures of our own region. Accounts come from the active server's report. Roles come from this server,
 * because heartbeats update them sooner than reports do.
 */
function ownFigures(reports: readonly ServerReport[]): RegionReport {
  const { active, standbys } = reports.find(({ session }) => session === null)!.report;
  return { ...figuresOf(reports[0]!), active, standbys };
}

function whyUnknown(sessions: readonly GatewayOutbound[]): string {
  const connected = sessions.filter(({ confirmed, disconnectedAt }) => confirmed && disconnectedAt === NEVER);
  if (connected.length === 0) return UNKNOWN.down;
  return connected.some(({ peer }) => peer.hasReports) ? UNKNOWN.early : UNKNOWN.natsServers;
}

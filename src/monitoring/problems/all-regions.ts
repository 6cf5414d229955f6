// One list of the problems of all regions, from our own report and those of the servers that we have dialed.
// Only monitoring reads reports: they decide nothing.

import { NEVER } from "../../lib/clock.ts";
import { printable } from "../../lib/printable.ts";
import { regionOf } from "../../lib/region-name.ts";
import type { Problem } from "../../monitoring-api/shapes/servers.ts";
import type { RegionProblem } from "../../monitoring-api/shapes/statusz.ts";
import {
  type ProblemGroup,
  REPORT_FIELD,
  REPORT_PROBLEMS_MAX,
  type Report,
  readReport,
} from "../../protocol/report.ts";
import type { Core } from "../../server/core.ts";
import type { GatewayOutbound } from "../../sessions/gateway/outbound.ts";
import { gatewayOptionsOf } from "../../status/region-links.ts";
import { socketsTo } from "../../status/tunnel-outages.ts";
import { otherTunnels } from "../../status/tunnel-status.ts";
import type { Tunnel } from "../../tunnel/tunnel.ts";
import { isKnownKind, REMEDIES, STOPPING_KINDS } from "./kinds.ts";
import { keyOfGroup, ownName, ownReport } from "./own-report.ts";

const NAMED_ACCOUNTS_MAX = 5;

const GENERAL_REMEDY = "this version does not know that problem: run isthmus status in that region";

/** A report and its author. The name is that of the connection, whatever the report says. */
export interface ServerReport {
  readonly gateway: string;
  readonly report: Report;
  /** What the list of problems calls the author. The tunnels of a region have one gateway name. */
  readonly server: string;
  /** null for this server, and in a tunnel. */
  readonly session: GatewayOutbound | null;
}

/** The current reports by region, that of the active server first. Our own region is the first key. */
export function reportsByRegion(core: Core, problems: readonly Problem[]): Map<string, ServerReport[]> {
  const server = core.tunnel?.options.identity.serverName ?? ownName(core);
  const own = { gateway: ownName(core), server, report: ownReport(core, problems), session: null };
  const regions = Map.groupBy([own, ...receivedReports(core)], ({ gateway }) => regionOf(gateway));
  for (const reports of regions.values()) reports.sort(activeFirst);
  return regions;
}

/** A link that is cut keeps its last report, which counts again when the link resumes. */
export function receivedReports({ outbounds, tunnel }: Core): ServerReport[] {
  if (tunnel !== null) return reportsOfTunnels(tunnel);
  const all = outbounds.flatMap((session) => {
    const { gateway, report, disconnectedAt } = session;
    return report === null || disconnectedAt !== NEVER ? [] : [{ gateway, server: gateway, report, session }];
  });
  return all.sort(activeFirst);
}

/** The other tunnels of our region report in their answers to the census, and those of other regions on the
 *  connections that lead to them. Several connections to one tunnel bring the same report. */
function reportsOfTunnels(tunnel: Tunnel): ServerReport[] {
  const own = otherTunnels(tunnel).map(([server, { greeting }]): ServerReport => {
    const { gateway } = tunnel.options.identity;
    return { gateway, server, report: readReport(greeting!.get(REPORT_FIELD), gateway, null), session: null };
  });
  const others = [...tunnel.regions].flatMap(([gateway, region]) =>
    socketsTo(region).flatMap(({ report, peerTunnel, disconnectedAt }): ServerReport[] => {
      const server = peerTunnel?.name ?? gateway;
      return report === null || disconnectedAt !== NEVER ? [] : [{ gateway, server, report, session: null }];
    }),
  );
  return [...own, ...others];
}

function activeFirst(a: ServerReport, b: ServerReport): number {
  return (
    Number(isStandby(a)) - Number(isStandby(b)) ||
    Number(a.gateway > b.gateway) - Number(a.gateway < b.gateway)
  );
}

export function isStandby({ gateway, report: { active } }: ServerReport): boolean {
  return active !== "" && active !== gateway;
}

/** An Isthmus server begins a snapshot for each account that it has and shares, unless it waits for their
 *  identities to agree. Not for our own report. */
export function lacksAccount(core: Core, { session, report }: ServerReport, account: number): boolean {
  const name = core.accounts.text(account);
  if (core.gateways!.identities.isAt(session!.gateway, name)) return false;
  const mode = session!.accounts.get(account)?.mode ?? "Unknown";
  return mode === "Unknown" || mode === "NoInterest" || report.removed.includes(name);
}

/** Our own region's problems come first, so that no other region can push them off a screen. */
export function problemsOfRegions(core: Core, regions: ReadonlyMap<string, ServerReport[]>): RegionProblem[] {
  const [ours, ...others] = regions;
  // All tunnels are active, and the others do the work of a missing one.
  const active = new Set(core.tunnel === null ? others.map(([, reports]) => reports[0]!.report.active) : []);
  const name = gatewayOptionsOf(core) === null ? "" : ours![0];
  const own = merged(name, ours![1], false, active).sort(criticalFirst);
  const reported = others
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .flatMap(([region, reports]) => shortened(merged(region, reports, true, new Set()).sort(criticalFirst)));
  return withoutRepeats([...own, ...reported.sort(criticalFirst)], own);
}

/** A full report may have been cut off by its sender, so the last place says that there is more. */
function shortened(all: RegionProblem[]): RegionProblem[] {
  const shown = REPORT_PROBLEMS_MAX - 1;
  if (all.length <= shown) return all;
  const { region, servers, critical = false } = all[shown]!;
  const kind = "more problems";
  const texts = { reason: `only the first ${shown} problems are shown`, remedy: REMEDIES[kind] };
  const more = { region, kind, ...texts, critical, servers, reported: true, accounts: [], account_count: 0 };
  return [...all.slice(0, shown), more];
}

/** Each region finds the same missing region or server. Our own entry stands for those of the others, except
 *  that a missing standby is left to its region. */
function withoutRepeats(all: readonly RegionProblem[], own: readonly RegionProblem[]): RegionProblem[] {
  const isAtHome = ({ kind, about = "", region }: RegionProblem): boolean =>
    kind === "server down" && regionOf(about) === region;
  const atHome = new Set(all.filter(isAtHome).map(({ about }) => about));
  return all.filter((problem) => {
    const { kind, about, critical, reported } = problem;
    if ((kind !== "server down" && kind !== "region down") || isAtHome(problem)) return true;
    if (kind === "server down" && !critical && atHome.has(about)) return false;
    const covers = (ours: RegionProblem): boolean =>
      ours.kind === kind && ours.about === about && (ours.critical === true || !critical);
    return !reported || !own.some(covers);
  });
}

function criticalFirst(a: RegionProblem, b: RegionProblem): number {
  return Number(b.critical) - Number(a.critical);
}

/** One entry for what the servers of a region have found. `active`: the active servers of other regions. */
function merged(
  region: string,
  reports: readonly ServerReport[],
  reported: boolean,
  active: ReadonlySet<string>,
): RegionProblem[] {
  const found = reports.flatMap((author) => author.report.problems.map((group) => ({ author, group })));
  const byKey = Map.groupBy(found, ({ group: { kind, code, about, count } }) =>
    keyOfGroup(kind, code, about, count > 0),
  );
  return [...byKey.values()].map((all) => {
    const { group, author } = all[0]!;
    const { kind, code, about, since } = group;
    const accounts = [...new Set(all.flatMap(({ group }) => group.accounts))].sort();
    const stops = STOPPING_KINDS.has(kind) || (kind === "server down" && about !== "" && active.has(about));
    return {
      region: printable(region),
      kind,
      ...(about === "" ? {} : { about }),
      reason: group.reason || bareReason(group),
      remedy: isKnownKind(kind) ? REMEDIES[kind] : GENERAL_REMEDY,
      ...(code === "" ? {} : { code }),
      ...(since === "" ? {} : { since }),
      critical: stops && !isStandby(author),
      servers: [...new Set(all.map(({ author }) => printable(author.server)))].sort(),
      reported,
      accounts: accounts.slice(0, NAMED_ACCOUNTS_MAX),
      account_count: Math.max(accounts.length, ...all.map(({ group }) => group.count)),
    };
  });
}

/** A region that has rules for us sends no reasons. */
function bareReason({ code }: ProblemGroup): string {
  return `${code === "" ? "" : `${code}; `}isthmus status in that region has the details`;
}

// Shares incidents of message loss between servers. It selects the incidents that we report to others, and
// builds the list of all regions' losses for monitoring. Decision 59 has the reasons.

import { dateOf } from "../../../lib/clock.ts";
import { dateText } from "../../../lib/go-time.ts";
import { printable } from "../../../lib/printable.ts";
import { regionOf } from "../../../lib/region-name.ts";
import type { Incident } from "../../../protocol/incident.ts";
import { REPORT_INCIDENTS_MAX } from "../../../protocol/report.ts";
import type { AnyCore } from "../../../server/any-core.ts";
import type { RegionLoss } from "../../api/shapes/statusz.ts";
import { About, type IncidentLog, type JoinedIncident, joined, recentOf } from "../incidents/incident-log.ts";
import { receivedReports } from "./all-regions.ts";
import { rulesOfReader } from "./own-report.ts";

/** Stores the incidents that our region's other servers have reported. */
export function learnIncidents(core: AnyCore, log: IncidentLog): void {
  for (const { gateway, report } of receivedReports(core))
    if (regionOf(gateway) === core.regions.own) log.learn(report.incidents ?? []);
}

/** Returns the latest incidents that the gateway `reader` may know. */
export function incidentsFor(core: AnyCore, log: IncidentLog, reader: string): Incident[] {
  const region = regionOf(reader);
  if (region === core.regions.own) return log.recent.slice(0, REPORT_INCIDENTS_MAX);
  const rules = rulesOfReader(core.regions.options!, reader);
  const isShared = (account: string): boolean => rules?.accounts?.has(account) ?? true;
  const all = joined(log.recent).map(({ servers: _, ...incident }) => incident);
  const visible = rules === null ? all : all.flatMap((incident) => redacted(incident, region, isShared));
  return visible.slice(0, REPORT_INCIDENTS_MAX);
}

/**
 * Reduces an incident to what a region with rules may know: losses on its own links, and times in which our
 * region forwarded nothing. For those times the counts are removed, because they include messages
 * for other regions.
 */
function redacted(incident: Incident, region: string, isShared: (account: string) => boolean): Incident[] {
  const accounts = incident.accounts.filter(isShared);
  if (incident.about === region) return [{ ...incident, accounts }];
  const isAffected = accounts.length > 0 || incident.accounts.length === 0;
  const isVisible = incident.about === About.Own && incident.isUncounted && isAffected;
  return isVisible ? [{ ...incident, accounts, lost: 0, unconfirmed: 0 }] : [];
}

/** Returns the losses of our region, made from the records in `own`, followed by the other regions' losses of
 *  the last hour. In both parts the latest comes first. */
export function lossesOfRegions(core: AnyCore, own: readonly Incident[]): RegionLoss[] {
  const name = core.regions.own;
  const date = dateOf(core.environment.clock);
  const reports = Map.groupBy(receivedReports(core), ({ gateway }) => regionOf(gateway));
  reports.delete(name);
  // Each server reports the incidents of its whole region. Use the longest list, because a server that has
  // just started knows fewer.
  const reported = [...reports].flatMap(([region, all]) => {
    const lists = all.map(({ report }) => recentOf(report.incidents ?? [], date));
    const [longest] = lists.sort((one, other) => other.length - one.length);
    return longest!.map((each) => lossOf(region, { ...each, servers: [each.server] }, true));
  });
  reported.sort((one, other) => Date.parse(other.end) - Date.parse(one.end));
  return [...joined(own).map((incident) => lossOf(name, incident, false)), ...reported];
}

export function lossOf(region: string, incident: JoinedIncident, reported: boolean): RegionLoss {
  const { about, start, end, causes, accounts, lost, unconfirmed, isUncounted, gapMillis, servers } =
    incident;
  return {
    region: printable(region),
    about,
    ...(incident.peers && { peers: incident.peers }),
    start: dateText(start),
    end: dateText(end),
    causes,
    accounts,
    lost_messages: lost,
    unconfirmed_messages: unconfirmed,
    uncounted: isUncounted,
    no_link_ms: gapMillis,
    servers,
    reported,
  };
}

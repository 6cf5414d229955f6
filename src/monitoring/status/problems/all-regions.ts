// Builds one list of the problems of all regions, from our own report, those of the other boxes of our
// cluster, and those of the servers that we have dialed. Reports never affect what the server forwards.

import type { Millis } from "../../../lib/clock.ts";
import type { Lasting } from "../../../lib/lasting.ts";
import { printable } from "../../../lib/printable.ts";
import { namesServer, regionOf } from "../../../lib/region-name.ts";
import { type ProblemGroup, REPORT_PROBLEMS_MAX } from "../../../protocol/report.ts";
import type { AnyCore } from "../../../server/any-core.ts";
import type { ServerReport } from "../../../server/region-view.ts";
import type { Core } from "../../../server/router-core.ts";
import { NEVER_TRIED } from "../../api/links.ts";
import { HOPS } from "../../api/shapes/delivery.ts";
import type { Problem } from "../../api/shapes/servers.ts";
import type { RegionProblem, Statusz } from "../../api/shapes/statusz.ts";
import { isKnownKind, REMEDIES, remedyOf } from "./kinds.ts";
import { keyOfGroup, ownName, ownReport } from "./own-report.ts";
import { type ProblemSeverity, SEVERITIES, severityOf } from "./severity.ts";

const NAMED_ACCOUNTS_MAX = 5;

const GENERAL_REMEDY = "this version does not know that problem: run isthmus status in that region";

/** Returns the current reports by region. Within a region, the active server's report comes first. Our own
 *  region is the first key. */
export function reportsByRegion(core: AnyCore, problems: readonly Problem[]): Map<string, ServerReport[]> {
  const server = core.regions.reporter;
  const own = { gateway: ownName(core), server, report: ownReport(core, problems), session: null };
  const all = [own, ...core.regions.boxReports(), ...receivedReports(core)];
  const regions = Map.groupBy(all, ({ gateway }) => regionOf(gateway));
  for (const reports of regions.values()) reports.sort(activeFirst);
  return regions;
}

/** Returns the reports of other servers, those of active servers first. */
export function receivedReports(core: AnyCore): ServerReport[] {
  return core.regions.reports().sort(activeFirst);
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

/**
 * Whether the sender of the report lacks this account, or does not share it with us. An Isthmus server starts
 * an interest snapshot for each account that it shares, so we look for that snapshot. The result is false
 * while the sender is still comparing the account's identity with ours. Must not be called with our own
 * report.
 */
export function lacksAccount(core: Core, { session, report }: ServerReport, account: number): boolean {
  const name = core.accounts.text(account);
  if (core.gateways!.identities.isAt(session!.gateway, name)) return false;
  const mode = session!.accounts.get(account)?.mode ?? "Unknown";
  return mode === "Unknown" || mode === "NoInterest" || report.removed.includes(name);
}

/** An entry of /statusz. Its severity decides whether it is listed under `problems` or `notices`. */
interface Entry extends RegionProblem {
  readonly severity: ProblemSeverity;
}

/** Returns how long the entry with this key has existed, or null until two consecutive checks have found
 *  it. */
type LastedMillis = (key: string) => Millis | null;

/** Returns the problems and notices of all regions. Our own region's entries come first, so that no other
 *  region can push them off a screen. `lasting` holds the entries that earlier checks have found. */
export function problemsOfRegions(
  core: AnyCore,
  regions: ReadonlyMap<string, ServerReport[]>,
  lasting?: Lasting,
): Pick<Statusz, "problems" | "notices"> {
  const lasted: LastedMillis = (key) => {
    const streak = lasting?.get(key);
    return streak === undefined ? null : core.now() - streak.since;
  };
  const [ours, ...others] = regions;
  // All boxes of a region report its name as the active server, so the loss of one says nothing about that.
  const active = new Set(others.map(([, reports]) => reports[0]!.report.active).filter(namesServer));
  const name = core.regions.options === null ? "" : ours![0];
  const own = merged(name, ours![1], false, active, lasted);
  const reported = others
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .flatMap(([region, reports]) => shortened(merged(region, reports, true, new Set(), lasted)));
  return problemsAndNotices(withoutRepeats([...own, ...reported.sort(worstFirst)], own));
}

export function problemsAndNotices(all: readonly Entry[]): Pick<Statusz, "problems" | "notices"> {
  const listOf = (isNotice: boolean): RegionProblem[] =>
    all.flatMap(({ severity, ...entry }) => ((severity === "notice") === isNotice ? entry : []));
  const notices = listOf(true);
  return { problems: listOf(false), ...(notices.length === 0 ? {} : { notices }) };
}

/** Identifies an entry from check to check, even if its code changes, or another server reports it. */
export function keyOfEntry(
  entry: Pick<RegionProblem, "region" | "kind" | "about" | "account_count">,
): string {
  const { region, kind, about = "", account_count: count } = entry;
  return JSON.stringify([region, kind, count > 0 ? "" : about]);
}

/** Limits the number of a region's entries. A report that is full may have been truncated by its sender, so
 *  its last entry is replaced by a "more problems" entry. */
function shortened(all: Entry[]): Entry[] {
  const shown = REPORT_PROBLEMS_MAX - 1;
  if (all.length <= shown) return all;
  const { region, servers, severity, critical = false } = all[shown]!;
  const kind = "more problems";
  const texts = { reason: `only the first ${shown} problems are shown`, remedy: REMEDIES[kind] };
  const more = { region, kind, ...texts, critical, servers, reported: true, accounts: [], account_count: 0 };
  return [...all.slice(0, shown), { ...more, severity }];
}

/** Removes the duplicates that arise because every region reports the same missing region or server. For a
 *  missing standby, the entry from the standby's own region is preferred. In the other cases, our own entry
 *  is preferred to the entries of other regions. */
function withoutRepeats(all: readonly Entry[], own: readonly Entry[]): Entry[] {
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

export function worstFirst(a: Entry, b: Entry): number {
  return SEVERITIES.indexOf(a.severity) - SEVERITIES.indexOf(b.severity);
}

/** Merges the problems that one region's servers report into one entry per problem, worst first. `active`
 *  contains the names of the other regions' active servers. */
function merged(
  region: string,
  reports: readonly ServerReport[],
  reported: boolean,
  active: ReadonlySet<string>,
  lasted: LastedMillis,
): Entry[] {
  const found = reports.flatMap((author) => author.report.problems.map((group) => ({ author, group })));
  const byKey = Map.groupBy(found, ({ group: { kind, code, about, count } }) =>
    keyOfGroup(kind, code, about, count > 0),
  );
  const entries = [...byKey.values()].map((all): Entry => {
    const { kind, code, about } = all[0]!.group;
    const finders = all.map(({ author: { server }, group }) => ({ server, group }));
    const entry = entryOfGroups(region, finders, reported);
    const severity = severityOf(kind, {
      isAtStandby: all.every(({ author }) => isCovered(author, reports, code)),
      isAboutActive: about !== "" && active.has(about),
      isOfPair: namesServer(all[0]!.author.gateway),
      code,
      lastedMillis: lasted(keyOfEntry(entry)),
    });
    return { ...entry, critical: severity === "critical", severity };
  });
  return entries.sort(worstFirst);
}

/** Builds one entry for a problem that one or more servers of a region have reported. */
export function entryOfGroups(
  region: string,
  all: readonly { server: string; group: ProblemGroup }[],
  reported: boolean,
): RegionProblem {
  const { group } = all[0]!;
  const { kind, code, about, since } = group;
  // The first report's accounts are named first, so that another box cannot push ours out of the list.
  const accounts = [...new Set(all.flatMap(({ group }) => group.accounts))];
  const hop = HOPS.find((each) => each === group.hop);
  return {
    region: printable(region),
    kind,
    ...(about === "" ? {} : { about }),
    ...(hop === undefined ? {} : { hop }),
    reason: group.reason || bareReason(group),
    remedy: isKnownKind(kind) ? remedyOf(kind, code, group.reason) : GENERAL_REMEDY,
    ...(code === "" ? {} : { code }),
    ...(since === "" ? {} : { since }),
    servers: [...new Set(all.map(({ server }) => printable(server)))].sort(),
    reported,
    accounts: accounts.slice(0, NAMED_ACCOUNTS_MAX).sort(),
    account_count: Math.max(accounts.length, ...all.map(({ group }) => group.count)),
  };
}

/** Whether another server of its region forwards messages in place of `author`. `code` is the code of the
 *  problem that `author` reports. A server that has just started does not know the active server yet, so the
 *  region's other reports decide for it. */
function isCovered(author: ServerReport, reports: readonly ServerReport[], code: string): boolean {
  const isStarting = author.report.active === "" || code === NEVER_TRIED;
  const isOtherActive = ({ gateway, report }: ServerReport): boolean =>
    gateway !== author.gateway && report.active === gateway;
  return isStandby(author) || (isStarting && reports.some(isOtherActive));
}

/** Returns the reason to show for a problem that was reported without one. A region that has rules for our
 *  region removes all reason texts from its report. */
function bareReason({ code }: ProblemGroup): string {
  return `${code === "" ? "" : `${code}; `}isthmus status in that region has the details`;
}

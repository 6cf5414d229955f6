// `isthmus status`: every region and every problem on one screen, from /statusz.

import { bytes, duration, many, millisOf, savedText, timeOf } from "../monitoring-api/format.ts";
import { lossLine, lossSummary } from "../monitoring-api/losses.ts";
import type { RegionProblem, RegionStatus, Statusz } from "../monitoring-api/shapes/statusz.ts";
import {
  accountsText,
  ageText,
  findingsOf,
  findingsText,
  unreportedRegions,
} from "../monitoring-api/status.ts";
import { EXIT_REFUSED, type Invocation } from "./command.ts";
import type { Out } from "./output.ts";
import { cut, largestFitting, narrowTable, type Screen, screenOf, wrapped } from "./screen.ts";
import type { ServerClient } from "./server-client.ts";

/** Exits with 1 if a region has a problem, or if the server does not respond. Notices do not count. */
export async function status(server: ServerClient, { flags }: Invocation, out: Out): Promise<number> {
  const found = (await server.get("/statusz").catch((error: Error) => {
    const remedy = "check that the server runs (systemctl status 'isthmus*'), or ask another server";
    throw new Error(`${error.message}\nremedy: ${remedy}`);
  })) as Statusz;
  if (flags["json"] === "true") out.line(JSON.stringify(found, null, 2));
  else out.lines(statusLines(found, screenOf(process.stdout), flags["all"] === "true"), false);
  return found.problems.length === 0 ? 0 : EXIT_REFUSED;
}

/**
 * Formats the status. It exceeds the screen only with `isWhole`, or if all regions and one problem do not
 * fit.
 */
export function statusLines(found: Statusz, { columns, rows }: Screen, isWhole = false): string[] {
  const { server_name: name, version, regions } = found;
  const heads = found.tunnel === undefined ? REGION_HEADS : TUNNEL_HEADS;
  const head = [
    ...wrapped(`${summaryOf(found)}, as seen by isthmus ${version} at ${name}`, columns, ""),
    "",
    ...narrowTable([heads, ...regions.map((region) => regionCells(region, found))], columns),
    ...unknownLines(regions, columns),
    ...tunnelLines(found, columns),
    ...deniedLines(found, columns, isWhole),
  ];
  const draw = (limit: number): string[] => [...head, ...problemLines(found, columns, limit)];
  const lines = isWhole
    ? draw(Number.POSITIVE_INFINITY)
    : largestFitting(rows, findingsOf(found).length, draw);
  // Show past losses only if they fit without displacing current problems. The first line of the status
  // always shows their sum.
  const withLosses = [...lines, ...lossLines(found, columns, isWhole)];
  return isWhole || withLosses.length <= rows ? withLosses : lines;
}

export function summaryOf(found: Statusz): string {
  const { losses } = found;
  const summary = findingsText(found);
  return losses === undefined ? summary : `${summary} now, ${lossSummary(losses)}`;
}

/** Number of losses, and of links with denied messages, that the first screen shows. */
const LOSSES_MAX = 2;

const REGION_HEADS = ["REGION", "LINK", "RTT", "ACTIVE", "STANDBYS", "ACCOUNTS UP", "PROBLEMS"];
const TUNNEL_HEADS = ["REGION", "LINK", "RTT", "CONNECTIONS", "SENT", "SAVED", "PROBLEMS"];

function regionCells(status: RegionStatus, { problems, tunnel }: Statusz): string[] {
  const { name, link, rtt, report } = status;
  const millis = millisOf(rtt);
  const first = [name || "-", link === "own" ? "this region" : link, millis === null ? "" : duration(millis)];
  const count = problems.filter(({ region }) => region === name).length;
  const known = report === undefined && count === 0 ? "?" : `${count}`;
  if (tunnel !== undefined) return [...first, ...tunnelCells(status), known];
  if (report === undefined) return [...first, "?", "?", "?", known];
  const { active, standbys, accounts, accounts_up: up } = report;
  return [...first, active || "none", `${standbys}`, accounts === 0 ? "-" : `${up} of ${accounts}`, known];
}

function tunnelCells({ connections, sent }: RegionStatus): string[] {
  if (connections === undefined || sent === undefined) return ["", "", ""];
  return [`${connections.outbound} out, ${connections.inbound} in`, bytes(sent.wire_bytes), savedText(sent)];
}

/** Says which nats-servers of this cluster use the tunnel. */
function tunnelLines({ tunnel, server_name: name }: Statusz, columns: number): string[] {
  if (tunnel === undefined) return [];
  const { dialers } = tunnel;
  const byServers = Map.groupBy(Object.keys(dialers), (region) => dialers[region]!.join(", "));
  const uses = [...byServers].map(([names, regions]) => `${names} to ${regions.join(", ")}`).join("; ");
  return [
    "",
    ...wrapped(`tunnel ${name}: ${uses || "no connection of this cluster passes it"}`, columns, ""),
  ];
}

/** Says what the rules of a tunnel have denied since its start. */
function deniedLines({ denied = [] }: Statusz, columns: number, isWhole: boolean): string[] {
  const shown = isWhole ? denied : denied.slice(0, LOSSES_MAX);
  const lines = shown.flatMap(({ about, direction, messages, jobs, accounts }) => {
    const whose = accounts.length === 0 ? "" : ` of ${accounts.join(", ")}`;
    const what = `${many(messages, "message")}${whose} ${direction === "outbound" ? "to" : "from"} ${about}`;
    return wrapped(`denied: ${what}${jobs === 0 ? "" : `, ${jobs} of them for queue groups`}`, columns, "");
  });
  const more = denied.length - shown.length;
  if (more > 0)
    lines.push(`denied: messages on ${many(more, "more link")}, which isthmus status --all shows`);
  return lines.length === 0 ? [] : ["", ...lines];
}

/** Explains why a region without a report shows "?" in the table. Regions whose link is down are left out. */
function unknownLines(regions: readonly RegionStatus[], columns: number): string[] {
  return unreportedRegions(regions).flatMap(({ names, why }) => wrapped(`? ${names}: ${why}`, columns, ""));
}

/** Says what was lost in the last hour. */
function lossLines({ losses = [], now }: Statusz, columns: number, isWhole: boolean): string[] {
  const shown = isWhole ? losses : losses.slice(0, LOSSES_MAX);
  const lines = shown.flatMap((loss) => wrapped(`lost ${lossLine(loss, now)}`, columns, ""));
  const more = losses.length - shown.length;
  if (more > 0) lines.push(`lost in ${many(more, "more incident")}, which isthmus status --all shows`);
  return lines.length === 0 ? [] : ["", ...lines];
}

/** Shows `limit` entries, and names the rest. Entries with the same remedy are grouped. */
function problemLines(found: Statusz, columns: number, limit: number): string[] {
  const ordered = [found.problems, found.notices ?? []].flatMap(firstOfEachKindFirst);
  const groups = Map.groupBy(ordered.slice(0, limit), (each) => prefixOf(each, found) + each.remedy);
  const shown = [...groups.values()].flatMap((group) => [
    "",
    ...group.flatMap((problem) => [
      cut(titleOf(problem, found), columns),
      ...wrapped(reasonOf(problem), columns),
    ]),
    ...wrapped(`remedy: ${group[0]!.remedy}`, columns),
  ]);
  const rest = ordered.slice(limit);
  if (rest.length === 0) return shown;
  const names = [...new Set(rest.map(({ kind, region }) => `${kind} in ${region}`))].join(", ");
  return [
    ...shown,
    "",
    `${rest.length} more, which isthmus status --all shows:`,
    ...wrapped(names, columns).slice(0, 2),
  ];
}

function firstOfEachKindFirst(problems: readonly RegionProblem[]): RegionProblem[] {
  const kinds = Map.groupBy(problems, ({ kind, region }) => `${kind} ${region}`);
  const firsts = new Set(kinds.values().map((group) => group[0]!));
  return [...firsts, ...problems.filter((problem) => !firsts.has(problem))];
}

function prefixOf(entry: RegionProblem, { notices }: Statusz): string {
  return notices?.includes(entry) ? "notice: " : "";
}

/** Such as "region down for 5 s: west", or "notice: account unmatched in west: 1000 accounts: EU, US, …". */
export function titleOf(problem: RegionProblem, found: Statusz): string {
  const { now, regions, tunnel } = found;
  const { region, about = region } = problem;
  const kind = prefixOf(problem, found) + problem.kind;
  const age = ` ${ageText(problem, timeOf(now)!)}`.trimEnd();
  const whose = accountsText(problem);
  if (whose === "") return `${kind}${age}${about === "" ? "" : `: ${about}`}`;
  const active = regions.find(({ name }) => name === region)?.report?.active ?? "";
  const isAtStandby = tunnel === undefined && active !== "" && !problem.servers.includes(active);
  const where = region === "" ? "" : ` ${isAtStandby ? "at the standby of" : "in"} ${region}`;
  return `${kind}${where}${age}: ${whose}`;
}

export function reasonOf({ servers, reported, reason }: RegionProblem): string {
  const finders = servers.join(", ");
  if (reported) return `${finders} ${servers.length === 1 ? "says" : "say"}: ${reason}`;
  return finders === "" ? reason : `at ${finders}: ${reason}`;
}

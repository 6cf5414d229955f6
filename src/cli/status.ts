// `isthmus status`: every region and every problem on one screen, from /statusz.

import { bytes, duration, many, millisOf, savedText, timeOf } from "../monitoring-api/format.ts";
import type { RegionProblem, RegionStatus, Statusz } from "../monitoring-api/shapes/statusz.ts";
import { EXIT_REFUSED, type Invocation } from "./command.ts";
import type { Out } from "./output.ts";
import { cut, largestFitting, narrowTable, type Screen, screenOf, wrapped } from "./screen.ts";
import type { ServerClient } from "./server-client.ts";

/** Exits with 0 if no region has a problem; else, or if the server does not respond, with 1. */
export async function status(server: ServerClient, { flags }: Invocation, out: Out): Promise<number> {
  const found = (await server.get("/statusz").catch((error: Error) => {
    const remedy = "check that the server runs (systemctl status isthmus), or ask another server";
    throw new Error(`${error.message}\nremedy: ${remedy}`);
  })) as Statusz;
  if (flags["json"] === "true") out.line(JSON.stringify(found, null, 2));
  else out.lines(statusLines(found, screenOf(process.stdout), flags["all"] === "true"), false);
  return found.problems.length === 0 ? 0 : EXIT_REFUSED;
}

/** Exceeds the screen only with `isWhole`, or to show every region and one problem. */
export function statusLines(found: Statusz, { columns, rows }: Screen, isWhole = false): string[] {
  const { server_name: name, version, regions, problems } = found;
  const heads = found.tunnels === undefined ? REGION_HEADS : TUNNEL_HEADS;
  const head = [
    ...wrapped(`${summaryOf(found)}, as seen by isthmus ${version} at ${name}`, columns, ""),
    "",
    ...narrowTable([heads, ...regions.map((region) => regionCells(region, found))], columns),
    ...unknownLines(regions, columns),
    ...tunnelLines(found, columns),
    ...lossLines(found, columns, isWhole),
    ...deniedLines(found, columns, isWhole),
  ];
  const draw = (limit: number): string[] => [...head, ...problemLines(found, columns, limit)];
  return isWhole ? draw(Number.POSITIVE_INFINITY) : largestFitting(rows, problems.length, draw);
}

export function summaryOf({ problems, losses = [] }: Statusz): string {
  const summary = problems.length === 0 ? "no problems" : many(problems.length, "problem");
  const dropped = losses.reduce((sum, { messages }) => sum + messages, 0);
  return dropped === 0 ? summary : `${summary} now, ${many(dropped, "message")} dropped since the start`;
}

/** Number of peers whose losses the first screen shows. */
const LOSSES_MAX = 2;

const REGION_HEADS = ["REGION", "LINK", "RTT", "ACTIVE", "STANDBYS", "ACCOUNTS UP", "PROBLEMS"];
const TUNNEL_HEADS = ["REGION", "LINK", "RTT", "CONNECTIONS", "SENT", "SAVED", "PROBLEMS"];

function regionCells(status: RegionStatus, { problems, tunnels }: Statusz): string[] {
  const { name, link, rtt, report } = status;
  const millis = millisOf(rtt);
  const first = [name || "-", link === "own" ? "this region" : link, millis === null ? "" : duration(millis)];
  const count = problems.filter(({ region }) => region === name).length;
  const known = report === undefined && count === 0 ? "?" : `${count}`;
  if (tunnels !== undefined) return [...first, ...tunnelCells(status), known];
  if (report === undefined) return [...first, "?", "?", "?", known];
  const { active, standbys, accounts, accounts_up: up } = report;
  return [...first, active || "none", `${standbys}`, accounts === 0 ? "-" : `${up} of ${accounts}`, known];
}

function tunnelCells({ connections, sent }: RegionStatus): string[] {
  if (connections === undefined || sent === undefined) return ["", "", ""];
  return [`${connections.outbound} out, ${connections.inbound} in`, bytes(sent.wire_bytes), savedText(sent)];
}

/** Says which nats-servers of this cluster use which tunnel. */
function tunnelLines({ tunnels }: Statusz, columns: number): string[] {
  const lines = (tunnels ?? []).flatMap(({ name, servers }) => {
    const byServers = Map.groupBy(Object.keys(servers), (region) => servers[region]!.join(", "));
    const uses = [...byServers].map(([names, regions]) => `${names} to ${regions.join(", ")}`);
    return wrapped(
      `tunnel ${name}: ${uses.join("; ") || "no nats-server of this cluster dials it"}`,
      columns,
      "",
    );
  });
  return lines.length === 0 ? [] : ["", ...lines];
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

/** Explains the question marks, except for a region whose link is down. */
function unknownLines(regions: readonly RegionStatus[], columns: number): string[] {
  const silent = regions.filter(({ link, unknown }) => unknown !== undefined && link !== "down");
  return [...Map.groupBy(silent, ({ unknown }) => unknown)].flatMap(([why, group]) =>
    wrapped(`? ${group.map(({ name }) => name).join(", ")}: ${why}`, columns, ""),
  );
}

/** Says what this server has dropped since its start. */
function lossLines({ losses = [], now }: Statusz, columns: number, isWhole: boolean): string[] {
  const shown = isWhole ? losses : losses.slice(0, LOSSES_MAX);
  const lines = shown.flatMap(({ about, messages, causes, accounts, last }) => {
    const whose = accounts.length === 0 ? "" : ` of ${accounts.join(", ")}`;
    const ago = duration(Math.max(1_000, timeOf(now)! - timeOf(last)!));
    const what = `${many(messages, "message")}${whose} to ${about}`;
    return wrapped(`dropped: ${what} (${Object.keys(causes).join(", ")}), the last ${ago} ago`, columns, "");
  });
  const more = losses.length - shown.length;
  if (more > 0) lines.push(`dropped: messages to ${more} more, which isthmus status --all shows`);
  return lines.length === 0 ? [] : ["", ...lines];
}

/** Shows `limit` problems, and names the rest. Problems with the same remedy stand together. */
function problemLines(found: Statusz, columns: number, limit: number): string[] {
  const ordered = firstOfEachKindFirst(found.problems);
  const shown = [...Map.groupBy(ordered.slice(0, limit), ({ remedy }) => remedy)].flatMap(
    ([remedy, group]) => [
      "",
      ...group.flatMap((problem) => [
        cut(titleOf(problem, found), columns),
        ...wrapped(reasonOf(problem), columns),
      ]),
      ...wrapped(`remedy: ${remedy}`, columns),
    ],
  );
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

/** Such as "region down for 5 s: west", or "account down in west for 5 s: 1000 accounts: EU, US, …". */
export function titleOf(problem: RegionProblem, { now, regions, tunnels }: Statusz): string {
  const { region, kind, about = region, since, accounts, account_count: count } = problem;
  const start = timeOf(since);
  const age = start === null ? "" : ` for ${duration(Math.max(1_000, timeOf(now)! - start))}`;
  if (count === 0) return `${kind}${age}${about === "" ? "" : `: ${about}`}`;
  const names = accounts.join(", ");
  const whose = count > accounts.length ? `${count} accounts: ${names}, …` : names;
  const active = regions.find(({ name }) => name === region)?.report?.active ?? "";
  const isAtStandby = tunnels === undefined && active !== "" && !problem.servers.includes(active);
  const where = region === "" ? "" : ` ${isAtStandby ? "at the standby of" : "in"} ${region}`;
  return `${kind}${where}${age}: ${whose}`;
}

export function reasonOf({ servers, reported, reason }: RegionProblem): string {
  const finders = servers.join(", ");
  if (reported) return `${finders} ${servers.length === 1 ? "says" : "say"}: ${reason}`;
  return finders === "" ? reason : `at ${finders}: ${reason}`;
}
